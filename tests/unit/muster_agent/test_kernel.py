"""Kernel address handling, in a private network namespace."""

import os
import subprocess
import sys

import pytest

import source_tree

STORY = """
import subprocess
from muster_agent.address import kernel

def ip(words):
    return subprocess.run(["ip", *words.split()], check=True, capture_output=True, text=True).stdout

ip("link add one type veth peer name two")
ip("link set one up")
ip("link set two up")
ip("address add 10.0.0.5/24 dev one")
assert kernel.holding("10.0.0.100") == []
for _ in range(2):
    kernel.add("10.0.0.100", "one")
[held] = kernel.holding("10.0.0.100")
assert (kernel.name_of(held), held[1]) == ("one", 32)
assert kernel.interface_with(kernel.mac_of("one")) == "one"
assert kernel.mac_of("one") in ip("link show one")
kernel.announce("10.0.0.100", "one")
for _ in range(2):
    kernel.delete("10.0.0.100", held)
assert kernel.holding("10.0.0.100") == []
ip("address add 10.0.0.100/24 dev one")  # as IPaddr2 does
[held] = kernel.holding("10.0.0.100")
kernel.delete("10.0.0.100", held)
assert kernel.holding("10.0.0.100") == [] != kernel.holding("10.0.0.5")
for ask in (lambda: kernel.add("10.0.0.9", "three"), lambda: kernel.interface_with("02:00")):
    try:
        ask()
    except OSError:
        continue
    raise AssertionError(ask)
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root for a network namespace")
def test_addresses_are_added_and_removed() -> None:
    command = ["unshare", "--net", sys.executable, "-c", STORY]
    environment = {**os.environ, "PYTHONPATH": source_tree.PYTHONPATH}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr

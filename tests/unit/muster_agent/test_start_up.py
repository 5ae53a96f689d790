"""The imports of a monitor action: each costs CPU time every ten seconds on every cluster."""

import socket
import subprocess
import sys

import source_tree

LOADED = f"""
import sys
sys.path[:0] = {source_tree.SYS_PATH}
import muster_agent.address.__main__
print(*sys.modules)
"""
REQUEST = """
from muster_common.aws.imds import Metadata
try:
    Metadata({service}).get("mac")
except ConnectionRefusedError:
    print(*sys.modules)
"""
HEAVY = {"dataclasses", "http.client", "pathlib", "re", "ssl", "subprocess", "typing"}


def test_a_monitor_loads_neither_libraries_nor_the_catalogue() -> None:
    command = [sys.executable, "-IS", "-c", LOADED]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    loaded = set(done.stdout.split())
    assert "muster_agent.address.monitor" in loaded
    assert loaded & HEAVY == set()
    shared = {name for name in loaded if name.startswith("muster_common")}
    assert shared == {"muster_common", "muster_common.aws", "muster_common.aws.imds"}


def test_the_stop_of_an_address_loads_nothing_for_ec2() -> None:
    command = [sys.executable, "-IS", "-c", LOADED.replace("__main__", "stopping")]
    loaded = set(subprocess.check_output(command, text=True).split())
    assert "muster_agent.address.kernel" in loaded
    assert loaded & {"dataclasses", "http.client", "ssl", "xml"} == set()


def test_a_fence_loads_nothing_that_only_its_failure_or_a_proxy_needs() -> None:
    command = [sys.executable, "-IS", "-c", LOADED.replace("address", "fence")]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    loaded = set(done.stdout.split())
    assert "muster_agent.fence.power" in loaded
    assert loaded & {"argparse", "pathlib", "subprocess", "muster_common.aws.tunnel"} == set()


def test_metadata_request_loads_no_further_module() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        request = REQUEST.format(service=closed.getsockname())
        done = subprocess.check_output([sys.executable, "-IS", "-c", LOADED + request], text=True)
    before, after = done.splitlines()
    assert set(after.split()) == set(before.split())

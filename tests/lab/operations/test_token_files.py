"""`muster token rotate` with a token file on two members and a remote node."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from muster.rotation import steps, tokens
from observe import PATIENCE, ids, own_lab, said, spec_as_user_data, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

FILE, OLD = "/etc/muster/token", tokens.written(bytes(range(32)))
SPEC = """
[cluster]
name = "files"
size = 2
[remote]
max = 1
members = 2
[secret]
source = "file"
"""


def test_members_wait_for_a_remote_node_and_all_end_with_one_new_token():
    with own_lab("token") as lab, ThreadPoolExecutor() as pool:
        every = ids(lab.launch(3, tags=tags("files", 2), user_data=spec_as_user_data(SPEC)))
        lab.wait_boot()

        def write(node, text):
            lab.run(node, "install", "-m", "0640", "-g", "musterd", "/dev/stdin", FILE, stdin=text)

        def stored(node):
            return tokens.parse(said(lab, node, "cat", FILE))

        def rotate(node):
            return pool.submit(lab.run, node, "muster", "token", "rotate", timeout=900)

        for node in every:
            write(node, OLD)
        wait_for(lab, "formed", every, timeout=600)
        serves = ("systemctl", "is-active", "pacemaker_remote")
        [remote] = [node for node in every if not lab.run(node, *serves, check=False).returncode]
        members = [node for node in every if node != remote]
        wait_for(lab, "healthy", members)

        running, deadline = [rotate(node) for node in members], time.monotonic() + PATIENCE
        while not all(len(stored(node).trust) == 2 for node in members):
            assert time.monotonic() < deadline
            assert not any(each.done() and each.result() for each in running)
            time.sleep(1)
        time.sleep(15)  # several polls: only the remote node is missing
        assert [stored(node).issue for node in members] == [OLD, OLD]

        write(remote, stored(members[0]).text)
        for each in (*running, rotate(remote)):
            assert steps.DROP in each.result().stdout
        [new] = {stored(node) for node in every}
        assert OLD not in new.trust
        wait_for(lab, "healthy", members)

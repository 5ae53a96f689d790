"""What a member tells a drill about a real process and real mounts."""

import os
import time

import pytest

from muster_common.model.reports.local_data import Cause
from muster_common.pacemaker.data_request import Answer
from muster_common.pacemaker.file_usage import FileUsage, FileUse
from observed_node import ACCOUNT, observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

TOP = "/var/lib/vendor"


@pytest.fixture
def node(tmp_path):
    with observed_node(tmp_path) as node:
        node.sh(f"install -d -o {ACCOUNT} {TOP}")
        yield node


def look(node, *paths):
    answer, detail = node.look_for_drill(paths)
    assert answer == Answer.DONE, detail
    return FileUsage.parse(detail, "a")


@pytest.mark.parametrize("top", [TOP, "/srv/link"])
def test_the_reply_has_the_open_state_files_and_the_use_of_the_named_ones(node, top):
    node.sh(f"ln -s {TOP} /srv/link; cd {TOP}; touch old sealed; chown {ACCOUNT} sealed")
    node.mount(top)
    time.sleep(0.1)
    node.start(f"cd {top}; exec 3<>tables 4>>server.log; echo row >&3; echo end >> sealed")
    usage = look(node, *(f"{top}/{name}" for name in ("tables", "sealed", "old", "merged")))
    assert (list(usage.files), usage.findings) == ([f"{top}/tables"], ())
    assert list(usage.earlier.values()) == list(FileUse)


def test_a_database_outside_the_store_is_found_without_the_supervisors_memory(node):
    node.mount("/var/lib/typo")
    node.start(f"exec 3<>{TOP}/tables; echo row >&3")
    usage = look(node)
    assert [(each.cause, each.directory) for each in usage.findings] == [(Cause.DATABASE, TOP)]
    assert usage.files == {}

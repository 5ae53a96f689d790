"""The data agent on generated histories of a store. MUSTER_HISTORIES sets the number of seeds."""

import json
import os
import subprocess
import sys
from collections import Counter

import pytest

import source_tree
from store_histories import History, clear, read_files

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a store is a mount, which needs root"),
    pytest.mark.usefixtures("own_mounts"),
]

SEEDS, ROUNDS = int(os.environ.get("MUSTER_HISTORIES", "60")), 6
LOSING = {"attach_blank_volume", "mistype_path", "delete_files", "delete_directory"}


@pytest.fixture
def agent(request):
    request.getfixturevalue("memory")  # the server sees only the mounts from before its start
    # A first copy searches all processes for users of the directory.
    alone = ("unshare", "--pid", "--kill-child", "--mount-proc")
    command = (*alone, sys.executable, source_tree.ROOT / "tests/fakes/agent_server.py")
    environment = {**os.environ, "PYTHONPATH": source_tree.PYTHONPATH}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, env=environment, text=True, **pipes) as server:

        def perform(*request):
            print(json.dumps(request), file=server.stdin, flush=True)
            return json.loads(server.stdout.readline())

        yield perform


@pytest.fixture
def memory(tmp_path):
    """A folder in memory, with the mount point `store`."""
    for folder in (tmp_path, tmp_path / "store"):
        folder.mkdir(exist_ok=True)
        subprocess.run(("mount", "-t", "tmpfs", "none", folder), check=True)
    yield tmp_path
    subprocess.run(("umount", "--recursive", tmp_path), check=True)


def live(history, agent):
    """Yield each start's service, and its files or the code of its refusal."""
    for _ in range(ROUNDS):
        history.configure()
        for service in history.services:
            status, code = history.perform(agent, "start", service)
            yield service, code if status else read_files(history.place(service))
            if status:
                return
        for service in history.services:
            history.work(service)
        history.end(agent)


def judge(history, service, result):
    """Return what a start has shown, or None if its result is wrong."""
    last = history.log[-1] if history.log else "stop"
    if isinstance(result, dict):
        is_allowed = service.may_be_empty and last == "delete_files"
        return "accepted" if is_allowed or service.files.items() <= result.items() else None
    if service.files:
        return "refused" if last in LOSING else None
    # Without files, nothing shows that a changed place is the right one.
    return None if last in {"stop", "power cut"} else "refused"


def test_start_keeps_every_file_and_is_refused_only_if_files_may_be_missing(agent, memory):
    verdicts = Counter()
    for seed in range(SEEDS):
        clear(memory / "store")
        history = History(memory / str(seed), memory / "store", seed)
        for service, result in live(history, agent):
            verdict = judge(history, service, result)
            assert verdict, f"seed {seed}: {service.name} got {result}: {', '.join(history.log)}"
            verdicts[verdict] += 1
    assert verdicts["accepted"] > SEEDS
    assert verdicts["refused"]

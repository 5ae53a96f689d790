"""The data agents of the last two releases beside today's, on generated histories of a store.

Before each start, both agents get the same store and CIB. Then either one goes on, as in a cluster
with mixed releases. MUSTER_HISTORIES sets the number of seeds.
"""

import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from pathlib import Path

import pytest

import releases
from muster_common.messages.data import FILES_DIFFER
from store_histories import History, clear, read_files

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a store is a mount, which needs root"),
    pytest.mark.usefixtures("own_mounts"),
]

SEEDS, ROUNDS = int(os.environ.get("MUSTER_HISTORIES", "60")), 6
# The only starts that a release has accepted and that may be refused today.
LOSS = "the release started the service without the files that it had written"
BLANK = "the place is blank and the former one is gone, so nothing shows that it was empty too"
UNRELATED = (
    "the files were moved after a stop by 0.4.0, which notes no names, and none of them is in the"
    " image: that looks like a mistyped path to another service's files"
)
REPLACING = {"attach_blank_volume", "copy_to_a_volume_without_records", "move_to_another_path"}


@contextmanager
def running(source):
    # A first copy searches all processes for users of the directory.
    alone = ("unshare", "--pid", "--kill-child", "--mount-proc")
    command = (*alone, sys.executable, releases.ROOT / "tests/fakes/agent_server.py")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, env=releases.environment(source), text=True, **pipes) as server:
        assert Path(json.loads(server.stdout.readline())).is_relative_to(source / "daemon")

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


@contextmanager
def undone(history):
    copies = {each: each.with_suffix(".saved") for each in (history.store, history.cluster)}
    for folder, copy in copies.items():
        shutil.copytree(folder, copy)
    yield
    for folder, copy in copies.items():
        clear(folder)
        shutil.copytree(copy, folder, dirs_exist_ok=True)
        shutil.rmtree(copy)


def start(history, agent, service):
    """Return the files that the service gets, or the code of the refusal."""
    status, code = history.perform(agent, "start", service)
    return code if status else read_files(history.place(service))


def judge(history, service, old, new, was_stopped_by):
    """Return what a start has shown, or None if today's result is wrong."""

    def loses(result):
        return not service.files.items() <= result.items()

    if isinstance(new, dict) and isinstance(old, dict):
        return "both accept" if new == old else None
    if isinstance(new, dict):
        is_deleted = history.log[-1] == "delete_files"  # a refusal would not bring them back
        return "only today's accepts" if is_deleted or not loses(new) else None
    if isinstance(old, str):
        return "both refuse"
    if loses(old):
        return LOSS
    if not service.files:
        return BLANK if history.log[-1] in REPLACING else None
    is_moved = history.log[-1] in {*REPLACING, "copy_to_another_path"} and was_stopped_by == "0.4.0"
    is_unrelated = service.files.keys().isdisjoint(read_files(service.directory))
    return UNRELATED if is_moved and is_unrelated and new == FILES_DIFFER.code else None


def live(history, release, older, today):
    """Yield the verdict of each start, with both results."""
    upgrade, was_stopped_by = history.random.randrange(ROUNDS), None
    for number in range(ROUNDS):
        is_upgraded = number >= upgrade and history.random.random() < 0.8
        agent, other = (today, older) if is_upgraded else (older, today)
        history.configure()
        for service in history.services:
            with undone(history):
                results = {other: start(history, other, service)}
            results[agent] = start(history, agent, service)
            verdict = judge(history, service, results[older], results[today], was_stopped_by)
            yield verdict, results[older], results[today]
            if isinstance(results[agent], str) or isinstance(results[today], str):
                return
        history.log.append("today's start" if is_upgraded else "the release's start")
        for service in history.services:
            history.work(service)
        # A package is installed while the service runs.
        history.end(agent := today if number + 1 == upgrade else agent)
        was_stopped_by = release if agent is older else None


@pytest.mark.parametrize(("release", "edition"), [("0.4.0", 4), ("0.5.0", 4), ("0.5.0", 5)])
def test_start_that_a_release_accepts_is_accepted(memory, release, edition):
    verdicts, wrong = Counter(), []
    source = releases.source_of(releases.COMPARED[release])
    with running(source) as older, running(releases.candidate()) as today:
        for seed in range(SEEDS):
            clear(memory / "store")
            history = History(memory / str(seed), memory / "store", seed, edition)
            for verdict, *results in live(history, release, older, today):
                verdicts[verdict] += 1
                if verdict is None:
                    old, new = (x if isinstance(x, str) else f"{len(x)} files" for x in results)
                    wrong.append(f"seed {seed}: {old} then, {new} today: {', '.join(history.log)}")
    print(verdicts)
    assert not wrong, "\n".join(sorted(wrong, key=len))
    assert verdicts["both accept"] > SEEDS
    assert verdicts["both refuse"]
    assert verdicts[LOSS] or release != "0.4.0"

"""One JSON line in, JSON lines out, over a real socket and real processes."""

import json
import os
import signal
import socket
import stat
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

import source_tree
from fake_node import FakeNode
from muster_common.messages.host import (
    CALLER_NOT_ALLOWED,
    COMMAND_TOO_SLOW,
    PROGRAM_NOT_INSTALLED,
    REQUEST_INVALID,
)
from muster_common.model.steps import Verb
from muster_helper.__main__ import serve
from muster_helper.connection import Caller
from muster_helper.system.node import CallerGone
from muster_helper.system.pcs_runner import PcsRunner
from muster_spec.protocol.helper_protocol import ANSWER_LIMIT, LINE_LIMIT
from processes import until_ended
from refused import failed

PREPARE = {"verb": "prepare", "params": {}}


def ask(node: FakeNode, request: bytes) -> list[dict[str, Any]]:
    """Send one request over a socket pair and return the answer's lines."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.sendall(request)
        ours.shutdown(socket.SHUT_WR)
        serve(Caller(theirs.fileno(), theirs.fileno()), node.paths)
        theirs.shutdown(socket.SHUT_WR)
        with ours.makefile("rb") as answer:
            return [json.loads(line) for line in answer]


@pytest.mark.parametrize(
    ("request_line", "why"),
    [
        (b"", "ended before its line did"),
        (b"not json\n", "not JSON"),
        (b"[]\n", "exactly the keys"),
        (b'{"verb":"survey"}\n', "exactly the keys"),
        (b'{"verb":"survey","params":{},"more":1}\n', "exactly the keys"),
        (b'{"verb":"destroy","params":{}}\n', "the verbs are survey, prepare"),
        (b'{"verb":["survey"],"params":{}}\n', "the verbs are"),
        (b'{"verb":"prepare","params":{"path":"/x"}}\n', "path"),
        (b'{"verb":"prepare","params":{"region":"us-east-1"}}\n', "region"),
        (b"x" * (LINE_LIMIT + 1) + b"\n", "longer than"),
        (json.dumps(PREPARE).encode() * 2 + b"\n", "not JSON"),
    ],
)
@pytest.mark.system
def test_malformed_request_is_refused(node: FakeNode, request_line: bytes, why: str) -> None:
    before = node.snapshot()
    [answer] = ask(node, request_line)
    assert (answer["ok"], answer["refused"], answer["code"]) == (False, True, REQUEST_INVALID.code)
    assert why in answer["why"]
    assert node.snapshot() == before


def test_no_value_of_a_refused_request_is_repeated(
    node: FakeNode, capsys: pytest.CaptureFixture[str]
) -> None:
    params = {"identity": None, "corosync_key": "5ec2e7" * 9, "pacemaker_key": "5ec2e7" * 9}
    answers = ask(node, json.dumps({"verb": "lay", "params": params}).encode() + b"\n")
    assert "5ec2e7" not in json.dumps(answers) + capsys.readouterr().err


@pytest.mark.parametrize("verb", list(Verb))
@pytest.mark.system
def test_every_verb_is_known(node: FakeNode, verb: Verb) -> None:
    line = json.dumps({"verb": verb, "params": {"nobody": "knows"}}).encode() + b"\n"
    [answer] = ask(node, line)
    assert answer["why"].startswith(f"{verb}: ")


@pytest.mark.system
def test_a_silent_caller_is_not_waited_for(node: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("muster_helper.connection._READ_TIMEOUT", 0.05)
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.sendall(b'{"verb":')
        assert serve(Caller(theirs.fileno(), theirs.fileno()), node.paths) == 1
        assert b"no whole line came" in ours.recv(LINE_LIMIT)


# Serves each request by telling who does; one that says so fails.
_TELLING = """
import os
from muster_helper import __main__ as helper

def serve(caller, _paths, *, more):
    asked = caller.request()
    caller.answer({"pid": os.getpid(), "more": more})
    return asked["status"]

helper.serve = serve
helper.main()
"""


def test_each_request_of_a_connection_has_a_process_until_one_fails() -> None:
    ours, theirs = socket.socketpair()
    command = (sys.executable, "-c", _TELLING)
    with ours, theirs, ours.makefile("rb") as answers:
        with subprocess.Popen(command, stdin=theirs.fileno(), stdout=theirs.fileno()) as helper:
            theirs.close()
            told = []
            for status in (0, 0, 1):
                ours.sendall(json.dumps({"status": status}).encode() + b"\n")
                told.append(json.loads(answers.readline()))
            assert answers.readline() == b""
        assert helper.returncode == 1
    assert len({each["pid"] for each in told} - {helper.pid}) == 3


def test_the_helper_ends_when_the_caller_leaves() -> None:
    ours, theirs = socket.socketpair()
    with subprocess.Popen(
        (sys.executable, "-c", _TELLING), stdin=theirs.fileno(), stdout=theirs.fileno()
    ) as helper:
        theirs.close()
        ours.close()
    assert helper.returncode == 0


def test_other_user_is_refused(node: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Caller, "_uid", lambda _: 65_534)
    [answer] = ask(node, json.dumps(PREPARE).encode() + b"\n")
    assert (answer["code"], answer["refused"]) == (CALLER_NOT_ALLOWED.code, True)


def test_peer_uid_comes_from_the_kernel() -> None:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        assert Caller(theirs.fileno(), theirs.fileno())._uid() == os.getuid()


def test_disconnect_is_noticed_at_the_next_message() -> None:
    ours, theirs = socket.socketpair()
    ours.close()
    with theirs, pytest.raises(CallerGone):
        Caller(theirs.fileno(), theirs.fileno()).progress("next")


def test_a_caller_that_never_reads_is_not_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    """It would hold the lock under which one changing verb runs at a time."""
    monkeypatch.setattr("muster_helper.connection._WRITE_TIMEOUT", 0.05)
    ours, theirs = socket.socketpair()
    with ours, theirs, pytest.raises(CallerGone):
        Caller(theirs.fileno(), theirs.fileno()).progress("next" * 250_000)


def test_large_response_reaches_a_slow_reader() -> None:
    """A comparison of a thousand resources is larger than what the kernel keeps for a socket."""
    ours, theirs = socket.socketpair()
    answer = {"ok": True, "result": {"text": "x" * (ANSWER_LIMIT - 100)}}
    with ours, theirs, ThreadPoolExecutor(1) as pool:
        written = pool.submit(Caller(theirs.fileno(), theirs.fileno()).answer, answer)
        line = b""
        while not line.endswith(b"\n"):
            line += ours.recv(10_000)
        written.result()
        assert os.get_blocking(theirs.fileno())
    assert json.loads(line) == answer


def test_a_child_sees_only_the_allowed_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("https_proxy", "http://somebody.else")
    ran = PcsRunner()(["env"], timeout=10, environment={"OCF_ROOT": "/usr/lib/ocf"})
    names = {line.split("=", 1)[0] for line in ran.out.splitlines()}
    assert names == {"PATH", "LC_ALL", "HOME", "OCF_ROOT"}


def test_a_child_reads_its_input_also_by_name() -> None:
    assert PcsRunner()(["cat", "/dev/stdin"], timeout=10, stdin=b"token").out == "token"


def test_a_child_that_takes_too_long_is_killed_with_its_own_children(tmp_path: Path) -> None:
    script = f"sleep 600 & echo $! > {tmp_path}/pid; echo busy; wait"
    with failed(COMMAND_TOO_SLOW, why="busy"):
        PcsRunner()(["sh", "-c", script], timeout=2.0)
    until_ended(int((tmp_path / "pid").read_text()))


def test_missing_program_is_reported() -> None:
    with failed(PROGRAM_NOT_INSTALLED, program="no-such-program"):
        PcsRunner()(["no-such-program"], timeout=1)


def test_a_child_of_a_killed_helper_still_holds_the_lock(tmp_path: Path) -> None:
    """So that the next verb starts only after the pcs that the dead one had started."""
    code = (
        "import fcntl, os, sys\n"
        "from muster_helper.system.pcs_runner import PcsRunner\n"
        f"lock = os.open({str(tmp_path / 'lock')!r}, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC)\n"
        "fcntl.flock(lock, fcntl.LOCK_EX)\n"
        f"PcsRunner((lock,))(['sh', '-c', 'echo $$ > {tmp_path}/pid; exec sleep 600'], timeout=600)"
    )
    helper = os.posix_spawn(
        sys.executable,
        [sys.executable, "-c", code],
        {**os.environ, "PYTHONPATH": source_tree.PYTHONPATH},
    )
    deadline = time.monotonic() + 20
    while not (tmp_path / "pid").exists() or not (tmp_path / "pid").read_text().strip():
        assert time.monotonic() < deadline
        time.sleep(0.01)
    os.kill(helper, signal.SIGKILL)
    os.waitpid(helper, 0)
    import fcntl

    with (tmp_path / "lock").open("r+") as lock:
        with pytest.raises(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert stat.S_ISREG(os.fstat(lock.fileno()).st_mode)

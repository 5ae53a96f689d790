"""The input of the root helper's child processes, and how much of their output is returned."""

import ast
import fcntl
import json
import os
import socket
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import source_tree
from fake_node import IDENTITY, LAY, FakeNode
from muster_common.host.runner import OUTPUT_LIMIT, RunResult
from muster_common.messages.host import ANSWER_TOO_LONG, HELPER_BUSY
from muster_helper.__main__ import serve
from muster_helper.bootstrap.authorize_pcs import trust
from muster_helper.bootstrap.build_cib import build
from muster_helper.bootstrap.push_cib import configure
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.connection import Caller
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.maintenance.probe_fencing import probe
from muster_helper.system.pcs_runner import PcsRunner
from muster_spec.protocol.helper_protocol import (
    ANSWER_LIMIT,
    PrepareParams,
    ProbeParams,
    StartParams,
    TrustParams,
)
from muster_spec.spec.schema import Tags
from refused import failed

KEYS = (LAY.corosync_key, LAY.pacemaker_key)


@pytest.fixture
def node(tmp_path: Path) -> FakeNode:
    return FakeNode(tmp_path / "node")


def everything(node: FakeNode) -> None:
    """Each verb once, as on the conductor of a founding."""
    host = node.host()
    prepare(host, PrepareParams())
    lay(host, LAY)
    start(host, StartParams(IDENTITY))
    node.live = host.run(["cibadmin", "--empty"], timeout=1).out
    build(host, node.configure_params())
    configure(host, node.configure_params())
    trust(host, TrustParams(IDENTITY))
    node.answers["fence_muster"] = RunResult(0, "", "")
    probe(host, ProbeParams(IDENTITY, Tags()))


def secrets(node: FakeNode) -> tuple[str, ...]:
    """Both keys, and the token that pcsd was given."""
    accepted = json.loads((node.root / "var/lib/pcsd/pcs_users.conf").read_text())
    return (*KEYS, *(b64decode(entry["token"]).decode() for entry in accepted))


def test_no_secret_is_an_argument_of_any_child(node: FakeNode) -> None:
    everything(node)
    assert len(node.calls) > 10
    words = [word for call in node.calls for word in call]
    assert not [word for word in words for secret in secrets(node) if secret in word]


def test_progress_messages_contain_no_secret(node: FakeNode) -> None:
    everything(node)
    assert not [said for said in node.said for secret in secrets(node) if secret in said]


def test_standard_input_is_in_memory_and_in_no_folder() -> None:
    """A memory file: nothing of it is ever on a disk, and it goes with the child."""
    ran = PcsRunner()(["readlink", "/proc/self/fd/0"], timeout=10, stdin=b"secret")
    assert ran.out == "/memfd:stdin (deleted)\n"


def test_child_output_is_capped() -> None:
    ran = PcsRunner()(["head", "-c", str(OUTPUT_LIMIT + 100_000), "/dev/zero"], timeout=60)
    assert (ran.code, len(ran.out)) == (0, OUTPUT_LIMIT)


def test_a_child_has_no_descriptor_but_its_streams(tmp_path: Path) -> None:
    with (tmp_path / "open").open("w") as file:
        os.set_inheritable(file.fileno(), True)
        ran = PcsRunner()(["ls", "/proc/self/fd"], timeout=10)
    assert ran.out.split() == ["0", "1", "2", "3"]  # 3 is the folder that ls reads


def ask(node: FakeNode, verb: str, params: object) -> dict[str, Any]:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.sendall(json.dumps({"verb": verb, "params": params}).encode() + b"\n")
        serve(Caller(theirs.fileno(), theirs.fileno()), node.paths)
        theirs.shutdown(socket.SHUT_WR)
        with ours.makefile("rb") as answer:
            told: dict[str, Any] = json.loads(answer.readlines()[-1])
    return told


@pytest.mark.system
def test_changing_verbs_are_serialized_and_read_only_verbs_are_not(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    def player(_kept: tuple[int, ...] = (), **_options: bool) -> FakeNode:
        return node

    monkeypatch.setattr("muster_helper.__main__.PcsRunner", player)
    monkeypatch.setattr("muster_helper.__main__._LOCK_PATIENCE", 1)
    monkeypatch.setattr("muster_helper.system.imds.region", lambda: "eu-west-1")
    with (node.paths.state / "lock").open("w") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        refused = ask(node, "prepare", {})
        assert refused["code"] == HELPER_BUSY.code
        assert node.calls == []
        monkeypatch.setattr("muster_helper.__main__._LOCK_PATIENCE", 600)
        assert ask(node, "survey", {})["ok"] is True  # or the test's own limit ends it
    assert ask(node, "prepare", {})["ok"] is True


def test_an_answer_is_never_longer_than_its_line() -> None:
    ours, theirs = socket.socketpair()
    with ours, theirs, failed(ANSWER_TOO_LONG):
        Caller(theirs.fileno(), theirs.fileno()).answer({"result": "x" * ANSWER_LIMIT})


# --- who may start processes -------------------------------------------------------------------

STARTERS = {
    "muster_agent/optional_work.py": {"fork"},
    "muster_agent/postgresql/programs.py": {"fork"},
    "muster_agent/service/kills.py": {"posix_spawnp"},
    "muster_common/health/probes.py": {"posix_spawn"},
    "muster_common/process.py": {"run"},
    "muster_helper/__main__.py": {"fork"},
    "muster_common/host/runner.py": {"Popen"},
    "muster_helper/system/pcs_forkserver.py": {"Popen"},
    "muster_helper/system/pcs_forkserver_main.py": {"fork"},
    "muster_monitor/programs.py": {"Popen"},
    "muster_monitor/settings.py": {"fork"},
    "musterd/security/issue_in_child.py": {"create_subprocess_exec"},
}
STARTING = {
    *("Popen", "fork", "forkpty", "create_subprocess_exec", "create_subprocess_shell"),
    *("system", "popen", "posix_spawn", "posix_spawnp", "spawnl", "spawnv", "execv", "execve"),
    *("execvp", "execvpe", "execl", "execle", "execlp", "check_output", "check_call", "getoutput"),
}


def starting(source: str) -> Iterator[str]:
    for found in ast.walk(ast.parse(source)):
        if isinstance(found, ast.Call):
            function = found.func
            name = getattr(function, "attr", getattr(function, "id", ""))
            if name in STARTING:
                yield name
            if name == "run" and "subprocess" in ast.unparse(function):
                yield "run"


def test_few_files_start_processes_and_none_by_a_shell() -> None:
    found = {
        "/".join(path.relative_to(source_tree.ROOT).parts[1:]): set(
            starting(path.read_text(encoding="utf-8"))
        )
        for path in source_tree.sources("common", "daemon", "client/muster_check")
    }
    assert {name: calls for name, calls in found.items() if calls} == STARTERS


@pytest.mark.parametrize("line", ["os.system('x')", "subprocess.run('x', shell=True)", "Popen(x)"])
def test_scan_finds_process_starts(line: str) -> None:
    assert list(starting(line))

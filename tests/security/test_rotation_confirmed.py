"""`muster token rotate` against real peer ports: only the nodes themselves can confirm a step."""

import asyncio
import json
import os
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.unit.muster.conftest import Musterd, context_in, counted, printed

from muster.cli import main as cli
from muster.commands import token as command
from muster.rotation import nodes, steps, stores, tokens
from muster.rotation.tokens import Tokens
from muster.spec import spec_file
from muster_common import process
from muster_common.process import Result
from musterd.api.server import PeerListener
from musterd.security import cluster_token, token_probe
from played_pacemaker import helper, prints, program

KEY = b"k" * 256
OLD = tokens.written(bytes(32))
NEW = tokens.successor(OLD, KEY)
BEFORE, TRUSTING = Tokens(OLD, (OLD,)), Tokens(OLD, (OLD, NEW))
ISSUING, AFTER = Tokens(NEW, (OLD, NEW)), Tokens(NEW, (NEW,))
ADDRESSES = {"db1": "127.0.0.1", "db2": "127.0.0.2", "far": "127.0.0.3"}


@dataclass
class Cluster:
    """Two members and a remote node, whose ports follow the token's file unless they are stuck."""

    folder: Path
    musterd: Musterd
    ports: dict = field(default_factory=dict)
    stuck_at: dict = field(default_factory=dict)  # name -> the last value that it reads
    has_read: dict = field(default_factory=dict)

    @property
    def stored(self):
        return tokens.parse((self.folder / "token").read_text())

    async def store(self, value):
        (self.folder / "token").write_text(value.text)
        for name, port in self.ports.items():
            if name not in self.stuck_at or self.has_read.get(name) != self.stuck_at[name]:
                self.has_read[name] = value
                port.tls.hear(cluster_token.parse_secret(value.text))
                await port.peers.open(value.issue, "db", port.door.own)

    def show(self, offline=(), omitted=()):
        rows = "".join(
            f'<node name="{name}" online="{str(name not in offline).lower()}"'
            f' type="{"remote" if name == "far" else "member"}"/>'
            for name in ADDRESSES.keys() - set(omitted)
        )
        prints(
            self.folder, "crm_mon", f"<pacemaker-result><nodes>{rows}</nodes></pacemaker-result>"
        )

    async def rotate(self):
        context = context_in(self.folder)
        code = await asyncio.to_thread(cli.main, ["token", "rotate"], context)
        reached = [line for line in printed(context.out).splitlines() if line in OUTCOMES]
        return code, reached, printed(context.out) + printed(context.err)


OUTCOMES = [steps.TRUST, steps.ISSUE, steps.DROP]


def listed(addresses):
    rows = [
        {"name": name, "address": at, "remote": name == "far"} for name, at in addresses.items()
    ]
    return {"nodes": rows}


@pytest.fixture
async def cluster(tmp_path, monkeypatch, open_port):
    musterd = Musterd(tmp_path)
    made, loop, number = Cluster(tmp_path, musterd), asyncio.get_running_loop(), 0
    initialize = PeerListener.__init__
    for name, address in ADDRESSES.items():  # one port number, as on real nodes
        place = {"host": address, "port": number}
        monkeypatch.setattr(
            PeerListener, "__init__", lambda *a, _at=place, **k: initialize(*a, **k | _at)
        )
        made.ports[name] = await open_port(token=cluster_token.parse_token(OLD))
        number = made.ports[name].listener.port
    await made.store(BEFORE)
    made.show()
    (tmp_path / "authkey").write_bytes(KEY)
    secret = f'[secret]\nsource = "file"\npath = "{tmp_path}/token"\n'
    (tmp_path / "muster.toml").write_text(f'[cluster]\nname = "db"\n{secret}')
    helper(tmp_path, monkeypatch, listed(ADDRESSES))
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setattr(stores, "COROSYNC_KEY", tmp_path / "authkey")
    for constant in ("COROSYNC_CONF", "USER_DATA"):
        monkeypatch.setattr(stores, constant, tmp_path / "none")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(command, "PATIENCE", -1)

    def wait(work):
        return asyncio.run_coroutine_threadsafe(work, loop).result()

    def probe(*_words, stdin):
        return json.dumps(wait(token_probe.answer(json.loads(stdin), number)))

    monkeypatch.setattr(nodes, "output", probe)
    monkeypatch.setattr(
        spec_file, "replace", lambda _, new: wait(made.store(tokens.parse(new.decode())))
    )
    # The daemon claims at every step that all nodes have arrived.
    new_name = cluster_token.token_name(cluster_token.parse_token(NEW))
    claim = {"phase": "formed", "state": "online", "online": True, "tokens": [new_name]}
    musterd.status = {"phase": "formed", "nodes": [{"name": name, **claim} for name in ADDRESSES]}
    musterd.raw["/v1/join"] = counted({"id": "a1"}, "202 Accepted")
    musterd.start()
    yield made
    musterd.stop()


async def test_rotation_takes_three_confirmed_steps(cluster):
    assert (await cluster.rotate())[:2] == (0, OUTCOMES)
    assert [cluster.stored, *cluster.has_read.values()] == [AFTER] * 4


async def test_rotation_in_secrets_manager_needs_the_right_to_write(cluster, monkeypatch):
    def aws(words, *, stdin, **_):
        assert words[:2] + words[3:5] == ("aws", "secretsmanager", "--secret-id", "musterd/db")
        assert "mst1" not in " ".join(words), "any user can read a command line"
        if words[2] == "get-secret-value":
            return Result(words, 0, cluster.stored.text, "")
        assert (words[2], *words[5:]) == (
            "put-secret-value",
            "--secret-string",
            "file:///dev/stdin",
        )
        if not is_administrator:
            return Result(words, 254, "", "AccessDeniedException")
        asyncio.run_coroutine_threadsafe(cluster.store(tokens.parse(stdin)), loop).result()
        return Result(words, 0, "{}", "")

    loop, is_administrator = asyncio.get_running_loop(), False
    (cluster.folder / "muster.toml").write_text('[cluster]\nname = "db"\n')
    monkeypatch.setattr(stores, "process", Mock(wraps=process, run=aws))
    code, reached, text = await cluster.rotate()
    assert (code, reached, cluster.stored) == (1, [], BEFORE)
    assert "administrator's" in text

    is_administrator = True
    assert (await cluster.rotate())[:2] == (0, OUTCOMES)
    [new] = cluster.stored.trust
    assert new not in {OLD, NEW}
    assert [*cluster.has_read.values()] == [Tokens(new, (new,))] * 3


@pytest.mark.parametrize(
    ("name", "last", "stored", "confirmed"),
    [("db2", BEFORE, TRUSTING, 0), ("far", TRUSTING, ISSUING, 1), ("db2", ISSUING, AFTER, 2)],
    ids=["trust", "issue", "drop"],
)
async def test_step_that_one_node_has_not_taken_is_not_reported(
    cluster, name, last, stored, confirmed
):
    cluster.stuck_at[name] = last
    code, reached, text = await cluster.rotate()
    assert (code, reached, cluster.stored) == (3, OUTCOMES[:confirmed], stored)
    assert f"waiting for {name}" in text
    assert ("copy" in text) == (name == "far")


async def test_stopped_pacemaker_refuses_the_rotation(cluster):
    cluster.musterd.status["nodes"] = []
    program(cluster.folder, "crm_mon", "exit 102")
    assert (await cluster.rotate())[:2] == (1, [])
    assert cluster.stored == BEFORE


@pytest.mark.parametrize(("name", "how"), [("far", "offline"), ("db2", "omitted")])
async def test_node_that_is_not_online_refuses_the_rotation(cluster, name, how):
    cluster.show(**{how: [name]})
    code, reached, text = await cluster.rotate()
    assert (code, reached, cluster.stored) == (1, [], BEFORE)
    assert name in text


async def test_node_without_musterd_refuses_the_rotation(cluster):
    await cluster.ports["db2"].listener.close()
    code, reached, text = await cluster.rotate()
    assert (code, reached, cluster.stored) == (1, [], BEFORE)
    assert "db2" in text


async def test_empty_list_of_nodes_refuses_the_rotation(cluster, monkeypatch):
    helper(cluster.folder, monkeypatch, listed({}))
    assert (await cluster.rotate())[:2] == (1, [])
    assert cluster.stored == BEFORE


async def test_unformed_cluster_refuses_the_rotation(cluster):
    cluster.musterd.status["phase"] = "founding"
    assert (await cluster.rotate())[:2] == (1, [])
    assert cluster.stored == BEFORE


async def test_node_that_joins_during_a_step_is_awaited(cluster, monkeypatch):
    cluster.stuck_at["db2"] = BEFORE
    every = nodes.online()
    reads = iter([every[:1]])
    monkeypatch.setattr(nodes, "online", lambda: next(reads, every))
    assert (await cluster.rotate())[:2] == (3, [])
    assert cluster.stored == TRUSTING


async def test_interrupted_rotation_resumes(cluster):
    await cluster.store(TRUSTING)
    assert (await cluster.rotate())[:2] == (0, OUTCOMES[1:])


@pytest.mark.parametrize(("last", "stored"), [(BEFORE, TRUSTING), (TRUSTING, ISSUING)])
async def test_resumed_rotation_first_confirms_the_interrupted_step(cluster, last, stored):
    cluster.stuck_at["db2"] = last
    for value in dict.fromkeys((TRUSTING, stored)):
        await cluster.store(value)
    assert (await cluster.rotate())[:2] == (3, [])
    assert cluster.stored == stored


async def test_remote_node_cannot_begin_a_rotation(cluster):
    stores.COROSYNC_KEY.unlink()
    assert (await cluster.rotate())[:2] == (1, [])
    assert cluster.stored == BEFORE


@pytest.mark.system
async def test_token_in_another_users_folder_is_not_replaced(cluster):
    os.chown(cluster.folder, 999, 999)
    assert (await cluster.rotate())[:2] == (1, [])
    assert cluster.stored == BEFORE

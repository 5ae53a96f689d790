"""`muster token rotate`: members never reject each other, wherever it is interrupted."""

import itertools
import os
import random
import secrets
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Musterd, counted, printed

from muster.cli import main as cli
from muster.cli.commands import token as command
from muster.cli.context import Context
from muster.client import spec_file
from muster.errors import ClientError
from muster.rotation import steps, stores, tokens
from muster.rotation.tokens import Tokens
from muster_api.json_fields import Document
from muster_common.spec.inherited import FILE_NAME, Inherited
from muster_common.spec.schema import Secret, Tags
from musterd.security import cluster_token
from played_pacemaker import program

KEY = b"k" * 256
OLD = tokens.written(bytes(32))
MEMBERS = ("db1", "db2", "db3")


def names(value: Tokens) -> tuple[str, ...]:
    """What a daemon that has read this value calls its tokens."""
    read = cluster_token.parse_secret(value.text)
    return tuple(map(cluster_token.token_name, dict.fromkeys((read.issue, *read.trust))))


def status(read: dict[str, Tokens], away: str = "") -> Document:
    """What musterd says while the members have read these values."""
    nodes = [
        {
            "name": name,
            "phase": "formed",
            "state": "online",
            "online": name != away,
            "tokens": list(names(value)),
        }
        for name, value in read.items()
    ]
    return {"phase": "formed", "nodes": nodes}


def test_client_and_daemon_mean_the_same() -> None:
    for _ in range(20):
        one, other = (tokens.written(secrets.token_bytes(32)) for _ in range(2))
        value = Tokens(one, (one, other))
        assert tokens.parse(value.text) == value
        assert tokens.parse(one) == Tokens(one, (one,))
        assert tokens.name(other) == cluster_token.token_name(cluster_token.parse_token(other))
        following = tokens.successor(one, KEY)
        assert cluster_token.parse_token(following).text() == following
        assert following != tokens.successor(one, b"x" * 256)


@pytest.mark.parametrize("text", ["", "hunter2", '{"issue": "hunter2", "trust": ["hunter2"]}'])
def test_anything_else_is_no_token_and_is_not_repeated(text: str) -> None:
    with pytest.raises(ClientError) as raised:
        tokens.parse(text)
    assert "hunter2" not in f"{raised.value.what} {raised.value.why} {raised.value.fix}"


@pytest.mark.parametrize("seed", range(30))
def test_members_that_take_the_steps_by_themselves_always_accept_each_other(seed: int) -> None:
    """With files: each goes on as soon as the others are ready, in any order, and all arrive."""
    chance = random.Random(seed)
    read = dict.fromkeys(MEMBERS, Tokens(OLD, (OLD,)))
    done: set[str] = set()
    for _ in range(200):
        member = chance.choice(MEMBERS)
        begun = read[member].issue != OLD or len(read[member].trust) > 1
        if member in done or (begun and steps.awaited(status(read), read[member])):
            continue
        read[member], outcome = steps.following(
            read[member], lambda old: tokens.successor(old, KEY)
        )
        done |= {member} if outcome == steps.DROP else set()
        for one, other in itertools.permutations(read.values(), 2):
            assert one.issue in other.trust
    new = tokens.successor(OLD, KEY)
    assert set(read.values()) == {Tokens(new, (new,))}


@pytest.fixture
def cluster(
    musterd: Musterd, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> tuple[Path, Musterd]:
    """A cluster whose members read what this one writes; the token's file."""
    file, key = tmp_path / "token", tmp_path / "authkey"
    file.write_text(OLD + "\n")
    file.chmod(0o640)
    key.write_bytes(KEY)
    (tmp_path / "muster.toml").write_text(f'[secret]\nsource = "file"\npath = "{file}"\n')
    spec = {"cluster": {"name": "db"}, "secret": {"source": "file", "path": str(key)}}  # untrue
    musterd.raw["/v1/config"] = counted({"spec": spec})
    musterd.raw["/v1/join"] = counted({"id": "a1"}, "202 Accepted")
    musterd.status = dict(status(dict.fromkeys(MEMBERS, Tokens(OLD, (OLD,)))))
    monkeypatch.setattr(stores, "COROSYNC_KEY", key)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(command, "POLL", 0.0)
    replace = spec_file.replace

    def replaced(path: Path, content: bytes) -> None:
        replace(path, content)
        musterd.status = dict(status(dict.fromkeys(MEMBERS, tokens.parse(content.decode()))))

    monkeypatch.setattr(spec_file, "replace", replaced)
    return file, musterd


def test_the_command_takes_all_three_steps(cluster: tuple[Path, Musterd], context: Context) -> None:
    file, _ = cluster
    assert cli.main(["token", "rotate"], context) == 0
    assert printed(context.out).splitlines() == [steps.TRUST, steps.ISSUE, steps.DROP]
    new = tokens.successor(OLD, KEY)
    assert tokens.parse(file.read_text()) == Tokens(new, (new,))
    assert file.stat().st_mode & 0o777 == 0o640


def test_a_rotation_that_was_cut_off_continues(
    cluster: tuple[Path, Musterd], context: Context
) -> None:
    file, _ = cluster
    new = tokens.successor(OLD, KEY)
    spec_file.replace(file, Tokens(OLD, (OLD, new)).text.encode())
    assert cli.main(["token", "rotate"], context) == 0
    assert printed(context.out).splitlines() == [steps.ISSUE, steps.DROP]


@pytest.mark.parametrize(
    ("role", "advice"), [("member", "run `sudo muster token rotate`"), ("remote", "copy")]
)
def test_a_resumed_rotation_first_waits_for_the_interrupted_step(
    cluster, context, monkeypatch, role, advice
):
    """db3 would reject every node that began to use the new token."""
    file, musterd = cluster
    begun = Tokens(OLD, (OLD, tokens.successor(OLD, KEY)))
    file.write_text(begun.text)
    musterd.status = dict(status({"db1": begun, "db2": begun, "db3": Tokens(OLD, (OLD,))}))
    musterd.status["nodes"][-1]["role"] = role
    monkeypatch.setattr(command, "PATIENCE", 0.0)
    assert cli.main(["token", "rotate"], context) == 3
    assert file.read_text() == begun.text
    assert f"waiting for db3: {advice}" in printed(context.out)


def test_a_remote_node_cannot_begin_a_rotation(cluster, context):
    file, _ = cluster
    stores.COROSYNC_KEY.unlink()
    assert cli.main(["token", "rotate"], context) == 1
    assert "on the members" in printed(context.err)
    assert file.read_text() == OLD + "\n"


def test_nothing_is_written_while_a_member_is_away(
    cluster: tuple[Path, Musterd], context: Context
) -> None:
    file, musterd = cluster
    musterd.status = dict(status(dict.fromkeys(MEMBERS, Tokens(OLD, (OLD,))), away="db3"))
    assert cli.main(["token", "rotate"], context) == 1
    assert "db3 would miss the change" in printed(context.err)
    assert file.read_text() == OLD + "\n"


@pytest.mark.parametrize(
    ("user_data", "spec", "name"),
    [
        ("", "", "musterd/web"),
        ('[secret]\nname = "mine"', '[secret]\nsource = "secretsmanager"', "mine"),
        ('[secret]\nname = "mine"', '[secret]\nname = "newer"', "newer"),
        ('[secret]\nname = "mine"', "# inherited", "theirs"),
    ],
)
def test_the_secrets_name_is_from_roots_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, user_data: str, spec: str, name: str
) -> None:
    for constant, text in (("USER_DATA", user_data), ("COROSYNC_CONF", "  cluster_name: web")):
        (tmp_path / constant).write_text(text)
        monkeypatch.setattr(stores, constant, tmp_path / constant)
    (tmp_path / "spec").write_text(spec)
    members = Inherited("web" if "inherited" in spec else "db", Tags(), 'secret.name = "theirs"')
    (tmp_path / FILE_NAME).write_bytes(members.content)
    program(tmp_path, "aws", f'echo "$4" > {tmp_path}/asked; echo {OLD}')
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert stores.of_node(tmp_path / "spec").read().issue == OLD
    assert (tmp_path / "asked").read_text().strip() == name


def test_a_token_in_another_users_folder_is_not_replaced(
    cluster: tuple[Path, Musterd], context: Context
) -> None:
    file, _ = cluster
    os.chown(file.parent, 999, 999)
    assert cli.main(["token", "rotate"], context) == 1
    assert file.read_text() == OLD + "\n"


def test_the_default_path_is_that_of_the_spec() -> None:
    assert Secret().path == stores.DEFAULT_PATH

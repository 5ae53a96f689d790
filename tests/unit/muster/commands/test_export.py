"""`muster export` and `muster adopt`: the file is a valid spec; a blocker prevents any change."""

import os
import tomllib
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Musterd, counted, printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.spec import exported, spec_file
from played_pacemaker import helper

SPEC = {
    "cluster": {"name": "web", "size": 3},
    "fencing": {"options": {f"pcmk_{word}": word * 9 for word in ("first", "second", "third")}},
    "resource": [
        {
            "id": "db",
            "agent": "ocf:heartbeat:pgsql",
            "options": {"pgdata": "/var/lib/postgresql/15/main", "rep_mode": "sync", "k v": 'a"b'},
            "operations": {"monitor": [{"interval": "10s", "timeout": "30s"}] * 3},
        },
        {"id": "web", "agent": "systemd:nginx"},
    ],
}
TAG = {"what": "tag t", "command": "pcs tag create t web"}
OBSTACLES = [{"what": "no uuid", "cure": "make one"}, {"what": "no tag", "cure": "tag it"}]
OPERATION = {"id": "a1", "verb": "adopt", "state": "done", "asked_by": "uid 0", "at": "",
             "detail": "web is muster's"}  # fmt: skip


@pytest.fixture
def cluster(musterd: Musterd, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Has root's helper find a spec and obstacles; musterd would name another program."""
    alert = {"alert": [{"id": "a", "path": "/var/lib/musterd/program"}]}
    musterd.raw["/v1/export"] = counted({"spec": SPEC | alert})

    def found(*obstacles: object, spec: object = SPEC) -> None:
        helper(tmp_path, monkeypatch, {"spec": spec, "unsaid": [TAG], "obstacles": obstacles})

    return found


@pytest.fixture(autouse=True)
def _root(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(spec_file, "_group_id", os.getgid)


def test_export_is_toml_with_unsupported_parts_as_comments(context: Context, cluster) -> None:
    cluster()
    assert cli.main(["export"], context) == 0
    shown = printed(context.out)
    assert tomllib.loads(shown) == SPEC
    assert "#   pcs tag create t web" in shown.splitlines()
    assert max(map(len, shown.splitlines())) <= 100


def test_an_entry_with_only_inner_tables_keeps_its_header(context: Context, cluster) -> None:
    roles = {f"{name}-role": True for name in ("database", "message-queue", "cache", "storage")}
    spec = {"node": [{"attributes": roles | {"backup-role": number}} for number in (1, 2)]}
    cluster(spec=spec)
    assert cli.main(["export"], context) == 0
    assert tomllib.loads(printed(context.out)) == spec


def test_no_text_of_the_cluster_escapes_from_a_comment() -> None:
    left = {"what": "a\n[secret]", "why": "b\x00", "command": "c\r\nd = 1"}
    lines = exported.draw({"spec": SPEC, "unsaid": [left], "temporary": [TAG]})
    assert tomllib.loads("\n".join(lines)) == SPEC
    assert lines[-1] == "#   pcs tag create t web"


@pytest.mark.system
def test_a_cluster_is_adopted_with_the_spec_that_it_has(
    musterd: Musterd, context: Context, cluster
) -> None:
    cluster()
    musterd.raw["/v1/adopt"] = counted(OPERATION, "202 Accepted")
    assert cli.main(["adopt"], context) == 0
    assert tomllib.loads(Path(context.spec_file).read_text()) == SPEC
    assert "POST /v1/adopt HTTP/1.1" in musterd.asked


def test_existing_spec_is_kept(musterd: Musterd, context: Context, cluster) -> None:
    Path(context.spec_file).write_text("[cluster]\n")
    cluster()
    musterd.raw["/v1/adopt"] = counted(OPERATION, "202 Accepted")
    assert cli.main(["adopt"], context) == 0
    assert Path(context.spec_file).read_text() == "[cluster]\n"


@pytest.mark.parametrize(("words", "obstacles", "code"), [
    (["adopt"], OBSTACLES, 1),
    (["adopt", "--dry-run"], OBSTACLES, 1),
    (["adopt", "--dry-run"], [], 0),
])  # fmt: skip
def test_obstacle_or_dry_run_changes_nothing(
    musterd: Musterd,
    context: Context,
    cluster,
    words: list[str],
    obstacles: list[object],
    code: int,
) -> None:
    cluster(*obstacles)
    assert cli.main(words, context) == code
    complained = printed(context.err)
    assert complained.count("  fix: ") == len(obstacles)
    assert not Path(context.spec_file).exists()
    assert not any(asked.startswith("POST") for asked in musterd.asked)

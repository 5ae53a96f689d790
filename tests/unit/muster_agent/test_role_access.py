"""A unit never starts behind outdated rules of the metadata guard."""

import os
from functools import partial

import pytest

from muster_agent import role_access
from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.role_access import update_guard
from muster_common.host import paths, runner
from muster_common.host.runner import RunResult
from muster_common.imds_guard import policy
from muster_common.model.instance_role import NOBODY
from muster_common.paths import GUARD_STAMP
from played_guard import ARCHIVE, PlayedGuard, cib


@pytest.fixture
def guard(tmp_path, monkeypatch):
    """The guard of a node that has just joined."""
    played = PlayedGuard(paths.Paths(tmp_path), monkeypatch)
    played.calls = []

    def start(users, code=0):
        def run(words, **_):
            played.calls.append(words[0])
            return played.run(words) or RunResult(code, cib(users), "")

        monkeypatch.setattr(runner, "HardenedRunner", lambda: run)
        monkeypatch.setenv("OCF_RESKEY_CRM_meta_muster_role_users", users)
        update_guard(played.paths.below(GUARD_STAMP))

    monkeypatch.setattr(paths, "Paths", lambda: played.paths)
    played.start = start
    played.load()
    return played


@pytest.mark.parametrize("users", ["", "app"])
def test_first_start_gets_the_clusters_policy(guard, users):
    guard.start(users)
    assert guard.answers("app")


@pytest.mark.parametrize("users", ["", NOBODY, "app"])
def test_failover_runs_no_program(guard, users):
    guard.start(users)
    guard.calls.clear()
    guard.start(users)
    assert guard.calls == []


def test_user_that_has_just_been_created_is_admitted(guard):
    guard.start("later")
    guard.uids["later"] = 1234
    guard.start("later")
    assert guard.answers("later")


def test_failure_does_not_prevent_the_start(guard, capsys):
    guard.start("app", code=1)
    assert "muster-imds-guard is out of date" in capsys.readouterr().err


def test_start_is_not_disturbed_by_a_supervisor_that_stores_the_policy_too(guard, monkeypatch):
    sync = os.fsync

    def interleave(_):
        with monkeypatch.context() as other:
            other.setattr(os, "fsync", sync)
            other.setattr(os, "getpid", lambda: 1)
            policy.store(guard.paths, policy.Policy("app"))

    monkeypatch.setattr(os, "fsync", interleave)
    guard.start("app")
    assert guard.answers("app")


def test_new_archive_is_usable_without_the_supervisor(guard, monkeypatch, tmp_path):
    def run(words, **_):
        guard.calls.append(words[0])
        return guard.run(words) or RunResult(0, cib(NOBODY, ARCHIVE), "")

    monkeypatch.setattr(runner, "HardenedRunner", lambda: run)
    admit = partial(role_access.admit_postgres, guard.paths.below(GUARD_STAMP))
    monkeypatch.setattr(role_access, "admit_postgres", admit)
    monkeypatch.setattr(Archive, "_locate", lambda _: {})
    places = {"config": tmp_path / "conf", "data": tmp_path, "socket_directory": tmp_path}
    for _ in range(2):
        Archive("s3://bucket/db", retention=4, port=5432, run=None, **places).configure()
        assert guard.answers("postgres")
    assert guard.calls == ["cibadmin", "systemctl"]

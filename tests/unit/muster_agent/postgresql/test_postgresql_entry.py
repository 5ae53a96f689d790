"""The exit status that Pacemaker gets, and the directory that a server may start in."""

import sys

import pytest

from muster_agent import ocf
from muster_agent.postgresql import __main__ as entry
from muster_agent.postgresql.actions import Instance
from muster_agent.postgresql.server import Server


@pytest.fixture
def act(node, monkeypatch):
    def run(action, **options):
        monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "db")
        for name, value in {"directory": str(node.directory), **options}.items():
            monkeypatch.setenv(f"OCF_RESKEY_{name}", value)
        monkeypatch.setattr(sys, "argv", ["postgresql", action])
        return entry.main()

    return run


@pytest.mark.parametrize(
    "options", [{"directory": "relative"}, {"archive": "bucket"}, {"min_copies": "0"}], ids=min
)
def test_no_server_starts_with_a_guess_at_its_directory_or_archive(act, monkeypatch, options):
    monkeypatch.setattr(Instance, "start", lambda _: pytest.fail("it has started"))
    assert act("start", **options) == ocf.ERR_ARGS


@pytest.mark.parametrize(
    "setting",
    [
        *("fsync=off", "synchronous_commit=local", "synchronous_standby_names=b"),
        *("archive_command=true", "archive_mode=off", "archive_library=x", "restore_command=true"),
        *("wal_level=minimal", "wal_log_hints=off", "data_directory=/x", "include=x"),
        *("primary_conninfo=x", "recovery_target_time=now"),
    ],
)
def test_setting_that_could_lose_commits_is_refused(act, setting):
    assert act("validate-all", settings="work_mem=8MB") == ocf.SUCCESS
    assert act("validate-all", settings=setting) == ocf.ERR_CONFIGURED


def test_stop_that_could_not_end_the_server_fails(act, monkeypatch):
    def refuse(_):
        raise PermissionError

    monkeypatch.setattr(Server, "kill", refuse)
    assert act("stop") == ocf.ERR_GENERIC


def test_commit_needs_two_copies_by_default(act, monkeypatch):
    monkeypatch.setattr(Instance, "start", lambda instance: instance._server.options.min_copies)
    assert act("start") == 2

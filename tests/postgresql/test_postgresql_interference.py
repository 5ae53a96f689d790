"""Failovers and restores despite changed defaults, lost control files and stray WAL."""

import time
from datetime import UTC, datetime

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.replication import voting
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.server import ROLE
from muster_api.constants import Exit
from muster_common.messages.stores import postgresql as messages
from postgresql_archive import await_archive
from postgresql_restores import Operator
from postgresql_servers import wait_for

pytestmark = [pytest.mark.long, pytest.mark.system]

HARDENING = f"""REVOKE CONNECT ON DATABASE postgres FROM PUBLIC;
ALTER DATABASE postgres CONNECTION LIMIT 0;
ALTER DATABASE postgres SET default_transaction_read_only = on;
ALTER ROLE {ROLE} SET statement_timeout = 1;
ALTER ROLE {ROLE} SET session_preload_libraries = missing"""


@pytest.fixture
def operator(agents, repository, monkeypatch):  # noqa: ARG001
    time.sleep(1)  # a backup's time is in whole seconds
    made = Operator(agents, monkeypatch)
    yield made
    made.stop_copies()


def test_no_standby_is_promoted_after_alter_system_has_ended_synchronous_commits(
    agents, monkeypatch
):
    a, b, c = agents.a, agents.b, agents.c
    a.query("ALTER SYSTEM SET synchronous_standby_names = ''")
    a.reload()
    wait_for(lambda: voting.is_in_effect(a, Voters((), 0)))
    primary.update_voters(a)
    assert agents.code(a) == messages.SETTING_OVERRIDDEN.code
    for each in (b, c):
        agents.disconnect(each)
    agents.commit(a, 1)
    agents.crash(a)
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    assert agents.act(b, "promote", timeout=10) == ocf.ERR_GENERIC


def test_hardened_database_fails_over_and_its_former_primary_is_only_rewound(agents):
    a, b, c = agents.a, agents.b, agents.c
    a.query(HARDENING)
    agents.commit(a, 1)
    end = a.state().position
    for each in (b, c):
        wait_for(lambda each=each: each.state().replayed >= end)
        agents.disconnect(each)
    a.query("INSERT INTO public.t VALUES (9); CHECKPOINT", timeout=60)
    agents.crash(a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    agents.monitor_until(b.standbys, b, c)
    agents.commit(b, 2)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [1, 2] and "a" in b.standbys(), a, b)
    assert not any(a.directory.glob("replaced-*/base"))


def test_restore_needs_no_members_control_file(agents, operator):
    members = agents.a, agents.b, agents.c
    agents.commit(agents.a, 1)
    moment = datetime.now(UTC).isoformat()
    agents.commit(agents.a, 2)
    await_archive(agents.a)
    agents.crash(*members)
    for each in members:
        (each.data / "global/pg_control").unlink()
    agents.boot(*members)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    agents.commit(restored := getattr(agents, agents.record.primary), 3)
    agents.monitor_until(lambda: len(restored.standbys()) == 2, *members)
    wait_for(lambda: all(agents.rows(each) == [1, 3] for each in members))


def test_restore_to_a_time_ignores_the_longer_wal_of_a_former_primary(agents, operator):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    for each in (b, c):
        wait_for(lambda each=each: agents.rows(each) == [1])
        agents.disconnect(each)
    for _ in range(4):
        a.query("INSERT INTO public.t VALUES (0)")
        await_archive(a)
    agents.crash(a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    agents.monitor_until(b.standbys, b, c)
    agents.commit(b, 2)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [1, 2], a, b)
    moment = datetime.now(UTC).isoformat()
    agents.commit(b, 3)
    assert operator.type("restore", "--time", moment, "--yes") == Exit.OK
    assert agents.rows(b) == [1, 2]

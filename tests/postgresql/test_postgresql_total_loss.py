"""When no member has the database, it waits for `muster data restore`. With real servers."""

import subprocess
import time

import pytest

from muster.data.text import format_time
from muster_agent.postgresql import standby
from muster_agent.postgresql.directory import damage
from muster_common.messages.stores import postgresql as messages
from postgresql_archive import await_archive, elect, lose_all_nodes
from postgresql_restores import Operator

pytestmark = [pytest.mark.system, pytest.mark.timeout(900)]


@pytest.fixture
def operator(agents, repository, monkeypatch):  # noqa: ARG001
    made = Operator(agents, monkeypatch)
    yield made
    made.stop_copies()


def await_rows(agents, rows):
    members = (agents.a, agents.b, agents.c)
    agents.monitor_until(lambda: all(agents.rows(each) == rows for each in members), *members)


@pytest.mark.slow
def test_commits_during_an_outage_of_the_archive_are_not_given_up_unasked(
    agents, repository, operator
):
    a, began = agents.a, time.time()
    agents.commit(a, 1)
    times = {format_time(each)[:-1] for each in range(int(began), int(time.time()) + 1)}
    await_archive(a)
    subprocess.run(["chmod", "-R", "a-w", repository], check=True)
    agents.commit(a, 2)
    a.query("SELECT pg_switch_wal()")
    members = lose_all_nodes(agents)
    subprocess.run(["chmod", "-R", "u+w", repository], check=True)
    assert operator.type("restore") != 0  # nobody has confirmed the loss
    assert (agents.record, any(each.data.exists() for each in members)) == (None, False)

    assert operator.type("restore", "--yes") == 0
    assert operator.output.partition("the last replayed commit is of ")[2][:19] in times
    agents.commit(getattr(agents, agents.record.primary), 3)
    await_rows(agents, [1, 3])


@pytest.mark.long
@pytest.mark.parametrize("lost", ["pg_wal/*", "pg_wal", "global/pg_control"])
def test_members_that_cannot_start_say_so_and_take_a_restore(agents, operator, monkeypatch, lost):
    members, root = (agents.a, agents.b, agents.c), agents.members.root
    monkeypatch.setattr(damage, "_read_log", lambda x: (root / f"{x.node}.log").read_text())
    monkeypatch.setattr(standby, "_BRISK", 0)
    agents.commit(agents.a, 1)
    await_archive(agents.a)
    agents.crash(*members)
    for each in members:
        agents.members.run("sh", "-c", f"rm -r {each.data}/{lost}")
    agents.boot(*members)
    wanted = {messages.DATA_DAMAGED.code}
    agents.monitor_until(lambda: {*map(agents.code, members)} == wanted, *members)

    assert operator.type("restore", "--yes") == 0
    await_rows(agents, [1])


@pytest.mark.long
@pytest.mark.parametrize("is_outdated", [False, True], ids=["kept volume", "older snapshot"])
def test_volume_needs_a_restore_only_if_the_archive_is_ahead(
    agents, operator, monkeypatch, is_outdated
):
    members = a, _, _ = agents.a, agents.b, agents.c
    monkeypatch.setattr(standby, "_BRISK", 0)
    snapshot = agents.members.root / "snapshot"
    agents.commit(a, 1)
    if is_outdated:
        agents.members.stop(a)
        subprocess.run(["cp", "--archive", a.directory, snapshot], check=True)
        agents.members.start(a, standby=False)
    for number in (2, 3):
        agents.commit(a, number)
        await_archive(a)
    agents.commit(a, 4)
    agents.crash(*members)
    for each in members:
        each.directory.rename(each.directory.with_name(f"lost-{each.node}"))
    for each in members:
        source = snapshot if is_outdated else a.directory.with_name("lost-a")
        subprocess.run(["cp", "--archive", source, each.directory], check=True)
    agents.set("record", None)
    agents.boot(*members)
    if is_outdated:
        agents.monitor_until(lambda: agents.code(a) == messages.RESTORE_AWAITED.code, *members)
        assert (agents.record, operator.type("restore", "--yes")) == (None, 0)
    else:
        elect(agents, *members)
    await_rows(agents, [1, 2, 3] if is_outdated else [1, 2, 3, 4])

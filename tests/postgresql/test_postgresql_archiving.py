"""Only the server that the cluster has promoted writes to the archive."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql.archive import archive_command
from postgresql_servers import wait_for


@pytest.fixture
def folder(agents):
    """Return a directory to which both standbys would archive, through the agent's script."""
    members, folder = agents.members, agents.members.root / "archive"
    members.run("mkdir", folder)
    for each in (agents.b, agents.c):
        (script := each.run / "archive-push.sh").write_text(archive_command.SCRIPT)
        each.query(f"ALTER SYSTEM SET archive_command = 'sh {script} cp %p {folder}'")
        each.query("ALTER SYSTEM SET archive_mode = on")
        members.stop(each)
        members.follow(each, agents.a)
    return folder


def assert_mistake_is_not_archived(member, folder):
    before = {*folder.iterdir()}
    member.query("SELECT pg_promote(); SELECT txid_current(), pg_switch_wal()", timeout=120)
    tried = "SELECT 1 FROM pg_stat_archiver WHERE last_failed_time > pg_postmaster_start_time()"
    wait_for(lambda: member.query(tried) or {*folder.iterdir()} != before)
    assert {*folder.iterdir()} == before


@pytest.mark.long
def test_standby_that_was_promoted_by_hand_archives_nothing(agents, folder):
    assert_mistake_is_not_archived(agents.b, folder)
    assert agents.act(agents.b, "demote") == ocf.SUCCESS
    wait_for(lambda: agents.b.control()["Database cluster state"] == "in archive recovery")
    assert not any(folder.iterdir())


@pytest.mark.long
def test_primary_archives_from_its_election_to_its_last_segment(agents, folder):
    b = agents.b
    agents.crash(agents.a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    wait_for((folder / "00000002.history").exists)
    assert b.query("SELECT failed_count FROM pg_stat_archiver") == [["0"]]
    [[last]] = b.query(
        "INSERT INTO public.t VALUES (1) RETURNING pg_walfile_name(pg_current_wal_lsn())"
    )
    assert agents.act(b, "demote") == ocf.SUCCESS
    wait_for(lambda: agents.rows(b) == [1])
    assert (folder / last).exists()
    assert_mistake_is_not_archived(b, folder)

"""The position in a standby's files is the one that its server replays to."""

import pytest

from muster_agent.postgresql import rules
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import wal_end
from muster_agent.postgresql.settings import configuration
from postgresql_servers import wait_for

MESSAGE = "SELECT pg_logical_emit_message(true, 'test', repeat('x', {})) IS NULL"


@pytest.mark.parametrize(
    ("start", "length", "end"),
    [(40, 26, 72), (8168, 24, 8192), (8168, 25, 8224), (16376, 24, 16440), (8184, 8184, 16432)],
)
def test_page_headers_lengthen_a_record(start, length, end):
    assert wal_end.end_of_record(start, length, 8192, 16384) == end


def assert_agrees(standby, source):
    def agrees():
        replayed = standby.state().replayed
        end = wal_end.read(standby)
        if replayed != source.state().replayed or end is None:
            return False
        assert end == wal_end.WalEnd(replayed, is_consistent=True)
        return True

    wait_for(agrees)


@pytest.mark.long
def test_end_follows_large_records_segment_switches_and_timelines(members):
    a, b, c = members.a, members.b, members.c
    a.query("ALTER SYSTEM SET wal_keep_size = '64MB'; ALTER SYSTEM SET autovacuum = off")
    a.query("ALTER SYSTEM SET max_wal_size = '64MB'")  # c's last checkpoint stays on timeline 1
    a.reload()
    members.copy(b)
    members.copy(c)
    for sql in (*map(MESSAGE.format, (1, 8100, 30_000, 2_500_000)), "SELECT pg_switch_wal()"):
        a.query(sql)
        assert_agrees(c, a)
    members.stop(a)
    members.start(a)
    for source, other in ((b, a), (a, b)):
        members.promote(source)
        for each in (c, other):
            members.follow(each, source)
        assert_agrees(c, source)
        source.query(MESSAGE.format(1_500_000))
        assert_agrees(c, source)
        members.stop(source)
        members.start(source)
    assert c.state().replayed.timeline == 3
    assert c.control()["Latest checkpoint's TimeLineID"] == "1"


@pytest.mark.long
@pytest.mark.versions  # the agent reads the format of WAL
def test_wal_behind_a_hole_does_not_count_and_unreadable_wal_is_no_end(members):
    a, b = members.a, members.b
    a.query("ALTER SYSTEM SET max_wal_size = '64MB'")
    a.reload()
    members.copy(b)
    a.query(MESSAGE.format(1))
    before = a.state().replayed
    a.query(MESSAGE.format(3_500_000))
    assert_agrees(b, a)
    configuration.write_replication(b)
    middle = b.data / f"pg_wal/{1:08X}{before.lsn // 2**20 + 2:016X}"
    middle.chmod(0)
    with pytest.raises(StepError):
        wal_end.read(b)
    middle.unlink()
    end = wal_end.read(b)
    assert before <= end.position < a.state().replayed._replace(lsn=before.lsn + 2**20)


@pytest.mark.long
def test_promotion_after_a_crash_under_load_begins_where_the_files_end(agents):
    everyone = (agents.a, agents.b, agents.c)
    agents.a.query("ALTER SYSTEM SET max_wal_size = '256MB'")
    agents.a.reload()
    batch, first = agents.begin_batch(), agents.a.state().position.lsn
    print(
        f"{MESSAGE.format(30_011)}, pg_sleep(0.001) FROM generate_series(1, 5000);",
        file=batch.stdin,
        flush=True,
    )
    wait_for(lambda: agents.c.state().position.lsn > first + 2_000_000)
    agents.crash(*everyone)
    for each in everyone:
        configuration.write_replication(each)
        agents.members.configure(each)
        each.start()
        assert each.is_closed
        wait_for(lambda each=each: wal_end.read(each))
        end = wal_end.read(each)
        each.request_promotion()
        wait_for(lambda each=each: each.is_ready)
        history = (each.data / "pg_wal/00000002.history").read_text()
        assert end == wal_end.WalEnd((1, rules.timeline_ends(history)[1]), is_consistent=True)

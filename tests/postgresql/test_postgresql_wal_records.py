"""The reader of WAL and the search for a time, compared with pg_waldump."""

import re
from datetime import datetime

import pytest

from muster_agent.postgresql import programs
from muster_agent.postgresql.archive.catalog import number_segment
from muster_agent.postgresql.replication.wal_records import InvalidWalError, read_boundaries
from muster_agent.postgresql.restore.search import find_stop
from muster_agent.postgresql.rules import parse_lsn
from muster_agent.postgresql.timelines import History

pytestmark = [pytest.mark.slow, pytest.mark.system, pytest.mark.versions]

SIZE = 1 << 20
SWITCH = "SELECT pg_walfile_name(pg_switch_wal())"
# Records at all offsets of a page, one that spans segments, and each optional header of a commit.
WORK = """CREATE TABLE public.t (n text);
DO $$ BEGIN FOR n IN 1..6000 LOOP
INSERT INTO public.t VALUES (repeat('x', n % 701)); COMMIT; END LOOP; END $$;
SELECT pg_logical_emit_message(true, 'long', repeat('x', 3000000)), pg_switch_wal();
BEGIN; INSERT INTO public.t VALUES (1); ROLLBACK;
BEGIN; SAVEPOINT s; TRUNCATE public.t; PREPARE TRANSACTION 'a'; ROLLBACK PREPARED 'a';
SELECT pg_replication_origin_create('o'); SELECT pg_replication_origin_session_setup('o');
BEGIN; DROP TABLE public.t; PREPARE TRANSACTION 'b'; COMMIT PREPARED 'b';"""
DUMPED = r"lsn: (\S+), .*desc: (?:COMMIT|PREPARE|\w+_PREPARED) .*?(\d{4}-\S+ \S+) UTC"


def test_commits_are_those_that_pg_waldump_shows(members):
    a, wal = members.a, members.a.data / "pg_wal"
    a.query("ALTER SYSTEM SET max_prepared_transactions = 1; ALTER SYSTEM SET wal_keep_size = 99")
    members.stop(a)
    members.start(a, standby=False)
    [first], *_, [last] = a.query(f"{SWITCH}; {WORK} {SWITCH}", timeout=300)
    dump = ("env", "TZ=UTC", a.program("pg_waldump"), "--rmgr=Transaction", wal / first, wal / last)
    expected = [
        (parse_lsn(lsn), datetime.fromisoformat(f"{time}+00:00").timestamp())
        for lsn, time in re.findall(DUMPED, programs.as_postgres(dump, 120).stdout)
    ]
    numbers = range(number_segment(first, SIZE), number_segment(last, SIZE) + 1)
    segments = {each: (wal / History(1).name_segment(each, SIZE)).read_bytes() for each in numbers}
    assert len(expected) > 6000

    for number in numbers:
        found = [(x.start, x.time) for x in read_boundaries(segments.get, number, SIZE) if x.time]
        assert found == [each for each in expected if each[0] >= number * SIZE]
    for start, time in (*expected[-6000::600], *expected[-8:]):
        assert find_stop(segments.get, numbers, SIZE, time).stop.start == start

    good = segments[numbers[1]]
    for bad in (good[:-1], segments[numbers[2]], good[:-7000] + bytes(2000) + good[-5000:]):
        with pytest.raises(InvalidWalError):
            list(read_boundaries((segments | {numbers[1]: bad}).get, numbers[0], SIZE))

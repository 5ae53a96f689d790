"""No timeline's number is used twice in an archive, and a restore follows the primary's."""

from dataclasses import replace

import pytest

from muster_agent import ocf
from muster_agent.postgresql import primary, programs, timelines
from muster_agent.postgresql.archive.catalog import Backup, Catalog
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.timelines import History, Replacement
from muster_common.messages.stores import postgresql as messages
from postgresql_archive import await_archive, elect, replace_all_nodes
from postgresql_servers import wait_for

SIZE = 16 << 20


def history(timeline, *forks, replaced=0):
    """Each fork is an ancestor, and the segment in which it was left."""
    text = "".join(f"{parent}\t{at >> 8:X}/{at % 256:X}000100\treason\n" for parent, at in forks)
    return History(timeline, text + (Replacement(replaced, 99).format() if replaced else ""))


def catalog(backup, segments, *histories):
    """`segments` are words such as `1:255`, and `backup` is the one in which that ends."""
    pairs = [tuple(map(int, word.split(":"))) for word in (backup, *segments.split())]
    known = {each.timeline: each for each in histories}

    def list_segments(timeline, _first):
        return {History(own).name_segment(at, SIZE) for own, at in pairs[1:] if own == timeline}

    return Catalog(
        "7",
        [Backup("only", True, 50, Position(pairs[0][0], pairs[0][1] * SIZE + 1))],
        {timeline for timeline, _ in pairs[1:]},
        known,
        SIZE,
        lambda timeline: known.get(timeline, History(timeline)),
        list_segments,
    )


@pytest.mark.parametrize(
    ("segments", "later", "expected"),
    [
        ("1:5", [], 1),
        ("1:5 2:6", [history(2, (1, 6))], 2),
        ("1:5 1:6", [history(2, (1, 6))], 1),  # only its history has arrived
        ("1:5 2:3", [history(2, (1, 3))], 1),  # promoted by hand before the backup
        ("1:5 2:6 3:6", [history(2, (1, 6)), history(3, (1, 6))], 3),
        ("1:5 2:3", [history(2, (1, 3), replaced=1)], 2),  # a restore to before the backup
        (
            "1:5 2:3 3:4",
            [history(2, (1, 3), replaced=1), history(3, (1, 3), (2, 4), replaced=1)],
            3,
        ),
    ],
)
def test_restore_follows_the_history_that_the_primary_wrote_last(segments, later, expected):
    assert catalog("1:5", segments, *later).find_current().timeline == expected


def test_timeline_that_inherits_an_older_restore_is_still_abandoned():
    restored, stray = history(2, (1, 3), replaced=1), history(3, (1, 3), (2, 4), replaced=1)
    assert catalog("2:9", "2:9 3:4", restored, stray).find_current() == restored


@pytest.mark.parametrize(
    ("segments", "own", "missing"),
    [
        ("1:255", History(1), []),
        ("1:3 1:255 1:256", History(1), []),
        ("1:255 1:257", History(1), ["000000010000000100000000"]),
        ("1:256", History(1), ["0000000100000000000000FF"]),
        ("1:255 2:256", history(2, (1, 256)), []),
        ("1:255 1:256 1:259 2:256", history(2, (1, 256)), []),
        ("1:255 2:257", history(2, (1, 257)), ["000000010000000100000000"]),
        ("1:255", history(2, (1, 257)), ["000000010000000100000000"]),
        ("1:255 1:256 2:257", history(2, (1, 256)), ["000000020000000100000000"]),
        ("1:255 2:256 2:257 3:257", history(3, (1, 256)), ["000000030000000100000000"]),
    ],
)
def test_only_segments_of_the_own_history_close_a_gap(segments, own, missing):
    archived = catalog("1:255", segments, own)
    assert archived.find_missing(own, archived.backups[0].end) == missing


def test_last_segment_comes_only_from_the_own_history_and_is_never_archived(tmp_path, monkeypatch):
    monkeypatch.setattr(timelines, "as_postgres", lambda argv, *_: programs.run(argv, 30))
    wal, names = tmp_path / "pg_wal", {n: History(n).name_segment(7, SIZE) for n in range(1, 5)}
    (wal / "archive_status").mkdir(parents=True)
    (wal / timelines.name_history(4)).write_text(history(4, (1, 7)).text)
    (wal / names[3]).write_text("abandoned")
    assert not timelines.supply_last_segment(tmp_path, names[1])
    (wal / names[4]).write_text("own")
    assert not timelines.supply_last_segment(tmp_path, names[2])
    assert timelines.supply_last_segment(tmp_path, names[1])
    assert (wal / names[1]).read_text() == "own"
    assert (wal / f"archive_status/{names[1]}.done").exists()
    assert not timelines.supply_last_segment(tmp_path, names[1])


def test_missing_history_is_a_gap():
    archived = catalog("1:255", "1:255 2:256")
    assert archived.find_missing(history(2, (1, 256)), archived.backups[0].end) == [
        "00000002.history"
    ]


def promote_by_hand_as_in_an_earlier_release(agents, member):
    (member.run / "elected").touch()
    member.query("SELECT pg_promote(); SELECT txid_current()", timeout=120)
    await_archive(member)
    agents.crash(member)


@pytest.mark.slow
@pytest.mark.system
@pytest.mark.usefixtures("repository", "sandbox")
@pytest.mark.versions("trixie")  # it checks the timeline of a backup
def test_restore_ignores_a_timeline_that_the_cluster_has_not_promoted(agents):
    agents.commit(agents.a, 1)
    promote_by_hand_as_in_an_earlier_release(agents, agents.c)
    assert primary.back_up(agents.a)
    agents.commit(agents.a, 2)
    await_archive(agents.a)
    restored = replace_all_nodes(agents)
    assert (agents.rows(restored), restored.state().replayed.timeline) == ([1, 2], 5)
    assert [*timelines.read_newest(restored.data).ends] == [1, 3]


@pytest.mark.long
def test_promotion_skips_a_timeline_that_the_archive_has(agents, repository):
    a, b = agents.a, agents.b
    promote_by_hand_as_in_an_earlier_release(agents, agents.c)
    [foreign] = repository.glob("**/00000002.history")
    before = foreign.stat().st_mtime_ns
    assert primary.back_up(a)
    primary.update_voters(a)
    assert agents.act(a, "demote") == ocf.SUCCESS
    assert elect(agents, b).state().replayed.timeline == agents.record.timeline == 3
    agents.monitor_until(lambda: "a" in b.standbys(), a, b)
    agents.commit(b, 1)
    await_archive(b)
    assert foreign.stat().st_mtime_ns == before
    assert agents.record.generation == "aa"


@pytest.mark.long
@pytest.mark.usefixtures("repository", "sandbox")
def test_timeline_that_no_standby_has_seen_is_not_used_again(agents):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    wait_for(lambda: agents.rows(a) and a.state().position)
    for each in (b, c):
        wait_for(lambda each=each: each.state().position == a.state().position)
        agents.disconnect(each)
    assert agents.act(a, "promote") == ocf.SUCCESS
    a.query("INSERT INTO public.t VALUES (0)")  # never acknowledged
    await_archive(a)
    agents.crash(a)
    assert agents.act(b, "promote") == ocf.SUCCESS
    agents.monitor_until(lambda: "c" in b.standbys(), b, c)
    agents.commit(b, 2)
    await_archive(b)  # pgBackRest refuses a second segment of one name
    assert agents.rows(replace_all_nodes(agents)) == [1, 2]


@pytest.mark.slow
@pytest.mark.system
@pytest.mark.usefixtures("sandbox")
def test_restore_passes_a_reserved_number_that_the_archive_lacks(agents, repository):
    agents.set("record", replace(agents.record, archived=3).dumps())
    agents.crash(agents.a)
    b = agents.b
    assert agents.act(b, "promote") == ocf.SUCCESS
    b.query("INSERT INTO public.t VALUES (1)")
    await_archive(b)
    assert [each.name for each in repository.glob("**/0*.history")] == ["00000004.history"]
    restored = replace_all_nodes(agents)
    assert agents.rows(restored) == [1]
    archive = configuration.archive(restored)
    archive.maintain()
    assert {*archive.read_catalog().histories} >= {2, 3, 4}


@pytest.mark.long
def test_server_starts_after_a_crash_between_reservation_and_promotion(agents):
    timelines.reserve((b := agents.b).data, [2, 3])
    agents.crash(b)
    agents.boot(b)
    agents.commit(agents.a, 1)
    agents.monitor_until(lambda: agents.rows(b) == [1], b)
    assert not any(b.directory.glob("replaced-*"))


@pytest.mark.long
def test_unreachable_standby_that_was_promoted_by_hand_at_the_same_position_is_repaired(agents):
    """With one number and one history, it would replay the primary's WAL over its own rows."""
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    assert agents.act(a, "demote") == ocf.SUCCESS
    agents.monitor_until(lambda: agents.rows(a) and a.state().position == b.state().position, a)
    b.query("SELECT pg_promote(); CHECKPOINT; INSERT INTO public.t VALUES (9)", timeout=60)
    agents.crash(b)
    assert agents.act(c, "promote") == ocf.SUCCESS
    agents.monitor_until(lambda: "a" in c.standbys(), a, c)
    c.query("CHECKPOINT", timeout=60)
    agents.commit(c, 2)
    c.query("INSERT INTO public.batch SELECT generate_series(1, 2000)")
    agents.boot(b)
    agents.monitor_until(lambda: agents.rows(b) == [1, 2], a, b, c)


@pytest.mark.long
@pytest.mark.parametrize("forks_earlier", [False, True])
def test_standby_with_more_wal_under_the_primarys_timeline_number_copies(
    agents, monkeypatch, forks_earlier
):
    """pg_rewind would find nothing to do, and the primary can pass that WAL meanwhile."""
    a, b, c, request = agents.a, agents.b, agents.c, Server.request_promotion

    def promote_both(server):
        b.query("SELECT pg_promote(); CHECKPOINT", timeout=60)
        b.query("INSERT INTO public.t SELECT generate_series(1, 5000)")
        agents.crash(b)
        if forks_earlier:
            (b.data / "pg_wal/00000002.history").write_text("1\t0/1000000\tby hand\n")
        request(server)

    def fail_copy(*_):
        raise programs.StepError("the connection was lost")

    assert agents.act(a, "demote") == ocf.SUCCESS
    agents.monitor_until(lambda: agents.rows(a) == [] and a.state().position, a)
    monkeypatch.setattr(Server, "request_promotion", promote_both)
    assert agents.act(c, "promote") == ocf.SUCCESS
    assert agents.record.timeline == 2
    with monkeypatch.context() as patch:
        patch.setattr(storage, "stage", fail_copy)
        agents.boot(b)
        agents.monitor_until(lambda: agents.code(b) == messages.STEP_FAILED.code, a, b, c)
        assert (b.is_running, storage.is_usable(b, agents.record)) == (False, False)
        agents.crash(b)
    agents.monitor_until(lambda: "a" in c.standbys(), a, c)
    c.query("INSERT INTO public.batch SELECT generate_series(1, 20000)", timeout=60)
    agents.boot(b)
    agents.monitor_until(lambda: agents.rows(b) == [], a, b, c)
    [former] = b.directory.glob("replaced-*")
    assert (former / "base").exists()


@pytest.mark.long
def test_copy_has_the_history_file_of_a_skipped_timeline(agents):
    """A returning standby asks its primary for every number, and does not stream without one."""
    a, b = agents.a, agents.b
    agents.crash(agents.c)
    assert agents.act(a, "demote") == ocf.SUCCESS
    assert elect(agents, b).state().replayed.timeline == 3
    agents.crash(a)
    storage.invalidate(a)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [] and "a" in b.standbys(), a, b)
    assert a.query("SELECT size FROM pg_ls_waldir() WHERE name = '00000002.history'") == [["0"]]

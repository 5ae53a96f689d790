"""A backup with wrong checksums is reported, is the last choice, and expires nothing."""

from dataclasses import replace

import pytest

from muster_agent.postgresql.archive import archiving, pgbackrest
from muster_agent.postgresql.pacemaker import REPLICA
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.timelines import History, name_history
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql.options import BACKUP_TOPIC, DAMAGE_TOPIC
from played_pgbackrest import Repository, fork, name
from postgresql_archive import (
    await_archive,
    damage_page,
    elect,
    lose_all_nodes,
    replace_all_nodes,
    restore_end,
)


@pytest.fixture
def played(tmp_path):
    return Repository(tmp_path)


def fill(played, kinds, days=0.0):
    """`F` and `D` are full and differential backups; in lower case, they have bad pages."""
    played.backups, full = [], None
    for number, kind in enumerate(kinds, 5):
        played.add_backup(1, number, "full" if kind in "Ff" else "diff", days)
        played.backups[-1] |= {"error": kind.islower(), "prior": None if kind in "Ff" else full}
        full = played.backups[-1]["prior"] or played.backups[-1]["label"]
        played.segments.add(name(1, number))


@pytest.mark.parametrize(("kinds", "chosen"), [("FDd", 1), ("FdD", 2), ("FfD", 0), ("fd", 1)])
def test_last_good_backup_is_the_first_choice(played, kinds, chosen):
    fill(played, kinds)
    catalog = played.archive.read_catalog()
    assert catalog.find_backup(History(1)) == catalog.backups[chosen]


@pytest.mark.parametrize(
    ("kinds", "retained"),
    [("FFFFF", [4]), ("FfFFFF", [4]), ("FFffFfFF", [7]), ("FfffffF", [9]), ("FFFFFd", [])],
)
def test_only_good_backups_count_for_the_retention(played, kinds, retained):
    fill(played, kinds, days=2)
    played.maintain()
    assert "--no-expire-auto" in played.list_calls("backup")[0]
    assert played.list_calls("expire") == [[f"--repo1-retention-full={n}"] for n in retained]


@pytest.mark.parametrize(("kinds", "due"), [("Fd", []), ("fd", []), ("fD", ["full"])])
def test_damaged_full_backup_is_replaced_once_the_pages_are_intact(played, kinds, due):
    fill(played, kinds)
    assert played.maintain()[0] == due


def test_new_primary_replaces_a_damaged_backup_at_once(played):
    fill(played, "Fd")
    played.keep(name_history(2), text=fork((1, 7)))
    assert played.maintain()[0] == ["diff"]


@pytest.mark.parametrize("is_kept", [False, True])
def test_gap_before_a_damaged_backup_is_filled_but_causes_no_further_backup(played, is_kept):
    fill(played, "Fdd")
    played.segments.remove(name(1, 6))
    if is_kept:
        played.keep(name(1, 6), "done")
    assert played.maintain() == ([], [name(1, 6)] * is_kept)


def test_backup_that_has_lost_its_first_segment_is_replaced(played):
    played.add_backup(1, 7, first=6)
    played.segments.add(name(1, 7))
    assert played.maintain()[0] == ["diff"]


@pytest.mark.parametrize("stanzas", [[], ["muster"]], ids=["new archive", "second attempt"])
@pytest.mark.parametrize("earlier", [None, "current;backup;5"])
def test_status_learns_since_when_the_first_backup_is_awaited(db, monkeypatch, stanzas, earlier):
    topic, own, seen = f"{REPLICA}db#{BACKUP_TOPIC}", db.attributes["a"], []
    pacemaker, own[topic] = db.server.pacemaker, earlier
    monkeypatch.setattr(
        type(pacemaker), "note", lambda *x: own.update({f"{REPLICA}db#{x[2]}": x[3]})
    )
    db.repository.stanzas, db.repository.backups = stanzas, []
    db.before("backup --type", lambda: seen.append(own[topic]))
    archiving.maintain(db.server, pacemaker.read())
    assert seen == [earlier or f"current;backup;{int(db.server.runtime.wall())}"]
    assert own[topic].endswith("full-1-5")


def test_status_gets_the_damage_and_the_last_good_backup(db, monkeypatch):
    notes, pacemaker = {}, db.server.pacemaker
    monkeypatch.setattr(type(pacemaker), "note", lambda *x: notes.update([x[2:]]))
    fill(db.repository, "Fd")
    archiving.maintain(db.server, pacemaker.read())
    assert notes[DAMAGE_TOPIC].split(";")[1] == messages.BACKUP_DAMAGED.code
    assert notes[BACKUP_TOPIC].endswith("full-1-5")
    fill(db.repository, "FdD")
    archiving.maintain(db.server, pacemaker.read())
    assert notes[DAMAGE_TOPIC] is None


@pytest.mark.slow
@pytest.mark.system
@pytest.mark.timeout(900)
@pytest.mark.usefixtures("repository", "sandbox")
def test_good_backup_and_its_wal_outlast_damaged_ones_and_restore_a_total_loss(agents, monkeypatch):
    a = agents.a
    own = configuration.archive(replace(a, options=replace(a.options, archive_retention=1)))
    own.configure()
    [good] = own.read_catalog().backups
    agents.commit(a, 1)
    damage_page(a, "public.t")
    with monkeypatch.context() as patch:
        patch.setattr(pgbackrest, "_DAY", 0)  # each check takes a full backup
        for _ in range(2):
            own.maintain()
            assert good in own.read_catalog().backups
    assert own.take_backup("").is_damaged
    await_archive(a)
    assert agents.rows(replace_all_nodes(agents)) == [1]


@pytest.mark.long
def test_good_backup_expires_the_older_ones_with_their_wal(agents, repository, monkeypatch):
    a = agents.a
    own = configuration.archive(replace(a, options=replace(a.options, archive_retention=1)))
    first = min(repository.glob("archive/**/*.zst"))
    monkeypatch.setattr(pgbackrest, "_DAY", 0)
    a.query("CREATE TABLE public.bad AS SELECT 1")
    damage_page(a, "public.bad")
    own.maintain()
    a.query("DROP TABLE public.bad")
    repaired = own.take_backup("")
    assert (repaired.is_full, repaired.is_damaged, first.exists()) == (True, False, True)
    own.maintain()
    assert (len(own.read_catalog().backups), first.exists()) == (1, False)


@pytest.mark.long
def test_first_check_keeps_a_snapshot_that_overtakes_it(agents, repository):
    a, snapshots = agents.a, []
    own = configuration.archive(replace(a, options=replace(a.options, archive_retention=1)))
    agents.members.run("find", repository, "-mindepth", "1", "-delete")
    own.maintain(verify=lambda: snapshots or snapshots.append(own.take_backup("mine")))
    assert snapshots[0] in own.read_catalog().backups
    assert snapshots[0].is_full


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "fault", ["gap", "last segment", pytest.param("page", marks=pytest.mark.versions("trixie"))]
)
@pytest.mark.usefixtures("sandbox")
def test_imperfect_archive_restores_a_total_loss_only_with_consent(agents, repository, fault):
    a, segments = agents.a, []
    for number in (1, 2, 3):
        agents.commit(a, number)
        await_archive(a)
        segments.append(max(repository.glob("archive/**/*-*.zst")))
    if fault == "gap":
        segments[1].unlink()
    elif fault == "last segment":
        segments[2].write_bytes(segments[2].read_bytes()[:-20])
    else:
        a.query("CREATE TABLE public.bad AS SELECT 1")
        damage_page(a, "public.bad")
        config = f"--config={a.run}/pgbackrest.conf"
        only = ("--type=full", "--repo1-retention-full=1")
        agents.members.run("pgbackrest", config, "--stanza=muster", "backup", *only)
    members = lose_all_nodes(agents)
    assert (restore_end(a)["cause"], agents.record) == ("defect", None)
    assert "error" not in restore_end(a, accepts_defects=True)
    elect(agents, a)
    agents.monitor_until(lambda: agents.record.voters.names, *members)
    agents.commit(a, 4)
    assert agents.rows(a) == {"gap": [1, 4], "last segment": [1, 2, 4], "page": [1, 2, 3, 4]}[fault]

"""Only one cluster writes to an archive: its founder, or a successor after that one's loss."""

import shutil
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from muster_agent.ec2 import Ec2Error
from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.archive import archiving, ownership, succession
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive, ForeignArchiveError
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import History, name_history
from muster_common.aws import aws_errors
from muster_common.messages.stores import postgresql as messages
from played_pgbackrest import fork, name
from postgresql_archive import await_archive
from postgresql_servers import wait_for

OWN = Owner("new/db", "postgres", "s3://data/db", "1/region", ("i-a", "i-b"), 1)
OTHER = replace(OWN, identity="old/db", instances=("i-1", "i-2"))
CIB = """<cib><configuration><primitive id="sibling"/>
<nvpair name="pcmk_host_map" value="a:i-a;b:i-b;left:i-9"/></configuration></cib>"""


@pytest.fixture(autouse=True)
def uuid(tmp_path, monkeypatch, no_cluster):  # noqa: ARG001
    (conf := tmp_path / "corosync.conf").write_text("totem {\n  cluster_uuid: new\n}\n")
    monkeypatch.setattr(ownership, "COROSYNC_CONF", conf)


@pytest.fixture
def states(db, monkeypatch):
    """Return what EC2 knows of the instances. It is unreachable while that is empty."""
    known = {"i-a": "running", "i-b": "running"}

    def call(action, query):
        if not known:
            raise Ec2Error(aws_errors.unanswered(action, "timed out").problem, "")
        items = "".join(
            f"<item><instancesSet><item><instanceId>{each}</instanceId><instanceState>"
            f"<name>{known[each]}</name></instanceState></item></instancesSet></item>"
            for each in known.keys() & query.values()
        )
        return ElementTree.XML(f"<r><reservationSet>{items}</reservationSet></r>")

    values = {"instance-id": "i-a", "placement/region": "region"}
    metadata = SimpleNamespace(need=lambda path: values.get(path, "1"))
    monkeypatch.setattr(succession, "Metadata", lambda: metadata)
    monkeypatch.setattr(succession, "Ec2", lambda *_: nullcontext(SimpleNamespace(call=call)))
    monkeypatch.setattr(pacemaker, "TOOLS", SimpleNamespace(cib=lambda: ElementTree.XML(CIB)))
    monkeypatch.setattr(Archive, "write_owner", lambda _, new: setattr(db.repository, "owner", new))
    return known


def check(db):
    """Run the primary's check, and return the code of its report."""
    return [*archiving.maintain(db.server, db.server.pacemaker.read()).split(";"), ""][1]


def found(db, source):
    """Take the first step of a new cluster."""
    db.demote()
    db.record = None
    for attributes in db.attributes.values():
        attributes |= {f"{HOLDING}db": "none", f"{REPLICA}db": "copying"}
    if source == "bucket":
        shutil.rmtree(db.data)
    else:
        db.attributes["a"][f"{HOLDING}db"] = "7"
    Standby(db.server).step()


@pytest.mark.parametrize("source", ["bucket", "volume"])
@pytest.mark.parametrize(
    ("former", "listed", "inherits"),
    [
        ({}, {"i-1": "terminated", "i-2": "shutting-down"}, True),
        ({}, {}, True),
        ({}, {"i-1": "terminated", "i-2": "running"}, False),
        ({}, {"i-1": "stopped", "i-2": "stopped"}, False),
        ({"scope": "2/region"}, {}, False),
        ({"url": "s3://data/original"}, {"i-1": "running"}, True),
        ({"instances": ("i-1", "i-b")}, {}, True),
        ({"identity": "new/sibling", "instances": OWN.instances}, {}, False),
        ({"identity": "new/renamed", "instances": OWN.instances}, {}, True),
    ],
)
def test_new_cluster_inherits_only_from_an_owner_that_is_gone(
    db, states, source, former, listed, inherits
):
    db.repository.owner = before = replace(OTHER, **former)
    states |= listed
    found(db, source)
    assert db.record is not None
    assert db.repository.owner == (OWN if inherits else before)


@pytest.mark.parametrize("listed", [{}, {"i-1": "terminated"}], ids=["down", "incomplete"])
def test_new_cluster_waits_for_an_answer_of_ec2(db, states, listed):
    db.repository.owner = OTHER
    states.clear()
    states |= listed
    found(db, "bucket")
    assert (db.record, db.repository.owner) == (None, OTHER)


@pytest.mark.parametrize("state", ["running", "terminated"])
def test_clone_writes_nothing_even_after_its_original_is_gone(db, states, state):
    played, archive = db.repository, configuration.archive(db.server)
    played.owner, states["i-1"] = OTHER, state
    played.keep(name_history(2), "ready", fork((1, 6)))
    assert check(db) == messages.ARCHIVE_FOREIGN.code
    for write in (
        archive.create,
        archive.push_waiting,
        lambda: archive.take_backup(""),
        lambda: archive.fill_gaps(archive.read_catalog(), History(2, fork((1, 6)))),
    ):
        with pytest.raises(ForeignArchiveError):
            write()
    assert {words[0] for words in played.calls} == {"repo-get", "repo-ls", "info"}
    assert played.owner == OTHER


@pytest.mark.usefixtures("states")
def test_cluster_that_loses_the_archive_during_a_backup_expires_nothing(db):
    db.repository.backups[0]["timestamp"]["stop"] = 0
    db.before("backup --type", lambda: setattr(db.repository, "owner", OTHER))
    assert (check(db), db.repository.list_calls("expire")) == (messages.ARCHIVE_FOREIGN.code, [])


@pytest.mark.usefixtures("states")
@pytest.mark.parametrize("before", [None, replace(OWN, instances=("i-9",))])
def test_primary_adopts_an_archive_without_an_owner_and_records_its_members(db, before):
    db.repository.owner = before
    assert (check(db), db.repository.owner) == ("", OWN)


@pytest.mark.usefixtures("states")
def test_archive_of_another_database_is_not_adopted(db):
    db.repository.info["db"][0]["system-id"] = 8
    check(db)
    assert db.repository.owner is None


@pytest.mark.usefixtures("states")
def test_unreadable_owner_is_not_taken_for_none(db):
    db.repository.statuses["repo-get"] = 39
    assert (check(db), db.repository.owner) == (messages.ARCHIVE_FAILED.code, None)


@pytest.mark.parametrize(("state", "identity"), [("terminated", "new/db"), ("running", "old/db")])
def test_successor_that_began_under_an_earlier_release_is_recognized(db, states, state, identity):
    played = db.repository
    played.owner, states["i-1"], played.histories[2] = OTHER, state, fork((1, 6))
    played.segments.add(name(2, 6))
    played.keep(name_history(2), text=fork((1, 6)))
    check(db)
    assert played.owner.identity == identity


@pytest.mark.usefixtures("states")
@pytest.mark.parametrize(
    ("timeline", "forks", "mark", "is_successor"),
    [
        (2, [(1, 5)], "", False),
        (3, [(1, 5), (2, 7)], "", False),
        (2, [(1, 6)], "ready", False),  # the original was idle, so even the forks match
        (3, [(1, 6), (2, 7)], "ready", True),
    ],
)
def test_clone_does_not_take_the_originals_timeline_for_its_own(
    db, timeline, forks, mark, is_successor
):
    played = db.repository
    played.owner, played.histories[2] = OTHER, fork((1, 6))
    played.segments.add(name(2, 6))
    played.keep(name_history(timeline), mark, fork(*forks))
    check(db)
    assert (played.owner != OTHER) == is_successor


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="the archive cannot tell")
@pytest.mark.parametrize(
    "owner", [None, replace(OTHER, identity=OWN.identity)], ids=["of 0.5.0", "same uuid"]
)
def test_clone_leaves_the_archive_to_an_original_without_a_distinct_identity(db, states, owner):
    db.repository.owner, states["i-1"] = owner, "running"
    assert check(db) == messages.ARCHIVE_FOREIGN.code


@pytest.fixture
def no_adoption(monkeypatch):
    monkeypatch.setattr(succession, "renew", lambda *_: None)


@pytest.mark.slow
@pytest.mark.system
@pytest.mark.usefixtures("no_adoption")
def test_server_archives_only_for_the_owner(agents, repository):
    a, owner = agents.a, repository / "muster-owner"
    owner.write_text(replace(OWN, identity="new/another").dumps())
    a.query("SELECT pg_stat_reset_shared('archiver'), txid_current()")
    [[segment]] = a.query("SELECT pg_walfile_name(pg_switch_wal())")
    tried = (
        f"SELECT 1 FROM pg_stat_archiver WHERE failed_count > 0 OR last_archived_wal = '{segment}'"
    )
    wait_for(lambda: a.query(tried))
    assert not any(repository.glob(f"**/{segment}*"))
    with pytest.raises(ForeignArchiveError):
        configuration.archive(a).take_backup("")
    owner.write_text(replace(OWN, identity="new/a").dumps())
    agents.commit(a, 1)
    await_archive(a)
    assert any(repository.glob(f"**/{segment}*"))

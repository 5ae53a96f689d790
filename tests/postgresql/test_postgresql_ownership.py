"""Only one cluster writes to an archive: its founder, or a successor after that one's loss."""

import shutil
import subprocess
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from muster_agent.ec2 import Ec2Error
from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.archive import archive_command, archiving, ownership, succession
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError, ForeignArchiveError
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA
from muster_agent.postgresql.settings import configuration
from muster_agent.postgresql.standby import Standby
from muster_agent.postgresql.timelines import History, name_history
from muster_common.aws import aws_errors
from muster_common.messages.stores import postgresql as messages
from played_pgbackrest import fork, name
from postgresql_archive import await_archive
from postgresql_servers import wait_for

UUID = "5d1f0c7e9a3b4e6f8c2d7b1a04e9f365"
OWN = Owner("new/db", "postgres", "s3://data/db", "1/region", ("i-a", "i-b"), 1)
OTHER = replace(OWN, identity="old/db", instances=("i-1", "i-2"))
CIB = """<cib><configuration><primitive id="sibling"/>
<nvpair name="pcmk_host_map" value="a:i-a;b:i-b;left:i-9"/></configuration></cib>"""


@pytest.fixture(autouse=True)
def uuid(tmp_path, monkeypatch, no_cluster):  # noqa: ARG001
    monkeypatch.setattr(pacemaker, "TOOLS", SimpleNamespace(cib=lambda: ElementTree.XML(CIB)))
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
    monkeypatch.setattr(Archive, "write_owner", lambda _, new: setattr(db.repository, "owner", new))
    return known


def check(db):
    """Run the primary's check, and return the code of its report."""
    return [*archiving.maintain(db.server, db.server.pacemaker.read()).split(";"), ""][1]


def found(db, source, job=None):
    """Take the first step of a new cluster, and return its report."""
    db.demote()
    db.record = None
    for attributes in db.attributes.values():
        attributes |= {f"{HOLDING}db": "none", f"{REPLICA}db": "copying"}
    if source == "bucket":
        shutil.rmtree(db.data)
    else:
        db.attributes["a"][f"{HOLDING}db"] = "7"
    return (job or Standby(db.server)).step()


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
        ({"identity": "new/db"}, {"i-1": "running"}, False),
        ({"identity": "new/db"}, {"i-1": "terminated"}, True),
        ({"identity": "new/sibling", "instances": OWN.instances}, {}, False),
        ({"identity": "new/renamed", "instances": OWN.instances}, {}, True),
    ],
)
def test_new_cluster_inherits_only_from_an_owner_that_is_gone(
    db, states, source, former, listed, inherits
):
    db.repository.owner = before = replace(OTHER, **former)
    states |= listed
    is_awaited = messages.RESTORE_AWAITED.code in found(db, source)
    assert (is_awaited, db.record is None) == (source == "bucket",) * 2
    assert db.repository.owner == (OWN if inherits else before)


@pytest.mark.parametrize("listed", [{}, {"i-1": "terminated"}], ids=["down", "incomplete"])
def test_new_cluster_waits_for_an_answer_of_ec2(db, states, listed):
    db.repository.owner = OTHER
    states.clear()
    states |= listed
    assert messages.ARCHIVE_UNREADABLE.code in found(db, "bucket")
    assert (db.record, db.repository.owner) == (None, OTHER)


def test_successor_keeps_the_recorded_end(db, states):
    known = {"end": name(1, 9), "timeline": 2}  # the archive has lost both
    db.repository.owner, states["i-1"] = replace(OTHER, **known), "terminated"
    found(db, "bucket")
    assert db.repository.owner == replace(OWN, **known)


@pytest.mark.parametrize(("cluster", "inherits"), [("production", False), (OWN.cluster, True)])
def test_waiting_clone_leaves_the_archive_to_the_originals_successor(db, states, cluster, inherits):
    db.repository.owner = original = replace(OTHER, cluster=cluster)
    states["i-1"], job = "running", Standby(db.server)
    found(db, "bucket", job)
    states["i-1"] = "terminated"
    for _ in range(2):
        db.pass_time(60)
        assert messages.RESTORE_AWAITED.code in job.step()
    assert db.repository.owner == (OWN if inherits else original)


@pytest.mark.usefixtures("states")
def test_mistyped_handover_is_explained_and_prevents_no_restore(db):
    db.repository.owner = mistyped = SimpleNamespace(dumps=lambda: "new\n")
    report = archiving.maintain(db.server, db.server.pacemaker.read())
    assert f"{OWN.identity}, and s3://data/db/muster-owner is malformed" in report
    assert messages.RESTORE_AWAITED.code in found(db, "bucket")
    assert db.repository.owner is mistyped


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
    db.repository.owner, db.repository.backups[0]["timestamp"]["stop"] = OWN, 0
    db.before("backup --type", lambda: setattr(db.repository, "owner", OTHER))
    assert (check(db), db.repository.list_calls("expire")) == (messages.ARCHIVE_FOREIGN.code, [])


@pytest.mark.usefixtures("states")
def test_primary_adopts_an_empty_archive_before_its_first_backup(db):
    db.repository.stanzas, db.repository.backups = [], []
    assert (check(db), db.repository.owner) == ("", OWN)
    assert db.repository.backups


@pytest.mark.usefixtures("states")
@pytest.mark.parametrize(
    "before",
    [replace(OWN, instances=("i-9",)), Owner.loads("new/db\n")],
    ids=["former member", "handed over"],
)
def test_owner_records_its_members_and_the_archives_end(db, before):
    db.repository.owner = before
    assert (check(db), db.repository.owner) == ("", replace(OWN, end=name(1, 6)))
    db.repository.segments.remove(name(1, 6))
    check(db)
    assert db.repository.owner.end == name(1, 6)


@pytest.mark.usefixtures("states")
def test_cluster_stays_the_owner_if_all_its_nodes_are_replaced_between_two_checks(db):
    configuration.archive(db.server).add_members(["i-1"])  # at this node's start
    db.repository.owner = replace(OWN, instances=("i-1", "i-2"))
    assert (check(db), db.repository.owner.instances) == ("", OWN.instances)


@pytest.mark.usefixtures("states")
def test_failure_to_update_the_owner_prevents_no_backup(db, monkeypatch):
    def deny(*_):
        raise ArchiveError("S3 denies access")

    monkeypatch.setattr(Archive, "write_owner", deny)
    db.repository.owner, db.repository.backups[0]["timestamp"]["stop"] = OWN, 0
    assert check(db) == messages.ARCHIVE_FAILED.code
    assert db.repository.list_calls("backup")


@pytest.mark.usefixtures("states")
def test_archive_of_another_database_is_not_adopted(db):
    db.repository.info["db"][0]["system-id"] = 8
    check(db)
    assert db.repository.owner is None


@pytest.mark.usefixtures("states")
def test_unreadable_owner_is_not_taken_for_none(db):
    db.repository.statuses["repo-get"] = 39
    assert (check(db), db.repository.owner) == (messages.ARCHIVE_FAILED.code, None)


@pytest.mark.parametrize("identity", ["old/db", OWN.identity], ids=["own uuid", "same uuid"])
@pytest.mark.parametrize(
    ("timeline", "forks", "mark"),
    [
        (2, [(1, 5)], ""),
        (3, [(1, 5), (2, 7)], ""),
        (2, [(1, 6)], "ready"),  # the original was idle, so even the forks match
        (2, [(1, 6)], "done"),  # and the node that has written that history is gone
        (3, [(1, 6), (2, 7)], "ready"),
    ],
)
def test_clone_does_not_take_a_terminated_originals_timeline_for_its_own(
    db, states, identity, timeline, forks, mark
):
    played, original = db.repository, replace(OTHER, identity=identity)
    played.owner, played.histories[2], states["i-1"] = original, fork((1, 6)), "terminated"
    played.segments.add(name(2, 6))
    played.keep(name_history(timeline), mark, fork(*forks))
    assert (check(db), played.owner) == (messages.ARCHIVE_FOREIGN.code, original)


@pytest.mark.parametrize(
    "owner",
    [None, replace(OTHER, identity=OWN.identity), Owner.loads("old/db")],
    ids=["of 0.5.0", "same uuid", "handed to another"],
)
def test_clone_leaves_the_archive_to_an_original_without_a_distinct_identity(db, states, owner):
    db.repository.owner, states["i-1"] = owner, "running"
    assert (check(db), db.repository.owner) == (messages.ARCHIVE_FOREIGN.code, owner)
    assert {words[0] for words in db.repository.calls} <= {"repo-get", "repo-ls", "info"}


@pytest.mark.usefixtures("states")
def test_clone_with_its_originals_cib_knows_that_it_is_not_those_instances(db, monkeypatch):
    copied = ElementTree.XML(CIB.replace("i-a", "i-1").replace("i-b", "i-2"))
    monkeypatch.setattr(pacemaker, "TOOLS", SimpleNamespace(cib=lambda: copied))
    db.repository.owner = replace(OTHER, identity=OWN.identity)
    assert check(db) == messages.ARCHIVE_FOREIGN.code


@pytest.mark.usefixtures("states")
def test_report_has_the_id_that_hands_the_archive_over(db):
    (ownership.COROSYNC_CONF).write_text(f"totem {{\n  cluster_uuid: {UUID}\n}}\n")
    report = archiving.maintain(db.server, db.server.pacemaker.read())
    assert f"{UUID}/db, and s3://data/db/muster-owner" in report


@pytest.mark.parametrize(
    ("owner", "members", "is_admitted"),
    [
        (OWN.dumps(), "", True),
        (OWN.dumps(), "i-b\ni-c\n", True),
        (OWN.dumps(), "i-c\n", False),
        (replace(OWN, instances=("i-ab",)).dumps(), "i-a\n", False),
        (replace(OWN, identity="new/db2").dumps(), "i-a\n", False),
        ("new/db\n", "i-a\n", True),
        ("old/db\n", "i-a\n", False),
        (None, "i-a\n", False),
    ],
)
def test_script_and_agent_agree_on_who_may_archive(tmp_path, owner, members, is_admitted):
    (tmp_path / "pg_wal/archive_status").mkdir(parents=True)
    files = {"push": archive_command.SCRIPT, "elected": "", "archive-writer": OWN.identity}
    files |= {"archive-members": members, "pgbackrest": '[ "$2" != repo-get ] || cat "$4"'}
    for file, text in (files | ({"muster-owner": owner} if owner else {})).items():
        (tmp_path / file).write_text(text)
    command = ("sh", tmp_path / "push", "sh", "pgbackrest", "stanza", "archive-push")
    assert (subprocess.run(command, cwd=tmp_path, check=False).returncode == 0) == is_admitted
    assert bool(owner and Owner.loads(owner).admits(OWN.identity, members.split())) == is_admitted


def test_kept_volumes_are_the_clusters_unattached_ones_without_its_shared_disks(db, monkeypatch):
    def call(action, query):
        assert (action, {"tag:muster:cluster", "postgres", "available"} <= {*query.values()}) == (
            "DescribeVolumes",
            True,
        )
        item = "<item><volumeId>vol-{0}</volumeId><createTime>202{0}</createTime>{1}</item>"
        disk = "<tagSet><item><key>muster:disk</key></item></tagSet>"
        items = item.format(1, "") + item.format(2, disk) + item.format(3, "")
        return ElementTree.XML(f"<r><volumeSet>{items}</volumeSet></r>")

    monkeypatch.setattr(succession, "Metadata", lambda: None)
    monkeypatch.setattr(succession, "Ec2", lambda *_: nullcontext(SimpleNamespace(call=call)))
    assert succession.list_kept_volumes(db.server, "postgres") == ["vol-3", "vol-1"]


@pytest.fixture
def no_adoption(monkeypatch):
    for step in ("renew", "note_members"):
        monkeypatch.setattr(succession, step, lambda *_: None)
    monkeypatch.setattr(ownership, "identify", lambda _: "")  # until the archive has its backup


@pytest.mark.slow
@pytest.mark.system
@pytest.mark.usefixtures("no_adoption")
def test_server_archives_only_for_the_owner(agents, repository, monkeypatch):
    a, owner = agents.a, repository / "muster-owner"
    monkeypatch.setattr(ownership, "identify", "new/{}".format)
    configuration.archive(a).configure()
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

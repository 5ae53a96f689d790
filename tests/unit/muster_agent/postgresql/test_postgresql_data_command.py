"""`muster data` on a database: the point that it chooses, its questions and its holds."""

import io
import json
import re
from contextlib import nullcontext
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from muster.cli import main as cli
from muster.cli.context import Context
from muster.data import cancellation, hold, kinds, sites
from muster.data import postgresql as kind
from muster.data.text import format_time
from muster.errors import ClientError
from muster_agent.postgresql.restore import copies
from muster_agent.postgresql.timelines import Replacement
from muster_common.postgresql.options import COPIES_TOPIC
from muster_common.replicas.model import TOPIC
from played_database import BACKUP, RECORD
from played_pgbackrest import fork, name
from postgresql_restores import CIB


@pytest.fixture
def data(db, monkeypatch):
    """Return a function that runs the command, and returns its exit `code` and its `output`."""

    def run_step(site, kind_name, step, arguments, node=""):
        db.tell(f"step {step} on {node or 'some node'}")
        return kinds.run_step(kind_name, step, arguments, site.say)

    def run_agent(*_words, stdin, **_):
        request = json.loads(stdin)
        if request["step"] == "await" and db.server.is_running:  # the standbys have copied it
            db.change_record(voters=RECORD.voters)
        return json.dumps(db.step(request["step"], **request["arguments"]))

    def run(verb, *words):
        context = Context(out=io.StringIO(), err=io.StringIO())
        code = cli.main(["data", verb, "db", *words], context)
        print(context.err.getvalue())
        output, errors = (" ".join(each.getvalue().split()) for each in (context.out, context.err))
        return SimpleNamespace(code=code, output=output, errors=errors)

    monkeypatch.setattr(sites.MemberSite, "run", run_step)
    monkeypatch.setattr(kinds, "MODULES", {kind.KIND: kind.__name__})
    monkeypatch.setattr(kind.names, "cib", lambda: ElementTree.fromstring(CIB))
    monkeypatch.setattr(kind, "_read_instance_id", lambda: "i-1")
    monkeypatch.setattr(hold, "describe_members", lambda: {"node": "a", "online": [*"a"]})
    monkeypatch.setattr(kind.programs, "pacemaker", lambda: SimpleNamespace(node_name=lambda: "a"))
    monkeypatch.setattr(kind.programs, "output", run_agent)
    monkeypatch.setattr(cancellation, "DIRECTORY", db.root / "operations")
    monkeypatch.setattr(hold, "restoring", nullcontext)
    monkeypatch.setattr(hold, "require_calm", lambda *_: None)
    monkeypatch.setattr(copies, "_is_free", lambda _: True)
    monkeypatch.setattr("os.geteuid", lambda: 0)
    return run


def refuse(*_):
    raise ClientError("a roll is under way", fix="muster status")


def add_two_restores(db):
    for timeline in (2, 3):
        note = Replacement(timeline - 1, int(db.server.runtime.wall()) - 600 + timeline)
        db.repository.histories[timeline] = fork((1, 5)) + note.format()
        db.repository.segments |= {name(timeline, 5), name(timeline, 6)}
    db.change_record(timeline=3)


def test_restore_runs_on_the_primary(db, data):
    db.repository.add_backup(1, 6)
    assert data("restore", "--point", BACKUP, "--yes").code == 0
    assert db.rows == BACKUP
    assert db.has_sequence("step prepare on a", "step switch on a", "<commit>")


@pytest.mark.parametrize(
    "line",
    [
        "restore",
        "restore --point other --yes",
        "restore --time 2020-01-01T00:00:00Z --yes",
        "undo --yes",
    ],
)
def test_nothing_is_restored_without_consent_or_the_wanted_point(db, data, line):
    assert data(*line.split()).code != 0
    assert not db.find("step prepare")
    assert db.rows == "present"


def test_restore_beside_leaves_the_service_alone(db, data):
    assert data("restore", "--beside", "--yes").code == 0
    assert (db.rows, db.record, db.beside.server.is_running) == ("present", RECORD, True)


def test_copy_beside_listens_where_the_output_says_and_cannot_write_to_live_data(db, data):
    output = data("restore", "--beside", "--yes").output
    [port] = re.findall(r"--target i-1 .* portNumber=(\d+),", output)
    [command] = db.find(f"--port={port}")
    words = command.split()
    assert {"--listen_addresses=127.0.0.1", "--property=ProtectSystem=strict"} <= {*words}
    writable = [each for each in words if "ReadWritePaths" in each]
    assert writable == [f'--property=ReadWritePaths="{db.beside.server.data}"']


@pytest.mark.parametrize(("verb", "timeline"), [("undo", 2), ("restore", 1)])
def test_only_undo_takes_what_the_last_restore_has_replaced(db, data, verb, timeline):
    add_two_restores(db)
    db.repository.add_backup(3, 5) if verb == "undo" else None
    assert data(verb).code != 0
    assert data(verb, "--yes").code == 0
    assert db.find(f"--recovery_target_timeline={timeline}")


def test_failed_switch_fails_the_command(db, data):
    db.fail("<commit>")
    ran = data("restore", "--yes")
    assert (ran.code, "the restore of db has not completed" in ran.errors) == (1, True)
    assert db.rows == "present"


def test_restore_tells_what_is_not_safe_yet(db, data):
    db.demote()
    ran = data("restore", "--yes")
    assert ran.code == 4
    for warning in ("unarchived commits", "wait for a standby", "archive lacks"):
        assert warning in ran.output + ran.errors


def test_restore_waits_for_other_planned_work(db, data, monkeypatch):
    monkeypatch.setattr(hold, "restoring", refuse)
    assert data("restore", "--yes").code != 0
    assert not db.find("restore --set")
    assert db.rows == "present"


@pytest.mark.parametrize("is_held", [False, True])
def test_cleanup_spares_the_copy_of_a_running_restore(db, data, monkeypatch, is_held):
    db.prepare()
    db.attributes["a"][f"muster-replica-db{TOPIC}{COPIES_TOPIC}"] = "current"
    if is_held:
        monkeypatch.setattr(hold, "require_calm", refuse)
    data("cleanup")
    assert db.incoming.folder.exists() == is_held


def test_snapshot_needs_a_primary(db, data):
    db.running.clear()
    assert data("snapshot").code != 0
    assert not db.repository.list_calls("backup")


def test_database_without_an_archive_is_not_restored(db, data, monkeypatch):
    cib = ElementTree.fromstring(CIB.replace("s3://data/db", ""))
    monkeypatch.setattr(kind.names, "cib", lambda: cib)
    assert data("restore", "--yes").code != 0
    assert db.rows == "present"


def test_result_is_what_the_replay_has_observed(db, data):
    db.commits[6] = committed = int(db.server.runtime.wall()) - 120
    ran = data("restore", "--time", "1min ago", "--yes", "--json")
    assert (ran.code, "verifying the checksums" in ran.errors) == (0, True)
    assert {BACKUP, format_time(committed)} <= {*json.dumps(json.loads(ran.output)).split('"')}


def test_only_the_explicit_flag_accepts_a_defect(db, data):
    (db.root / "pg_checksums").unlink()
    ran = data("restore", "--yes")
    assert (ran.code, db.rows, "pg_checksums is not installed" in ran.errors) == (
        1,
        "present",
        True,
    )
    assert "imperfect" in data("restore", "--yes", "--accept-imperfect").output
    assert db.rows == BACKUP


def test_restore_fails_while_a_commit_does(db, data):
    db.refused.add("lo_create")
    assert data("restore", "--yes").code == 4
    assert db.find("lo_create")


def test_interruption_between_the_steps_leaves_no_copy(db, data):
    def interrupt():
        raise KeyboardInterrupt

    db.before("step switch", interrupt)
    assert "cancelled" in data("restore", "--yes").errors
    assert (db.rows, db.incoming.folder.exists()) == ("present", False)

"""`restore`, `apply --prune`, `move` and `drill` keep a service with its data."""

import os
from types import SimpleNamespace
from unittest.mock import Mock
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster.backup.test_backup import node as node
from tests.unit.muster.cli.test_last_copy_option import REFUSAL
from tests.unit.muster.cli.test_last_copy_option import ran as ran
from tests.unit.muster.commands.test_apply_file import member as member
from tests.unit.muster.conftest import counted, printed
from tests.unit.muster.data.test_disk_restore import CIB

import disturbed
import played_pacemaker
from data_cibs import create_cib
from muster.cli import main as cli
from muster.cli import prune
from muster.cluster import root_helper
from muster.drill import live, services
from muster.errors import ClientError
from muster_common import nvme, process
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.live import Tools
from muster_common.pacemaker.transition import Action
from muster_common.records import volume_switches
from muster_common.records.volume_switches import VolumeSwitch

# --- restore ---


def restore(node, context, backup, running, *options):
    """Return the CIB that `muster restore` has pushed, None if there is none."""
    played_pacemaker.prints(node, "crm_simulate", '<x><status code="0"/></x>')
    backup.find(".//resources").append(XML('<primitive id="deleted"/>'))
    (node / "live.xml").write_bytes(tostring(backup))
    assert cli.main(["backup", "--output", "b.tar.gz"], context) == 0
    (node / "live.xml").write_bytes(tostring(running))
    cli.main(["restore", "b.tar.gz", *options], context)
    return XML((node / "patched").read_text()) if (node / "patched").exists() else None


def test_backup_without_the_mount_of_a_used_directory_is_not_restored(node, context):
    assert restore(node, context, create_cib(), create_cib("/db")) is None
    assert "/db" in printed(context.err)


def test_dry_run_restores_nothing(node, context):
    assert restore(node, context, create_cib("/db"), create_cib("/db"), "--dry-run") is None


def test_backup_reverts_neither_a_restored_volume_nor_its_history(node, context):
    def create(volume, *switches):
        cib = XML(CIB.format(nodes="", hosts="", device=nvme.to_link(volume)))
        cib.find(".//crm_config").extend(map(volume_switches.to_element, switches))
        return cib

    withdrawn = VolumeSwitch("1", "data", "vol-0a", "snap-1")
    done = VolumeSwitch("2", "data", "vol-0a", "snap-2", "vol-0b", 1)
    pushed = restore(node, context, create("vol-0a", withdrawn), create("vol-0b", done))
    assert volume_switches.list_configured(pushed) == ["vol-0b"]
    assert volume_switches.read(pushed, "data") == [done]


# --- apply ---


@pytest.fixture
def pruning(musterd, monkeypatch):
    """The steps of `--prune` in a cluster with a mount that the spec lacks."""
    cluster = SimpleNamespace(steps=[], is_needed=False)

    def ask(question, *names, **_):
        if question == "surplus":
            return {
                "surplus": [
                    {"kind": "resource", "id": x, "role": "data"} for x in ("copy", "other")
                ]
            }
        cluster.steps.append(" ".join((question, *names)))
        if cluster.is_needed:
            raise ClientError("the service would lose its directory")
        return {"released": True}

    def run(words, **_):
        if words[0] in {"pcs", "crm_resource"}:
            cluster.steps.append(" ".join(words[:2]))
        return process.Result(words, 0, "<cib/>", "")

    musterd.raw["/v1/plan"] = counted({"plan": "0" * 64, "commands": [], "schema": 1})
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(root_helper, "_ask", ask)
    monkeypatch.setattr(process, "run", run)
    monkeypatch.setattr(prune, "time", Mock(sleep=lambda _: cluster.steps.append("sleep")))
    return cluster


def test_prune_waits_for_a_first_copy_and_the_start_guards_and_then_patches(pruning, context):
    assert cli.main(["apply", "--prune", "copy"], context) == 0
    assert pruning.steps == ["crm_resource --wait", "release copy", "sleep", "pcs -f"]


def test_prune_keeps_a_mount_that_its_service_needs(pruning, context):
    pruning.is_needed = True
    assert cli.main(["apply", "--prune", "copy"], context) == 1
    assert pruning.steps[-1] == "release copy"


def test_nothing_is_pruned_after_a_stale_plan(pruning, context, musterd):
    assert cli.main(["apply", "--plan", "1" * 12, "--prune", "copy"], context) != 0
    assert (pruning.steps, [line for line in musterd.asked if "POST" in line]) == ([], [])


def test_prune_gives_up_only_what_it_deletes(pruning, context):
    assert cli.main(["apply", "--prune", "other"], context) == 0
    assert "release other" in pruning.steps


def test_no_file_is_distributed_during_a_restore(member):
    member.musterd.status["activities"] = [{"kind": "restore", "node": "db2"}]
    assert (member.muster("apply")[0], member.is_unchanged) == (1, True)


# --- move and drill ---


@pytest.fixture
def follower(ran, monkeypatch):
    """`db` follows the group `web`, and has its only files on db1."""
    cib, shown = XML(played_pacemaker.CIB), XML(played_pacemaker.SHOWN)
    cib.find(".//resources").extend(create_cib("/typo").find(".//resources"))
    mark = LocalData("db1", "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)
    pair = f'<nvpair name="{mark.name}" value="{mark.value}"/>'
    cib.find(".//node").append(XML(f"<instance_attributes>{pair}</instance_attributes>"))
    shown.find("resources").append(XML('<resource id="vip"><node name="db1"/></resource>'))
    ran.with_name("cibadmin.out").write_bytes(tostring(cib))
    ran.with_name("crm_mon.out").write_bytes(tostring(shown))
    actions = tuple(Action("move", name, "db1", "db2") for name in ("vip", "db"))
    monkeypatch.setattr(Tools, "step", lambda _, given: (actions, given))
    monkeypatch.setattr(Tools, "pending", lambda *_: ())


@pytest.fixture
def drilled(context):
    return live.LiveCluster(context, services.Probe(services.NONE, ()), bool)


@pytest.mark.usefixtures("follower")
def test_move_takes_no_colocated_service_from_its_files(context, ran, drilled):
    assert cli.main(["move", "web", "db2"], context) == 1
    with pytest.raises(ClientError, match=ONLY_COPY.code), drilled.moving("web", "db2"):
        pass
    assert not ran.exists()


@pytest.mark.parametrize("to", [[], ["db2"]])
def test_move_checks_the_replica_that_a_second_transition_promotes(context, ran, monkeypatch, to):
    primary = '"Promoted"><node name="db1"/></resource>'
    ran.with_name("crm_mon.out").write_text(played_pacemaker.SHOWN.replace('"Promoted"/>', primary))
    transitions = iter([(), (Action("promote", "pg", "db3", "db2"),)])
    monkeypatch.setattr(Tools, "step", lambda _, given: (next(transitions), given))
    monkeypatch.setattr(Tools, "pending", lambda *_: ())
    assert cli.main(["move", "pg", *to], context) == 1
    assert (ran.with_name("asked").read_text(), ran.exists()) == ("copies move pg db2\n", False)


@pytest.mark.parametrize("words", ["standby db2", "reboot db2", "move web db2"])
@pytest.mark.usefixtures("follower")
def test_refusal_reaches_the_history(musterd, context, words):
    assert cli.main(words.split(), context) == 1
    assert "/refusal?why=" in musterd.asked[-1]


def test_fence_test_of_all_nodes_checks_each(context, ran):
    assert cli.main(["fence-test", "--all"], context) == 1
    assert ran.with_name("asked").read_text() == "copies fence-test db1 db2\n"


def test_drill_makes_no_move_that_musterd_refuses(musterd, ran, drilled):
    musterd.raw["/v1/maintenance"] = counted({"title": "db3 is away"}, "409 Conflict")
    with pytest.raises(ClientError), drilled.moving("web", "db2"):
        pass
    assert not ran.exists()


@pytest.mark.usefixtures("ran")
def test_drill_does_not_crash_the_node_with_the_last_copy(musterd, drilled, monkeypatch):
    assert REFUSAL["why"] not in str(drilled.objections()) != "()"  # the cluster is not healthy
    monkeypatch.setattr(live.goals, "missing", lambda *_: [])
    [objection] = drilled.objections()
    assert REFUSAL["why"] in objection.sentence
    with pytest.raises(ClientError):
        drilled.begin_crash("db2")
    assert not [line for line in musterd.asked if "fence-test" in line]


@pytest.mark.usefixtures("follower")
def test_drill_is_not_planned_with_a_last_copy_or_a_move_away_from_files(context, ran, monkeypatch):
    monkeypatch.setattr(live.goals, "missing", lambda *_: [])
    monkeypatch.setattr(live, "_read_state", lambda: cluster_state.read(disturbed.status(None)))
    monkeypatch.setattr(live, "_detection", lambda: 1.0)
    monkeypatch.setattr(live.names, "node", lambda _: "db3")
    monkeypatch.setattr(root_helper, "addresses", list)
    monkeypatch.setattr(live, "plan", plan := Mock(destinations=lambda *_: ["db2"]))
    plan.choose_service.return_value = SimpleNamespace(name="web", ids=("vip",))
    plan.make.return_value.probe.targets = ()
    with pytest.raises(ClientError) as refusal:
        live.survey(context, None)
    assert REFUSAL["why"] in " ".join(refusal.value.lines())
    played_pacemaker.helper(ran.parent, monkeypatch, {})
    live.survey(context, None)
    assert plan.make.call_args.args[-1].code == live.messages.DRILL_CANNOT_MOVE.code

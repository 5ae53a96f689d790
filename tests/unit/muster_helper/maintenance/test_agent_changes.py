"""An upgraded cluster keeps its agents, and gets others through plan and apply."""

import shutil
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from tests.unit.muster_helper.maintenance.test_apply_plan import (
    SECOND_DEVICE,
    change_spec,
    params,
    run_cluster,
)

from fake_member import DEVICE, FakeMember
from fake_node import IDENTITY
from muster_common.errors import HelperError
from muster_common.host import cluster_mark
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.running import PLAN_INCOMPLETE
from muster_common.messages.migration import MIGRATION_FIRST
from muster_common.pacemaker import attributes, cib_reader
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_swap, cib
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.diff_config import compare, compared
from muster_helper.maintenance.export_cluster import with_secrets
from muster_helper.migration.configuration import migrated
from muster_helper.system import spec_history
from muster_spec.protocol.helper_protocol import ApplyParams
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import Tags
from played_pcs import configure
from refused import failed, refused
from released_clusters import read_cib

PRIVIP, VIP, GROUP = "privip-10-0-0-68", "vip-10-0-0-68", "networking-group"
SERVICE = f'[[resource]]\nid = "web"\nagent = "ocf:heartbeat:Dummy"\ngroup = "{GROUP}"\n'


def set_edition(node, edition):
    lines = [each for each in node.paths.spec.read_text().splitlines() if "edition" not in each]
    named = f"[cluster]\nedition = {edition}" if edition else "[cluster]"
    node.paths.spec.write_text("\n".join(lines).replace("[cluster]", named) + "\n")


def by_hand(node, command):
    root = ElementTree.fromstring(node.live)
    configure(root, command.split())
    node.live = ElementTree.tostring(root, encoding="unicode")


def migrate(node):
    root = migrated(cib.parse(node.live), node.host().settings(Tags()).spec)
    node.live = ElementTree.tostring(root, encoding="unicode")
    node.paths.cib.write_text(node.live)


@pytest.fixture
def pending(tmp_path):
    """A member of a cluster with the values of edition 1; its spec names no edition."""
    node = FakeMember(tmp_path / "node")
    node.paths.spec.write_text(node.paths.spec.read_text() + SERVICE)
    set_edition(node, 1)
    run_cluster(node)
    root, stored = cib.parse(node.live), read_cib("web-1")
    for name, former in ((PRIVIP, "privip-10-0-0-100"), (DEVICE, DEVICE)):
        own, model = agent_swap.element(root, name), agent_swap.element(stored, former)
        had = cib_reader.pairs(model, "instance_attributes")
        for options in own.iterfind("instance_attributes"):
            new = {"awscli", "pcmk_action_limit", "pcmk_monitor_retries"} - had.keys()
            options[:] = [each for each in options if each.get("name") not in new]
        listed = {each.get("name") for each in own.iter("op")}
        own.find("operations")[:] = [x for x in model.iter("op") if x.get("name") in listed]
        own[:] = [each for each in own if each.tag != "meta_attributes"]
    root.find("configuration/constraints").clear()
    configure(root, ["property", "set", "stonith-max-attempts=400"])
    node.live = ElementTree.tostring(root, encoding="unicode")
    node.paths.cib.write_text(node.live)
    set_edition(node, None)
    return node


@pytest.fixture
def old(pending):
    migrate(pending)
    return pending


def plan_move(node):
    """Return the plan without its prediction, for which the played pcs lacks commands."""
    set_edition(node, 6)
    request = params(node, agent_sets.KEY)
    return compared(Snapshot(node.host(), request.configure.identity), request)[0]


def moving(node):
    set_edition(node, 6)
    return compare(node.host(), params(node, agent_sets.KEY))


def test_an_upgraded_cluster_has_no_difference_before_or_after_its_migration(pending):
    assert "awsvip" in pending.live
    assert "muster-aws" not in pending.live
    for _ in range(2):
        found = compare(pending.host(), params(pending))
        assert (found.commands, found.differences) == ((), ())
        migrate(pending)


def test_a_manual_change_of_a_kept_value_is_drift(old):
    old.live = old.live.replace('timeout="180s"', 'timeout="7s"', 1)
    found = compare(old.host(), params(old)).differences
    assert {(each.drift, each.place.operation.action) for each in found} == {(True, "start")}


def test_a_kept_value_is_a_difference_once_the_spec_names_another(old):
    change_spec(old, "[fencing.options]\npcmk_action_limit = -1")
    [command] = compare(old.host(), params(old, "fencing.options.pcmk_action_limit")).commands
    assert command.argv == ("stonith", "update", DEVICE, "pcmk_action_limit=-1")


def test_the_agents_change_only_after_the_migration(pending):
    with refused(MIGRATION_FIRST):
        moving(pending)


def test_another_change_does_not_wait_for_the_migration(pending):
    change_spec(pending, "[resource-defaults]\nresource-stickiness = 7")
    found = compare(pending.host(), params(pending, "resource-defaults.resource-stickiness"))
    assert [each.argv[-1] for each in found.commands] == ["resource-stickiness=7"]


@pytest.mark.parametrize("options", ['timeout = "600s"', 'on-fail = "block"'])
def test_an_action_that_expiry_would_undo_waits_until_the_computed_timeout_is_gone(
    tmp_path, options
):
    node = FakeMember(tmp_path / "node")
    change_spec(node, SERVICE)
    run_cluster(node)
    by_hand(node, f"resource defaults update {attributes.MARK}=2 failure-timeout=150s")
    change_spec(node, f"operations = {{ stop = {{ {options} }} }}")
    with refused(MIGRATION_FIRST):
        compare(node.host(), params(node, "resource"))
    migrate(node)
    assert "failure-timeout" not in cib_reader.defaults(cib.parse(node.live))
    request = params(node, "resource")
    assert compared(Snapshot(node.host(), request.configure.identity), request)[0].commands


def test_a_stored_spelling_stays_drift_when_another_resource_changes(tmp_path):
    node = FakeMember(tmp_path / "node")
    entry = '[[resource]]\nid = "{}"\nagent = "ocf:heartbeat:Dummy"\n'
    change_spec(node, entry.format("cache") + "clone = { clone_max = 1 }")
    run_cluster(node)
    node.live = node.live.replace('name="clone-max"', 'name="clone_max"')  # as edition 1 stored it
    settings = node.host().settings(Tags())
    shutil.rmtree(node.paths.state / "spec-history", ignore_errors=True)
    spec_history.remember(node.host(), replace(settings, spec=settings.written))
    change_spec(node, entry.format("other"))
    request = replace(params(node, "resource"), applied=(("resource", settings.keys["resource"]),))
    found, _ = compared(Snapshot(node.host(), request.configure.identity), request)
    assert [each.argv[:3] for each in found.commands] == [("resource", "create", "other")]
    assert {each.place.name for each in found.differences if each.drift} >= {"clone-max"}


def test_an_export_names_no_value_that_the_migration_is_going_to_change(pending):
    def export_options():
        return with_secrets(pending.host(), adoption=False).spec["fencing"].get("options", {})

    pending.answers["crm_resource"] = RunResult(1, "", "no metadata")
    assert export_options()["stonith-max-attempts"] == 400  # not muster's cluster
    cluster_mark.write(pending.paths, IDENTITY.uuid)
    assert "stonith-max-attempts" not in export_options()


def test_the_move_updates_the_options_of_the_distributions_agents_that_the_spec_names(old):
    text = old.paths.spec.read_text().replace("[[address]]", '[[address]]\nagent = "distribution"')
    old.paths.spec.write_text(f'{text}\n[fencing]\nagent = "fence_aws"\n')
    found = plan_move(old)
    words = {word for each in found.commands for word in each.argv}
    assert {"awscli=/usr/libexec/muster/muster-aws", "pcmk_action_limit=-1"} <= words
    # pcs can change one of several monitors only by removing it, which no plan does.
    assert [each.place.operation.action for each in found.differences if each.drift] == ["monitor"]
    assert not any(each.element for each in found.commands)


def test_musterd_cannot_move_a_cluster_whose_spec_does_not_ask_for_it(old):
    assert compare(old.host(), params(old, agent_sets.KEY, "address")).commands == ()


def test_the_move_replaces_the_agents_without_stopping_the_old_ones(old):
    found = moving(old)
    swap = [each.element or each.line[-2:] for each in found.commands if each.program != "pcs"]
    assert swap == [
        ("--update", "false"),
        DEVICE,
        GROUP,
        ("--resource", PRIVIP),
        ("stop-orphan-resources", "--delete"),
    ]
    assert any(f"{attributes.MARK}=6" in each.argv for each in found.commands)
    assert not any(each.drift for each in found.differences)
    assert found.unfollowed == (agent_sets.KEY,)


def test_agents_are_replaced_before_a_fence_device_is_added(old):
    def run(argv, **options):
        if argv[0] == "cibadmin" and argv[1] in {"--replace", "--patch"}:
            written.append(argv[1])
        is_swap = "--replace" in argv or "stop-orphan-resources" in argv or "--refresh" in argv
        return RunResult(0, "", "") if is_swap else host.run(argv, **options)

    change_spec(old, SECOND_DEVICE)
    set_edition(old, 6)
    asked, host, written = params(old, agent_sets.KEY, "stonith", "fencing.level"), old.host(), []
    digest = compare(host, asked).digest
    with failed(PLAN_INCOMPLETE):  # the replacements are only recorded
        apply(replace(host, run=run), ApplyParams(asked, digest, restart=False))
    assert written == ["--replace", "--replace", "--patch"]
    assert f'devices="second,{DEVICE}"' in old.live


def test_the_move_keeps_manual_changes(old):
    by_hand(old, "resource defaults update resource-stickiness=7 failure-timeout=1h")
    found = moving(old)
    drift = {each.place.name for each in found.differences if each.drift}
    assert drift == {"resource-stickiness", "failure-timeout"}
    words = [word for each in found.commands for word in each.argv]
    assert not any(word.startswith(tuple(drift)) for word in words)


@pytest.mark.parametrize(
    ("before", "after", "standard"),
    [(2, 3, "ocf"), (6, 2, "systemd"), (2, 6, "ocf")],
)
def test_units_of_a_group_change_their_agent_together(tmp_path, before, after, standard):
    node = FakeMember(tmp_path / "node")
    units = (SERVICE.replace('"web"', f'"{name}"') for name in ("web", "cache"))
    text = "".join(units).replace("ocf:heartbeat:Dummy", "systemd:nginx")
    node.paths.spec.write_text(node.paths.spec.read_text() + text)
    set_edition(node, before)
    run_cluster(node)
    migrate(node)
    by_hand(node, "resource meta web priority=7")
    set_edition(node, after)
    request = params(node, agent_sets.KEY)
    found, swapped = compared(Snapshot(node.host(), request.configure.identity), request)
    assert [each.element for each in found.commands if each.element] == [GROUP]
    drift = [each.place for each in found.differences if each.drift]
    # The played pcs gives Pacemaker's own agent no start and stop.
    assert [each.name for each in drift if after > 2 or not each.operation] == ["priority"]
    for name in ("web", "cache"):
        assert agent_swap.element(swapped, name).get("class") == standard


def test_a_unit_with_musters_agent_gets_the_defaults_that_nobody_has_changed(tmp_path):
    node = FakeMember(tmp_path / "node")
    unit = SERVICE.replace("ocf:heartbeat:Dummy", "systemd:nginx")
    node.paths.spec.write_text(node.paths.spec.read_text() + unit)
    set_edition(node, 1)
    run_cluster(node)
    root = ElementTree.fromstring(node.live)
    operations = root.find(".//primitive[@id='web']/operations")
    operations[:] = read_cib("web-1").find(".//primitive[@id='nginx']/operations")
    operations.find("op[@name='start']").set("timeout", "7s")
    node.live = ElementTree.tostring(root, encoding="unicode")
    migrate(node)
    found = plan_move(node)
    assert {
        (str(each.place.operation), each.wanted, each.drift)
        for each in found.differences
        if each.place and each.place.owner == "web"
    } == {
        *(("monitor", "2s", False), ("monitor", "100s", False)),
        *(("stop", "990s", False), ("start", "990s", True)),
    }


def test_a_resource_that_a_constraint_names_is_not_replaced(old):
    by_hand(old, f"constraint location add here {PRIVIP} ip-10-0-0-11 50")
    found = moving(old)
    assert GROUP not in {each.element for each in found.commands}
    assert any(each.drift and VIP in each.what for each in found.differences)


def test_the_new_agent_keeps_the_position_and_a_disabled_state(old):
    by_hand(old, f"resource meta {VIP} target-role=Stopped")
    moving(old)
    [built] = old.paths.state.glob("cib-*.xml")
    spec = old.host().settings(params(old).configure.tags).spec
    swap = agent_swap.planned(
        cib.parse(old.live), cib.parse(built.read_text()), spec, {agent_sets.KEY}
    )
    members = agent_swap.element(swap.after, GROUP).findall("primitive")
    assert [each.get("type") for each in members] == ["awsaddress", "Dummy"]
    assert cib_reader.pairs(members[0], "meta_attributes")["target-role"] == "Stopped"


@pytest.mark.parametrize(
    ("changed", "shown"), [(VIP, VIP), (PRIVIP, VIP), ("web", "web"), (GROUP, GROUP)]
)
@pytest.mark.parametrize(("before", "role"), [("", "Stopped"), ("Stopped", "")])
def test_replacement_keeps_a_role_that_changes_during_the_apply(old, changed, shown, before, role):
    def run(argv, **options):
        if "stop-orphan-resources" in argv:  # the first command
            by_hand(old, f"resource meta {changed} target-role={role}")
        elif "--replace" not in argv:
            return host.run(argv, **options)
        elif (written := ElementTree.XML(options["stdin"])).get("id") == GROUP:
            [owner] = (each for each in written.iter() if each.get("id") == shown)
            roles.append(cib_reader.pairs(owner, "meta_attributes").get("target-role", ""))
            return RunResult(1, "", "enough")
        return RunResult(0, "", "")

    by_hand(old, f"resource meta {changed} target-role={before}")
    plan, host, roles = moving(old), old.host(), []
    with pytest.raises(HelperError):
        apply(
            replace(host, run=run),
            ApplyParams(params(old, agent_sets.KEY), plan.digest, restart=False),
        )
    assert roles == [role]

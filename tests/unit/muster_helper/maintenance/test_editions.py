"""An upgraded cluster keeps its edition, and moves to another one through plan and apply."""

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
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.running import PLAN_INCOMPLETE
from muster_common.pacemaker import attributes, cib_reader
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_swap, cib
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.diff_config import compare, compared
from muster_spec.protocol.helper_protocol import ApplyParams
from muster_spec.spec import editions
from played_pcs import configure
from refused import failed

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


@pytest.fixture
def old(tmp_path):
    """A member of a cluster that 0.1.0 has founded; its spec names no edition."""
    node = FakeMember(tmp_path / "node")
    node.paths.spec.write_text(node.paths.spec.read_text() + SERVICE)
    set_edition(node, 1)
    run_cluster(node)
    node.paths.cib.write_text(node.live)
    set_edition(node, None)
    return node


def moving(node):
    set_edition(node, 2)
    return compare(node.host(), params(node, editions.KEY))


def test_an_upgraded_cluster_has_no_difference(old):
    assert "awsvip" in old.live
    found = compare(old.host(), params(old))
    assert (found.commands, found.differences) == ((), ())


def test_musterd_cannot_move_a_cluster_whose_spec_does_not_ask_for_it(old):
    assert compare(old.host(), params(old, editions.KEY, "address")).commands == ()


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
    assert any(f"{attributes.EDITION}=2" in each.argv for each in found.commands)
    assert not any(each.drift for each in found.differences)
    assert found.unfollowed == (editions.KEY,)


def test_agents_are_replaced_before_a_fence_device_is_added(old):
    def run(argv, **options):
        if argv[0] == "cibadmin" and argv[1] in {"--replace", "--patch"}:
            written.append(argv[1])
        is_swap = "--replace" in argv or "stop-orphan-resources" in argv or "--refresh" in argv
        return RunResult(0, "", "") if is_swap else host.run(argv, **options)

    change_spec(old, SECOND_DEVICE)
    set_edition(old, 2)
    asked, host, written = params(old, editions.KEY, "stonith", "fencing.level"), old.host(), []
    digest = compare(host, asked).digest
    with failed(PLAN_INCOMPLETE):  # the replacements are only recorded
        apply(replace(host, run=run), ApplyParams(asked, digest, restart=False))
    assert written == ["--replace", "--replace", "--patch"]
    assert f'devices="second,{DEVICE}"' in old.live


def test_edition_change_keeps_manual_changes(old):
    by_hand(old, "resource defaults update resource-stickiness=7 failure-timeout=1h")
    found = moving(old)
    drift = {each.place.name for each in found.differences if each.drift}
    assert drift == {"resource-stickiness", "failure-timeout"}
    words = [word for each in found.commands for word in each.argv]
    assert not any(word.startswith(tuple(drift)) for word in words)


def test_the_move_to_edition_3_removes_the_derived_failure_timeouts(tmp_path):
    node = FakeMember(tmp_path / "node")
    slow = 'operations = { monitor = { interval = "10min" } }\n'
    node.paths.spec.write_text(node.paths.spec.read_text() + SERVICE + slow)
    set_edition(node, 2)
    run_cluster(node)
    node.paths.cib.write_text(node.live)
    set_edition(node, 3)
    found = compare(node.host(), params(node, editions.KEY))
    changes = {(each.place.owner, each.place.name): each.wanted for each in found.differences}
    assert changes == {
        ("", attributes.EDITION): "3",
        ("", "failure-timeout"): "",
        ("web", "failure-timeout"): "",
    }
    assert not any(each.drift for each in found.differences)


@pytest.mark.parametrize(
    ("before", "after", "standard"),
    [(2, 3, "ocf"), (3, 2, "systemd"), (2, 4, "ocf")],
)
def test_units_of_a_group_change_their_agent_together(tmp_path, before, after, standard):
    node = FakeMember(tmp_path / "node")
    units = (SERVICE.replace('"web"', f'"{name}"') for name in ("web", "cache"))
    text = "".join(units).replace("ocf:heartbeat:Dummy", "systemd:nginx")
    node.paths.spec.write_text(node.paths.spec.read_text() + text)
    set_edition(node, before)
    run_cluster(node)
    node.paths.cib.write_text(node.live)
    by_hand(node, "resource meta web priority=7")
    set_edition(node, after)
    request = params(node, editions.KEY)
    found, swapped = compared(Snapshot(node.host(), request.configure.identity), request)
    assert [each.element for each in found.commands if each.element] == [GROUP]
    assert [each.place.name for each in found.differences if each.drift] == ["priority"]
    for name in ("web", "cache"):
        assert agent_swap.element(swapped, name).get("class") == standard


def test_the_move_to_edition_4_changes_only_timeouts_that_nobody_set(tmp_path):
    node = FakeMember(tmp_path / "node")
    unit = SERVICE.replace("ocf:heartbeat:Dummy", "systemd:nginx")
    node.paths.spec.write_text(node.paths.spec.read_text() + unit)
    set_edition(node, 3)
    run_cluster(node)
    node.paths.cib.write_text(node.live)
    root = ElementTree.fromstring(node.live)
    manual = {"name": "start", "interval": "0s", "timeout": "7s"}
    ElementTree.SubElement(root.find(".//primitive[@id='web']/operations"), "op", manual)
    node.live = ElementTree.tostring(root, encoding="unicode")
    set_edition(node, 4)
    request = params(node, editions.KEY)
    found, _ = compared(Snapshot(node.host(), request.configure.identity), request)
    assert {" ".join(each.argv) for each in found.commands} == {
        f"resource defaults update {attributes.EDITION}=4",
        "resource update web op stop interval=0s timeout=990s",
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
        cib.parse(old.live), cib.parse(built.read_text()), spec, {editions.KEY}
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
            ApplyParams(params(old, editions.KEY), plan.digest, restart=False),
        )
    assert roles == [role]

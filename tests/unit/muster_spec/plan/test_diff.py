"""Plans are idempotent, contain no forbidden word, and leave manual changes alone."""

from collections.abc import Mapping

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import generated_specs
from muster_common.messages.tables.drift import DRIFT_DELETED
from muster_common.model.config_diff import (
    Comparison,
    Operation,
    Owner,
    Part,
    PcsCommand,
    Place,
    PlannedCommand,
    Stage,
)
from muster_helper.cluster import cib
from muster_spec.plan import diff
from muster_spec.spec.loader import of_tables

VIP, WEB, FENCE = "vip-10-0-0-68", "web", "fence-web"
TOKEN = Place("corosync", "", Part.TOTEM, "token")
TIMEOUT = Place("property", "", Part.NONE, "stonith-timeout")
MAP = Place("stonith", FENCE, Part.OPTION, "pcmk_host_map")
POWER = Place("stonith", FENCE, Part.OPTION, "power_timeout")
WANTED: Mapping[Place, str] = {
    TIMEOUT: "600s",
    Place("default", "", Part.NONE, "resource-stickiness"): "100",
    Place("stonith", FENCE, Part.AGENT): "stonith:fence_aws",
    MAP: "a:i-1;b:i-2",
    POWER: "240",
    Place("resource", VIP, Part.AGENT): "ocf:heartbeat:IPaddr2",
    Place("resource", VIP, Part.GROUP): "net",
    Place("resource", VIP, Part.OPTION, "ip"): "10.0.0.68",
    Place("resource", VIP, Part.OPERATION, "interval", Operation("monitor")): "60s",
    Place("resource", VIP, Part.OPERATION, "timeout", Operation("monitor")): "30s",
    Place("resource", WEB, Part.AGENT): "systemd:nginx",
    Place("resource", WEB, Part.OPTION, "port"): "80",
    Place("resource", WEB, Part.META, "priority"): "1",
    TOKEN: "10000",
}
CREATING = tuple(
    PcsCommand(("resource", "create", name, agent), "the spec", Owner("resource", name))
    for name, agent in ((VIP, "ocf:heartbeat:IPaddr2"), (WEB, "systemd:nginx"))
)
EVERYTHING = ("address", "resource", "fencing.options.power_timeout", "corosync.token_ms")
FORBIDDEN = {"--force", "destroy", "delete", "remove", "disable", "standby", "clear", "cleanup"}


SPEC = of_tables({"cluster": {"name": "web", "size": 2}, "address": [{"private_ip": "10.0.0.68"}]})


def plan(wanted, live, creating, changed, *cib) -> Comparison:
    return diff.compare(SPEC, wanted, live, creating, diff.Change(changed), *cib)


def cloning(name: str) -> PcsCommand:
    owner = Owner("resource", f"{name}-clone")
    return PcsCommand(("resource", "clone", name), "the spec", owner, Stage.CLONE, (name,))


def compared(live: Mapping[Place, str], *changed: str) -> Comparison:
    return plan(WANTED, live, CREATING, changed)


def without(owner: str) -> dict[Place, str]:
    return {place: value for place, value in WANTED.items() if place.owner != owner}


def test_manually_set_password_is_redacted() -> None:
    """Group muster may read plans, and is not to be the cluster's database administrator."""
    secret = Place("resource", WEB, Part.OPTION, "db_pass")
    url = Place("resource", WEB, Part.OPTION, "source")
    live = {**WANTED, secret: "hunter2", url: "postgres://me:hunter2@db"}
    found = compared(live)
    assert {(each.live, each.wanted) for each in found.differences} == {
        ("(hidden)", ""),
        ("postgres://me:(hidden)@db", ""),
    }
    assert "hunter2" not in str(found)
    asked = plan({**WANTED, secret: "hunter2"}, live, CREATING, EVERYTHING)
    assert "hunter2" not in str(asked)


def after(live: Mapping[Place, str], found: Comparison) -> dict[Place, str]:
    """What the cluster holds once these commands have run: what they name becomes as wanted."""
    then = dict(live)
    for command in found.commands:
        if command.argv[1:2] == ("create",):
            owner = command.argv[2]
            then |= {place: value for place, value in WANTED.items() if place.owner == owner}
            continue
        for place in {*live, *WANTED}:
            if place.owner in {"", command.argv[2]} and _named(place, command):
                then[place] = WANTED.get(place, "")
                if not then[place]:
                    del then[place]
    return then


def _named(place: Place, command: PlannedCommand) -> bool:
    kinds = {
        "property": ("property", "set"),
        "default": ("resource", "defaults"),
        "corosync": ("cluster", "config"),
    }
    start = kinds.get(place.kind, (place.kind, "update"))
    words = {word.split("=")[0] for word in command.argv if "=" in word}
    return command.argv[:2] == start and place.name in words


def test_cluster_that_matches_the_spec_has_no_difference() -> None:
    assert compared(WANTED, *EVERYTHING).differences == ()
    assert compared(WANTED, *EVERYTHING).commands == ()


def test_map_order_and_pacemakers_own_values_are_no_difference() -> None:
    live = {**WANTED, MAP: "b:i-2;a:i-1", Place("property", "", Part.NONE, "dc-version"): "2.1.5"}
    assert compared(live).differences == ()


@pytest.mark.parametrize(
    ("place", "key", "argv"),
    [
        (TIMEOUT, "fencing.options.stonith-timeout", "property set stonith-timeout=600s"),
        (TIMEOUT, "property.stonith-timeout", "property set stonith-timeout=600s"),
        (
            Place("default", "", Part.NONE, "resource-stickiness"),
            "resource-defaults.resource-stickiness",
            "resource defaults update resource-stickiness=100",
        ),
        (POWER, "fencing.options.power_timeout", f"stonith update {FENCE} power_timeout=240"),
        (
            Place("resource", VIP, Part.OPTION, "ip"),
            "address",
            f"resource update {VIP} ip=10.0.0.68",
        ),
        (
            Place("resource", VIP, Part.OPERATION, "timeout", Operation("monitor")),
            "address",
            f"resource update {VIP} op monitor interval=60s timeout=30s",
        ),
        (
            Place("resource", WEB, Part.META, "priority"),
            "resource",
            f"resource update {WEB} meta priority=1",
        ),
    ],
)
def test_only_spec_changes_become_commands(place: Place, key: str, argv: str) -> None:
    live = {**WANTED, place: "9"}
    planned = compared(live, key)
    assert [" ".join(command.argv) for command in planned.commands] == [argv]
    assert [each.drift for each in planned.differences] == [False]
    drifted = compared(live, "cluster.size", "fencing.prove")
    assert drifted.commands == ()
    [difference] = drifted.differences
    assert difference.drift
    assert (difference.live, difference.wanted) == ("9", WANTED[place])
    assert "pcs" in difference.cure


def test_a_new_resource_is_created_and_a_deleted_one_is_left_alone() -> None:
    [command] = compared(without(WEB), "resource").commands
    assert command.argv == CREATING[1].argv
    told = compared(without(WEB))
    assert told.commands == ()
    assert [(d.what, d.live, d.drift) for d in told.differences] == [
        ("resource web agent", "", True)
    ]


def test_extra_elements_are_reported_and_never_deleted() -> None:
    live = {
        **WANTED,
        Place("resource", "db", Part.AGENT): "systemd:db",
        Place("resource", "db", Part.OPTION, "x"): "1",
        Place("constraint", "by-hand", Part.WHOLE): "rsc_location node=a",
        Place("resource", WEB, Part.META, "resource-stickiness"): "5",
    }
    found = compared(live, *(key for key in EVERYTHING if key != "resource"))
    assert found.commands == ()
    assert {d.what for d in found.differences} == {
        "resource db",
        "constraint by-hand",
        "resource web meta resource-stickiness",
    }


def test_temporary_operator_state_is_not_a_difference() -> None:
    """Status tells it; but what the spec itself says there is compared."""
    stopped = Place("resource", WEB, Part.META, "target-role")
    live = {
        **WANTED,
        Place("constraint", "cli-prefer-web", Part.WHOLE): "rsc_location node=a",
        Place("constraint", "cli-ban-web-on-a", Part.WHOLE): "rsc_location node=a",
        Place("property", name="maintenance-mode"): "true",
        Place("resource", WEB, Part.META, "is-managed"): "false",
        stopped: "Stopped",
    }
    assert compared(live).differences == ()
    [difference] = plan({**WANTED, stopped: "Started"}, live, CREATING, ()).differences
    assert (difference.live, difference.wanted) == ("Stopped", "Started")


def test_corosync_change_requires_a_full_restart_and_reports_it() -> None:
    found = compared({**WANTED, TOKEN: "3000", POWER: "9"}, *EVERYTHING)
    assert [command.restart for command in found.commands] == [False, True, True, True]
    assert [command.argv[1] for command in found.commands[1:]] == ["stop", "config", "start"]
    assert found.commands[2].argv[-1] == "token=10000"


def test_changed_agent_or_group_needs_manual_steps() -> None:
    live = {
        **WANTED,
        Place("resource", WEB, Part.AGENT): "systemd:httpd",
        Place("resource", VIP, Part.GROUP): "other",
    }
    found = compared(live, *EVERYTHING)
    assert found.commands == ()
    assert all("delete" in difference.cure for difference in found.differences)


VALUES = st.sampled_from(["1", "600s", "a b", "--force", "destroy", ""])
LIVES = st.dictionaries(st.sampled_from(sorted(WANTED)), VALUES).flatmap(
    lambda odd: st.sets(st.sampled_from(sorted(WANTED))).map(
        lambda gone: {
            place: odd.get(place) or value for place, value in WANTED.items() if place not in gone
        }
    )
)


@settings(deadline=None)
@given(live=LIVES, changed=st.sets(st.sampled_from(EVERYTHING)))
def test_a_plan_is_idempotent_and_holds_nothing_forbidden(
    live: dict[Place, str], changed: set[str]
) -> None:
    first = compared(live, *changed)
    for command in first.commands:
        assert not FORBIDDEN & set(command.argv)
        assert not [word for word in command.argv if word.startswith("-") and word != "--all"
                    and not word.startswith("--wait=")]  # fmt: skip
    assert compared(live, *changed) == first
    second = compared(after(live, first), *changed)
    assert second.commands == ()
    assert {d.what for d in second.differences} <= {d.what for d in first.differences}
    assert not compared(live).commands


def test_existing_resource_is_cloned_in_place() -> None:
    clone = cloning("web")
    meta = PcsCommand(
        ("resource", "meta", "web-clone", "interleave=true"), "", clone.owner, Stage.META
    )
    wanted = {
        **WANTED,
        Place("resource", "web-clone", Part.CLONED): "web",
        Place("resource", "web-clone", Part.META, "interleave"): "true",
    }
    live = without(WEB)
    found = plan(wanted, live, (*CREATING, clone, meta), ("resource",))
    assert [command.argv[:3] for command in found.commands] == [
        ("resource", "create", "web"),
        clone.argv,
        meta.argv[:3],
    ]


def test_new_group_gets_clone_and_meta_attributes_after_its_resources() -> None:
    """However they are called: what is made of others comes after all of them."""
    everywhere = cloning("all")
    wanted = {
        **WANTED,
        Place("resource", WEB, Part.GROUP): "all",
        Place("resource", "all", Part.META, "priority"): "5",
        Place("resource", "all-clone", Part.CLONED): "all",
    }
    found = plan(wanted, without(WEB), (*CREATING, everywhere), ("resource", "group"))
    assert [command.argv for command in found.commands] == [
        ("resource", "create", "web", "systemd:nginx"),
        ("resource", "clone", "all"),
        ("resource", "meta", "all", "priority=5"),
    ]


def test_a_groups_meta_attributes_follow_their_own_section_of_the_spec() -> None:
    net = Place("resource", "net", Part.META, "priority")
    wanted, live = {**WANTED, net: "5"}, {**WANTED, net: "1"}
    found = plan(wanted, live, CREATING, ("group",))
    assert [command.argv for command in found.commands] == [
        ("resource", "meta", "net", "priority=5")
    ]
    assert plan(wanted, live, CREATING, ("address",)).commands == ()
    by_hand = {**wanted, Place("resource", WEB, Part.OPTION, "port"): "8080"}
    assert plan(wanted, by_hand, CREATING, ("group",)).commands == ()


def test_changed_key_counts_as_applied_once_it_causes_no_difference() -> None:
    live = {**WANTED, TOKEN: "20000"}
    assert compared(live, "corosync.token_ms", "cluster.size").unfollowed == ("corosync.token_ms",)
    assert compared(WANTED, "corosync.token_ms", "cluster.size").unfollowed == ()
    by_hand = {**WANTED, POWER: "7"}
    assert compared(by_hand, "corosync.token_ms").unfollowed == ()


def test_key_stays_pending_until_the_conflicting_element_is_deleted() -> None:
    """Were it followed, the plan would not make the resource once it is deleted."""
    live = {**WANTED, Place("resource", WEB, Part.AGENT): "systemd:httpd"}
    assert compared(live, "resource").unfollowed == ("resource",)


def test_extra_elements_keep_no_key_pending() -> None:
    """Somebody made it by hand, or took it out of the spec: it is theirs to delete."""
    extra = {**WANTED, Place("resource", "extra", Part.AGENT): "systemd:extra"}
    assert compared(extra, "resource").unfollowed == ()


def test_manual_deletion_is_reported_with_its_create_command() -> None:
    """`muster apply` leaves drift as it is, so it would not."""
    [missing] = compared(without(WEB)).differences
    assert missing.drift
    command = "pcs resource create web systemd:nginx"
    assert missing.cure == DRIFT_DELETED(what="resource web agent", command=command).fix
    live = {**WANTED, Place("resource", WEB, Part.AGENT): "systemd:httpd"}
    [other] = compared(live).differences
    assert "`sudo pcs resource delete web`, then `sudo pcs resource create web" in other.cure
    [changed] = compared(live, "resource").differences
    assert "then `sudo muster apply`" in changed.cure


def test_suggested_commands_are_shell_quoted() -> None:
    """A map's pairs are parted by semicolons: unquoted, only the first would reach pcs."""
    [moved] = compared({**WANTED, MAP: "a:i-1"}).differences
    assert "`sudo pcs stonith update fence-web 'pcmk_host_map=a:i-1;b:i-2'`" in moved.cure


# --- operations -------------------------------------------------------------------------------


def monitor(role: str = "", interval: str = "10s", **options: str) -> dict[Place, str]:
    """A monitor of the resource web, as a CIB's values."""
    operation = Operation("monitor", role, interval)
    values = {"interval": interval, **options}
    return {
        Place("resource", WEB, Part.OPERATION, name, operation): value
        for name, value in values.items()
    }


def operations(wanted: Mapping[Place, str], live: Mapping[Place, str], *changed: str) -> Comparison:
    return plan({**WANTED, **wanted}, {**WANTED, **live}, CREATING, changed)


def typed(found: Comparison) -> list[str]:
    return [" ".join(command.argv) for command in found.commands]


def test_an_operation_with_a_role_is_changed_with_its_role() -> None:
    wanted = monitor("Promoted", timeout="9s") | monitor("Unpromoted", "11s", timeout="9s")
    live = monitor("Promoted", timeout="5s") | monitor("Unpromoted", "11s", timeout="9s")
    assert typed(operations(wanted, live, "resource")) == [
        "resource update web op monitor role=Promoted interval=10s timeout=9s"
    ]
    [by_hand] = operations(wanted, live).differences
    assert "web op monitor role=Promoted interval=10s timeout=9s`" in by_hand.cure


def test_the_interval_of_the_only_monitor_is_a_value_that_changes() -> None:
    found = operations(monitor(timeout="5s"), monitor("", "20s", timeout="5s"), "resource")
    assert typed(found) == ["resource update web op monitor interval=10s timeout=5s"]


def test_a_second_monitor_of_one_role_is_added_beside_the_first() -> None:
    """Of the same level only by force: "operation monitor already specified for web"."""
    deep = monitor("", "60s", OCF_CHECK_LEVEL="10")
    found = operations(monitor() | deep, monitor(), "resource")
    assert typed(found) == ["resource op add web monitor OCF_CHECK_LEVEL=10 interval=60s"]
    found = operations(monitor() | monitor("", "60s"), monitor(), "resource")
    assert typed(found) == ["resource op add web monitor interval=60s --force"]


def test_changed_monitor_beside_another_of_its_role_needs_manual_steps() -> None:
    """`update` would change the first one."""
    deep = monitor("", "60s", OCF_CHECK_LEVEL="10")
    longer = monitor("", "60s", OCF_CHECK_LEVEL="10", timeout="50s")
    changed = operations(monitor() | longer, monitor() | deep, "resource")
    assert changed.commands == ()
    [difference] = changed.differences
    assert (
        "`sudo pcs resource op remove web monitor interval=60s"
        " && sudo pcs resource op add web monitor"
        " OCF_CHECK_LEVEL=10 interval=60s timeout=50s`"
    ) in difference.cure
    [left] = operations(monitor(), monitor() | deep, "resource").differences
    assert "`sudo pcs resource op remove web monitor interval=60s`" in left.cure


# --- what the advice is -----------------------------------------------------------------------


def cure(live: Mapping[Place, str]) -> str:
    [difference] = compared({**WANTED, **live}).differences
    assert difference.drift
    return difference.cure


@pytest.mark.parametrize(
    ("place", "table"),
    [
        (Place("property", name="stonith-max-attempts"), "[fencing.options]"),
        (Place("property", name="placement-strategy"), "[property]"),
        (Place("property", name="stonith-enabled"), ""),
        (Place("default", name="failure-timeout"), "[resource-defaults]"),
        (Place("default", name="is-managed"), ""),
        (Place("operation default", name="timeout"), "[resource-op-defaults]"),
        (Place("stonith", FENCE, Part.OPTION, "pcmk_delay_base"), "[fencing.options]"),
        (Place("stonith", FENCE, Part.META, "priority"), ""),
        (Place("resource", VIP, Part.OPTION, "nic"), ""),
        (Place("resource", WEB, Part.OPTION, "port"), "[[resource]] web"),
        (Place("resource", WEB, Part.OPTION, "password"), ""),
        (Place("resource", "net", Part.META, "priority"), "[[group]] net"),
        (TOKEN, "[corosync]"),
    ],
)
def test_advice_names_only_existing_spec_keys(place: Place, table: str) -> None:
    told = cure({place: "77"})
    assert (f"add it to {table}" in told) == bool(table)
    assert ("add it to" in told) == bool(table)


def test_advice_never_removes_the_fence_device_from_the_spec() -> None:
    [missing] = compared(without(FENCE)).differences
    assert missing.drift
    assert "spec" not in missing.cure


def test_manual_clone_is_removed_without_its_resource() -> None:
    clone = Place("resource", "web-clone", Part.CLONED)
    assert "`sudo pcs resource unclone web`" in cure({clone: "web"})
    other = {**WANTED, Place("resource", "mine", Part.CLONED): "web"}
    [renamed] = plan(other, {**WANTED, clone: "web"}, CREATING, ("resource",)).differences
    assert "`sudo pcs resource unclone web`, then `sudo muster apply`" in renamed.cure


def test_new_member_of_a_group_that_is_still_cloned_gets_no_constraint() -> None:
    web = {"id": "web", "agent": "ocf:heartbeat:Dummy", "group": "g"}
    name = {"kind": "dns", "name": "www.example.com", "hosted_zone": "Z123", "group": "g"}
    usual = {"cluster": {"name": "web", "size": 3}, "resource": [web]}
    before = of_tables(usual | {"group": [{"id": "g", "clone": True}]})
    after = of_tables(usual | {"address": [name]})
    made = generated_specs.made
    found = generated_specs.compared(after, made(before), made(after), "address", "group")
    assert [each.argv[:2] for each in found.commands] == [("resource", "create")]


def test_defaults_are_changed_by_the_command_for_their_own_set() -> None:
    stickiness = Place("default", "", Part.NONE, "resource-stickiness")
    sets = '<meta_attributes id="mine"/><meta_attributes id="other"/>'
    root = cib.parse(
        f"<cib><configuration><rsc_defaults>{sets}</rsc_defaults></configuration></cib>"
    )
    [difference] = plan(WANTED, {**WANTED, stickiness: "1"}, CREATING, (), root).differences
    assert (
        "`sudo pcs resource defaults set update mine meta resource-stickiness=100`"
        in difference.cure
    )


# --- nodes ------------------------------------------------------------------------------------


def test_a_nodes_attributes_follow_their_own_section_of_the_spec() -> None:
    disk = Place("node", "a", Part.ATTRIBUTE, "disk")
    cpu = Place("node", "a", Part.UTILIZATION, "cpu")
    wanted = {**WANTED, disk: "ssd", cpu: "4"}
    found = plan(wanted, WANTED, CREATING, {"node"})
    assert typed(found) == ["node attribute a disk=ssd", "node utilization a cpu=4"]
    [by_hand] = plan(wanted, {**wanted, cpu: "2"}, CREATING, ()).differences
    assert "`sudo pcs node utilization a cpu=4`" in by_hand.cure
    assert "[[node]]" in by_hand.cure


def test_utilization_has_its_own_command() -> None:
    cpu = Place("resource", WEB, Part.UTILIZATION, "cpu")
    wanted = {**WANTED, cpu: "4"}
    assert typed(plan(wanted, {**wanted, cpu: "2"}, CREATING, {"resource"})) == [
        f"resource utilization {WEB} cpu=4"
    ]


def test_an_alert_is_made_with_its_recipients() -> None:
    mail = Place("alert", "mail", Part.WHOLE)
    making = (("create", "id=mail", "path=/a"), ("recipient", "add", "mail", "value=b"))
    creating = [
        *CREATING,
        *(PcsCommand(("alert", *words), "", Owner("alert", "mail")) for words in making),
    ]
    wanted = {**WANTED, mail: "alert"}
    found = plan(wanted, WANTED, creating, {"alert"})
    assert typed(found) == [" ".join(("alert", *words)) for words in making]
    [deleted] = plan(wanted, WANTED, creating, ()).differences
    assert "path=/a && sudo pcs alert recipient add mail value=b`" in deleted.cure
    live = {**wanted, mail: "other"}
    [changed] = plan(wanted, live, creating, {"alert"}).differences
    assert "`sudo pcs alert delete mail`, then `sudo muster apply`" in changed.cure


# --- constraints ------------------------------------------------------------------------------

TOGETHER = Place("constraint", "together", Part.WHOLE)
MAKING = PcsCommand(
    ("constraint", "colocation", "add", "a", "with", "b", "id=together"),
    "the spec",
    Owner("constraint", "together"),
)


def constrained(wanted: str, live: Mapping[Place, str], *changed: str) -> Comparison:
    both = {**WANTED, TOGETHER: wanted}
    return plan(both, {**WANTED, **live}, (*CREATING, MAKING), changed)


def test_constraint_is_compared_regardless_of_its_id() -> None:
    theirs = {Place("constraint", "colocation-a-b-INFINITY", Part.WHOLE): "rsc_colocation x"}
    assert constrained("rsc_colocation x", theirs).differences == ()


def test_new_constraint_is_created_and_a_changed_one_needs_manual_steps() -> None:
    assert [c.argv for c in constrained("x", {}, "constraint").commands] == [MAKING.argv]
    changed = constrained("x", {TOGETHER: "y"}, "constraint")
    assert changed.commands == ()
    assert (
        "`sudo pcs constraint delete together`, then `sudo muster apply`"
        in changed.differences[0].cure
    )

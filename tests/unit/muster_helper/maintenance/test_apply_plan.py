"""`compare` and `apply`: diff a formed cluster with the spec on disk, and apply exactly that."""

from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest

from fake_member import DEVICE, FakeMember
from fake_node import IDENTITY, LAY, MEMBERS
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.files import CLUSTER_DIFFERS, SPEC_CHANGED
from muster_common.messages.cluster.running import (
    PLAN_COMMAND_FAILED,
    PLAN_INCOMPLETE,
    PLAN_OUTDATED,
    RESTART_NOT_ALLOWED,
)
from muster_common.messages.tables import founding
from muster_common.model.config_diff import Place
from muster_common.pacemaker.transition import Action
from muster_helper.bootstrap.build_cib import build
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.cluster import pcs_tokens
from muster_helper.maintenance import database_handover
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.diff_config import compare
from muster_spec.protocol.helper_protocol import ApplyParams, CompareParams
from refused import failed, refused

SECOND_DEVICE = f"""
[[stonith]]
id = "second"
agent = "fence_aws"
[[fencing.level]]
level = 1
devices = ["second", "{DEVICE}"]
"""


@pytest.fixture
def member(tmp_path: Path) -> FakeMember:
    """A member of a running cluster that is configured as its spec says."""
    node = FakeMember(tmp_path / "node")
    run_cluster(node)
    return node


def run_cluster(node: FakeMember) -> None:
    """Have the cluster run there as its spec says."""
    lay(node.host(), LAY)
    for name in ("corosync", "pacemaker"):
        node.units[f"{name}.service"] = ["loaded", "active", "enabled"]
    build(node.host(), node.configure_params())
    [built] = (node.root / "var/lib/muster-helper").glob("cib-*.xml")
    node.live = built.read_text()


def params(node: FakeMember, *changed: str) -> CompareParams:
    return CompareParams(node.configure_params(), changed)


def change_spec(node: FakeMember, text: str) -> None:
    node.paths.spec.write_text(f"{node.paths.spec.read_text()}\n{text}\n")


def writes(node: FakeMember) -> list[tuple[str, ...]]:
    """The pcs commands that touch the cluster, not a file of ours."""
    return [
        call for call in node.ran("pcs") if call[1] != "-f" and call[1:3] != ("cluster", "setup")
    ]


def test_no_difference_right_after_founding(member: FakeMember) -> None:
    found = compare(member.host(), params(member))
    assert (found.commands, found.differences) == ((), ())


def test_manual_change_is_drift_and_is_not_reverted(member: FakeMember) -> None:
    member._update_device({"pcmk_off_retries": "7"})
    found = compare(member.host(), params(member))
    assert found.commands == ()
    [difference] = found.differences
    assert difference.drift
    assert (difference.live, difference.wanted) == ("7", "1")
    apply(member.host(), ApplyParams(params(member), found.digest, restart=False))
    assert writes(member) == []


def test_looking_writes_nothing(member: FakeMember) -> None:
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    assert compare(member.host(), params(member, "fencing.options.power_timeout")).commands
    assert writes(member) == []


def test_the_plan_that_was_seen_is_run_and_a_second_one_is_empty(member: FakeMember) -> None:
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    asked = params(member, "fencing.options.power_timeout")
    found = compare(member.host(), asked)
    done = apply(member.host(), ApplyParams(asked, found.digest, restart=False))
    limits = "pcmk_off_timeout=114 pcmk_reboot_timeout=114"  # they follow from the agent's
    assert done.changed == (f"pcs stonith update {DEVICE} {limits} power_timeout=99",)
    assert [("pcs", *command.argv) for command in found.commands] == writes(member)
    assert member.device["power_timeout"] == "99"
    again = compare(member.host(), asked)
    assert (again.commands, again.differences) == ((), ())


def test_fence_device_arrives_with_its_level_in_one_change(member: FakeMember) -> None:
    change_spec(member, f"[fencing.options]\npcmk_action_limit = 7\n{SECOND_DEVICE}")
    asked = params(member, "stonith", "fencing.level", "fencing.options.pcmk_action_limit")
    plan = compare(member.host(), asked)
    assert [each.argv[1] for each in plan.commands] == ["update", "create", "level"]
    member.calls.clear()
    apply(member.host(), ApplyParams(asked, plan.digest, restart=False))
    assert (len(member.ran("cibadmin", "--patch")), writes(member)) == (1, [])
    assert f'devices="second,{DEVICE}"' in member.live


@pytest.mark.parametrize("words", [("quorum", "device"), ("stonith", "level")], ids=" ".join)
def test_failed_command_leaves_the_fence_devices_unchanged(member, monkeypatch, words):
    def run(argv, **options):
        fails = is_applying and words in pairwise(argv)
        return RunResult(1, "", "refused") if fails else host.run(argv, **options)

    def say(line):
        nonlocal is_applying
        is_applying = is_applying or line.startswith("pcs stonith level") or "device add" in line

    monkeypatch.setattr(pcs_tokens, "authorize_device", lambda *_: None)
    keys = ["stonith", "fencing.level", "fencing.options.pcmk_delay_max"]
    change_spec(member, f"[fencing.options]\npcmk_delay_max = 0\n{SECOND_DEVICE}")
    if "quorum" in words:
        change_spec(member, '[quorum.device]\nhost = "10.0.0.9"')
        keys.append("quorum.device.host")
    asked, host, before, is_applying = params(member, *keys), member.host(), member.live, False
    digest = compare(host, asked).digest
    with failed(PLAN_COMMAND_FAILED):
        apply(replace(host, run=run, say=say), ApplyParams(asked, digest, restart=False))
    assert member.live == before


def test_databases_are_awaited_last_and_an_error_of_that_wait_is_ignored(member, monkeypatch):
    seen = []

    def await_agents(before, found):
        path = "configuration//nvpair[@name='power_timeout'][@value='99']"
        seen.extend(cib.find(path) is not None for cib in (before, found.cib))
        raise HelperError(PLAN_INCOMPLETE(why="crm_mon has failed"), refused=False)

    monkeypatch.setattr(database_handover, "await_agents", await_agents)
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    asked = params(member, "fencing.options.power_timeout")
    plan = compare(member.host(), asked).digest
    assert apply(member.host(), ApplyParams(asked, plan, restart=False)).changed
    assert seen == [False, True]


def test_when_the_world_moved_on_nothing_is_run(member: FakeMember) -> None:
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    asked = params(member, "fencing.options.power_timeout")
    seen = compare(member.host(), asked).digest
    change_spec(member, "pcmk_reboot_retries = 9")
    moved = params(member, "fencing.options.power_timeout", "fencing.options.pcmk_reboot_retries")
    with refused(PLAN_OUTDATED):
        apply(member.host(), ApplyParams(moved, seen, restart=False))
    assert writes(member) == []


def test_a_restart_waits_for_leave(member: FakeMember) -> None:
    change_spec(member, "[corosync]\ntoken_ms = 20000")
    asked = params(member, "corosync.token_ms")
    found = compare(member.host(), asked)
    assert {d.place for d in found.differences} == {Place("corosync", "", "totem", "token")}
    with refused(RESTART_NOT_ALLOWED):
        apply(member.host(), ApplyParams(asked, found.digest, restart=False))
    assert writes(member) == []


def test_a_spec_that_changed_since_the_daemon_read_it_is_refused(member: FakeMember) -> None:
    asked = params(member)
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    with refused(SPEC_CHANGED):
        compare(member.host(), asked)


def test_another_cluster_is_not_compared(member: FakeMember) -> None:
    other = replace(params(member).configure, identity=replace(IDENTITY, uuid="f" * 32))
    with refused(CLUSTER_DIFFERS):
        compare(member.host(), CompareParams(other, ()))


def test_a_plan_has_the_effects_that_pacemaker_predicts_for_the_changed_cib(member):
    change_spec(member, '[[resource]]\nid = "more"\nagent = "ocf:pacemaker:Dummy"')

    def simulate(_words):
        start = '<rsc_action action="start" resource="more" node="a"/>'
        actions = start if b'id="more"' in member.stdins[-1] else ""
        return RunResult(0, f'<x><actions>{actions}</actions><status code="0"/></x>', "")

    member.answers["crm_simulate"] = simulate
    assert compare(member.host(), params(member, "resource")).effects == (
        Action("start", "more", "a"),
    )
    member.answers["crm_simulate"] = RunResult(78, "", "invalid configuration")
    found = compare(member.host(), params(member, "resource"))
    assert found.commands
    assert "invalid configuration" in found.effects_unknown


def test_command_without_effect_fails_the_apply(member: FakeMember, monkeypatch) -> None:
    change_spec(member, "[fencing.options]\npower_timeout = 99")
    asked = params(member, "fencing.options.power_timeout")
    found = compare(member.host(), asked)
    monkeypatch.setattr(member, "_update_device", lambda _: None)
    with failed(PLAN_INCOMPLETE):
        apply(member.host(), ApplyParams(asked, found.digest, restart=False))


@pytest.mark.parametrize(
    ("key", "text", "message"),
    [
        ("corosync.links", "[corosync]\nlinks = 2", founding.LINKS_FIXED),
        (
            "corosync.transport.type",
            '[corosync.transport]\ntype = "udpu"',
            founding.TRANSPORT_FIXED,
        ),
        ("founding.maintenance", "[founding]\nmaintenance = true", founding.MAINTENANCE_FIXED),
        ("node", f'[[node]]\nname = "{MEMBERS[0].name}"\nstandby = true', founding.STANDBY_FIXED),
    ],
)
def test_change_that_counts_only_at_the_founding_is_refused(member, key, text, message):
    change_spec(member, text)
    with refused(message):
        compare(member.host(), replace(params(member, key), applied=(("node", ""),)))


def test_initial_state_that_the_spec_already_had_blocks_no_other_change(member):
    change_spec(member, "[founding]\nmaintenance = true")
    change_spec(member, f'[[node]]\nname = "{MEMBERS[0].name}"\nstandby = true')
    change_spec(member, "[property]\nbatch-limit = 7")
    [command] = compare(member.host(), params(member, "property.batch-limit")).commands
    assert "batch-limit=7" in command.argv

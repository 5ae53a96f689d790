"""`drain`, `reboot`, `resume`: only if root marked the node, in this order, even after a crash."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from fake_member import FakeMember
from fake_node import EMPTY_CIB, IDENTITY, LAY, MEMBERS
from muster.cluster.cluster_change import ask_reboot
from muster_common.host.runner import RunResult
from muster_common.messages.cluster import maintenance
from muster_common.messages.cluster import running as messages
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.pacemaker.attributes import REBOOTS
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.maintenance.reboot_node import SCRIPT, drain, reboot, resume
from muster_spec.protocol.helper_protocol import Done, RebootParams, StartParams
from refused import failed, refused

OWN, OTHER = (member.name for member in MEMBERS)
HERE, THERE = RebootParams(IDENTITY, OWN), RebootParams(IDENTITY, OTHER)
PATCH = "/usr/local/sbin/patch"


@pytest.fixture
def member(tmp_path: Path) -> FakeMember:
    """A running member of the cluster, and its DC; the patch program is on it."""
    node = FakeMember(tmp_path / "node", quorate=True)
    node.nodes = {each.name: {"online": "true"} for each in MEMBERS}
    node.answers["crm_attribute"] = node.answers["systemd-run"] = RunResult(0, "", "")
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    program = node.root / PATCH.lstrip("/")
    program.parent.mkdir(parents=True)
    program.touch(0o755)
    node.live = EMPTY_CIB.format(epoch=1, nodes="")
    return node


def mark(member: FakeMember, node: str, stage: Stage, boot_id: str = "") -> RebootMark:
    """Have root ask for a reboot that is this far."""
    asked = RebootMark(stage, 1_767_225_600, "anna", boot_id, PATCH)
    pair = f'<nvpair name="{REBOOTS}" value="{asked.text}"/>'
    attributes = f"<instance_attributes>{pair}</instance_attributes>"
    member.live = EMPTY_CIB.format(epoch=2, nodes=f'<node uname="{node}">{attributes}</node>')
    return asked


def written(member: FakeMember) -> RebootMark | None:
    """The mark that the helper wrote last."""
    return RebootMark.parse(member.ran("crm_attribute")[-1][-1])


def ended_in(member: FakeMember, boot: str) -> None:
    """Have the program before the reboot end, as the unit notes it."""
    (member.paths.state / "reboot-program-ended").write_text(boot)


def boot_of(member: FakeMember) -> str:
    """What the helper calls this boot."""
    mark(member, OWN, Stage.DRAINED)
    reboot(member.host(), HERE)
    found = written(member)
    assert found is not None
    return found.boot_id


def test_without_roots_mark_nothing_moves_and_nothing_reboots(member: FakeMember) -> None:
    """Musterd asks by itself: it may have been broken into."""
    for stage in (None, Stage.ASKED):  # asked for, but its turn has not come
        if stage is not None:
            mark(member, OWN, stage)
        with refused(messages.NOT_ASKED_TO_REBOOT):
            reboot(member.host(), HERE)
        assert resume(member.host(), HERE) == drain(member.host(), THERE) == Done()
    assert not member.ran("systemd-run")
    assert not [call for call in member.ran("pcs") if "standby" in call]


def test_conductor_drains_the_node_and_records_it_in_the_cib(member: FakeMember) -> None:
    asked = mark(member, OTHER, Stage.ASKED)
    drain(member.host(), THERE)
    assert member.ran("pcs")[-1] == ("pcs", "node", "standby", OTHER)
    assert written(member) == asked.at(Stage.DRAINED)


@pytest.mark.parametrize("away", ["member", "quorum"])
def test_no_second_node_is_drained(member: FakeMember, away: str) -> None:
    mark(member, OTHER, Stage.ASKED)
    member.nodes[OWN] = {"online": "false" if away == "member" else "true"}
    member.quorate = away != "quorum"
    with failed(messages.REBOOT_UNSAFE, missing=OWN if away == "member" else "quorum"):
        drain(member.host(), THERE)


def test_no_second_node_stops_running_resources(member: FakeMember) -> None:
    """Somebody has put the other one on standby, before this reboot or while resources moved."""
    mark(member, OTHER, Stage.ASKED)
    member.nodes[OWN] = {"online": "true", "standby": "true"}
    with failed(messages.REBOOT_UNSAFE, missing=OWN):
        drain(member.host(), THERE)
    assert not member.ran("pcs", "node", "standby")

    def somebody_else_too(_words: object) -> RunResult:
        member.nodes[OWN] = {"online": "true", "standby": "true"}
        return RunResult(0, "", "")

    member.nodes[OWN] = {"online": "true"}
    member.answers["crm_resource"] = somebody_else_too
    with failed(messages.REBOOT_UNSAFE, missing=OWN):
        drain(member.host(), THERE)
    assert member.ran("pcs")[-1] == ("pcs", "node", "unstandby", OTHER)
    assert not member.ran("crm_attribute")


def test_node_does_not_reboot_while_another_is_offline(member: FakeMember) -> None:
    mark(member, OWN, Stage.DRAINED)
    member.nodes[OTHER] = {"online": "false"}
    with failed(messages.REBOOT_UNSAFE, missing=OTHER):
        reboot(member.host(), HERE)
    assert not member.ran("systemd-run")


def test_another_nodes_reboot_is_its_own(member: FakeMember) -> None:
    mark(member, OTHER, Stage.DRAINED)
    with refused(messages.REBOOTS_ITSELF):
        reboot(member.host(), THERE)


def test_the_program_runs_before_the_reboot_and_outside_the_helper(member: FakeMember) -> None:
    asked = mark(member, OWN, Stage.DRAINED)
    reboot(member.host(), HERE)
    begun = written(member)
    assert begun is not None
    assert begun == asked.at(Stage.REBOOTING, begun.boot_id)
    [call] = member.ran("systemd-run")
    assert call[-6:-2] == (OWN, REBOOTS, begun.at(Stage.FAILED, "").text, PATCH)
    assert call[-1] == begun.boot_id


def test_a_reboot_that_was_cut_off_begins_again_unless_it_runs(member: FakeMember) -> None:
    boot = boot_of(member)
    mark(member, OWN, Stage.REBOOTING, boot)
    member.units["muster-reboot.service"] = ["loaded", "inactive", "static"]
    reboot(member.host(), HERE)
    assert len(member.ran("systemd-run")) == 2
    member.units["muster-reboot.service"] = ["loaded", "active", "static"]
    reboot(member.host(), HERE)
    assert len(member.ran("systemd-run")) == 2


@pytest.mark.parametrize("mode", [0o775, 0o1777, 0o644, 0])
def test_writable_or_missing_program_is_not_run(member: FakeMember, mode: int) -> None:
    mark(member, OWN, Stage.DRAINED)
    program = member.root / PATCH.lstrip("/")
    program.chmod(mode) if mode else program.unlink()
    with refused(messages.REBOOT_PROGRAM_UNSAFE):
        reboot(member.host(), HERE)
    assert not member.ran("systemd-run")


@pytest.mark.parametrize("folder", ["root's", "a user's", "mode 1777", "a loop"])
@pytest.mark.system
def test_every_step_of_the_programs_path_must_be_roots(member: FakeMember, folder: str) -> None:
    """The link in the middle is in neither the path as written nor the resolved one."""
    mark(member, OWN, Stage.DRAINED)
    program, middle = member.root / PATCH.lstrip("/"), member.root / "home/link"
    middle.parent.mkdir()
    real = program.rename(program.with_name("real"))
    middle.symlink_to(program if folder == "a loop" else real)
    program.symlink_to("../../../home/link")
    if folder == "root's":
        assert reboot(member.host(), HERE).changed
        return
    os.chown(middle.parent, 1000 if folder == "a user's" else 0, 0)
    middle.parent.chmod(0o1777 if folder == "mode 1777" else 0o755)
    with refused(messages.REBOOT_PROGRAM_UNSAFE):
        reboot(member.host(), HERE)


def test_after_another_boot_the_node_takes_resources_again(member: FakeMember) -> None:
    boot = boot_of(member)
    mark(member, OWN, Stage.REBOOTING, boot)
    assert resume(member.host(), HERE) == Done()
    mark(member, OWN, Stage.REBOOTING, "an-earlier/boot")
    ended_in(member, "an-earlier/boot")
    resume(member.host(), HERE)
    assert member.ran("pcs")[-1] == ("pcs", "node", "unstandby", OWN)
    assert member.ran("crm_attribute")[-1][-1] == "--delete"


def test_a_program_that_the_node_did_not_outlive_has_failed(member: FakeMember) -> None:
    """The node was fenced, or the program has rebooted it: it must not run for ever."""
    asked = mark(member, OWN, Stage.REBOOTING, "an-earlier/boot")
    ended_in(member, "a-still-earlier/boot")
    resume(member.host(), HERE)
    assert written(member) == asked.at(Stage.FAILED)
    assert not member.ran("pcs", "node", "unstandby")


STUBS = {
    "crm_mon": "cat members; printf '' > members",
    "sleep": "echo sleep $* >> ran",
    "sync": '[ "$1" != --file-system ] || [ -e ended ] || touch synced-first',
    "systemctl": "echo systemctl $* >> ran",
    "crm_attribute": "echo crm_attribute $* >> ran",
}
LOST = '<node name="db2" id="2" online="false" standby="false" type="member"/>'


@pytest.mark.parametrize(
    ("program", "members", "ran"),
    [
        ("true", "", ["systemctl reboot"]),
        ("true", LOST, ["sleep 5", "systemctl reboot"]),
        ("false", "", ["crm_attribute --node db1 --name marks --update failed"]),
    ],
)
def test_unit_reboots_after_the_program_succeeds_if_no_other_node_is_lost(
    tmp_path: Path, program: str, members: str, ran: list[str]
) -> None:
    """The unit's own script, with the programs that it calls replaced."""
    for name, line in STUBS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{line}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "members").write_text(members)
    words = ["db1", "marks", "failed", program, str(tmp_path / "ended"), "this/boot"]
    command = ["/bin/sh", "-c", SCRIPT, "muster-reboot", *words]
    environment = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
    done = subprocess.run(command, cwd=tmp_path, env=environment, check=False)
    said = (tmp_path / "ran").read_text().splitlines()
    assert [line for line in said if "pcsd" not in line] == ran
    succeeded = program == "true"
    assert (done.returncode == 0) == succeeded
    assert (tmp_path / "synced-first").exists(), "a power cut could keep only the note of its end"
    assert (tmp_path / "ended").exists() == succeeded


def test_the_mark_that_the_command_line_writes_is_understood() -> None:
    words = ask_reboot("db1", "anna", 1_767_225_600.4, PATCH)
    assert words[:5] == ["crm_attribute", "--node", "db1", "--name", REBOOTS]
    assert RebootMark.parse(words[-1]) == RebootMark(Stage.ASKED, 1_767_225_600, "anna", "", PATCH)
    for text in ("", "asked", "asked now anna - -", "eaten 1 anna - -", "asked 1 anna - - -"):
        assert RebootMark.parse(text) is None
    assert re.fullmatch(r"\S+( \S+){4}", RebootMark(Stage.ASKED, 1, "anna").text)


def showing(member: FakeMember, node: str, options: str = "", resource: str = "") -> None:
    """Have crm_mon show a resource on a node, whatever is done to the cluster."""
    shown = member.host().run(["crm_mon"], timeout=1).out
    app = f'<resource id="app" role="Started" {resource}><node name="{node}"/></resource>'
    more = f"<cluster_options {options}/></summary><resources>{app}</resources>"
    member.answers["crm_mon"] = RunResult(0, shown.replace("</summary>", more), "")


@pytest.mark.parametrize(
    ("options", "resource", "why"),
    [
        ('maintenance-mode="true"', "", maintenance.WORK_IN_MAINTENANCE_MODE),
        ("", 'managed="false"', maintenance.WORK_RESOURCE_UNMANAGED),
    ],
)
def test_a_node_whose_resources_cannot_move_is_not_drained(member, options, resource, why):
    mark(member, OTHER, Stage.ASKED)
    showing(member, OTHER, options, resource)
    with failed(why):
        drain(member.host(), THERE)
    assert not member.ran("pcs", "node", "standby")


def test_a_node_that_still_runs_a_resource_is_not_drained_and_does_not_reboot(member):
    showing(member, OWN)
    mark(member, OWN, Stage.ASKED)
    with failed(maintenance.NODE_NOT_EMPTY, resources="app"):
        drain(member.host(), HERE)
    mark(member, OWN, Stage.DRAINED)
    with failed(maintenance.NODE_NOT_EMPTY):
        reboot(member.host(), HERE)
    assert not member.ran("crm_attribute") + member.ran("systemd-run")

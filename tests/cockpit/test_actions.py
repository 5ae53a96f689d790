"""The page's buttons: each asks for confirmation, then shows progress and the result."""

from dataclasses import asdict

import pytest
from tests.cockpit.conftest import NOBODY, ROOT, Host, Open, Start, axe
from tests.unit.muster.conftest import counted

from muster_api.models import (
    CheckStatus,
    FindingStatus,
    Operation,
    Plan,
    PlanAction,
    PlanCommand,
    PlanDifference,
    Preflight,
    Problem,
)

pytestmark = pytest.mark.long

NODE = "ip-10-0-0-12"
CLIENT = """
from muster.__main__ import main
from muster.cluster import root_helper

root_helper.PROGRAM = "/usr/local/sbin/muster-helper"
raise SystemExit(main())
"""
REFUSED = Problem(
    type="about:blank",
    title="cannot begin this now",
    status=409,
    detail="ip-10-0-0-12 must wait: ip-10-0-0-13 is offline",
    kind="refused",
    remedy="type `muster status` to see when it is back",
    code="work-unsafe",
)


def operation(state: str, detail: str, verb: str = "fence-test") -> dict[str, object]:
    return asdict(Operation("7", verb, state, "uid 0", "2026-01-01T00:05:00Z", detail, NODE))


@pytest.fixture
def client(host: Host) -> Host:
    """A host with a pcs that logs its arguments, and a root helper that refuses nothing."""
    host.command("muster-helper", """echo '{"ok": true, "result": {}}'""")
    host.command("muster", f'exec "{ROOT}/.venv/bin/python" -c \'{CLIENT}\' "$@"')
    host.command("pcs", f'echo "$*" >> "{host.commands}/asked"')
    parts = f'<nodes><node uname="{NODE}"/></nodes><resources><group id="networking-group"/>'
    cib = f"<cib><configuration>{parts}</resources></configuration></cib>"
    host.command("cibadmin", f"echo '{cib}'")
    host.command("crm_mon", f"""echo '<x><nodes><node name="{NODE}" online="true"/></nodes></x>'""")
    return host


def test_fence_test_shows_its_steps(host: Host, visit: Open) -> None:
    host.musterd.raw[f"/v1/fence-test/{NODE}"] = counted(
        operation("running", "Pacemaker fences it"), "202 Accepted"
    )
    host.musterd.raw["/v1/operations/7"] = counted(operation("running", "it boots"))
    seen = visit(host.page)
    seen.choose("Test fencing", NODE)
    seen.shows("Fence ip-10-0-0-12 as a test?", "sudo muster fence-test ip-10-0-0-12")
    assert axe(seen.page) == []
    seen.capture("fence-test", whole=False)
    seen.confirm("Test fencing")
    seen.shows("Pacemaker fences it", "it boots")
    host.musterd.wait_until_asked("/v1/operations/7", times=4)  # most answers are nothing new
    host.musterd.raw["/v1/operations/7"] = counted(operation("done", "fencing works"))
    host.musterd.publish("it is back")
    seen.shows("fencing works")
    steps = seen.page.locator(".muster-output").inner_text().splitlines()
    assert steps == ["Pacemaker fences it", "it boots", "fencing works"]
    seen.finish()


def test_failed_fence_test_shows_the_reason(host: Host, visit: Open) -> None:
    host.musterd.raw[f"/v1/fence-test/{NODE}"] = counted(
        operation("running", "Pacemaker fences it"), "202 Accepted"
    )
    host.musterd.raw["/v1/operations/7"] = counted(operation("failed", "it did not boot again"))
    seen = visit(host.page)
    seen.choose("Test fencing", NODE)
    seen.confirm("Test fencing")
    seen.shows("Pacemaker fences it", "it did not boot again")


def test_refusal_shows_musterds_message(host: Host, visit: Open) -> None:
    host.musterd.raw[f"/v1/fence-test/{NODE}"] = counted(asdict(REFUSED), "409 Conflict")
    seen = visit(host.page)
    seen.choose("Test fencing", NODE)
    seen.confirm("Test fencing")
    seen.shows(REFUSED.title, REFUSED.detail, "to see when it is back")
    seen.capture("refusal", whole=False)


def test_standby_is_begun_by_the_command_line(client: Host, visit: Open) -> None:
    client.musterd.raw["/v1/maintenance"] = counted(
        operation("running", "waiting for vip to leave", "standby"), "202 Accepted"
    )
    client.musterd.raw["/v1/operations/7"] = counted(operation("done", "done", "standby"))
    seen = visit(client.page)
    seen.choose("Put on standby", NODE)
    seen.confirm("Put on standby")
    seen.shows("+ pcs node standby ip-10-0-0-12", "waiting for vip to leave", "Done")
    assert (client.commands / "asked").read_text("utf-8") == "node standby ip-10-0-0-12\n"


@pytest.mark.parametrize(
    ("action", "about", "runs"),
    [
        ("Reboot", NODE, f"crm_attribute --node {NODE} --name muster-reboots"),
        ("Reboot all nodes", "web", f"crm_attribute --node {NODE} --name muster-reboots"),
        ("Begin maintenance", "web", "pcs property set maintenance-mode=true"),
        ("Remove from the cluster", NODE, ""),
    ],
)
def test_planned_work_shows_its_steps(
    client: Host, visit: Open, action: str, about: str, runs: str
) -> None:
    client.command("crm_attribute", ":")
    member = "" if about == "web" else about
    running = operation("running", "waiting for vip to leave") | {"member": member}
    begun = counted(running, "202 Accepted")
    client.musterd.raw |= dict.fromkeys(("/v1/maintenance", "/v1/leave"), begun)
    client.musterd.raw["/v1/operations/7"] = counted(operation("done", "done"))
    seen = visit(client.page)
    told = seen.press(action, about, action.lower().replace(" ", "-"))
    assert runs in told
    assert "waiting for vip to leave" in told
    assert told.endswith("Done\nClose")


def test_a_name_from_musterd_is_never_an_option(client: Host, visit: Open) -> None:
    client.musterd.status["nodes"][1]["name"] = "--all"
    client.musterd.raw["/v1/maintenance"] = counted(operation("done", "done"), "202 Accepted")
    seen = visit(client.page)
    seen.choose("Reboot", "--all")
    seen.confirm("Reboot")
    seen.shows("--all is not a node of the cluster")


def test_refused_standby_changes_nothing(client: Host, visit: Open) -> None:
    client.musterd.raw["/v1/maintenance"] = counted(asdict(REFUSED), "409 Conflict")
    seen = visit(client.page)
    seen.choose("Put on standby", NODE)
    seen.confirm("Put on standby")
    seen.shows(REFUSED.title, REFUSED.detail, "to see when it is back")
    assert not (client.commands / "asked").exists()


def test_move_dialog_asks_for_the_target(client: Host, visit: Open) -> None:
    client.musterd.raw["/v1/maintenance"] = counted(
        operation("done", "done", "move") | {"member": "networking-group"}, "202 Accepted"
    )
    client.command("crm_resource", f'echo "$*" >> "{client.commands}/asked"')
    seen = visit(client.page)
    seen.choose("Move", "networking-group")
    seen.page.get_by_label("Move it to").select_option(NODE)
    seen.confirm("Move")
    seen.shows("Done")
    asked = (client.commands / "asked").read_text("utf-8").splitlines()
    assert asked == [f"--move --resource networking-group --node {NODE} --lifetime PT10M"]
    seen.shows("cli-prefer-networking-group")


def test_plan_is_applied_as_it_was_seen(host: Host, visit: Open) -> None:
    name = "ab" * 32
    plan = Plan(
        name,
        (
            PlanCommand(
                "pcs resource update web-server op monitor interval=20s", "the spec says so"
            ),
        ),
        (
            PlanDifference("web-server monitor", "30s", "20s", drift=False),
            PlanDifference(
                "stonith-enabled", "false", "true", drift=True, cure="type `pcs property`"
            ),
        ),
        effects=(PlanAction("restart", "web-server", NODE),),
    )
    host.musterd.raw["/v1/plan"] = counted(asdict(plan))
    host.musterd.raw["/v1/apply"] = counted(operation("done", "applied", "apply"), "202 Accepted")
    seen = visit(host.page)
    seen.page.get_by_role("button", name="Compare").click()
    seen.shows("changed by hand", "new in muster.toml", f"web-server restarts on {NODE}.")
    seen.capture("plan")
    seen.page.get_by_role("button", name="Apply").click()
    seen.confirm("Apply")
    seen.shows("Done")
    [line] = [line for line in host.musterd.asked if "/v1/apply" in line]
    assert f"plan={name}" in line
    assert "restart=0" in line


def test_fence_stays_on_the_page_until_acknowledged(client: Host, visit: Open) -> None:
    fence = FindingStatus("warning", "ip-10-0-0-13 was fenced at 03:12", "", "fenced-unseen")
    client.musterd.status["unseen"] = [asdict(fence)]
    client.command("crm_attribute", f'echo "$*" >> "{client.commands}/asked"')
    seen = visit(client.page)
    seen.shows(fence.what)
    seen.page.get_by_role("button", name="Acknowledge").click()
    seen.confirm("Acknowledge")
    seen.finish()
    assert NODE in (client.commands / "asked").read_text("utf-8")


def test_doctor_shows_failed_checks_with_their_fix(host: Host, visit: Open) -> None:
    checks = (
        CheckStatus(
            "ports", "error", "TCP 2224 is closed on ip-10-0-0-13", "open it", "port-closed"
        ),
        CheckStatus("clocks", "ok", "the clocks agree"),
    )
    host.musterd.raw["/v1/preflight"] = counted(asdict(Preflight(checks, 1.25)))
    seen = visit(host.page)
    seen.page.get_by_role("button", name="Check now").click()
    seen.shows("TCP 2224 is closed on ip-10-0-0-13", "open it", "1 of 2 checks passed")


def test_group_member_has_read_only_access(start: Start, visit: Open) -> None:
    seen = visit(start(NOBODY, member=True).page)
    seen.shows("The cluster is healthy", "You have read-only access")
    assert seen.page.get_by_role("button", name=f"Actions for {NODE}").is_disabled()


def test_everything_can_be_reached_by_keyboard(host: Host, visit: Open) -> None:
    seen = visit(host.page)
    toggle = seen.page.get_by_role("button", name=f"Actions for {NODE}")
    toggle.click(trial=True)  # waits until the page knows that this user may change the cluster
    toggle.focus()
    seen.page.keyboard.press("Enter")
    seen.page.get_by_role("menuitem", name="Put on standby", exact=True).wait_for()
    seen.page.keyboard.press("ArrowDown")
    seen.page.keyboard.press("Enter")
    seen.page.get_by_role("dialog").wait_for()
    seen.page.keyboard.press("Escape")
    seen.page.get_by_role("dialog").wait_for(state="detached")

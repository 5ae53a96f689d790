"""The page in Cockpit on real nodes, in a real browser, from the first node to a removal."""

from ipaddress import IPv4Address
from urllib.parse import urlsplit

import pytest
from tests.cockpit.conftest import Open, Visit

from muster_lab.client import Lab
from muster_lab.cloud_config import user_data
from muster_lab.recipe import PASSWORD, USER
from observe import ids, own_lab, said, status, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

SLOW = 300.0  # seconds; two cores may be busy
SIZE = 3
MUSTERD = ("musterd-status.socket", "musterd-admin.socket", "musterd.service")
SPEC = "/etc/muster/muster.toml"
GROUP = "networking-group"
MORE = """
[[resource]]
id = "idle"
agent = "ocf:pacemaker:Dummy"
options = { fake = "<b>new</b>" }
"""


def launch(lab: Lab, count: int) -> None:
    given = user_data("web", SIZE, [IPv4Address("10.0.0.100")])
    lab.launch(count, tags={"muster:cluster": "web"}, user_data=given)


def enter(visit: Open, lab: Lab, node: str = "1") -> Visit:
    """Log in to a node's Cockpit as its administrator, without root's rights yet."""
    seen = visit(f"{lab.cockpit(node)}/muster", at="")
    seen.log_in(USER, PASSWORD)
    return seen


def watch_founding(lab: Lab, visit: Open) -> None:
    launch(lab, 1)
    lab.wait_boot()
    seen = enter(visit, lab)
    seen.shows("waiting")
    launch(lab, SIZE - 1)
    seen.shows("How the cluster forms", "write files", seconds=SLOW)
    seen.capture("lab-founding", whole=False)
    seen.shows("The cluster is healthy", "formed after", seconds=SLOW)
    seen.capture("lab-formed", whole=False)
    asked = {urlsplit(each).netloc for each in seen.requests} - {""}  # not `data:`
    assert asked == {urlsplit(seen.page.url).netloc}
    assert seen.complaints == []


def watch_fence(lab: Lab, visit: Open) -> None:
    seen = enter(visit, lab)
    seen.shows("The cluster is healthy")
    lab.kill("3")
    seen.shows("lost, not fenced yet", seconds=SLOW)
    seen.capture("lab-lost", whole=False)
    seen.shows("offline", "fenced after", seconds=SLOW)
    seen.capture("lab-fenced")
    seen.shows("The cluster is healthy", "back after", seconds=SLOW)
    seen.capture("lab-returned")


def apply_plan(lab: Lab, visit: Open) -> None:
    for node in lab.nodes():
        said(lab, node.instance_id, "sh", "-euc", f'printf %s "$0" >> {SPEC}', MORE)
    numbers = [str(node.number) for node in lab.nodes()]
    acting = next(each for each in numbers if status(lab, each)["self"]["conductor"])
    seen = enter(visit, lab, acting)
    seen.become_administrator(PASSWORD)
    seen.view.get_by_role("button", name="Compare").click()
    seen.shows("new in muster.toml", seconds=60)
    seen.capture("lab-plan")
    seen.view.get_by_role("button", name="Apply").click()
    seen.confirm("Apply")
    seen.finish(SLOW, picture="lab-applied")
    seen.view.locator("td", has_text="idle").first.wait_for()
    assert "<b>new</b>" in said(lab, acting, "pcs", "resource", "config", "idle")
    assert seen.complaints == []


def log_in_as_guest(lab: Lab, visit: Open) -> None:
    said(lab, "1", "useradd", "--create-home", "guest")
    lab.run("1", "chpasswd", stdin=f"guest:{PASSWORD}\n")
    seen = visit(f"{lab.cockpit('1')}/muster", at="")
    seen.log_in("guest", PASSWORD)
    seen.shows("You are not allowed to view the cluster", "sudo usermod -aG muster $USER")


def do_planned_work(lab: Lab, visit: Open) -> None:
    """Each action asks, shows its steps, and is refused where it would do harm."""
    own, there, third = (lab.node(number).hostname for number in "123")
    seen = enter(visit, lab)
    seen.become_administrator(PASSWORD)

    def press(action: str, about: str, says: str) -> None:
        picture = f"lab-{action}-{about}".lower().replace(" ", "-")
        told = seen.press(action, about, picture, SLOW)
        assert says in told

    press("Put on standby", there, f"pcs node standby {there}")
    press("Put on standby", third, f"bring {there} back first")
    press("Reboot", third, f"bring {there} back first")
    press("Test fencing", own, "another member")
    press("End standby", there, "Done")
    press("Begin maintenance", "web", "maintenance-mode=true")
    press("Move", GROUP, "maintenance")
    press("End maintenance", "web", "maintenance-mode=false")
    press("Move", GROUP, "Done")
    press("Reboot", there, "Done")
    seen.shows("The cluster is healthy", seconds=SLOW)
    seen.choose("Test fencing", there)
    seen.confirm("Test fencing")
    seen.finish(SLOW, picture="lab-fence-test")
    seen.shows("The cluster is healthy", seconds=SLOW)
    press("Remove from the cluster", there, "Done")
    press("Remove from the cluster", third, "one")
    seen.look("lab-two-nodes")
    assert there not in said(lab, "1", "cat", "/etc/corosync/corosync.conf")
    assert seen.complaints == []


def test_cluster_is_watched_and_operated_from_the_page(chromium, visit: Open) -> None:
    with own_lab("page", cockpit=True) as lab:
        watch_founding(lab, visit)
        for step in (watch_fence, apply_plan, log_in_as_guest, do_planned_work):
            for context in chromium.contexts:  # an open page keeps its node busy
                context.close()
            wait_for(lab, "healthy", ids(lab.nodes()), timeout=SLOW)
            lab.sync()
            step(lab, visit)

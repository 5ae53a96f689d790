"""The page in Cockpit on real nodes, in a real browser, from the first node to the loss of one."""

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


def watch_loss(lab: Lab, visit: Open) -> None:
    seen = enter(visit, lab)
    seen.shows("The cluster is healthy")
    lab.kill("3")
    seen.shows("lost, not fenced yet", seconds=SLOW)
    seen.capture("lab-lost", whole=False)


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


def test_cluster_is_watched_and_operated_from_the_page(chromium, visit: Open) -> None:
    with own_lab("page", cockpit=True) as lab:
        watch_founding(lab, visit)
        for step in (apply_plan, watch_loss):
            for context in chromium.contexts:  # an open page keeps its node busy
                context.close()
            wait_for(lab, "healthy", ids(lab.nodes()), timeout=SLOW)
            lab.sync()
            step(lab, visit)

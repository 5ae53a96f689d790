"""EC2 terminates two of five members, and the administrator wants to remove them by hand."""

from collections.abc import Iterator

import pytest

from grown import Grown, assert_one_cluster, founded, place
from observe import Document, said, spec_as_user_data, status, until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

SIZE = 5
SPEC = f"""[cluster]
name = "web"
size = {SIZE}

[replace]
mode = "manual"

[[address]]
private_ip = "10.0.0.68"
agent = "muster"
group = "net"
"""


@pytest.fixture(scope="module")
def grown() -> Iterator[Grown]:
    """A running cluster with an address; its nodes are in the order of its list of members."""
    with founded("terminated", SIZE, spec_as_user_data(SPEC)) as formed:
        formed.nodes.sort(key=lambda node: node.instance_id)
        yield formed


def test_both_fences_end_and_the_members_may_leave_in_any_order(grown: Grown) -> None:
    lab, (first, here, *_, last) = grown.lab, grown.nodes
    said(lab, here.instance_id, "pcs", "constraint", "location", "net", "prefers", last.hostname)
    until(lab, here.instance_id, lambda now: place(now) == last.hostname)
    for node in (first, last):
        lab.terminate(node.instance_id, wait=False)
        grown.nodes.remove(node)

    def has_moved(now: Document) -> bool:
        return place(now) in {node.hostname for node in grown.nodes}

    until(lab, here.instance_id, has_moved, timeout=90.0)
    assert status(lab, here.instance_id)["cluster"]["size"] == SIZE
    said(lab, here.instance_id, "muster", "leave", last.hostname)
    until(lab, here.instance_id, lambda now: now["cluster"]["size"] == SIZE - 1)
    said(lab, here.instance_id, "muster", "leave", first.hostname)
    assert_one_cluster(grown)

"""The spec has changed since the first launch: replacements, reboots, catching up."""

import time

import pytest

from bad_day import ADDRESS, GROUP, Day, bad_day, record, spec
from grown import until_rebooted
from muster_common.messages.cluster.spreading import SPEC_CAUGHT_UP, SPEC_INHERITED, SPEC_RESTORED
from muster_lab.views import Node
from observe import ids, said
from spec_changes import FILE, apply, push, repairs, write

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

FIRST = spec().replace("size = 3", "size = 3\nedition = 1")
WHOLE = 600.0  # seconds until a replacement must be a member


def changed(*resources: str) -> str:
    """Return a spec with the next edition, another token timeout, and these resources."""
    more = "".join(
        f'[[resource]]\nid = "{one}"\nagent = "ocf:pacemaker:Dummy"\n' for one in resources
    )
    text = spec(more=f"[corosync]\ntoken_ms = 4000\n\n{more}")
    return text.replace("size = 3", "size = 3\nedition = 2")


@pytest.fixture(scope="module")
def day():
    with bad_day("spec", FIRST) as formed:
        yield formed


def has(day: Day, node: Node, text: str) -> bool:
    return day.lab.run(node.instance_id, "cat", FILE, check=False).stdout == text


def bystander(day: Day) -> Node:
    return day.others(day.holder(), day.dc())[0]


def replace_one(day: Day) -> tuple[Node, float]:
    """Replace a member from the first user data; return it, and the seconds until it is healthy."""
    old = bystander(day)
    day.lab.terminate(old.instance_id)
    day.nodes.remove(old)
    began = time.monotonic()
    [new] = day.launch()
    day.healthy(WHOLE)
    return new, time.monotonic() - began


def test_a_replacement_from_the_first_template_takes_the_pushed_spec(day: Day) -> None:
    text = changed("one")
    push(day.lab, day.holder().instance_id, text)
    apply(day.lab, day.dc().instance_id)
    day.healthy()
    since = time.time()
    new, seconds = replace_one(day)
    assert all(has(day, node, text) for node in day.nodes)
    day.lab.run(new.instance_id, "muster", "plan")
    assert SPEC_INHERITED.code in repairs(day.lab, new.instance_id)
    assert day.interruptions(since) == []
    day.lab.run(new.instance_id, "muster", "move", GROUP, new.hostname)
    day.until(lambda: day.holder() == new, f"the replacement answers at {ADDRESS}")
    day.lab.run(new.instance_id, "crm_resource", "--resource", GROUP, "--clear")
    record(
        "The spec is pushed and applied; a node is replaced from the original launch template",
        f"it takes the members' spec, and the cluster is healthy {seconds:.0f} s after the launch;"
        " no outage",
    )


def test_a_replacement_takes_a_spec_that_was_edited_on_each_member(day: Day) -> None:
    text = changed("one", "two")
    for node in ids(day.nodes):
        write(day.lab, node, text)
    apply(day.lab, day.dc().instance_id)
    day.healthy()
    new, seconds = replace_one(day)
    assert has(day, new, text)
    record(
        "The spec is edited on each member and applied; later a node is replaced",
        f"it takes the members' spec, and the cluster is healthy {seconds:.0f} s after the launch",
    )


def test_the_spec_survives_a_boot_at_which_cloud_init_writes_the_first_one(day: Day) -> None:
    lab, node = day.lab, day.nodes[-1]
    text = said(lab, node.instance_id, "cat", FILE)
    lab.run(node.instance_id, "rm", "/var/lib/cloud/instance/sem/config_write_files")
    before = {node.instance_id: lab.node(node.instance_id).leader}
    lab.reboot(node.instance_id)
    until_rebooted(lab, before)
    day.healthy()
    day.until(lambda: SPEC_RESTORED.code in repairs(lab, node.instance_id), "it is restored")
    assert said(lab, node.instance_id, "cat", FILE) == text
    record("cloud-init writes the original spec again at a boot", "the cluster's spec is restored")


def test_a_member_that_was_off_during_a_push_catches_up(day: Day) -> None:
    lab, off, text = day.lab, bystander(day), changed("one", "two", "three")
    lab.stop(off.instance_id)
    assert off.hostname in push(lab, day.holder().instance_id, text)
    since = time.time()
    lab.start_node(off.instance_id)
    day.until(lambda: has(day, off, text), "the member has the pushed spec")
    seconds = time.time() - since
    apply(lab, day.dc().instance_id)
    day.healthy()
    assert SPEC_CAUGHT_UP.code in repairs(lab, off.instance_id)
    assert "muster-spec-missed" not in said(lab, off.instance_id, "cibadmin", "--query")
    assert day.interruptions(since) == []
    record("A member is off during `spec push`", f"it has the spec {seconds:.0f} s after its start")


def test_a_remote_node_takes_the_spec_when_it_joins_and_after_a_missed_push(day: Day) -> None:
    lab, member = day.lab, day.holder().instance_id
    text = said(lab, member, "cat", FILE) + "\n[remote]\nmax = 1\nmembers = 3\n"
    push(lab, member, text)
    [remote] = day.launch()
    day.healthy(WHOLE)
    assert has(day, remote, text)
    assert lab.run(remote.instance_id, "systemctl", "is-active", "pacemaker_remote").stdout

    lab.stop(remote.instance_id)
    text += "# pushed while the remote node was off\n"
    assert remote.hostname in push(lab, member, text)
    lab.start_node(remote.instance_id)
    day.until(lambda: has(day, remote, text), "the remote node has the pushed spec")
    record(
        "A remote node is launched from the original template, and is off during the next push",
        "it gets the members' spec both times",
    )

"""fence_muster ends early only with the members' proof, and gives up a fence that is withdrawn."""

import json
import threading
import time
from dataclasses import replace
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster_spec.tables.test_commit_fence import build, spec

from muster_agent import cluster
from muster_agent.fence import commits, demand, proof
from muster_agent.postgresql.rules import Record, Voters
from muster_common.corosync.quorumtool import Membership
from muster_common.host.runner import RunResult
from muster_common.model import late_stop_unit
from muster_common.model.fence_exchange import Request

RING = Membership(7, True, frozenset({"Quorate"}), {1: 1, 2: 1}, 1, 2, 2)
WHOLE = replace(RING, ring=8, votes={1: 1, 2: 1, 3: 1})
RECORD = Record("1", "g", "c", Voters.of("ab"), timeline=2, is_fenceable=True)
PROPERTY = """<crm_config><cluster_property_set id="record">
<nvpair name="muster-replication-db" value={}/></cluster_property_set></crm_config>"""
STATUS = """<pacemaker-result><nodes><node name="c" id="3" online="{}" unclean="{}"/></nodes>
<fence_history>{}</fence_history></pacemaker-result>"""
PENDING = '<fence_event target="c" action="reboot" status="pending" client="{}.7"/>'
CONFIRMED = """<fence_event target="c" action="off" status="success" client="stonith_admin.8"
delegate="a human" completed="2027-01-10 10:00:00Z"/>"""
CONFIRMED_AT = 1799575200


class Members:
    """Node 1 fences node 3. This is its runner and its channel."""

    own_id, members, mark, record = 1, frozenset({1, 2}), "6", RECORD
    expected, in_ccm, unclean, maintenance = "member", "false", "true", "off"
    ring, next_ring, has_service = RING, None, False
    own_status, sender, is_confirmed, tag, request = 0, 2, True, "", None

    def __init__(self):
        self.ran = []

    def __call__(self, argv, **_):
        self.ran.append(" ".join(argv))
        if argv[0] == "crm_mon":
            return RunResult(0, STATUS.format("false", self.unclean, ""), "")
        if argv[:2] != ("cibadmin", "--query"):
            return RunResult(self.own_status if "refuse" in argv else 0, "", "")
        cib = build(spec())
        cib.find(".//nvpair[@name='muster-edition']").set("value", self.mark)
        text = json.dumps(self.record.dumps()).replace('\\"', "&quot;")
        cib.find("configuration").append(XML(PROPERTY.format(text)))
        for number, node in enumerate(cib.iterfind("configuration/nodes/node"), 1):
            node.attrib.update(id=str(number), uname="abc"[number - 1])
        cib.find(".//node").append(XML(f'<nvpair name="maintenance" value="{self.maintenance}"/>'))
        if self.has_service:
            cib.find(".//resources").append(XML('<primitive id="app" class="systemd" type="app"/>'))
        states = f"""<status><node_state id="1" uname="a" join="member"/>
        <node_state id="2" uname="b" join="member"/>
        <node_state id="3" uname="c" expected="{self.expected}" in_ccm="{self.in_ccm}"/></status>"""
        cib.append(XML(states))
        return RunResult(0, tostring(cib, encoding="unicode"), "")

    def send(self, message):
        self.request, self.ring = Request.decode(message), self.next_ring or self.ring
        return True

    def receive(self, wait):
        if not wait:
            return []
        self.own_id = 0  # nothing else will arrive
        answered = self.request._replace(tag=self.tag or self.request.tag)
        return [(self.sender, answered.encode_reply(is_confirmed=self.is_confirmed))]

    def has_run(self, part):
        return any(part in each for each in self.ran)

    def race(self, stop):
        return commits.CommitFence("c", self, self).race(stop)


@pytest.fixture
def members(monkeypatch):
    monkeypatch.setattr(cluster, "membership", lambda: played.ring)
    played = Members()
    return played


def fail():
    raise TimeoutError("EC2")


def test_fence_ends_whether_ec2_hangs_or_fails_and_hands_the_stop_over(members):
    hang = threading.Event()
    for stop in (hang.wait, fail):
        members.own_id, members.ran = 1, []
        assert members.race(stop)
        assert members.has_run(f"{late_stop_unit.PROGRAM} c ")
        assert all(members.has_run(f"muster-commits-fenced-c --node={each}") for each in "ab")
        assert not members.has_run("crm_mon")
    hang.set()


def test_fence_ends_although_a_new_dc_has_marked_the_lost_node_as_down(members):
    members.expected = "down"
    assert members.race(fail)


@pytest.mark.parametrize(
    ("change", "asks"),
    [
        ({"own_status": 1}, True),
        ({"is_confirmed": False}, True),
        ({"sender": 4}, True),
        ({"tag": "00"}, True),
        ({"next_ring": WHOLE}, True),
        ({"ring": WHOLE, "members": {1, 2, 3}}, False),
        ({"in_ccm": "true"}, False),
        ({"in_ccm": "1799575200"}, False),
        ({"members": {1}}, False),
        ({"expected": "down", "unclean": "false"}, False),
        ({"record": replace(RECORD, is_fenceable=False)}, False),
        ({"record": replace(RECORD, voters=Voters((), 0))}, False),
        ({"mark": "5"}, False),
        ({"maintenance": "on"}, False),
    ],
)
def test_without_the_proof_ec2_decides(members, change, asks):
    vars(members).update(change)
    with pytest.raises(TimeoutError, match="EC2"):
        members.race(fail)
    assert (members.request is not None) == asks
    assert not members.has_run(late_stop_unit.PROGRAM)


def test_search_goes_on_after_the_node_has_been_in_the_ring_and_says_why_it_waits(
    members, monkeypatch
):
    def wait(_pause):
        members.ring = RING

    monkeypatch.setattr(proof, "_QUIET", -1)
    members.ring = WHOLE
    assert proof.Search("c", members, members).run(wait)
    assert members.has_run("muster-fence-waits-c --update=it is still in Corosync's ring")
    assert not members.has_run("corosync-cfgtool")


@pytest.mark.parametrize(
    ("change", "is_expelled"),
    [
        ({}, True),
        ({"unclean": "false"}, False),  # a test, or a person's fence
        ({"mark": "5"}, False),
        ({"ring": replace(WHOLE, votes={1: 1, 3: 1})}, False),  # the rest would have no quorum
    ],
)
def test_node_is_expelled_only_if_that_ends_its_fence(members, monkeypatch, change, is_expelled):
    monkeypatch.setattr(proof, "_EXPEL_AFTER", -1)
    vars(members).update({"ring": WHOLE} | change)
    assert not proof.Search("c", members, members).run(lambda _: True)
    assert members.has_run("corosync-cfgtool -k 3") == is_expelled


@pytest.mark.parametrize("is_off", [False, True])
def test_hold_precedes_the_request_and_outlasts_the_agent_unless_the_node_is_off(members, is_off):
    def stop():
        while members.request is None:
            time.sleep(0.01)
        return is_off or fail()

    members.has_service, members.is_confirmed = True, False
    if is_off:
        assert not members.race(stop)
    else:
        with pytest.raises(TimeoutError, match="EC2"):
            members.race(stop)
    [copy, first, second, *_] = (each for each in members.ran if "--query" not in each)
    assert (copy.split()[0], copy.split()[-1]) == ("crm_ticket", "app")
    assert members.has_run("--cleanup") == is_off
    assert ('<resource_ref id="app"/>' in first, " refuse c " in second) == (True, True)
    assert members.has_run("cibadmin --delete") == is_off
    assert members.has_run(late_stop_unit.PROGRAM) != is_off


def test_stop_that_ends_during_the_write_of_the_hold_leaves_none(members):
    class Slow(list):
        def append(self, command):
            if "--set-attr" in command:
                writing.set()
                time.sleep(0.2)
            super().append(command)

    writing = threading.Event()
    members.ran, members.has_service, members.is_confirmed = Slow(), True, False
    assert not members.race(writing.wait)
    changes = [x.split()[1] for x in members.ran if x.startswith("cibadmin") and "query" not in x]
    assert changes == ["--modify", "--delete"]


@pytest.mark.parametrize(
    ("online", "unclean", "clients", "confirmed_ago", "ring", "why"),
    [
        ("true", "false", "pacemaker-controld", None, {3}, "the node has rejoined"),
        ("false", "false", "pacemaker-controld", 5, (), "somebody has confirmed it"),
        ("true", "false", "pacemaker-controld", None, (), ""),  # the CIB lags
        ("true", "true", "pacemaker-controld", None, {3}, ""),  # a stop has failed
        ("false", "true", "pacemaker-controld", 5, (), ""),  # it was lost again
        ("false", "false", "pacemaker-controld", None, (), ""),  # a new DC takes it for idle
        ("false", "false", "pacemaker-controld", 3600, (), ""),
        ("true", "false", "stonith_admin", None, {3}, ""),
        ("true", "false", "pacemaker-controld stonith_admin", None, {3}, ""),
        ("true", "false", "", None, {3}, ""),
    ],
)
def test_only_the_clusters_own_fence_is_withdrawn(
    *, online, unclean, clients, confirmed_ago, ring, why
):
    events = "".join(map(PENDING.format, clients.split())) + CONFIRMED * bool(confirmed_ago)
    status, now = XML(STATUS.format(online, unclean, events)), CONFIRMED_AT + (confirmed_ago or 0)
    assert demand.explain_withdrawal(status, "c", ring, now) == why

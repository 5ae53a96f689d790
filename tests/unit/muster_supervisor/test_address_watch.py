"""The watchers of a whole cluster in virtual time, with a model of the network and of Pacemaker.

tests/lab/scheduler/test_address_bans.py has the real scheduler.
"""

import itertools
from xml.etree.ElementTree import Element, SubElement, fromstring

import pytest

from muster_common import patience
from muster_common.errors import HelperError
from muster_common.messages.host import PROGRAM_NOT_INSTALLED
from muster_common.model.cloud import Contact
from muster_common.model.reports.address_watch import AddressHold, AddressReport
from muster_common.pacemaker.attributes import BAN_PREFIX
from muster_common.pacemaker.transition import Action
from muster_common.safety import holds
from muster_supervisor.addresses import bans, cluster, holder, watcher
from muster_supervisor.addresses.clients import Sockets
from muster_supervisor.addresses.cluster import Address

IP, SERVICE_PORT = "10.0.0.100", 80
ADDRESS = Address(IP, "vip", "web")
EPOCH, STEP = 1_800_000_000.0, 2.0


class Cluster:
    """`at_address(peer, port)` overrides what a probe of the address finds."""

    def __init__(self, names="abc"):
        self.names, self.now, self.holder, self.moves = names, 0.0, "a", []
        self.attributes = {name: {} for name in names}
        self.listening = {2224, 7224, SERVICE_PORT}
        self.dropping, self.standby, self.without_ec2, self.cut_off = set(), set(), set(), set()
        self.at_address = lambda _peer, _port: None
        self.has_clients, self.has_ss, self.preferred, self.ban = False, True, "", None
        self.managed, self.quorate, self.busy, self.dc = True, True, False, "a"
        self.may_act, self.watchers = True, {}
        for name in names:
            self.restart(name)

    def restart(self, name):
        clocks = (lambda: self.now), (lambda: EPOCH + self.now)
        self.watchers[name] = watcher.Watcher(Node(self, name), name, *clocks, self.allows)

    def allows(self, activities):
        return self.may_act and not holds.reason(holds.Action.MOVE_ADDRESS, activities)

    def run(self, seconds, step=STEP):
        for _ in range(int(seconds / step)):
            self.now += step
            view = cluster.view(self.status())
            for each in self.watchers.values():
                each.turn([ADDRESS], view, has_bans=self.ban is not None)
            if (target := self.placement(self.ban)) != self.holder:
                self.moves.append((self.now, target))
                self.holder = target
        return self

    def placement(self, ban):
        allowed = self.names if ban is None else [e.get("value") for e in ban.iter("expression")]
        usable = (name for name in (self.preferred, self.holder, *self.names) if name)
        return next((name for name in usable if name in allowed and name not in self.standby), "")

    def status(self):
        root = Element("pacemaker-result")
        quorum = str(self.quorate).lower()
        SubElement(SubElement(root, "summary"), "current_dc", name=self.dc, with_quorum=quorum)
        nodes, held = SubElement(root, "nodes"), SubElement(root, "node_attributes")
        for name, attributes in self.attributes.items():
            SubElement(nodes, "node", name=name, online="true", type="member")
            node = SubElement(held, "node", name=name)
            node.extend(Element("attribute", name=k, value=str(v)) for k, v in attributes.items())
        state = {"role": "Started", "failed": "false", "managed": str(self.managed).lower()}
        resource = SubElement(SubElement(root, "resources"), "resource", state, id="vip")
        resource.extend([Element("node", name=self.holder)] if self.holder else [])
        if self.ban is not None:
            SubElement(
                SubElement(root, "bans"), "ban", id=BAN_PREFIX + "web", resource="web", node="a"
            )
        return root

    @property
    def report(self):
        view = cluster.view(self.status())
        return watcher.report(AddressReport(), [ADDRESS], view, EPOCH + self.now)

    @property
    def outcome(self):
        """The nodes to which the address has moved, and the present hold."""
        return "".join(to for _, to in self.moves), next((h.hold for h in self.report.held), None)


class Node:
    """The tools of one node."""

    def __init__(self, world, name):
        self.world, self.name = world, name

    def log(self, line):
        pass

    def node_address(self, name):
        return name

    def probe(self, targets):
        found = {(host, port): self.contact(host, port) for host, port in targets}
        return {target: got for target, got in found.items() if got != "no route"}

    def contact(self, host, port):
        world = self.world
        if self.name in world.cut_off or (host == IP and world.holder in world.dropping):
            return Contact.SILENT
        forced = world.at_address(self.name, port) if host == IP else None
        return forced or (Contact.OPEN if port in world.listening else Contact.REFUSED)

    def works_here(self, _address):
        return self.name not in self.world.dropping

    def sockets(self, _address, _name):
        if not self.world.has_ss:
            raise HelperError(PROGRAM_NOT_INSTALLED(program="ss"), refused=False)
        acked = int(self.world.now) if self.world.has_clients else 0
        return Sockets((SERVICE_PORT,), {(SERVICE_PORT, "10.0.9.9", "40000"): acked})

    def can_use_ec2(self, _address):
        return self.name not in self.world.without_ec2

    def status(self):
        return self.world.status()

    def cib(self):
        pending = '<lrm_rsc_op op-status="-1"/>' * self.world.busy
        root = fromstring(
            f"<cib><configuration><constraints/></configuration><status>{pending}</status></cib>"
        )
        root[0][0].extend([] if self.world.ban is None else [self.world.ban])
        return root

    def schedule(self, cib):
        source, target = self.world.holder, self.world.placement(bans.find_all(cib).get("web"))
        if source == target:
            return ()
        action = "move" if source and target else "stop" if source else "start"
        return (Action(action, "vip", source or target, target if source else ""),)

    def set_attribute(self, name, value):
        self.world.attributes[self.name].pop(name, None)
        self.world.attributes[self.name] |= {name: value} if value else {}

    def change_constraint(self, how, constraint):
        assert (self.world.ban is None) == (how == "create")
        self.world.ban = None if how == "delete" else constraint


def healthy(names="abc"):
    return Cluster(names).run(10)


def dropping(nodes="a", names="abc", **state):
    world = healthy(names)
    vars(world).update(state, dropping=set(nodes))
    return world


def silence(peers="abcde", ports=(2224, 7224, SERVICE_PORT), contact=Contact.SILENT):
    return lambda peer, port: contact if peer in peers and port in ports else None


# --- what must not move ---


def test_a_healthy_cluster_sets_no_attribute():
    world = healthy().run(100)
    assert (world.outcome, world.attributes) == (("", None), {"a": {}, "b": {}, "c": {}})


def test_a_probe_that_never_succeeded_proves_nothing():
    world = Cluster()
    world.at_address = silence()
    assert world.run(200, 5).outcome == ("", None)


@pytest.mark.parametrize("listening", [{2224}, {7224}, set()])
def test_dead_daemons_on_the_holder_are_no_dead_address(listening):
    world = healthy()
    world.listening = listening
    assert world.run(200, 5).outcome == ("", None)


def test_an_open_port_of_the_service_outweighs_blocked_probes():
    world = healthy()
    world.at_address = silence(ports=(2224, 7224))
    assert world.run(200, 5).outcome == ("", None)
    assert world.attributes == {"a": {}, "b": {}, "c": {}}


def test_served_clients_outweigh_all_probes_also_after_they_have_gone_quiet():
    world = healthy()
    world.at_address, world.has_clients = silence(), True
    assert world.run(100).outcome == ("", AddressHold.CLIENTS_SERVED)
    world.has_clients = False
    assert world.run(600, 10).outcome == ("", AddressHold.CLIENTS_SERVED)


def test_nothing_moves_if_the_clients_cannot_be_seen():
    assert dropping(has_ss=False).run(200, 5).outcome == ("", AddressHold.UNCONFIRMED)


def test_one_peer_that_reaches_the_address_outweighs_the_others():
    world = healthy("abcde")
    world.at_address = silence("bcd")
    assert world.run(200, 5).outcome == ("", AddressHold.UNCONFIRMED)


def test_a_single_witness_needs_the_holders_own_test_to_fail():
    world = healthy("ab")
    world.at_address = silence("b")
    assert world.run(200, 5).outcome == ("", AddressHold.UNCONFIRMED)


def test_peers_that_cannot_reach_the_holder_either_do_not_complain():
    assert dropping(cut_off={"b", "c"}).run(200, 5).outcome == ("", None)


def test_peers_that_cannot_send_to_the_address_do_not_complain():
    world = healthy()
    world.at_address = silence(contact="no route")
    assert world.run(200, 5).outcome == ("", None)


def test_most_peers_must_answer_and_an_old_answer_does_not_count():
    world = dropping()
    del world.watchers["c"]
    world.attributes["c"] = {"muster-reach-vip": "lost a 0badc0de ec2"}
    assert world.run(200, 5).outcome == ("", AddressHold.UNCONFIRMED)


@pytest.mark.parametrize(
    ("names", "silent", "outcome"),
    [
        ("ab", "b", ("", None)),
        ("abc", "a", ("", None)),
        ("abc", "b", ("", AddressHold.UNCONFIRMED)),
        ("abcde", "bc", ("", AddressHold.UNCONFIRMED)),
        ("abcd", "b", ("c", None)),
    ],
)
def test_member_that_takes_no_part_is_neither_witness_nor_successor(names, silent, outcome):
    world = dropping(names=names)
    for name in silent:
        del world.watchers[name]
    assert world.run(200, 5).outcome == outcome


def test_a_short_outage_moves_nothing():
    world = dropping().run(20)
    world.dropping = set()
    assert world.run(200, 5).outcome == ("", None)


def test_ec2_gets_a_minute_to_propagate_a_move():
    world = dropping("b", holder="b").run(58)
    world.dropping = set()
    assert world.run(200, 5).outcome == ("", None)


@pytest.mark.parametrize(
    ("name", "holding", "normal", "hold"),
    [
        ("managed", False, True, AddressHold.UNMANAGED),
        ("busy", True, False, AddressHold.BUSY),
        ("may_act", False, True, AddressHold.BUSY),
        ("quorate", False, True, AddressHold.BUSY),
        ("standby", {"b", "c"}, set(), AddressHold.NO_SUCCESSOR),
        ("without_ec2", {"b", "c"}, set(), AddressHold.EC2_UNAVAILABLE),
    ],
)
def test_a_hold_lasts_as_long_as_its_cause(name, holding, normal, hold):
    world = dropping(**{name: holding})
    assert (world.run(200, 5).outcome, world.ban) == (("", hold), None)
    setattr(world, name, normal)
    assert world.run(60).outcome == ("b", None)


# --- what moves ---


@pytest.mark.parametrize("names", ["ab", "abc", "abcde"])
def test_a_dropped_address_moves_within_a_minute_and_leaves_no_ban(names):
    world = dropping(names=names).run(60)
    assert (world.outcome, world.ban) == (("b", None), None)
    [move] = world.report.moves
    assert (move.address, move.node, move.witnesses) == (IP, "a", tuple(names[1:]))
    assert world.run(patience.MOVE_PAUSE.seconds + holder.FORGET + 400, 200).attributes == {
        name: {} for name in names
    }


def test_resets_from_a_firewall_are_no_answer():
    world = healthy()
    world.at_address = lambda *_: Contact.REFUSED if world.holder == "a" else None
    assert world.run(60).outcome == ("b", None)


def test_a_peer_with_a_lasting_fault_of_its_own_does_not_hide_a_later_outage():
    world = healthy()
    world.at_address, world.has_clients = silence("b"), True
    assert world.run(100, 5).outcome == ("", AddressHold.CLIENTS_SERVED)
    world.dropping, world.has_clients = {"a"}, False
    assert world.run(60).outcome == ("b", None)


def test_the_successor_is_a_node_that_can_use_ec2():
    assert dropping(without_ec2={"b"}).run(60).outcome == ("c", None)


def test_address_moves_on_to_the_working_node():
    assert dropping("ab").run(200, 5).outcome == ("bc", None)


def test_a_later_outage_may_return_to_a_node_that_was_tried():
    world = dropping(names="ab").run(100)
    world.dropping = {"b"}
    assert world.run(60).outcome == ("ba", None)


# --- bounds ---


def test_each_node_is_tried_once_and_then_one_after_each_growing_pause():
    world = dropping("abc").run(500, 5)
    assert (world.outcome, world.ban) == (("bc", AddressHold.PAUSED), None)
    times = [at for at, _ in world.run(4600, 20).moves][1:]
    pauses = [
        (later - at) // patience.MOVE_PAUSE.seconds for at, later in itertools.pairwise(times)
    ]
    assert pauses == [1, 2, 4]


def test_the_bound_survives_the_loss_of_the_tried_nodes_attributes_and_a_new_dc():
    world = dropping("abcd", "abcd").run(130)
    assert world.outcome == ("bc", None)
    for name in "ab":
        world.attributes[name], world.dc = {}, "d"
        world.restart(name)
    assert world.run(90).outcome == ("bcd", None)


def test_a_fault_that_follows_the_address_runs_out_of_moves():
    world = healthy()
    for _ in range(holder.FREE_MOVES + 2):
        world.dropping = {world.holder}
        world.run(70)
    assert (len(world.moves), world.outcome[1]) == (holder.FREE_MOVES, AddressHold.PAUSED)


def test_a_ban_is_renewed_while_the_group_would_return_and_ends_on_the_last_node():
    world = dropping(preferred="a").run(60)
    world.dc = "c"
    assert world.run(2 * bans.LIFETIME, 30).outcome == ("b", None)
    assert bans.renewal(world.ban, EPOCH + world.now - patience.BAN_REVIEW.seconds) is None
    assert [ban.group for ban in world.report.bans] == ["web"]
    world.standby = {"b", "c"}
    assert (world.run(10).holder, world.ban) == ("a", None)


def test_malformed_attributes_count_as_absent():
    world = healthy()
    del world.watchers["c"]
    junk = {"muster-reach-vip": "lost", "muster-moved-web": "inf 1 1 x a b c"}
    world.attributes |= {"c": junk, "a": {"muster-inquiry-vip": "1 70000", "muster-hold-vip": "?"}}
    assert world.report == AddressReport()
    assert (world.run(100).outcome, world.attributes["a"]) == (("", None), {})

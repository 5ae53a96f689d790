"""One round of the address watch on a member: as a peer, as a holder, and as the DC."""

import secrets
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common import patience
from muster_common.errors import HelperError
from muster_common.model.cloud import Contact
from muster_common.model.reports.address_watch import (
    AddressHold,
    AddressMove,
    AddressReport,
    HeldAddress,
    KeptBan,
)
from muster_common.pacemaker.attributes import HOLD, INQUIRY, SERIES, TESTIMONY
from muster_common.safety import activity
from muster_common.safety.activity import Activities, Activity, Kind
from muster_common.safety.moves import read_replicas
from muster_supervisor.addresses import bans, clients, cluster, holder, witness
from muster_supervisor.addresses.attributes import Inquiry, Series, Testimony
from muster_supervisor.addresses.cluster import Address, View
from muster_supervisor.addresses.holder import Case
from muster_supervisor.addresses.tools import Tools
from muster_supervisor.addresses.witness import EVERY, SOON, Witness

_KEPT = 16  # moves in the report
_SETTLED = 60.0  # seconds after a move from which a ban counts as kept

Clock = Callable[[], float]


class Watcher:
    """Methods raise HelperError and ValueError as `Tools` does; the next round tries again.

    Args:
        tools: of this node.
        own_name: its name.
        monotonic: a clock in seconds.
        wall: seconds since 1970.
        may_act: asks the table of holds, with these activities and the supervisor's own.
    """

    def __init__(
        self,
        tools: Tools,
        own_name: str,
        monotonic: Clock,
        wall: Clock,
        may_act: Callable[[Activities], bool],
    ) -> None:
        self._may_act = may_act
        self._tools, self._name, self._now, self._wall = tools, own_name, monotonic, wall
        self._witnesses: dict[Address, Witness] = {}
        self._answers: dict[Address, Testimony] = {}
        self._cases: dict[Address, Case] = {}
        self._series: dict[str, Series] = {}  # of this node's own moves, by group
        self._reviewed: tuple[View, float] | None = None

    def turn(self, addresses: Sequence[Address], view: View, *, has_bans: bool) -> float:
        """Do what is due; return the seconds until the next turn if the cluster does not change.

        Args:
            addresses: those to watch.
            view: the state of the cluster.
            has_bans: whether the CIB has one of ours; the view lacks those that have expired.
        """
        self._witnesses = {
            each: witness.follow(
                self._witnesses.get(each, Witness()),
                view.holders.get(each.resource, ""),
                self._now(),
            )
            for each in addresses
        }
        away = [
            each
            for each in addresses
            if self._witnesses[each].holder in view.members - {self._name}
        ]
        self._probe(away, view)
        self._cases = {
            each: holder.follow(self._cases.get(each), complainers, self._now())
            for each in addresses
            if (complainers := self._complainers(each, view))
        }
        for each, case in self._cases.items():
            self._cases[each] = self._pursue(each, self._sample(each, case), view)
        self._publish(dict(self._attributes(away, view)), view)
        if has_bans and view.dc == self._name:
            self._review_bans(view)
        waits = (self._witnesses[each].due - self._now() for each in away)
        return min((SOON if self._cases else EVERY, *waits))

    # --- as a peer ---

    def _probe(self, away: Sequence[Address], view: View) -> None:
        """Probe the addresses that are due, and those about which their holder asks."""
        now, due = self._now(), {}
        inquiries = {each: self._new_inquiry(each, view) for each in away}
        for each, inquiry in inquiries.items():
            known = self._witnesses[each]
            if inquiry or now >= known.due:
                due[each] = known.ports.union(inquiry.ports if inquiry else ())
        found = self._tools.probe((each.ip, port) for each, ports in due.items() for port in ports)
        controls = {
            each: self._tools.node_address(self._witnesses[each].holder)
            for each, ports in due.items()
            if all(found.get((each.ip, port)) is not Contact.OPEN for port in ports)
        }
        at_nodes = {(node, port) for each, node in controls.items() if node for port in due[each]}
        found = {**found, **self._tools.probe(at_nodes)}
        asked = [each for each in due if inquiries[each]]
        able = bool(asked) and self._tools.can_use_ec2(asked[0].ip)
        for each in due:
            at_address, at_node = (
                {port: got for (to, port), got in found.items() if to == host}
                for host in (each.ip, controls.get(each))
            )
            known = witness.judge(self._witnesses[each], at_address, at_node, now)
            self._witnesses[each] = known
            if inquiry := inquiries[each]:
                self._answers[each] = Testimony(known.verdict, known.holder, inquiry.nonce, able)

    def _inquiry(self, address: Address, view: View) -> Inquiry | None:
        node = self._witnesses[address].holder
        return Inquiry.parse(view.attribute(node, INQUIRY + address.resource))

    def _new_inquiry(self, address: Address, view: View) -> Inquiry | None:
        inquiry, answer = self._inquiry(address, view), self._answers.get(address)
        return None if inquiry and answer and answer.nonce == inquiry.nonce else inquiry

    def _testimony(self, address: Address, view: View) -> Testimony | None:
        known = self._witnesses[address]
        inquiry, answer = self._inquiry(address, view), self._answers.get(address)
        if inquiry and answer and answer.nonce == inquiry.nonce:
            return replace(answer, verdict=known.verdict)
        return Testimony(known.verdict, known.holder) if known.verdict.is_failure else None

    # --- as the holder ---

    def _testimonies(self, address: Address, view: View) -> dict[str, Testimony]:
        """Return what the peers say about an address on this node."""
        name = TESTIMONY + address.resource
        found = {peer: Testimony.parse(view.attribute(peer, name)) for peer in view.members}
        return {peer: one for peer, one in found.items() if one and one.holder == self._name}

    def _complainers(self, address: Address, view: View) -> frozenset[str]:
        if view.holders.get(address.resource) != self._name:
            return frozenset()
        testimonies = self._testimonies(address, view)
        return frozenset(peer for peer, one in testimonies.items() if one.verdict.is_failure)

    def _sample(self, address: Address, case: Case) -> Case:
        try:
            sockets = self._tools.sockets(address.ip, self._name)
        except HelperError as error:
            self._tools.log(f"{address.ip}: {error.problem.sentence}")
            return replace(case, sockets=None)
        served = case.sockets is not None and clients.has_served(case.sockets, sockets)
        return replace(case, sockets=sockets, served=case.served or served)

    def _answers_to(self, inquiry: Inquiry, address: Address, view: View) -> dict[str, Testimony]:
        testimonies = self._testimonies(address, view)
        return {peer: one for peer, one in testimonies.items() if one.nonce == inquiry.nonce}

    def _pursue(self, address: Address, case: Case, view: View) -> Case:
        """Open an inquiry when it is due, and decide once it is answered."""
        now = self._now()
        if case.inquiry is None:
            if now < case.due:
                return case
            inquiry = Inquiry(secrets.token_hex(4), case.sockets.ports if case.sockets else ())
            return replace(case, due=now + holder.ANSWER, inquiry=inquiry)
        answered = len(self._answers_to(case.inquiry, address, view)) == len(view.members) - 1
        if not answered and now < case.due:
            return case
        try:
            hold = self._move(address, case, case.inquiry)
        except (HelperError, ValueError, OSError) as error:
            self._tools.log(f"{address.ip}: {error}")
            hold = AddressHold.BUSY
        if hold is not None and hold is not case.hold:
            self._tools.log(f"{address.ip} stays here: {hold}")
        rest = patience.INQUIRY_PAUSE.seconds if hold is not AddressHold.BUSY else SOON
        return replace(case, due=self._now() + rest, inquiry=None, hold=hold)

    def _move(self, address: Address, case: Case, inquiry: Inquiry) -> AddressHold | None:
        """Move the address's group, or return why not. It reads the cluster anew."""
        tools, status = self._tools, self._tools.status()
        view = cluster.view(status)
        answers, peers = self._answers_to(inquiry, address, view), len(view.members) - 1
        if hold := holder.doubt(case, answers, peers, lambda: tools.works_here(address.ip)):
            return hold
        if self._name in view.unmanaged:
            return AddressHold.UNMANAGED
        cib, wall = tools.cib(), self._wall()
        is_here = view.holders.get(address.resource) == self._name
        transition = [Activity(Kind.TRANSITION)] if bans.is_busy(cib, tools.schedule) else []
        if not (is_here and self._may_act((*activity.of_status(status), *transition))):
            return AddressHold.BUSY
        copies = read_replicas(status, cib)
        move = holder.plan(
            address.ip,
            self._name,
            answers,
            self._latest(address.group, view),
            wall,
            lambda nodes: bans.confine(
                cib, address, self._name, nodes, wall, tools.schedule, copies
            ),
        )
        if isinstance(move, AddressHold):
            return move
        if not self._may_act(activity.of_status(tools.status())):  # the scheduler may be slow
            return AddressHold.BUSY
        self._tools.log(f"{address.ip} is unreachable: moving {address.group}")
        self._series[address.group] = move.series
        tools.set_attribute(SERIES + address.group, str(move.series))  # first: it bounds the moves
        how = "replace" if address.group in bans.find_all(cib) else "create"
        tools.change_constraint(how, bans.create(address.group, move.allowed, wall))
        return None

    # --- attributes ---

    def _latest(self, group: str, view: View) -> Series | None:
        own = [self._series[group]] if group in self._series else []  # the view may lag
        return holder.latest([*own, *_stored(group, view)], self._wall())

    def _attributes(self, away: Sequence[Address], view: View) -> Iterator[tuple[str, str]]:
        """Yield the attributes that this node should have."""
        for group in {each.group for each in self._witnesses}:
            if series := self._latest(group, view):
                yield SERIES + group, str(series)
        for each in away:
            if testimony := self._testimony(each, view):
                yield TESTIMONY + each.resource, str(testimony)
        for each, case in self._cases.items():
            if case.inquiry is not None:
                yield INQUIRY + each.resource, str(case.inquiry)
            if case.hold is not None:
                yield HOLD + each.resource, case.hold

    def _publish(self, wanted: dict[str, str], view: View) -> None:
        """Compare with the view, which also finds what an earlier process has left behind."""
        present = view.attributes.get(self._name, {})
        ours = (name for name in present if name.startswith((TESTIMONY, INQUIRY, HOLD, SERIES)))
        for name, value in (dict.fromkeys(ours, "") | wanted).items():
            if present.get(name, "") != value:
                self._tools.set_attribute(name, value)

    # --- as the DC ---

    def _review_bans(self, view: View) -> None:
        """Remove the bans that are not needed or keep a service down; renew the others."""
        last = self._reviewed
        if last is not None and last[0] == view and self._now() < last[1]:
            return
        cib = self._tools.cib()
        is_busy = bans.is_busy(cib, self._tools.schedule)
        for group, ban in bans.find_all(cib).items():
            if not is_busy and self._may_lift(cib, group):
                self._tools.log(f"removing the ban of {group}")
                self._tools.change_constraint("delete", ban)
            elif (renewed := bans.renewal(ban, self._wall())) is not None:
                self._tools.change_constraint("replace", renewed)
        self._reviewed = view, self._now() + (0.0 if is_busy else patience.BAN_REVIEW.seconds)

    def _may_lift(self, cib: Element, group: str) -> bool:
        """The scheduler moves no unmanaged group, so in maintenance no ban would seem needed."""
        if bans.is_needed(cib, group, self._tools.schedule):
            return False
        return group not in cluster.view(self._tools.status()).unmanaged_groups


def _stored(group: str, view: View) -> Iterator[Series]:
    found = (Series.parse(view.attribute(node, SERIES + group)) for node in view.members)
    return filter(None, found)


def report(
    before: AddressReport, addresses: Sequence[Address], view: View, wall: float
) -> AddressReport:
    """Return the holds, moves and bans of the whole cluster; `wall` is the Unix time."""
    held, moves = [], set(before.moves)
    for each in addresses:
        node = view.holders.get(each.resource, "")
        if (hold := view.attribute(node, HOLD + each.resource)) in set(AddressHold):
            held.append(HeldAddress(each.ip, node, AddressHold(hold)))
        for one in _stored(each.group, view):
            moves.add(AddressMove(one.at, one.address, one.node, one.witnesses))
    is_moving = any(wall - move.at < _SETTLED for move in moves)
    kept = () if is_moving else tuple(KeptBan(*each) for each in sorted(view.bans.items()))
    latest = sorted(moves, key=lambda move: (move.at, move.address))[-_KEPT:]
    return AddressReport(tuple(held), tuple(latest), kept)

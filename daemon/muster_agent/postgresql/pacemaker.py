"""The agent's state in the cluster: its record, promotion scores and node attributes."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from xml.etree import ElementTree

from muster_agent import cluster
from muster_agent.postgresql import programs
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record
from muster_common.corosync.quorumtool import Membership
from muster_common.host.paths import Paths
from muster_common.host.runner import ENVIRONMENT, RunResult
from muster_common.messages.message import Message
from muster_common.pacemaker import attributes, cib_reader, live, placeholder
from muster_common.pacemaker.attributes import REPORT_PREFIX, SCORE_PREFIX
from muster_common.pacemaker.status_writes import make_placeholder, merge_if
from muster_common.pacemaker.values import is_false, is_true
from muster_common.records import writes
from muster_common.records.keeper import Keeper
from muster_common.records.revision import Entry, Revision
from muster_common.records.snapshot import Snapshot
from muster_common.redaction import redact
from muster_common.replicas.model import TOPIC
from muster_common.safety import commit_fence
from muster_common.text import durations

PRIMARY, VOTER, NEVER = "1001", "1000", "-INFINITY"  # promotion scores
# Prefixes of node attributes; the resource's id follows.
SCORE, REPLICA = SCORE_PREFIX, REPORT_PREFIX
HOLDING, OVERRIDE, UNUSABLE = attributes.HOLDING, attributes.OVERRIDE, attributes.UNUSABLE
REFUSED = attributes.REFUSED_TERM
_PLAIN_QUORUM = frozenset({"Quorate", "WaitForAll"})  # votequorum's flags
_TIMEOUT = 10.0  # seconds
_NO_COPIES = Snapshot((), {}, 0, is_quorate=False)


class RevertedError(StepError):
    """A member has a newer record than the CIB."""


@dataclass(frozen=True)
class Member:
    """A cluster node; `attributes` are the permanent and the transient ones."""

    node_id: str
    is_online: bool
    is_expected: bool  # it has neither left in order nor been fenced
    attributes: Mapping[str, str]
    is_unknown: bool = False  # it has a placeholder, until it joins or is fenced
    needs_fence: bool = False  # it was lost during a change of role, and may not get one


@dataclass(frozen=True)
class View:
    """One read of the CIB."""

    cluster: str
    members: Mapping[str, Member]
    record: Record | None
    is_in_maintenance: bool = False  # the cluster, this node or the resource
    record_text: str = ""  # as it is stored
    copies: Snapshot = field(default=_NO_COPIES, compare=False)
    promoted: frozenset[str] = frozenset()  # by Pacemaker's history, which a fence erases

    @property
    def online(self) -> list[str]:
        """The names of the members that are online, sorted."""
        return sorted(name for name, each in self.members.items() if each.is_online)

    def may_still_run(self, name: str) -> bool:
        """Return True for an absent member beside which Pacemaker would promote (ADR 91)."""
        member = self.members.get(name)
        return member is not None and member.is_unknown and not member.is_online

    def read_majority(self, number: int) -> frozenset[str]:
        """Return the nodes of this ring, if it still exists and no other can have quorum."""
        ring = cluster.membership()
        if ring is None or ring.ring != number or not ring.quorate or ring.flags - _PLAIN_QUORUM:
            return frozenset()
        ids = set(map(str, ring.votes))
        names = frozenset(name for name, each in self.members.items() if each.node_id in ids)
        return names if 2 * len(names) > len(self.members) else frozenset()

    def is_settled(self) -> bool:
        """Return True if, right now, no member can be in another partition."""
        ring = cluster.membership()
        expected = {each.node_id for each in self.members.values() if each.is_expected}
        return ring is not None and ring.quorate and expected <= set(map(str, ring.votes))


@dataclass(frozen=True)
class Pacemaker:
    """Reads and writes for one resource on one node. Each method raises StepError."""

    resource: str
    node: str

    def read(self) -> View:
        """Return the current state, whose record this node has stored by then."""
        keeper = self.keeper
        copies = keeper.read()
        if why := keeper.describe_reversion(copies, self.record_name):
            raise RevertedError(why)
        return self._to_view(keeper.cib, copies)

    def read_ring(self) -> Membership | None:
        """Return Corosync's ring right now; None without quorum."""
        ring = cluster.membership()
        return ring if ring is not None and ring.quorate else None

    def read_change_mark(self) -> object:
        """Return a value that differs soon after a change of the configuration. It runs no tool."""
        with suppress(OSError):
            return Paths().cib.stat().st_mtime_ns
        return None

    def _to_view(self, root: ElementTree.Element, copies: Snapshot) -> View:
        properties = cib_reader.pairs(root, cib_reader.PROPERTIES)
        try:
            text = properties.get(self.record_name)
            record = None if text is None else Record.loads(text)
        except ValueError as invalid:
            raise StepError(f"cannot read the CIB: {invalid}") from None
        states = {each.get("id"): each for each in root.iterfind("status/node_state")}
        clone = f"configuration/resources/clone/primitive[@id='{self.resource}']/.."
        meta = cib_reader.defaults(root)
        for owner in (clone, f"{clone}/primitive"):
            meta |= cib_reader.pairs(root, f"{owner}/meta_attributes")
        is_unmanaged = (
            cib_reader.may_be_in_maintenance(root)
            or is_true(meta.get("maintenance", ""))
            or is_false(meta.get("is-managed", ""))
        )
        may_expire = durations.milliseconds(meta.get("failure-timeout", "0")) != 0
        has_fencing = cib_reader.has_fencing(root)
        members = {}
        for node in root.iterfind("configuration/nodes/node"):
            if node.get("type") != "remote":
                state = states.get(node.get("id"), ElementTree.Element("node_state"))
                attributes = cib_reader.pairs(node, "instance_attributes")
                attributes |= cib_reader.pairs(state, "transient_attributes/instance_attributes")
                # Nobody is fenced for an unmanaged server, so that wait would never end.
                is_managed = not (is_unmanaged or is_true(attributes.get("maintenance", "")))
                is_unfenced = is_managed and commit_fence.is_left_active(
                    state, self.resource, may_expire=may_expire
                )
                is_changing = commit_fence.is_left_changing_role(state, self.resource)
                members[node.get("uname", "")] = Member(
                    node.get("id", ""),
                    state.get("join") == "member",
                    state.get("expected") == "member" or is_unfenced,
                    attributes,
                    is_unknown=state.find(placeholder.path(state)) is not None,
                    needs_fence=has_fencing and is_changing,
                )
        own = members[self.node].attributes if self.node in members else {}
        is_held = is_unmanaged or is_true(own.get("maintenance", ""))
        name = properties.get("cluster-name", "")
        promoted = commit_fence.list_promoted(root, self.resource)
        return View(name, members, record, is_held, text or "", copies, promoted)

    def attribute(self, view: View, node: str, name: str) -> str | None:
        """Return one of the resource's attributes on a member; None unless that is online."""
        member = view.members.get(node)
        is_known = member is not None and member.is_online
        return member.attributes.get(name + self.resource) if member and is_known else None

    def list_refusing(self, view: View, record: Record) -> set[str]:
        """Return the online members that will never stream from the recorded primary again."""
        return {name for name in view.online if self.attribute(view, name, REFUSED) == record.term}

    def read_status(self) -> ElementTree.Element:
        """Return the output of crm_mon."""
        return TOOLS.status()

    def predict_successor(self) -> str:
        """Return the node that would be promoted if this one gave up its score.

        Return "" if there is none, or if something would stay down.
        """
        from muster_common.pacemaker.placement import read_placement  # a promotion needs neither
        from muster_common.safety import moves

        cib = TOOLS.cib()
        for node in (*cib.iter("node"), *cib.iter("node_state")):
            for pair in node.iter("nvpair") if node.get("uname") == self.node else ():
                if pair.get("name") == SCORE + self.resource:
                    pair.set("value", NEVER)
        actions = TOOLS.predict(cib)
        subject = moves.Subject({self.resource}, self.node, promoted=True)
        successor = moves.destination(subject, actions)
        lost = moves.lost_services(read_placement(self.read_status()).resources, actions)
        return "" if lost or successor == self.node else successor

    def publish(self, name: str, value: str | None) -> None:
        """Set one of the resource's transient attributes on this node; None deletes it."""
        is_private = name == attributes.OPTIONS_READ  # its change must not abort a reload
        TOOLS.run(live.publish(name + self.resource, value, private=is_private))

    def note(self, view: View | None, topic: str, value: str | None) -> None:
        """Publish a `report` beside `REPLICA`, unless the view has it already; None deletes it."""
        name = f"{REPLICA}{self.resource}{TOPIC}{topic}"
        if view is None or (view.members[self.node].attributes.get(name) or None) != value:
            TOOLS.run(live.publish(name, value))

    def set_score(self, node: str, score: str, view: View | None = None) -> None:
        """Set a score of scores.py, unless the view has it already. It is permanent."""
        name = SCORE + self.resource
        if view is None or view.members[node].attributes.get(name) != score:
            TOOLS.run(live.set_attribute(node, name, score))

    def declare_ring_bound(self, view: View) -> None:
        """Tell the members, for the time when it is lost, that this node keeps to `Mandate`."""
        if not self.is_ring_bound(view, self.node):
            TOOLS.run(live.set_attribute(self.node, attributes.RING_BOUND + self.resource, "true"))

    def is_ring_bound(self, view: View, node: str) -> bool:
        """Return True if a member, online or not, has declared that."""
        member = view.members.get(node)
        return member is not None and attributes.RING_BOUND + self.resource in member.attributes

    def request_fence(self, view: View, name: str) -> None:
        """Give a lost member a placeholder, unless it has joined or was fenced since the view."""
        node = ElementTree.Element("node", id=view.members[name].node_id, uname=name)
        state = f"node_state[@id='{node.get('id')}'][not(@join='member')]"
        test = f"{state}//lrm_resource[@id='{self.resource}']"
        TOOLS.run(merge_if(test, [make_placeholder(node)]))

    def amend(self, record: Record, old: Record | None) -> None:
        """Replace the record as the primary, which may have been fenced since it has read `old`."""
        view = self._read_unchanged(old)
        self._put(self._count(record, view), view.record_text)
        self.keeper.read()

    def swap(self, record: Record, view: View, at: float | None = None) -> None:
        """Replace the record only if it is still the view's, however late the request arrives.

        Only a promotion has a time `at` for its number: any other writer may have been fenced.
        """
        revision = self._count(record, view) if at is None else self._number(record, at)
        self._put(revision, view.record_text)

    def swap_deferred(self, record: Record, view: View, at: float) -> Revision:
        """Like `swap`, but the members delay their announcements. The caller stores the result."""
        self._put(revision := self._number(record, at, is_deferred=True), view.record_text)
        return revision

    def claim(self, record: Record, old: Record | None) -> None:
        """Write the record only if `old` is still the current one."""
        self.swap(record, self._read_unchanged(old))
        self.keeper.read()

    def _read_unchanged(self, old: Record | None) -> View:
        if (view := self.read()).record != old:
            raise StepError("another node has changed the record meanwhile")
        return view

    def announce(self) -> None:
        """Tell the other members which revisions this one has stored."""
        self.keeper.announce()

    @property
    def keeper(self) -> Keeper:
        """This node's access to the records."""
        return Keeper(self.node, TOOLS, programs.log)

    @property
    def record_name(self) -> str:
        """The id of the record's property set."""
        return attributes.REPLICATION + self.resource

    def _number(self, record: Record, at: float, *, is_deferred: bool = False) -> Revision:
        keeper, name = self.keeper, self.record_name
        former = keeper.copies.load().get(name, Revision(name)).number
        return to_revision(name, record).numbered(former, at, is_deferred=is_deferred)

    def _count(self, record: Record, view: View) -> Revision:
        """Leave the time out: however late the write is, a successor's record must outrank it."""
        name = self.record_name
        return to_revision(name, record).numbered(view.copies.get(name).number, 0)

    def _put(self, revision: Revision, expected: str) -> None:
        TOOLS.run(writes.put(revision, writes.has_value(revision.entries[0].id, expected)))


def to_revision(name: str, record: Record) -> Revision:
    """Return a record's property set, without a stamp."""
    return Revision(name, (Entry(f"{name}-record", name, record.dumps()),))


def report(state: str, message: Message | None = None, detail: object = "") -> str:
    """Return a value of the attribute `REPLICA` (docs/reference/workloads.md)."""
    text = " ".join(redact(str(detail)).split())[:300]
    return state if message is None else f"{state};{message.code};{text}"


def _run(
    argv: Sequence[str],
    *,
    timeout: float,
    stdin: bytes = b"",
    environment: Mapping[str, str] | None = None,
) -> RunResult:
    words = [f"{cluster.TOOLS}/{argv[0]}", *argv[1:]]
    variables = {**ENVIRONMENT, **(environment or {})}
    ran = programs.run(words, timeout, stdin=stdin.decode(), environment=variables)
    return RunResult(ran.returncode, ran.stdout, ran.stderr)


def _failure(command: live.Command, why: str) -> StepError:
    return StepError(why if why.startswith(command[0]) else f"{command[0]}: {why}")


TOOLS = live.Tools(_run, _TIMEOUT, _failure)

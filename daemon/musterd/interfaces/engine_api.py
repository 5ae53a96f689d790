"""What the control sockets and the peer port may ask of the engine, and nothing more."""

from collections.abc import AsyncIterator
from typing import Protocol

from muster_api.constants import Work
from muster_api.models import Event, Export, MemberStatus, Operation, Plan, Preflight, Status
from muster_common.model.helper_protocol import SharedSpec
from musterd.election.messages import Message
from musterd.interfaces.peer_protocol import Hello, Probe, Probed


class ControlDoor(Protocol):
    """The engine, as people see it. Reads answer at once from memory and never raise."""

    def status(self) -> Status:
        """Return what is known now."""

    def config(self) -> dict[str, object]:
        """Return the effective spec: "spec" (nested), "origins" (dotted key -> source), "digest".

        Without secrets; all three empty before the spec is known.
        """

    def events(self, since: float) -> tuple[Event, ...]:
        """Return the kept events with `seconds` greater than `since`, oldest first (-1: all)."""

    def follow(self, since: float) -> AsyncIterator[Event]:
        """Yield the same events and then each new one; ends when the engine stops."""

    async def join(self, asked_by: str) -> Operation:
        """Begin (or find already begun) joining the cluster the spec names.

        Args:
            asked_by: who asked, for the record: "uid 0".

        Raises:
            MusterError: the node cannot join; the error says why and what to do.
        """

    async def leave(self, name: str, asked_by: str) -> Operation:
        """Begin to follow a departure, which starts once root has marked the member.

        Args:
            name: of the member, "" for this node.
            asked_by: who asked, for the record: "uid 0".

        Raises:
            MusterError: this node is in no formed cluster, or it has no such member.
        """

    async def preflight(self) -> Preflight:
        """Look at everything the cluster needs of this node and its surroundings, now.

        It takes some seconds, at most `muster_api.constants.PREFLIGHT_SECONDS`; never raises.
        """

    async def members(self) -> tuple[MemberStatus, ...]:
        """Ask every other member for its own status, at the same time; never raises."""

    async def fence_test(self, asked_by: str, node: str) -> Operation:
        """Begin to fence a member for real, or all of them one after another.

        Args:
            asked_by: who asked, for the record: "uid 0".
            node: a member's name or instance id, "" for every one.

        Raises:
            MusterError: it cannot be begun; the error says why and what to do.
        """

    async def plan(self) -> Plan:
        """Compare the running cluster with the spec on disk, now; touches nothing.

        Raises:
            MusterError: there is no running cluster, or the spec cannot be used.
        """

    async def export(self, *, adoption: bool) -> Export:
        """Return the running cluster as a spec; touches nothing.

        Args:
            adoption: whether to say also what keeps muster from taking it over.

        Raises:
            MusterError: no cluster runs here, or no spec can describe it.
        """

    async def adopt(self, asked_by: str) -> Operation:
        """Take over the running cluster, which somebody made by hand.

        Args:
            asked_by: who asked, for the record: "uid 0".

        Raises:
            MusterError: it cannot be taken over; the error says why and what to do.
        """

    async def apply(self, asked_by: str, plan: str, *, restart: bool) -> Operation:
        """Begin to carry out exactly this plan.

        Args:
            asked_by: who asked, for the record: "uid 0".
            plan: the plan's name, as `plan()` gave it.
            restart: whether the whole cluster may be stopped for it.

        Raises:
            MusterError: it cannot be begun; the error says why and what to do.
        """

    def maintain(self, asked_by: str, work: Work, target: str, to: str) -> Operation:
        """Check that maintenance work is safe now, and follow it: root begins it in the cluster.

        Args:
            asked_by: who asked, for the record: "uid 0".
            work: what is to be done.
            target: a member or, to move, a resource or group; "" for the whole cluster.
            to: the member that a resource is to move to, "" for any other.

        Raises:
            MusterError: it is not safe now, or what it names does not exist.
        """

    def operation(self, operation_id: str) -> Operation | None:
        """Return an operation with its progress, None if there is none of that id."""

    def metrics(self) -> str:
        """Return Prometheus text (exposition format 0.0.4)."""


class PeerDoor(Protocol):
    """The engine, as other nodes see it."""

    def cluster_name(self) -> str:
        """Return the name of the cluster in the spec; "" before the spec is known."""

    def own_id(self) -> str:
        """Return this node's instance id; "" before metadata has answered."""

    def member_addresses(self, instance_id: str) -> frozenset[str] | None:
        """Return the private addresses of a member.

        A member is an instance of the latest member set (tag, same VPC, not terminated, or
        named by the founding decision) other than this node; None for anybody else.
        """

    async def refresh_members(self, stranger: str) -> None:
        """Read the member set again for an instance that is not in it; never raises.

        Its calls do not make the node read EC2 more often than it otherwise may.

        Args:
            stranger: the instance id that a certificate of this cluster names.
        """

    async def hello(self, peer: Hello) -> Hello:
        """Process a member's hello and return our own."""

    async def probe(self, sender: str, probe: Probe) -> Probed:
        """Try the ports of a member that asks for it."""

    async def share_spec(self, peer: str, challenge: str) -> SharedSpec:
        """Return the spec as root has signed it for a newcomer. Raises MusterError."""

    def offer(self, peer: str) -> str:
        """Return the token by which this node's pcsd lets the cluster's conductor in.

        Raises:
            PeerError: the peer is not the conductor, or nobody is let in.
        """

    def status(self) -> Status:
        """Return what this node shows its own users."""

    async def receive(self, sender: str, message: Message) -> None:
        """Process an election message of an authenticated member."""

    def formed(self) -> bool:
        """Return True if founding is over: election messages are then answered with 409."""

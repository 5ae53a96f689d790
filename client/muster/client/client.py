"""Typed Python interface to musterd, equivalent to the `muster` command line.

    from muster.client import Client

    status = Client().wait("healthy", timeout=600)
    print(status.cluster.name, [node.name for node in status.nodes])

Standard library only. Every call has a timeout and raises `muster.errors.ClientError`, which
reports the problem, its cause and the fix. Unknown keys from a newer musterd are ignored; keys that
an older one does not send are empty.
"""

import dataclasses
from collections.abc import Iterator
from typing import Literal, TypeVar, get_args, get_origin, get_type_hints

from muster.client import plain_files
from muster.errors import UnreachableError
from muster_api import goals
from muster_api.constants import ADMIN_SOCKET, STATUS_FILE, STATUS_SOCKET
from muster_api.event_follower import Follower
from muster_api.json_fields import Document
from muster_api.models import Event, FindingStatus, Operation, Plan, Status
from muster_api.transport import Transport

Goal = Literal["formed", "healthy"]
Model = TypeVar("Model")


class Client:
    """musterd on this node.

    Args:
        status_socket: for queries.
        admin_socket: for changes (root only).
        status_file: the last status that musterd wrote.
    """

    def __init__(
        self,
        *,
        status_socket: str = STATUS_SOCKET,
        admin_socket: str = ADMIN_SOCKET,
        status_file: str = STATUS_FILE,
    ) -> None:
        self._transport = Transport(status_socket, admin_socket)
        self._status_file = status_file

    def status(self) -> Status:
        """Return the current status. Raises UnreachableError while musterd does not respond."""
        return read(Status, self._transport.status())

    def last_status(self) -> Status:
        """Return the last status that musterd wrote, running or not; `written` is its time.

        Raises:
            UnreachableError: there is no such file, or it cannot be read.
        """
        document = plain_files.document(self._status_file)
        if document is None:
            raise UnreachableError(
                "cannot read the last status that musterd wrote",
                why=f"{self._status_file} is missing, or this user cannot read it",
                fix="sudo systemctl start musterd",
            )
        return read(Status, document)

    def problems(self) -> tuple[FindingStatus, ...]:
        """Return the current problems, errors first."""
        return self.status().findings

    def wait(self, goal: Goal = "formed", *, timeout: float | None = None) -> Status:
        """Wait for a goal and return the status.

        Args:
            goal: "formed": this node is a member; "healthy": and nothing is wrong.
            timeout: seconds, None for no limit.

        Raises:
            TimedOutError: the goal was not reached in time; `why` lists the unmet conditions.
            FailedError: this node's phase is `failed`.
            UnreachableError: musterd has been unreachable for longer than a restart takes.
        """
        return read(Status, goals.wait_for(self._transport, goal, timeout))

    def events(self, *, follow: bool = False) -> Iterator[Event]:
        """Yield the recorded events; with `follow` new ones too, across restarts of musterd."""
        if follow:
            with Follower(self._transport) as follower:
                while True:
                    yield from (read(Event, event) for event in follower.take())
        yield from (read(Event, event) for event in self._transport.recorded_events())

    def join(self) -> Operation:
        """Make musterd reload the spec, then found or join the cluster. Root only."""
        from muster.cluster import cluster_change  # lazy import: most scripts only read

        cluster_change.allow_joining()
        return read(Operation, self._transport.join())

    def leave(self, node: str = "", *, accept_data_loss: bool = False) -> Operation:
        """Remove a member (by default this node) from the cluster. Root only.

        It is refused while the node's copy of replicated data is needed, unless `accept_data_loss`.
        """
        from muster.cluster import cluster_change, last_copy, names  # lazy imports, as in `join`
        from muster.cluster.trusted import Trusted

        operation = read(Operation, self._transport.leave(node))
        member = names.node(Trusted(node))  # the caller is root
        last_copy.authorize(last_copy.LEAVE, [member], accepted=accept_data_loss)
        cluster_change.mark_leaving(member)
        return operation

    def plan(self) -> Plan:
        """Compare the running cluster with the spec. Changes nothing."""
        return read(Plan, self._transport.plan())

    def apply(self, plan: str, *, restart: bool = False) -> Operation:
        """Run the commands of the plan with this name. Root only."""
        return read(Operation, self._transport.apply(plan, restart=restart))

    def config(self) -> dict[str, object]:
        """Return "spec" (nested), "origins" (dotted key -> source) and "digest"; no secrets."""
        return self._transport.config()

    def metrics(self) -> str:
        """Return Prometheus text."""
        return self._transport.metrics()


def read(model: type[Model], document: Document) -> Model:
    """Return a public model with the values of a decoded JSON object.

    A missing or mistyped value becomes the model's default, or empty.

    Args:
        model: a dataclass of `muster_api.models`.
        document: the response from musterd.
    """
    hints = get_type_hints(model)
    values: dict[str, object] = {}
    for field in dataclasses.fields(model):  # type: ignore[arg-type]  # Model is one of ours
        found, value = _value(hints[field.name], document.get(field.name))
        defaults = (field.default, field.default_factory)
        if found or all(default is dataclasses.MISSING for default in defaults):
            values[field.name] = value
    return model(**values)


def _value(hint: object, value: object) -> tuple[bool, object]:
    """Return whether a value has the type, and the value or an empty one."""
    origin, arguments = get_origin(hint), get_args(hint)
    if dataclasses.is_dataclass(hint) and isinstance(hint, type):
        fits = isinstance(value, dict)
        return fits, read(hint, value if isinstance(value, dict) else {})
    if origin is tuple:
        items = value if isinstance(value, list | tuple) else []
        return bool(items), tuple(_value(arguments[0], item)[1] for item in items)
    if origin is dict:
        pairs = value.items() if isinstance(value, dict) else ()
        return isinstance(value, dict), {str(key): str(item) for key, item in pairs}
    if hint is float:
        fits = isinstance(value, int | float) and not isinstance(value, bool)
        return fits, float(value) if isinstance(value, int | float) else 0.0
    if isinstance(hint, type) and isinstance(value, hint):
        return not (hint is int and isinstance(value, bool)), value
    return False, hint() if isinstance(hint, type) else None

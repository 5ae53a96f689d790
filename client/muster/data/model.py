"""What `muster data` and a kind of store exchange.

A kind's `find` and `STEPS` run as root on a member. Its other functions run where the command was
typed, and reach the cluster only through a `Site`. Everything raises ClientError.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol
from xml.etree.ElementTree import Element

from muster.aws import Aws
from muster.errors import ClientError
from muster_api.json_fields import Document

Say = Callable[[str], object]
Step = Callable[[Document, Say], Document]
"""Takes its arguments and a printer of progress. It continues if the workstation is lost."""

ANY_KIND = "all"  # instead of a kind, for the steps that belong to none
ACCEPT_IMPERFECT = "--accept-imperfect"


@dataclass(frozen=True)
class DataStore:
    """A shared disk, a file system or a database.

    Attributes:
        kind: its key in `kinds.MODULES`.
        name: its name in the spec.
        aliases: other names that select it, such as the services that keep data on it.
    """

    kind: str
    name: str
    aliases: tuple[str, ...] = ()


@dataclass(frozen=True)
class RestorePoint:
    """A snapshot or a backup; `time` is in seconds since 1970, `state` one of the constants."""

    id: str
    time: float
    state: str = "ready"
    label: str = ""


READY, PENDING, FAILED = "ready", "pending", "failed"
DAMAGED = "damaged"  # complete, but with known errors


@dataclass(frozen=True)
class Listing:
    """A store's restore points, and sentences such as the range of times or the kept copies."""

    points: Sequence[RestorePoint]
    notes: Sequence[str] = ()


@dataclass(frozen=True)
class RestoreRequest:
    """The options of a restore. Without a point and a time, it is of the newest point.

    With `accepts_imperfect`, the defects that the examination finds are reported, not refused.
    With `stays_stopped`, the services do not start on the restored data.
    """

    point: str = ""
    time: float | None = None
    is_beside: bool = False
    accepts_imperfect: bool = False
    stays_stopped: bool = False


@dataclass(frozen=True)
class Observation:
    """What the examination of a restored copy has seen.

    Attributes:
        point: the backup or snapshot that was used.
        time: of the last replayed commit, or of the snapshot; None if no commit was replayed.
        checks: what it has established, as clauses such as "3 databases open".
        defects: what is wrong with the copy, likewise.
    """

    point: RestorePoint
    time: float | None
    checks: Sequence[str] = ()
    defects: Sequence[str] = ()


class Report(list[str]):
    """The lines of a restore's result, with what was observed."""

    def __init__(self, lines: Iterable[str], observation: Observation) -> None:
        super().__init__(lines)
        self.observation = observation


@dataclass(frozen=True)
class BackupProof:
    """A copy that was restored, examined and deleted.

    Attributes:
        observation: with defects, the proof has failed.
        lost_seconds: the span of writes that it lacked when the proof began; None if unknown.
        leftover: why the copy could not be deleted.
    """

    observation: Observation
    lost_seconds: float | None
    leftover: ClientError | None = None


@dataclass(frozen=True)
class ReplacedData:
    """Data that is kept, but that no service uses.

    Attributes:
        id: a volume's id, or a directory's name.
        node: where it is; "" for a volume.
        time: when it was set aside.
        size: in bytes.
        other_copy: the restore point that has all of it; "" if none is known to.
        note: what else its owner should know before it is deleted.
        obstacle: why it cannot be deleted; "" if it can.
    """

    id: str
    node: str
    time: float
    size: int = field(compare=False)  # a file system may allocate its blocks later
    other_copy: str = ""
    note: str = ""
    obstacle: str = ""

    @property
    def name(self) -> str:
        """Its id and its node."""
        return f"{self.id} on {self.node}" if self.node else self.id


@dataclass(frozen=True)
class Change:
    """What the user is asked to confirm. Planning it has changed nothing.

    Attributes:
        summary: sentences that say what happens.
        loss: what the service will no longer have; "" for nothing, and then nobody is asked.
        perform: makes the change, and returns sentences with the result and the way back.
    """

    summary: Sequence[str]
    loss: str
    perform: Callable[[], Sequence[str]]


class Site(Protocol):
    """The cluster, from one of its members or from a workstation."""

    def run(self, kind: str, step: str, arguments: Document, node: str = "") -> Document:
        """Run one of a kind's `STEPS` on a member; without `node` on any, the same each time.

        From a workstation, `node` can also be an instance id.
        """

    def connect(self) -> Aws:
        """Return the account, with the operator's credentials."""

    def say(self, line: str) -> None:
        """Print progress."""

    def now(self) -> float:
        """Return seconds since 1970."""

    def format_command(self, *words: str) -> str:
        """Return `muster data WORDS` as this user would type it."""


class StoreKind(Protocol):
    """The interface of the modules in `kinds.MODULES`."""

    STEPS: Mapping[str, Step]

    def find(self, cib: Element, /) -> Iterable[DataStore]:
        """Return the cluster's stores of this kind."""

    def list_points(self, site: Site, store: DataStore, /) -> Listing:
        """Return the restore points, in any order."""

    def take_point(self, site: Site, store: DataStore, label: str, /) -> RestorePoint:
        """Take a restore point, and return it once it is READY or DAMAGED."""

    def plan_restore(self, site: Site, store: DataStore, request: RestoreRequest, /) -> Change:
        """Return the restore."""

    def plan_undo(
        self, site: Site, store: DataStore, /, *, accepts_imperfect: bool = False
    ) -> Change:
        """Return the change back to the data that the last restore has replaced."""

    def plan_cleanup(self, site: Site, store: DataStore, /) -> Change:
        """Return the end of a restore that has not switched, was cut off, or is beside it."""

    def list_replaced(self, site: Site, store: DataStore, /) -> Sequence[ReplacedData]:
        """Return the data that is kept beside the store's own."""

    def delete_replaced(self, site: Site, store: DataStore, data: ReplacedData, /) -> None:
        """Delete data whose deletion its owner has confirmed."""

    def describe_proof(self, site: Site, store: DataStore, /) -> str:
        """Return what `prove_backup` does; raise if it cannot be done from here."""

    def prove_backup(self, site: Site, store: DataStore, /) -> BackupProof:
        """Restore the newest data to a copy of its own, examine that, and delete it in any case."""

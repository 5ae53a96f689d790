"""Which node may be promoted, and whose acknowledgements count. Pure.

The invariant of a `Record`: every acknowledged commit lies before `floor`, or `voters.acks` of the
voters have it. The primary has all of them.
"""

import json
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass, replace
from enum import Enum, auto
from typing import NamedTuple

NO_DATA, OTHER_DATA = "none", "other"  # what a node holds, unless it is a system identifier
MAX_LAG = 60.0  # seconds of replay after which a standby gives way to the others
LAG_STEPS = (5, 20)  # seconds of replay; at each, a standby becomes a worse candidate


class Position(NamedTuple):
    """The end of a node's WAL. Among the holders of one record, a greater one has all of a less."""

    timeline: int
    lsn: int


@dataclass(frozen=True)
class Voters:
    """A commit waits for `acks` of these standbys. With 0 only the primary is sure to have it."""

    names: tuple[str, ...] = ()
    acks: int = 1

    @classmethod
    def of(cls, names: Collection[str]) -> "Voters":
        """Return voters such that any majority of the nodes has every commit."""
        return cls(tuple(sorted(names)), max(1, len(names) // 2))

    @property
    def setting(self) -> str:
        """The value of `synchronous_standby_names`."""
        names = ", ".join(f'"{name[:63]}"' for name in self.names or ("no standby",))
        return f"ANY {self.acks} ({names})" if self.acks else ""


@dataclass(frozen=True)
class Record:
    """The cluster's knowledge of its database.

    Attributes:
        system_id: PostgreSQL's system identifier.
        generation: changes whenever commits may have been abandoned. Data of another generation
            may be the newest, so it is never rewound.
        primary: the node that was promoted last, or that created the database.
        voters: a superset of those in the primary's setting.
        floor: no node is promoted before it has this position.
        timeline: at most the primary's; 0 until the first promotion in this cluster.
        is_new: the database was created or restored here, and has acknowledged no commit since.
        archived: the highest timeline that the archive has or that is reserved, if not this one's.
        is_fenceable: the primary may outlive its fence (ADR 94).
    """

    system_id: str
    generation: str
    primary: str = ""
    voters: Voters = Voters()
    floor: Position = Position(0, 0)  # noqa: RUF009 - a tuple
    timeline: int = 0
    is_new: bool = False
    archived: int = 0
    is_fenceable: bool = False

    @property
    def term(self) -> str:
        """A name for the time from this primary's promotion to the next promotion."""
        return f"{self.generation}-{self.timeline}-{self.primary}"

    @property
    def holders(self) -> frozenset[str]:
        """The nodes whose data belongs to the current history."""
        return frozenset(filter(None, (self.primary, *self.voters.names)))

    @property
    def is_vacant(self) -> bool:
        """Whether it only precedes the restore into a new cluster, and names no holder."""
        return self.is_new and not self.holders

    @property
    def last_timeline(self) -> int:
        """The highest number that a server may have used. An archive takes each one only once."""
        return max(self.timeline, self.floor.timeline, self.archived)

    def dumps(self) -> str:
        """Return the text in the CIB."""
        fields = asdict(self)
        for optional in ("archived", "is_fenceable"):
            if not fields[optional]:
                del fields[optional]
        return json.dumps(fields, separators=(",", ":"))

    @classmethod
    def loads(cls, text: str) -> "Record":
        """Return the record of a text. Raises ValueError."""
        try:
            given = json.loads(text)
            return cls(
                str(given["system_id"]),
                str(given["generation"]),
                str(given["primary"]),
                Voters(tuple(map(str, given["voters"]["names"])), int(given["voters"]["acks"])),
                Position(*map(int, given["floor"])),
                int(given["timeline"]),
                bool(given["is_new"]),
                int(given.get("archived", 0)),
                bool(given.get("is_fenceable")),
            )
        except (KeyError, TypeError) as invalid:
            raise ValueError(f"the record has no valid {invalid}") from None


# --- promotion ---


def missing_holders(record: Record, node: str, positions: Mapping[str, Position]) -> set[str]:
    """Return the nodes that may have commits which `node` cannot get; none if it may be promoted.

    Args:
        record: the current one.
        node: the candidate.
        positions: of the standbys that have answered, the candidate included.
    """
    known = {name: positions[name] for name in record.holders if name in positions}
    absent = set(record.holders - known.keys())
    if node not in known:
        return set(record.holders)
    unheard = set(record.voters.names) - known.keys()
    has_proof = record.primary in known or len(unheard) < record.voters.acks
    if has_proof and max(known.values()) >= record.floor:
        return set()
    return absent or {"the archive"}


def attainable(
    node: str, queried: Mapping[str, Position], published: Mapping[str, Position]
) -> dict[str, Position]:
    """Return the positions that count for a candidate. A holder beyond its reach is unheard.

    Args:
        node: the candidate.
        queried: of the servers that admit its sessions. It can stream only from those, and only
            if it is one of them: otherwise it cannot tell when it has caught up.
        published: of other servers, read by their own agents.
    """
    positions = {**published, **queried}
    if node not in positions:
        return dict(queried)
    reach = max(queried.values()) if node in queried else positions[node]
    return {name: each for name, each in positions.items() if each <= reach}


def candidate_score(lag: float) -> int:
    """Return a voter's promotion score. It must replay its WAL first, so a lag lowers it."""
    return 1000 - 10 * sum(lag >= each for each in LAG_STEPS)


def most_advanced(record: Record, node: str, positions: Mapping[str, Position]) -> str:
    """Return the node from which a candidate must stream first; itself if none is ahead."""
    known = (name for name in positions if name in record.holders or name == node)
    return max(known, key=lambda name: (positions[name], name == node))


def reserve_timeline(record: Record, unheard: Collection[str]) -> Record:
    """Count a number as used if a silent standby may have taken it in a manual promotion.

    Two timelines with one number and one beginning are the same to PostgreSQL, so that standby
    would later replay the primary's WAL over its own changes.
    """
    if record.timeline and set(unheard) - {record.primary}:
        return replace(record, archived=max(record.archived, record.timeline + 1))
    return record


def promoted(
    record: Record,
    node: str,
    positions: Mapping[str, Position],
    min_copies: int,
    generation: str,
    online: Collection[str] = (),
) -> Record:
    """Return the record once a candidate has caught up. `generation` is an unused one."""
    own = positions[node]
    abandons = missing_holders(record, node, positions)
    others = (record.holders & {*positions, *(() if abandons else online)}) - {node}
    is_alone = not others and min_copies == 1 and not record.is_new
    # A demoted primary is still restarting, and the next commit may need it. A silent standby may
    # have been promoted by hand, so it votes once it streams.
    others &= {*positions, record.primary}
    return replace(
        record,
        generation=generation if abandons else record.generation,
        primary=node,
        voters=Voters((), 0) if is_alone else Voters.of(others),
        floor=own,
        timeline=max(own.timeline, record.last_timeline) + 1,
        archived=0,
    )


# --- voters ---


@dataclass(frozen=True)
class Standby:
    """A row of `pg_stat_replication`; `lag` is in seconds."""

    state: str
    flushed: int = 0
    lag: float = 0.0


def wanted_voters(record: Record, standbys: Mapping[str, Standby], min_copies: int) -> Voters:
    """Return the voters for the standbys that are connected now."""
    connected = {
        name: each
        for name, each in standbys.items()
        if each.state == "streaming" or (each.state == "catchup" and name in record.voters.names)
    }
    if names := [name for name, each in connected.items() if each.lag <= MAX_LAG] or [*connected]:
        return Voters.of(names)
    if min_copies == 1 and not record.is_new:
        return Voters((), 0)
    return record.voters if record.voters.acks else Voters()


def widened(record: Record, wanted: Voters) -> Record:
    """Return a record that holds both before and after the setting has changed to `wanted`."""
    acks = min(record.voters.acks, wanted.acks)
    names = sorted({*record.voters.names, *wanted.names}) if acks else ()
    return replace(record, voters=Voters(tuple(names), acks), is_new=record.is_new and not names)


def can_commit_without(record: Record, refusing: Collection[str]) -> bool:
    """Return True if the other voters may suffice, under any setting that the primary can have."""
    return len(set(record.voters.names).difference(refusing)) >= record.voters.acks


# --- standbys ---


def has_diverged(replayed: Position, primary: Position, history: str) -> bool:
    """Return True if a standby has WAL that the primary, with this timeline history, lacks."""
    ends = {primary.timeline: primary.lsn} | timeline_ends(history)
    return replayed.lsn > ends.get(replayed.timeline, -1)


def timeline_ends(history: str) -> dict[int, int]:
    """Return where each timeline of a history file ends, oldest first."""
    entries = (words for words in map(str.split, history.splitlines()) if len(words) > 1)
    return {int(words[0]): parse_lsn(words[1]) for words in entries if words[0].isdecimal()}


def segment_suffix(number: int, size: int) -> str:
    """Return the part of a WAL segment's file name that follows the timeline."""
    high, low = divmod(number, 2**32 // size)
    return f"{high:08X}{low:08X}"


def format_lsn(lsn: int) -> str:
    """Return a position as PostgreSQL writes it."""
    return f"{lsn >> 32:X}/{lsn % 2**32:X}"


def parse_lsn(text: str) -> int:
    """Return the number of a position such as `0/16B3748`. Raises ValueError."""
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


# --- origin ---


class Origin(Enum):
    """Where the database comes from while no node is primary."""

    UNKNOWN = auto()  # a member has not told what it holds
    HELD = auto()  # a member has it, or is creating it
    IMPORT = auto()  # members hold one database that this cluster has not run yet
    CONFLICT = auto()  # they hold several, or one outside the resource's directory
    LOST = auto()  # it has had commits, and no member holds it
    ABSENT = auto()  # this cluster knows of none; AWS may


def origin(record: Record | None, node: str, holdings: Mapping[str, str | None]) -> Origin:
    """Return the origin, given what each member holds: None for one that has not told."""
    held = set(holdings.values()) - {NO_DATA}
    if record is not None and record.system_id in held:
        return Origin.HELD
    if None in held:
        return Origin.UNKNOWN
    if record is None:
        if len(held - {OTHER_DATA}) == 1:
            return Origin.IMPORT
        return Origin.CONFLICT if held else Origin.ABSENT
    if not record.is_new:
        return Origin.LOST
    return Origin.HELD if record.primary in holdings.keys() - {node} else Origin.ABSENT

"""Differences between the spec and the running cluster, and the commands that end them."""

from dataclasses import dataclass


@dataclass(frozen=True, order=True)
class Place:
    """Where a configuration has a value.

    Attributes:
        kind: property, default, stonith, resource, constraint, node or corosync.
        owner: the id of the device, resource or constraint, "" for the others.
        part: agent, group, option, meta or `op NAME` of a resource; attribute or utilization of a
            node; the section of corosync.conf.
        name: of the value there.
    """

    kind: str
    owner: str = ""
    part: str = ""
    name: str = ""


@dataclass(frozen=True)
class Difference:
    """One difference between cluster and spec.

    `place` is None for what only the cluster has; then `kind` and `id` say how pcs deletes it.
    """

    what: str
    live: str  # "" where the cluster has nothing there
    wanted: str  # "" where the spec asks for nothing there
    drift: bool  # made by hand: the spec has not changed there since it was last applied
    cure: str
    place: Place | None = None
    kind: str = ""
    id: str = ""


@dataclass(frozen=True)
class PlannedCommand:
    """One command of a plan; `argv` is without the program."""

    argv: tuple[str, ...]
    why: str
    restart: bool = False  # the whole cluster stops for it
    program: str = "pcs"
    element: str = ""  # the id of the resource or group whose new XML is the command's input

    @property
    def line(self) -> tuple[str, ...]:
        """Return the program and its arguments."""
        return self.program, *self.argv


@dataclass(frozen=True)
class Comparison:
    """What differs, and what would be done about it; `digest` names exactly these commands.

    `unfollowed` are the changed keys of the spec that some difference comes from.
    """

    digest: str
    commands: tuple[PlannedCommand, ...] = ()
    differences: tuple[Difference, ...] = ()
    unfollowed: tuple[str, ...] = ()


@dataclass(frozen=True)
class PcsCommand:
    """One `pcs -f FILE` command of the offline CIB: its arguments after the file, and why."""

    argv: tuple[str, ...]
    why: str

"""A running cluster exported as a spec, and the configuration that the spec cannot express."""

from dataclasses import dataclass, field
from typing import Any

from muster_common.messages.message import Problem
from muster_spec.protocol.members import Member


@dataclass(frozen=True)
class Unsupported:
    """Configuration that the spec cannot express, and the command that recreates it.

    Attributes:
        what: the element or value.
        command: for a cluster that was formed from the exported spec.
        why: the reason, where a table or the validation gave one.
        temporary: it is a state such as standby, maintenance or a move.
    """

    what: str
    command: str
    why: str = ""
    temporary: bool = False


@dataclass(frozen=True)
class ClusterExport:
    """The root helper's export of the running cluster.

    Attributes:
        spec: the tables of `muster.toml`, without values that are the defaults.
        unsupported: the configuration that they omit.
        uuid: of the cluster, "" where corosync.conf has none.
        members: by corosync.conf and the fencing device's map; an unknown instance id is "".
        obstacles: every reason why muster cannot adopt this cluster unchanged.
    """

    spec: dict[str, Any]
    unsupported: tuple[Unsupported, ...] = ()
    uuid: str = ""
    members: tuple[Member, ...] = ()
    obstacles: tuple[Problem, ...] = field(default=())

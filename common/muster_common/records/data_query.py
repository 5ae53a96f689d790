"""How a plan asks the node that has a store mounted what is on it (ADR 77). Nothing is written."""

import base64
import hashlib
import json
from dataclasses import asdict, dataclass

from muster_common.messages.message import Problem
from muster_common.pacemaker import kill_request
from muster_common.records.data_ledger import Binding

PATIENCE = 20  # seconds for the agent's answer


@dataclass(frozen=True)
class StoreQuery:
    """Would the agent start these bindings, and were these directories ever used?"""

    node: str
    starts: tuple[Binding, ...] = ()
    leaves: tuple[str, ...] = ()

    def format(self, now: float) -> str:
        """Return the attribute's value; `now` is in seconds since 1970."""
        return kill_request.format_request(_encode(asdict(self)), now)

    @classmethod
    def parse(cls, value: str, now: float) -> "StoreQuery | None":
        """Return the query; None if it has expired, or is not understood."""
        try:
            values = json.loads(base64.b64decode(kill_request.parse_request(value, now)))
            starts = (Binding(**x | {"users": tuple(x["users"])}) for x in values["starts"])
            return cls(values["node"], tuple(starts), tuple(values["leaves"]))
        except (KeyError, TypeError, ValueError):
            return None


@dataclass(frozen=True)
class StoreReply:
    """The agent's answer, by directory.

    Attributes:
        objections: why it would not start there without a request.
        unused: the directories that hold nothing of their service's.
    """

    objections: dict[str, Problem]
    unused: tuple[str, ...] = ()

    def format(self, query: str) -> str:
        """Return the attribute's value, for that of a query."""
        return f"{_name(query)}:{_encode(asdict(self))}"

    @classmethod
    def parse(cls, value: str, query: str) -> "StoreReply | None":
        """Return the reply; None if it is to another query."""
        name, _, text = value.partition(":")
        try:
            values = json.loads(base64.b64decode(text if name == _name(query) else ""))
            objections = {key: Problem(**each) for key, each in values["objections"].items()}
            return cls(objections, tuple(values["unused"]))
        except (KeyError, TypeError, ValueError):
            return None


def _name(query: str) -> str:
    return hashlib.sha256(query.encode()).hexdigest()[:16]


def _encode(values: object) -> str:
    return base64.b64encode(json.dumps(values, separators=(",", ":")).encode()).decode()

"""The result of inspecting a spec offline: its settings, and each problem with key and line."""

from dataclasses import dataclass, field
from typing import Literal

from muster_common.messages.message import Problem
from muster_spec.spec.lines import Lines, line_of
from muster_spec.spec.loader import Settings


@dataclass(frozen=True)
class Finding:
    """A problem, with its dotted key ("" for none) and its line."""

    problem: Problem
    key: str = ""
    line: int | None = None


@dataclass(frozen=True)
class Inspection:
    """The result of loading a muster.toml or user data as a node would.

    Attributes:
        kind: which of the two it is.
        settings: for a new cluster; None if the spec does not load, or user data has none.
        findings: all problems of syntax, shape and values.
        awaited: whether the user data runs `muster join` or writes muster.toml.
        lines: of the keys.
        accounts: users and groups without which cloud-init stops before it writes muster.toml.
    """

    kind: Literal["toml", "user-data"]
    settings: Settings | None = None
    findings: tuple[Finding, ...] = ()
    awaited: bool = False
    lines: Lines = field(default_factory=dict)
    accounts: tuple[str, ...] = ()

    def line(self, key: str) -> int | None:
        """Return the line of a dotted key, or else of the nearest table above it."""
        return line_of(key, self.lines)

    def locate(self, problem: Problem) -> Finding:
        """Return a problem with the line of its `key` parameter, or its `line` parameter."""
        if key := problem.params.get("key", ""):
            return Finding(problem, key, self.line(key))
        line = problem.params.get("line")
        return Finding(problem, line=int(line) if line else None)

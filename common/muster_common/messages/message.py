"""A `Message` is a catalogue entry; calling it with parameters returns a `Problem`.

Code compares codes, never sentences, so the wording can be improved without changing behaviour:

    raise HelperError(SPEC_CHANGED(path=host.paths.spec), refused=True)
    ...
    if error.problem.code == SPEC_CHANGED.code:
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import ClassVar

from muster_common.redaction import redact


class Severity(StrEnum):
    """The severity of a problem; progress and waiting messages are `ok`."""

    ERROR = "error"
    WARNING = "warning"
    UNPROVEN = "unproven"
    OK = "ok"


@dataclass(frozen=True)
class Problem:
    """A condition that is reported to the user.

    Attributes:
        code: the identifier for programs; never changes once released.
        what: the event or condition.
        why: the cause, as far as it is known.
        fix: the suggested command or change; "" if no action is needed.
        severity: its severity.
        params: the values that the sentences contain, by name.
    """

    code: str
    what: str
    why: str = ""
    fix: str = ""
    severity: Severity = Severity.ERROR
    params: Mapping[str, str] = field(default_factory=dict)

    @property
    def sentence(self) -> str:
        """Return one line: the problem, and its cause if known."""
        return f"{self.what}: {self.why}" if self.why else self.what

    def having(self, severity: Severity) -> "Problem":
        """Return the same problem with another severity."""
        return replace(self, severity=severity)

    def because(self, why: str) -> "Problem":
        """Return the same problem with its cause, which must hold no secret."""
        return replace(self, why=why)


Problems = tuple[Problem, ...]
"""Problems that are reported together, in order; may be empty."""


def sentence(problems: Problems) -> str:
    """Format several problems for display."""
    return "; ".join(problem.sentence for problem in problems)


def abbreviate(names: Sequence[str], limit: int = 5) -> str:
    """Return the first names and the number of the others, as in "a, b and 3 more"."""
    more = f" and {len(names) - limit} more" if len(names) > limit else ""
    return ", ".join(names[:limit]) + more


@dataclass(frozen=True)
class Message:
    """One entry of the catalogue; `{name}` in its texts stands for a parameter.

    Raises:
        ValueError: the code is a duplicate.
    """

    code: str
    what: str
    why: str = ""
    fix: str = ""
    severity: Severity = Severity.ERROR

    catalogue: ClassVar[dict[str, "Message"]] = {}

    def __post_init__(self) -> None:
        """Register the message in the catalogue."""
        if self.code in self.catalogue:
            raise ValueError(f"two messages have the code {self.code}")
        self.catalogue[self.code] = self

    def __call__(self, /, **params: object) -> Problem:
        """Return the problem with these parameters, each as its `str`.

        They may quote output of pcs, an agent or AWS, so secrets are redacted.
        """
        texts = {name: redact(str(value)) for name, value in params.items()}
        # A missing parameter must not hide the problem itself; a test finds it in the source.
        shown = _Shown(texts)
        if self.severity is Severity.OK and "resources" in texts:  # a table cell; there may be 500
            shown["resources"] = abbreviate(texts["resources"].split(", "))
        what, why, fix = (text.format_map(shown) for text in (self.what, self.why, self.fix))
        return Problem(self.code, what, why, fix, self.severity, texts)


class _Shown(dict[str, str]):
    def __missing__(self, name: str) -> str:
        return f"{{{name}}}"

"""The state of the retries on one node, in a transient attribute of that node (ADR 51).

The DC's supervisor writes it. It outlasts a change of DC, and ends with the node's fail counts.
Its value has one word for each resource:

    RESOURCE,OUTLOOK,RETRIES,RELEASES      exporter,retry,4,0 web,clear,0,1
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

Key = tuple[str, str]  # a resource and a node

_WORD = re.compile(r"([^,]+),([a-z-]+),([0-9]{1,9}),([0-9]{1,9})")


class Outlook(StrEnum):
    """What the supervisor will do about a failure, or why it does nothing."""

    NONE = "none"  # there is no failure; only the counters are kept
    RETRY = "retry"  # the resource is down, and will be started again
    CLEAR = "clear"  # the resource has recovered, and the failure will be cleared
    CLEARED = "cleared"  # Pacemaker lists the failure again, without any effect
    RESTORED = "restored"  # the same, but it is hard, or an ignored monitor still fails
    FAILED_STOP = "failed-stop"
    ON_FAIL = "on-fail"  # the owner wants a person to look first
    OWN_TIMEOUT = "own-timeout"
    UNMANAGED = "unmanaged"
    DISTURBS = "disturbs"
    NO_START = "no-start"  # something else keeps the resource from running there
    NO_PREDICTION = "no-prediction"


@dataclass(frozen=True)
class RetryMark:
    """The state of one resource on one node.

    Attributes:
        outlook: for its present failure.
        retries: how often it was started again without becoming stable.
        releases: how often the node was offered to it again after it had left because of failures.
    """

    outlook: Outlook = Outlook.NONE
    retries: int = 0
    releases: int = 0


@dataclass(frozen=True)
class Retry:
    """The outlook of a failed action."""

    resource: str
    node: str
    outlook: Outlook


def parse_marks(values: Mapping[str, str]) -> dict[Key, RetryMark]:
    """Return the marks in node -> attribute value, without those that cannot be read."""
    return {
        (resource, node): mark for node, text in values.items() for resource, mark in _parse(text)
    }


def value(marks: Mapping[Key, RetryMark], node: str) -> str:
    """Return the attribute's value for a node, "" if it has no marks."""
    return " ".join(
        f"{resource},{mark.outlook},{mark.retries},{mark.releases}"
        for (resource, where), mark in sorted(marks.items())
        if where == node
    )


def _parse(text: str) -> Iterator[tuple[str, RetryMark]]:
    outlooks = {str(each): each for each in Outlook}
    for found in filter(None, map(_WORD.fullmatch, text.split())):
        outlook = outlooks.get(found[2], Outlook.NONE)  # a later release may know more
        yield found[1], RetryMark(outlook, int(found[3]), int(found[4]))

"""Divides the pause of a switchover into Pacemaker's steps, by the nodes' journals."""

import re
from itertools import pairwise

# Each step, with the log line that ends it. The next commit ends the last one.
_ENDS = {
    "the address's stop": r"Initiating demote operation",
    "demotion": r"Result of demote operation",
    "notifications": r"Initiating promote operation",
    "promotion": r"Result of promote operation",
    "notifications and scheduler": r"Initiating start operation vip",
    "the address's start": r"Result of start operation for vip",
}
STEPS = (*_ENDS, "the client's login and commit")


def divide(journal: str, stopped: float, resumed: float) -> dict[str, float]:
    """Return the seconds of each step between two commits; nothing if the journal lacks one."""
    moments = [stopped]
    for line in _ENDS.values():
        logged = map(float, re.findall(rf"(?m)^(\d+\.\d+) .*{line}", journal))
        if (end := min((each for each in logged if each > stopped), default=None)) is None:
            return {}
        # A client can commit before Pacemaker has logged the address's start.
        moments.append(min(max(end, moments[-1]), resumed))
    spans = (end - begin for begin, end in pairwise([*moments, resumed]))
    return dict(zip(STEPS, spans, strict=True))

"""A resource that logs on its own node when it runs, and the comparison of the nodes' logs.

A client cannot see a holder that is cut off from it, but the holder's log can. All nodes share
the host's clock, so their logs are comparable.
"""

import itertools
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from muster_lab.client import Lab
from muster_lab.views import Node
from muster_lab.watchdog import WITNESS

RESOURCE = "tenure"
LOG = f"{WITNESS}/tenures"
STUCK = "/run/tenure-stuck"
"""While this file exists the resource fails to stop, so only the end of its node ends it."""

# Each line of the log has the time of the start and the current time. The loop forks nothing.
_AGENT = f"""\
#!/bin/bash
pid=/run/tenure.pid
runs() {{ [ -e $pid ] && kill -0 "$(< $pid)" 2> /dev/null; }}
case $1 in
meta-data)
    echo '<resource-agent name="tenure"><version>1.0</version><parameters/><actions>
    <action name="start" timeout="60s"/><action name="stop" timeout="60s"/>
    <action name="monitor" timeout="60s" interval="60s"/></actions></resource-agent>' ;;
start)
    runs && exit 0
    began=$EPOCHREALTIME
    echo "$began $began" >> {LOG}
    setsid "$0" log "$began" < /dev/null >> {LOG} 2> /dev/null &
    echo $! > $pid ;;
log)
    exec 3<> <(:)
    while :; do echo "$2 $EPOCHREALTIME"; read -t 0.1 -u 3; done ;;
stop)
    runs || exit 0
    [ -e {STUCK} ] && exit 1
    kill -KILL "$(< $pid)"
    rm $pid ;;
monitor) runs || exit 7 ;;
esac
"""

FILES = {"/usr/lib/ocf/resource.d/lab/tenure": _AGENT}

# Not in the group: there it would start only after the address has moved.
SPEC = f"""
[[resource]]
id = "{RESOURCE}"
agent = "ocf:lab:tenure"

[[constraint]]
type = "colocation"
resource = "{RESOURCE}"
with = "networking-group"
"""


@dataclass(frozen=True, order=True)
class Tenure:
    """One run of the resource: from its start to its last line, in seconds since 1970."""

    began: float
    ended: float
    node: str


def parse(node: str, log: str) -> list[Tenure]:
    """Return the tenures in a node's log."""
    last = dict(line.split() for line in log.split("\n")[:-1])
    return [Tenure(float(began), float(ended), node) for began, ended in last.items()]


def read(lab: Lab, nodes: Sequence[Node], path: str = LOG) -> list[Tenure]:
    """Return the tenures on all nodes in the order of their starts, also of nodes that are down."""
    found = []
    for node in nodes:
        log = lab.witness(node.instance_id) / Path(path).relative_to(WITNESS)
        if log.exists():
            found += parse(node.hostname, log.read_text(encoding="ascii"))
    return sorted(found)


def overlaps(tenures: Iterable[Tenure], since: float = 0.0) -> list[str]:
    """Describe each start after `since` at which the resource still ran on another node."""
    return [
        f"{first.node} ran for {first.ended - second.began:.1f} s after {second.node} had started"
        for first, second in itertools.combinations(sorted(tenures), 2)
        if first.node != second.node and since < second.began <= first.ended
    ]

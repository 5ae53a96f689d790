"""Runs one cell of the matrix: three blank nodes, a kill at the fault point, and the checks.

The fault point stops the helper (SIGSTOP) on every node that reaches it, and logs this in the
journal. The runner asks that node whether it is the conductor, then kills the cell's victim or lets
the helper continue.
"""

from collections.abc import Iterable, Sequence

from clusters import SCALED
from muster_common.model.steps import Verb
from muster_kills.cells import CONDUCTED, Cell, Role, Victim
from muster_kills.points import HELPERS, arm, disarm, linked, point_of
from muster_kills.proof import enabled, equal_files, one_cluster, second_run
from muster_lab.client import Lab
from observe import (
    Document,
    Feed,
    decides,
    following,
    ids,
    spec_as_user_data,
    status,
    tags,
    wait_for,
)

NAME, SIZE = "killed", 3
ADDRESS = "10.0.0.100"

# The journal may be ahead of the signal: it is written first.
_SIGNAL = """
while state=$(cut -d' ' -f3 "/proc/$1/stat") && [ "$state" != T ]; do sleep 0.02; done
kill -s "$2" "$1"
"""


def run(lab: Lab, cell: Cell) -> None:
    """Launch the nodes, kill the cell's victim, and verify the cluster that they form."""
    stock = cell.verb is Verb.PREPARE  # with the distribution's own cluster running
    nodes = _launch(lab, [cell.point], stock=stock, address=cell.verb in CONDUCTED)
    for node in () if cell.late else nodes:
        arm(lab, node)
    known = _Execution(lab, cell, nodes).perform()
    wait_for(lab, "healthy", nodes)
    _verify(lab, nodes, known)


def _verify(lab: Lab, nodes: Sequence[str], known: str) -> None:
    """Assert that there is one cluster, with the uuid that was `known` before the kill, if any."""
    uuid = one_cluster(lab, nodes)
    assert known in {"", uuid}, f"{known} was decided, and {uuid} was founded"
    equal_files(lab, nodes)
    enabled(lab, nodes)
    second_run(lab, nodes)
    assert one_cluster(lab, nodes) == uuid, "a second run made another cluster"


def _launch(lab: Lab, points: Iterable[str], *, stock: bool, address: bool) -> list[str]:
    """Launch the nodes. A floating address makes the configuration more than a fence device."""
    spec = f'[cluster]\nname = "{NAME}"\nsize = {SIZE}\n'
    spec += f'[[address]]\nprivate_ip = "{ADDRESS}"\n' if address else ""
    options = {"user_data": spec_as_user_data(spec), "files": SCALED | linked(points)}
    return ids(lab.launch(SIZE, tags=tags(NAME, SIZE), stock=stock, **options))


class _Execution:
    """Waits at the fault point and kills."""

    def __init__(self, lab: Lab, cell: Cell, nodes: Sequence[str]) -> None:
        self._lab = lab
        self._cell = cell
        self._nodes = nodes
        self._struck: list[str] = []

    def perform(self) -> str:
        """Kill once the point is reached; return the uuid that the victim knew, or ""."""
        self._lab.wait_boot(*self._nodes)
        reporting = set(self._nodes)
        if self._cell.late:
            reporting = {self._arm_the_victim()}
        known = ""
        with following(self._lab, self._nodes, HELPERS) as feed:
            while reporting:
                node, process = self._next(feed)
                reporting.discard(node)
                disarm(self._lab, node)
                now = status(self._lab, node)
                if not self._chosen(now):
                    self._signal(node, process, "CONT")
                    continue
                known = now["cluster"]["uuid"]
                if self._cell.verb in CONDUCTED:  # only a conductor reaches it
                    while reporting:
                        disarm(self._lab, reporting.pop())
                self._strike(node, process)
                self._struck.append(node)
        assert self._struck, f"no {self._cell.role} came to {self._cell.point}"
        return known

    def _next(self, feed: Feed) -> tuple[str, str]:
        """Return which node is at the point, and the process id of its helper there."""
        node, event = feed.until(lambda event: point_of(event)[0] == self._cell.point)
        return node, point_of(event)[1]

    def _chosen(self, now: Document) -> bool:
        if self._cell.role is Role.EVERYBODY:
            return True
        conducts: bool = now["self"]["conductor"]
        return not self._struck and conducts == (self._cell.role is Role.CONDUCTOR)

    def _strike(self, node: str, process: str) -> None:
        match self._cell.victim:
            case Victim.HELPER:
                self._signal(node, process, "KILL")
            case Victim.DAEMON:
                self._lab.run(
                    node, "systemctl", "kill", "--signal=KILL", "--kill-whom=main", "musterd"
                )
                self._signal(node, process, "CONT")
            case Victim.NODE:
                self._lab.kill(node)
                self._lab.boot(node)

    def _signal(self, node: str, process: str, name: str) -> None:
        self._lab.run(node, "sh", "-c", _SIGNAL, "signal", process, name)

    def _arm_the_victim(self) -> str:
        """Wait for the decision, then choose by role and put the order in place there."""
        with following(self._lab, self._nodes) as feed:
            feed.until(decides)
        [conductor] = [n for n in self._nodes if status(self._lab, n)["self"]["conductor"]]
        others = [node for node in self._nodes if node != conductor]
        victim = conductor if self._cell.role is Role.CONDUCTOR else others[0]
        arm(self._lab, victim)
        return victim

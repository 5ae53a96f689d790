"""Runs the simulations of `successor`, and remembers each result until the CIB changes."""

from collections.abc import Collection

from muster_common.errors import HelperError
from muster_common.host.runner import Runner
from muster_common.pacemaker import live
from muster_supervisor import readers, successor

_TIMEOUT = 12.0  # seconds for each of a verdict's three runs, within the unit's WatchdogSec


class Takeover:
    """Predicts whether a hung node's services would run elsewhere after its fence."""

    def __init__(self, run: Runner) -> None:
        self._tools = live.Tools(run, _TIMEOUT)
        self._cib = b""
        self._verdicts: dict[tuple[object, ...], bool | None] = {}

    def is_possible(
        self, cib: bytes, node: str, *, down: Collection[str], up: Collection[str]
    ) -> bool | None:
        """Return the verdict on `node`, None if there is none.

        Args:
            cib: the cluster.
            node: the hung node.
            down: other nodes that can take nothing over.
            up: nodes to count as online, whatever the CIB says.
        """
        if cib != self._cib:
            self._cib, self._verdicts = cib, {}
        key = node, frozenset(down), frozenset(up)
        if key not in self._verdicts:
            root = readers.xml(cib)
            if root is None:
                return None
            try:
                recovered = self._tools.after_loss(cib, down={node, *down}, up=up)
                shown = [self._tools.status_of(each) for each in (cib, recovered)]
            except HelperError:
                return None
            before, after = (each.find("cluster_status") for each in shown)
            self._verdicts[key] = successor.verdict(root, before, after, node)
        return self._verdicts[key]

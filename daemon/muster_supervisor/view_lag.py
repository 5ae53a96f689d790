"""Measures how far muster-watch's view is behind Pacemaker. No I/O.

While the cluster keeps changing, the two never agree as a whole. So each difference has its own
age, and the oldest one is the lag.
"""

from collections.abc import Hashable
from xml.etree.ElementTree import Element

from muster_common.pacemaker import crm_mon


class ViewLag:
    """Remembers since when each difference has lasted."""

    def __init__(self) -> None:
        self._since: dict[Hashable, float] = {}

    def compare(
        self, view: Element | None, status: Element, now: float, *, is_suspended: bool = False
    ) -> float:
        """Return the time up to which the view is current; `status` is Pacemaker's at `now`."""
        differences = _facts(status) ^ (_facts(view) if view is not None else set())
        if is_suspended:  # it will miss the next change
            differences.add("suspended")
        self._since = {each: self._since.get(each, now) for each in differences}
        return min(self._since.values(), default=now)

    def reset(self) -> None:
        """Forget the differences, because the view starts over."""
        self._since = {}


def _facts(status: Element) -> set[Hashable]:
    """Return statements on which two current outputs of crm_mon agree."""
    return {
        crm_mon.is_quorate(status),
        *((n.name, n.online, n.unclean, n.standby, n.is_dc) for n in crm_mon.nodes(status)),
        *(
            (each.id, each.role, each.managed, node)
            for each in crm_mon.resources(status)
            for node in each.nodes
        ),
        *(
            (node, name, value)
            for node, attributes in crm_mon.node_attributes(status).items()
            for name, value in attributes.items()
            if name.startswith("muster-")
        ),
    }

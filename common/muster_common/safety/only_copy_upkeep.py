"""A supervisor's writes for `only_copy`. The functions raise what the tools raise."""

from collections.abc import Callable, Collection, Iterable
from xml.etree.ElementTree import Element

from muster_common.model.reports.local_data import LocalData, parse_attributes
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import ONLY_COPY, RELEASED
from muster_common.safety import local_data, moves, only_copy


class Upkeep:
    """Keeps the tickets and one node's holds, and on the DC also the holds of absent nodes."""

    def __init__(self, tools: live.Tools, node: str, log: Callable[[str], object]) -> None:
        """`node` is the caller's own."""
        self._tools, self._node, self._log = tools, node, log

    def is_needed(self, status: Element) -> bool:
        """Return False if crm_mon's XML shows nothing that concerns a hold, as is usual."""
        attributes = crm_mon.node_attributes(status).get(self._node, {})
        return (
            any(name.startswith((ONLY_COPY, RELEASED)) for name in attributes)
            or any(map(only_copy.holds_failover, parse_attributes({self._node: attributes})))
            or any(each.id.startswith(ONLY_COPY) for each in crm_mon.bans(status))
            or any(name.startswith(ONLY_COPY) for name in crm_mon.tickets(status))
        )

    def review(self, status: Element, is_declared: Callable[[str, str], bool], now: float) -> None:
        """Follow the published reports; `is_declared` takes a resource and a directory."""
        cib = self._tools.cib(local=True)
        marks = [each for each in local_data.read(cib) if each.node == self._node]
        self._write(only_copy.follow_tickets(cib))
        self._write(only_copy.follow(cib, self._node, marks, now))
        if crm_mon.current_dc(status) == self._node:
            self._write(only_copy.delete_needless(cib))
            for each in only_copy.list_answered(cib, is_declared):
                self._write(only_copy.delete(each))
        for each in only_copy.read(cib):
            if each.is_revoked and self._would_stay(cib, each):
                self._write(only_copy.delete(each))

    def anticipate(self, marks: Collection[LocalData], now: float) -> None:
        """Follow the reports that the node is about to have, before status can show them."""
        self._write(only_copy.follow(self._tools.cib(local=True), self._node, marks, now))

    def _would_stay(self, cib: Element, hold: only_copy.Hold) -> bool:
        """Return True if the service runs, and would stay there. Any other start is a person's."""
        if not (node := only_copy.find_node(cib, hold.resource)):
            return False
        actions = self._tools.predict(only_copy.without(cib, [hold]))
        return moves.destination(moves.Subject({hold.resource}, node), actions) == node

    def _write(self, commands: Iterable[live.Command]) -> None:
        for command in commands:
            # A write fails if the service has just moved. The report must be published even so.
            ran = self._tools.attempt(command)
            result = ran.words() if ran.code else "done"
            self._log(f"a hold for the only copy: {command[0]} {command[1]}: {result}")

"""Passes a plan's query about a store on this node to `ocf:muster:data` (ADR 77)."""

from muster_common.data_directories import AGENT_FILE
from muster_common.pacemaker import crm_mon
from muster_common.pacemaker.attributes import STORE_QUERY
from muster_common.records.data_query import PATIENCE, StoreQuery
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

# Outside the supervisor's sandbox. The unit's name keeps a second query out while a disk blocks.
_RUN = (
    *("systemd-run", "--unit=muster-store-query", "--collect", "--quiet", "--service-type=oneshot"),
    *(f"--property=TimeoutStartSec={PATIENCE}", AGENT_FILE, "preview"),
)


class StoreQueries(Duty):
    """The agent only reads, so no activity holds it."""

    name = "store-query"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._served: dict[str, str] = {}  # the asking node -> its last query

    def is_due(self, seen: Observation) -> bool:
        """Return True if a query for this node is waiting."""
        return bool(self._find_waiting(seen))

    def work(self, seen: Observation) -> None:
        """Serve each query once."""
        for node, value in self._find_waiting(seen).items():
            self._served[node] = value
            if (ran := self.host.run((*_RUN, value), timeout=PATIENCE + ANSWER)).code:
                self.host.log(f"{self.name}: {ran.words()}")

    def _find_waiting(self, seen: Observation) -> dict[str, str]:
        values = {} if seen.status is None else crm_mon.attribute_values(seen.status, STORE_QUERY)
        return {
            node: value
            for node, value in values.items()
            if value != self._served.get(node)
            if (query := StoreQuery.parse(value, self.host.wall())) and query.node == seen.own_name
        }

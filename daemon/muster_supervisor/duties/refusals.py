"""Reports the directories in use on this node that `ocf:muster:data` would not start again.

The agent's own rule decides (ADR 83). It is asked only about a state that it has not accepted yet.
"""

import json
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_common import data_directories
from muster_common.messages.message import Problem
from muster_common.model.reports import refusals, unit_reports
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import REFUSALS
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding
from muster_common.records.data_query import PATIENCE
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation
from muster_supervisor.readiness.stamps import Stamp, read_stamp

_VERIFY = (data_directories.AGENT_FILE, "verify")
_AGAIN = 600.0  # seconds after which a result is verified, even if nothing has changed


class RefusalWatch(Duty):
    """It only reports. A store can block, so this is no part of `ReadinessWatch`."""

    name = "refusals"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools = live.Tools(host.run, ANSWER)
        self._period: tuple[Stamp, float] | None = None  # for which the next two hold
        self._bindings: dict[str, Binding] = {}
        self._accepted: set[object] = set()
        self._refused: set[str] = set()

    def is_due(self, seen: Observation) -> bool:
        """Return True on a node that has a store, or a report to withdraw."""
        if (status := seen.status) is None or not seen.managed:
            return False
        has_report = seen.own_name in crm_mon.attribute_values(status, REFUSALS)
        return has_report or bool(_list_started(status, seen.own_name))

    def work(self, seen: Observation) -> None:
        """Publish what two turns in a row have found: the first may have met a stop."""
        if (status := seen.status) is None:
            return
        problems = self._verify(_list_started(status, seen.own_name))
        confirmed, self._refused = sorted(self._refused & problems.keys()), set(problems)
        value = unit_reports.format_value(
            refusals.encode(self._bindings[name].users, problems[name]) for name in confirmed
        )
        is_unconfirmed = bool(problems) and not confirmed
        published = crm_mon.attribute_values(status, REFUSALS).get(seen.own_name, "")
        if value != published and not is_unconfirmed:
            self._tools.run(live.publish(REFUSALS, value or None))

    def _verify(self, started: set[str]) -> dict[str, Problem]:
        period = (read_stamp(self.host.paths.cib), self.host.monotonic() // _AGAIN)
        if period != self._period:
            self._bindings = data_ledger.read_bindings(self._tools.cib(local=True))
            self._period, self._accepted = period, set()
        states = {name: self._describe(x) for name, x in self._bindings.items() if name in started}
        if not (due := [name for name, state in states.items() if state not in self._accepted]):
            return {}
        printed = live.Tools(self.host.run, PATIENCE).run((*_VERIFY, *due))
        problems = {name: Problem(**each) for name, each in json.loads(printed).items()}
        for name in due:
            if name not in problems and states[name] == self._describe(self._bindings[name]):
                self._accepted.add(states[name])
        return problems

    def _describe(self, binding: Binding) -> object:
        """Return what the agent's answer depends on. With a record, the files' names do not."""
        root = self.host.paths.below(binding.store)
        place = Path(root, binding.place.lstrip("/"))
        record = read_stamp(data_directories.record_file(root, binding.place))
        try:
            is_empty = not data_directories.list_entries(place, 1)
            return binding, record or read_stamp(place), place.resolve(), place.is_dir(), is_empty
        except OSError as error:
            return binding, error.errno


def _list_started(status: Element, node: str) -> set[str]:
    own = (each for each in crm_mon.resources(status) if each.agent == data_directories.AGENT)
    return {each.id for each in own if node in each.nodes and each.is_running and not each.failed}

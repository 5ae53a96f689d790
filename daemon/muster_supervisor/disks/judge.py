"""Reads the cluster for a healthy node's verdicts on its peers' requests."""

from collections.abc import Mapping
from functools import partial
from math import inf
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.model.reports.disks import DiskHold
from muster_common.pacemaker import fallback, live
from muster_supervisor.disks import rules
from muster_supervisor.disks.notes import Note, Verdict
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

_TIMEOUT = 15.0  # seconds for each tool
_DEVICE_TIMEOUT = 10.0  # seconds; a fence would queue behind the test
_DEVICE_TESTED = 20.0  # seconds for which its result counts


class Judge:
    """Keeps each prediction until the CIB changes, so that a large cluster's verdicts are fresh."""

    def __init__(self, host: Host) -> None:
        self._host, self._tools = host, live.Tools(host.run, _TIMEOUT)
        self._version: dict[str, str] = {}
        self._predictions: dict[tuple[str, ...], Element] = {}
        self._tests: dict[str, tuple[float, bool]] = {}  # node -> when, and if a device responded

    def verdicts(self, seen: Observation, peers: Mapping[int, Note]) -> tuple[Verdict, ...]:
        """Answer the peers' requests. Raises HelperError."""
        if seen.ring is None:
            return ()
        steady = {seen.ring.own_id, *(peer for peer, note in peers.items() if note.is_steady)}
        witnesses = {node: seen.name_of(node) for node in sorted(steady)}
        cib, status = self._tools.cib(local=True), self._tools.status()
        if cib.attrib != self._version:
            self._version, self._predictions = cib.attrib, {}
        verdicts = []
        for peer, note in peers.items():
            if note.request is not None:
                case = rules.Case(
                    seen.name_of(peer), note.request, seen.ring, witnesses, cib, status
                )
                questions = partial(self._after_loss, case), partial(self._can_fence, case)
                answer = rules.judge(case, *questions) if seen.managed else DiskHold.OFF
                verdicts.append(Verdict(peer, note.stamp, answer, tuple(witnesses)))
        return tuple(verdicts)

    def _after_loss(self, case: rules.Case) -> Element:
        """The witnesses count as online: one that has just booted cannot join a stalled DC."""
        key = case.node, *case.witnesses.values()
        if key not in self._predictions:
            cib = ElementTree.tostring(case.cib)
            after = self._tools.after_loss(cib, down=key[:1], up=key[1:])
            status = self._tools.status_of(after).find("cluster_status")
            self._predictions[key] = Element("cluster_status") if status is None else status
        return self._predictions[key]

    def _can_fence(self, case: rules.Case) -> bool:
        """A node that leaves and cannot be fenced would block the recovery of every resource."""
        if fallback.is_enabled(case.cib):
            return True
        tested_at, responds = self._tests.get(case.node, (-inf, False))
        if self._host.monotonic() - tested_at >= _DEVICE_TESTED:
            responds = any(map(self._responds, rules.fence_devices(case.cib, case.node)))
            self._tests[case.node] = self._host.monotonic(), responds
        return responds

    def _responds(self, device: str) -> bool:
        try:
            self._tools.run(live.monitor_fence_device(device, _DEVICE_TIMEOUT))
        except HelperError:
            return False
        return True

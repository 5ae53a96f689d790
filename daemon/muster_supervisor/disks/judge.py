"""Reads the cluster for a healthy node's verdicts on its peers' requests."""

from collections.abc import Mapping
from functools import partial
from math import inf
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.model.disks import DiskHold
from muster_common.pacemaker import fallback, live
from muster_supervisor.disks import rules
from muster_supervisor.disks.notes import Note, Verdict
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

_TIMEOUT = 15.0  # seconds for each tool
_DEVICE_TESTED = 20.0  # seconds for which a fence device's answer counts


class Judge:
    """Keeps each prediction until the CIB changes, so that a large cluster's verdicts are fresh."""

    def __init__(self, host: Host) -> None:
        self._host, self._tools = host, live.Tools(host.run, _TIMEOUT)
        self._version: dict[str, str] = {}
        self._predictions: dict[str, Element] = {}
        self._fence_tested = -inf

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
                questions = partial(self._after_loss, case), partial(self._can_fence, cib)
                answer = rules.judge(case, *questions) if seen.managed else DiskHold.OFF
                verdicts.append(Verdict(peer, note.stamp, answer, tuple(witnesses)))
        return tuple(verdicts)

    def _after_loss(self, case: rules.Case) -> Element:
        if case.node not in self._predictions:
            after = self._tools.after_loss(ElementTree.tostring(case.cib), down={case.node}, up=())
            status = self._tools.status_of(after).find("cluster_status")
            self._predictions[case.node] = Element("cluster_status") if status is None else status
        return self._predictions[case.node]

    def _can_fence(self, cib: Element) -> bool:
        """A node that leaves and cannot be fenced would block the recovery of every resource."""
        if fallback.is_enabled(cib) or self._host.monotonic() - self._fence_tested < _DEVICE_TESTED:
            return True
        for device in cib.iterfind("configuration/resources//primitive[@class='stonith']"):
            try:
                self._tools.run(live.monitor_fence_device(device.get("id", "")))
            except HelperError:
                continue
            self._fence_tested = self._host.monotonic()
            return True
        return False

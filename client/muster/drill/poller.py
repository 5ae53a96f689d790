"""The drill's client. Requests overlap, so that one that hangs does not delay the next."""

import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from muster.drill.outages import Sample
from muster.drill.services import ADDRESS, NONE, Probe
from muster_common import tcp_probe
from muster_common.health import probes as health_probes
from muster_common.health.checks import COMMAND, TCP, TIMEOUT, Target
from muster_common.model.cloud import Contact

_PCSD = 2224  # open between the nodes, at every address of a node


def interval(probe: Probe) -> float:
    """Return the seconds between two requests."""
    return 0.5 if probe.kind == COMMAND else 0.1


def request(kind: str, target: str, *, strict: bool = False) -> str:
    """Send one request; return why it failed, "" if it did not."""
    if kind == ADDRESS:
        contact = tcp_probe.probe_all([(target, _PCSD)], TIMEOUT).get((target, _PCSD))
        return "" if contact in {Contact.OPEN, Contact.REFUSED} else "no answer"
    try:
        health_probes.run(Target(target), TIMEOUT, strict=strict)
    except health_probes.CheckError as error:
        return str(error) or "failed"
    return ""


class Poller:
    """Polls the target that answered last, and the others in turn while none answers."""

    def __init__(self, probe: Probe, clock: Callable[[], float]) -> None:
        self._probe, self._clock = probe, clock
        self._samples: list[Sample] = []
        self._answering = ""
        self._is_strict = False
        self._has_ended = threading.Event()

    def samples(self) -> list[Sample]:
        """Return the results so far."""
        return self._samples.copy()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Poll while the block runs."""
        thread = threading.Thread(target=self._poll, daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._has_ended.set()
            thread.join()

    def _poll(self) -> None:
        if self._probe.kind == NONE:
            return
        targets, pause, sent = self._probe.targets, interval(self._probe), 0
        # The first target to answer is not known yet, and the others' refusals are no outage.
        self._answering = next((one for one in targets if not request(self._probe.kind, one)), "")
        if self._probe.kind == TCP and self._answering:
            # A load balancer may complete the handshake without a target. A service that reacts
            # to a connection now must therefore do so throughout.
            self._is_strict = not request(TCP, self._answering, strict=True)
        with ThreadPoolExecutor(int(2 * TIMEOUT / pause)) as workers:
            due = time.monotonic()
            while not self._has_ended.wait(due - time.monotonic()):
                workers.submit(self._send, self._answering or targets[sent % len(targets)])
                sent, due = sent + 1, max(due + pause, time.monotonic())

    def _send(self, target: str) -> None:
        began = self._clock()
        error, ended = request(self._probe.kind, target, strict=self._is_strict), self._clock()
        if not error or self._answering == target:
            self._answering = "" if error else target
        # A TCP check that passes at its timeout has heard nothing since the handshake.
        self._samples.append(Sample(began if error or ended - began >= TIMEOUT else ended, error))

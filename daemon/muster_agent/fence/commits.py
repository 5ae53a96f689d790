"""Ends a fence on the first of two proofs: EC2's stop, or that of the members (ADR 94)."""

import time
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from threading import Event, Thread

from muster_agent.fence.proof import Search
from muster_common.errors import MusterError
from muster_common.host.channel import Channel
from muster_common.host.runner import Runner
from muster_common.model import late_stop_unit
from muster_common.pacemaker import fallback, live
from muster_common.pacemaker.attributes import COMMITS_FENCED, FENCE_WAITS
from muster_common.safety import fence_holds

# All in seconds.
_TOOL = 5.0
_LAST_CHANCE = 8.0  # after EC2 has failed; Pacemaker's timeout is 15 s later than the agent's


class CommitFence:
    """The fence of the member `target`."""

    def __init__(self, target: str, run: Runner, channel: Channel) -> None:
        self._target, self._run, self._tools = target, run, live.Tools(run, _TOOL)
        self.search = Search(target, run, channel)

    def race(self, stop: Callable[[], object]) -> bool:
        """Return False once `stop` has returned, or True if the proof comes first.

        Raises what `stop` raises, unless the attempt that is under way then succeeds.
        """
        outcomes, is_over = SimpleQueue[bool | Exception](), Event()

        def prove() -> None:
            if self.search.run(is_over.wait):
                outcomes.put(True)

        def power_off() -> None:
            try:
                stop()
            except Exception as failed:  # noqa: BLE001 - raised in the caller's thread
                is_over.set()
                proving.join(_LAST_CHANCE)
                outcomes.put(failed)
            else:
                is_over.set()
                outcomes.put(False)

        proving = Thread(target=prove, daemon=True)
        proving.start()
        Thread(target=power_off, daemon=True).start()
        if isinstance(outcome := outcomes.get(), Exception):
            self.conclude(is_proven=False)
            raise outcome
        self.conclude(is_proven=outcome, is_off=not outcome)
        return outcome

    def conclude(self, *, is_proven: bool, is_off: bool = False) -> None:
        """Tell the members whether the node may be running, and hand over what is left to do."""
        hold = self.search.close()
        with suppress(MusterError, OSError):
            if is_off and hold is not None:
                fence_holds.end(self._tools, hold)
                hold = None
            self._tell_members(is_proven=is_proven, is_over=is_proven or is_off)
        if is_proven or hold is not None:
            with suppress(MusterError, OSError):
                self._run(late_stop_unit.command(self._target, time.time()), timeout=_TOOL)

    def _tell_members(self, *, is_proven: bool, is_over: bool) -> None:
        cib, noted, waits = (
            self.search.cib,
            COMMITS_FENCED + self._target,
            FENCE_WAITS + self._target,
        )
        joined = set(map(str, fallback.joined(cib)))
        for node in cib.iterfind("configuration/nodes/node"):
            if node.get("id") in joined and (name := node.get("uname", "")) != self._target:
                values = fallback.transient(cib, int(node.get("id", "")))
                if is_proven:
                    times = fallback.with_time(values.get(noted, ""), time.time())
                    self._tools.run(live.publish(noted, times, node=name))
                if is_over and values.get(waits):
                    self._tools.run(live.publish(waits, None, node=name))

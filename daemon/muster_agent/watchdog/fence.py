"""The fence agent fence_muster_watchdog: succeeds once its target must have reset.

Pacemaker calls it after EC2's stop has failed, with the options on standard input.
"""

import sys
import time
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_agent.fence import demand
from muster_agent.watchdog.corosync import Connection
from muster_agent.watchdog.files import Files
from muster_common import fence_options, lease, polling
from muster_common.corosync import corosync_conf
from muster_common.errors import AgentError, MusterError
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner, Runner
from muster_common.lease import Fence
from muster_common.messages.cloud.fallback import FILE_UNUSABLE, NOT_ASSUMED
from muster_common.pacemaker import fallback, live
from muster_common.pacemaker.attributes import ASSUMED, NOT_ASSUMED_AT

_TOOL = 10.0  # seconds
_PAUSE, _LOOK = 0.25, 1.5  # seconds between probes, and between looks at Pacemaker's demand
_METADATA = f"""\
<?xml version="1.0" ?>
<resource-agent name="{fallback.AGENT}" shortdesc="Assumes that a watchdog has reset a node">
  <longdesc>Succeeds once an armed member has been outside a majority for longer than its \
watchdog's timeout. It is only for the level that muster's [fencing] fallback creates.</longdesc>
  <vendor-url>https://www.kernel.org/doc/html/latest/watchdog/</vendor-url>
  <parameters>
    <parameter name="action" unique="0" required="0">
      <getopt mixed="-o, --action=[action]"/>
      <content type="string" default="reboot"/>
      <shortdesc lang="en">Fencing action</shortdesc>
    </parameter>
  </parameters>
  <actions>
    <action name="off"/>
    <action name="reboot"/>
    <action name="monitor"/>
    <action name="metadata"/>
    <action name="validate-all"/>
  </actions>
</resource-agent>"""


class Assumption:
    """One attempt to fence a member.

    Args:
        files: of this node.
        corosync: a connection of its own.
        run: runs Pacemaker's tools.
        target: its node id.
    """

    def __init__(self, files: Files, corosync: Connection, run: Runner, target: int) -> None:
        self._files, self._corosync, self._target = files, corosync, target
        self._run, self._tools = run, live.Tools(run, _TOOL)
        self._conf = files.read_conf()
        self._names = corosync_conf.names_by_id(self._conf)

    def wait(self, seconds: float) -> None:
        """Return once the reset may be assumed. Raises MusterError."""
        unmet: tuple[str, ...] = ("ring-confirmed",)
        cib, ring, looked = None, None, -_LOOK
        for _ in polling.attempts(time.monotonic() + seconds, _PAUSE):
            if time.monotonic() >= looked + _LOOK:
                demand.require(self._run, self._names[self._target])
                looked = time.monotonic()
            if cib is None or ring != self._corosync.ring:
                cib, ring = self._read_cib(), self._corosync.ring
            if cib is None or (facts := self._observe(cib)) is None:
                continue
            if unmet := lease.unmet(lease.ELIGIBLE, facts):
                unmet += facts.hazards
                break
            if self._target in facts.probe.ring.members:
                self._corosync.announce_fence(self._target, facts.probe.ring.number + 1)
                cib = None  # it can still withdraw its record
            if not (unmet := lease.unmet(lease.ASSUME, facts)):
                if not (unmet := self._conclude()):
                    return
                cib = None
        node = self._names[self._target]
        raise AgentError(NOT_ASSUMED(node=node, conditions=", ".join(unmet)), 1)

    def _conclude(self) -> tuple[str, ...]:
        """Tell every node that the fence is only assumed; return what is unmet after that."""
        cib, ring = self._read_cib(), self._corosync.ring
        if cib is None or ring is None:
            return ("ring-confirmed",)
        # A withdrawal reaches only a majority, so the CIB of fewer members may have missed it.
        joined, record = ring.members & fallback.joined(cib), fallback.record(cib, self._target)
        if record is not None and not lease.is_majority(joined, record.members):
            return ("majority-runs-pacemaker",)
        name = f"{ASSUMED}{self._names[self._target]}"
        for node in joined & self._names.keys():
            times = fallback.with_time(fallback.transient(cib, node).get(name, ""), time.time())
            self._tools.run(live.publish(name, times, node=self._names[node]))
        self._corosync.announce_fence(self._target, ring.number)
        facts = self._observe(cib)
        return ("ring-confirmed",) if facts is None else lease.unmet(lease.ASSUME, facts)

    def _read_cib(self) -> Element | None:
        """Return the CIB, None until this node has joined: its own copy may be old."""
        if not self._corosync.own_id:
            self._corosync.probe()
        cib = self._tools.cib()
        return cib if self._corosync.own_id in fallback.joined(cib) else None

    def _observe(self, cib: Element) -> Fence | None:
        probe = self._corosync.probe()
        if probe is None:
            return None
        # The feeder has watched the ring since before EC2's stop was tried.
        report, watched, since = self._files.read_report(), probe.ring.number, self._corosync.since
        if report.ring == watched:
            since = min(since, report.since)
        record, hazards = fallback.record(cib, self._target), fallback.hazards(cib, self._conf)
        return Fence(self._target, record, hazards, probe, watched, since, time.monotonic())


def main() -> int:
    """Perform one action and return its exit status."""
    given = {"action": sys.argv[-1].removeprefix("--action=")} if sys.argv[1:] else {}
    given = given or fence_options.from_lines(sys.stdin)
    action = given.get("action", "reboot").lower()
    try:
        if action in {"metadata", "meta-data"}:
            print(_METADATA)
        elif action in {"off", "reboot"}:
            _fence(given.get("nodename", ""))
            print("Success: Reset assumed")
        elif action not in {"monitor", "validate-all"}:
            raise fence_options.wrong("action", f"unrecognised action {action}")
    except MusterError as failed:
        problem = failed.problem
    except (OSError, ValueError) as failed:
        problem = FILE_UNUSABLE(why=failed)
    else:
        return 0
    if action in {"off", "reboot"}:
        _request_retry(HardenedRunner())
    print(f"Failed: {problem.sentence}\n{problem.code}: {problem.fix}", file=sys.stderr)
    return 1


def _request_retry(run: Runner) -> None:
    """Change the CIB, so that Pacemaker repeats the fence.

    If no other node is left for the last level, the result is "no fence device", after which
    Pacemaker waits for a change or for cluster-recheck-interval (`tengine_stonith_callback`).
    """
    with suppress(MusterError, OSError):
        live.Tools(run, _TOOL).run(live.publish(NOT_ASSUMED_AT, str(time.time_ns())))


def _fence(node: str) -> None:
    files = Files(Paths())
    ids = {name: one for one, name in corosync_conf.names_by_id(files.read_conf()).items()}
    if node not in ids:
        raise AgentError(NOT_ASSUMED(node=node or "a node without a name", conditions="member"), 1)
    corosync = Connection()
    try:
        Assumption(files, corosync, HardenedRunner(), ids[node]).wait(fallback.AGENT_TIMEOUT)
    finally:
        corosync.close()


if __name__ == "__main__":
    sys.exit(main())

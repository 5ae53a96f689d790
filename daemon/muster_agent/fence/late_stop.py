"""muster-late-stop: follows up a fence that has ended before EC2's stop (ADR 94).

Its arguments are the node's name, and the time of the fence in seconds since 1970. It reads all
else from the cluster, because the node may be fenced again, or replaced, while it runs.
`aftermath` decides.
"""

import math
import os
import sys
import time
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from queue import SimpleQueue
from threading import Thread
from xml.etree.ElementTree import Element

from muster_agent import cluster
from muster_agent.ec2 import Ec2
from muster_agent.fence.aftermath import LOOK, Aftermath, Loss, Presence
from muster_agent.fence.power import Instances
from muster_common import fence_options
from muster_common.aws.imds import Metadata
from muster_common.corosync.quorumtool import Membership
from muster_common.errors import MusterError
from muster_common.fence_options import Options
from muster_common.host import pacemaker_environment
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner, Runner
from muster_common.model.placement import NodeCondition
from muster_common.pacemaker import cib_reader, crm_mon, fallback, fence_history, live, placeholder
from muster_common.pacemaker.values import parse_host_map
from muster_common.safety import commit_fence, fence_holds
from muster_common.safety.fence_holds import Hold

_TOOL = 10.0  # seconds


def main() -> None:
    """Work until the node needs no stop and has no hold."""
    target, since = sys.argv[1:]
    run = HardenedRunner()
    os.environ.update(pacemaker_environment.of_agents(run, Paths()))  # it has the proxy for EC2
    status = follow(Aftermath(Member(target, float(since), run)))
    sys.stdout.flush()
    os._exit(status)  # the other thread may be inside OpenSSL, which an ordinary exit would unload


def follow(aftermath: Aftermath) -> int:
    """Run both of its parts, and return the exit status once the first has ended."""
    ended = SimpleQueue[int]()

    def run(step: Callable[[], float | None], after_failure: Callable[[], float]) -> None:
        try:
            _repeat(step, after_failure)
        except Exception:  # noqa: BLE001 - systemd restarts the program
            traceback.print_exc()
            ended.put(1)
        else:
            ended.put(0)

    for part in ((aftermath.look, lambda: LOOK), (aftermath.ask, lambda: aftermath.pause)):
        Thread(target=run, args=part, daemon=True).start()
    return ended.get()


def _repeat(step: Callable[[], float | None], after_failure: Callable[[], float]) -> None:
    reported = ""
    while True:
        try:
            if (pause := step()) is None:
                return
        except (MusterError, OSError) as failed:
            if str(failed) != reported:
                print(reported := str(failed), flush=True)
            pause = after_failure()
        time.sleep(pause)


class Member:
    """The `aftermath.Ports` of this node, for a fence of `target` at `since` and any later one."""

    def __init__(self, target: str, since: float, run: Runner) -> None:
        self._target, self._since, self._tools = target, since, live.Tools(run, _TOOL)
        self.connections = ExitStack()

    def read(self) -> Loss | None:
        """Return the state now, and write back a hold that pcs has undone. Raises HelperError."""
        ring = cluster.membership()
        if ring is None or not ring.quorate:  # the target may have joined the majority
            return None
        cib = self._tools.cib(local=True)
        status = self._tools.status(fence_history=True)
        # Until this node has joined, its CIB may be old, and a write could make that one win.
        is_current = ring.own_id in fallback.joined(cib) and crm_mon.is_quorate(status)
        if not is_current or not crm_mon.has_fence_history(status):
            return None
        target = self._target
        hold = (fence_holds.read(cib) | fence_holds.read_copies(cib)).get(target)
        if hold is not None and hold in fence_holds.list_reverted(cib):
            self._tools.attempt(fence_holds.restore(cib, hold))  # another member may be first
        presence = self._locate(ring, cib, status, hold)
        noted = fallback.list_commits_fenced(status).get(target, 0.0)
        since = hold.since if hold is not None else max(self._since, noted)
        device, (ended, is_confirmed) = _find_device(cib, target), _read_end(status, target)
        loss = Loss(ring.ring, presence, device, hold, since, ended, is_confirmed)
        return loss if self.ring() == ring.ring else None

    def ring(self) -> int | None:
        """Return the number of Corosync's membership."""
        found = cluster.membership()
        return found.ring if found is not None else None

    def release(self, hold: Hold, proof: str) -> None:
        """Delete a hold unless it has been renewed. Raises HelperError."""
        fence_holds.end(self._tools, hold)
        names = ", ".join(sorted(hold.resources))
        print(f"the fence of {hold.target} no longer holds {names}: {proof}", flush=True)

    def connect(self, device: Options) -> tuple[Instances, str]:
        """Return EC2, and this node's instance id. Raises OSError."""
        metadata = Metadata()
        own = metadata.need("instance-id")
        self.connections.close()
        ec2 = self.connections.enter_context(Ec2(metadata, math.inf, device.region))
        return Instances(ec2, device), own

    def monotonic(self) -> float:
        """Return the seconds since the boot."""
        return time.monotonic()

    def wall(self) -> float:
        """Return the seconds since 1970."""
        return time.time()

    def _locate(
        self, ring: Membership, cib: Element, status: Element, hold: Hold | None
    ) -> Presence:
        target, nodes = self._target, {each.name: each for each in crm_mon.nodes(status)}
        if target not in nodes:  # its removal has not shown that the instance is off
            return Presence.LEFT if hold is None else Presence.AWAY
        if nodes[target].unclean:
            return Presence.UNCLEAN
        entries = cib.iterfind("configuration/nodes/node")
        ids = {each.get("id") for each in entries if each.get("uname") == target}
        if ids.isdisjoint(map(str, ring.votes)):
            if nodes[target].condition is not NodeCondition.OFFLINE:
                return Presence.UNCLEAN  # Pacemaker has yet to notice its loss
            # A fence erases the history, and an orderly departure does not.
            return Presence.LEFT if placeholder.has_history(cib, target) else Presence.AWAY
        # A fence whose requester is lost stays pending for good.
        is_being_fenced = any(
            (each.target, each.status) == (target, "pending")
            and (each.origin in nodes and nodes[each.origin].online)
            for each in crm_mon.fence_events(status)
        )
        if is_being_fenced or nodes[target].condition is not NodeCondition.ONLINE:
            return Presence.JOINING
        if hold is None:
            return Presence.BACK
        # A DC that answers has heard of the fence's end. An idle one has no probe left to run.
        is_idle = self._tools.is_idle(crm_mon.current_dc(status))
        return Presence.BACK if is_idle or _is_probed(cib, hold) else Presence.JOINING


def _read_end(status: Element, target: str) -> tuple[float, bool]:
    """Return the end of a node's latest successful fence, and whether it was a confirmation."""
    successes = (
        (crm_mon.parse_timestamp(each.completed), each.is_confirmation)
        for each in set(crm_mon.fence_events(status)) - fence_history.find_overtaken(status)
        if (each.target, each.status) == (target, "success") and each.action != "on"
    )
    return max(successes, default=(0.0, False))


def _is_probed(cib: Element, hold: Hold) -> bool:
    """Return True if the node has reported on each held resource.

    Until then, a new DC could take its next loss for an orderly departure.
    """
    known = {
        history.get("id", "").partition(":")[0]
        for state in cib.iterfind("status/node_state")
        if state.get("uname") == hold.target
        for history in state.iterfind("lrm/*/lrm_resource")
        if any(each.get("call-id") != "-1" for each in history.iterfind("lrm_rsc_op"))
    }
    return all(
        held.tag != "bundle" and known.issuperset(x.get("id") for x in held.iter("primitive"))
        for held in cib.iterfind("configuration/resources//*")
        if held.get("id") in hold.resources
    )


def _find_device(cib: Element, target: str) -> Options | None:
    """Return the options with which Pacemaker fences a node. Raises AgentError."""
    path = f"configuration/resources//primitive[@class='stonith'][@type='{commit_fence.AGENT}']"
    name = target.lower()  # as in the fencer, which also passes on a name that is not mapped
    for given in (cib_reader.pairs(each, "instance_attributes") for each in cib.iterfind(path)):
        plug = parse_host_map(given.get("pcmk_host_map", "").lower()).get(name, name)
        if given.get("pcmk_host_list", "").strip().lower() == name:  # a device of its own
            plug = given.get("plug") or given.get("port") or plug
        if fence_options.is_instance_id(plug):
            return fence_options.validate(given | {"action": "off", "plug": plug, "port": ""})
    return None

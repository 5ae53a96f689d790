"""Stops and starts an instance for the fence agent, and decides when it is proven to be off.

DescribeInstances is eventually consistent: its `stopped` may be left over from the instance's
previous stop. So it counts if EC2 dates the stop after the beginning of this fence; otherwise the
response to StopInstances has to confirm it. No number of reads replaces that: all may be stale.
`terminated` is final, however old the read is.
"""

import math
import re
import time
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime
from xml.etree.ElementTree import Element

from muster_agent import ocf
from muster_agent.ec2 import Ec2, Ec2Error
from muster_agent.fence.attempts import Attempts
from muster_common.errors import AgentError
from muster_common.fence_options import Options
from muster_common.messages.cloud import aws
from muster_common.messages.cloud import fence_agent as messages

OFF = frozenset({"stopped", "terminated"})
_UP = frozenset({"pending", "running"})
_GONE = frozenset({"shutting-down", "terminated"})
_WRONG_STATE = "IncorrectInstanceState"
# In the state's reason: "User initiated (2026-12-17 09:30:05 GMT)".
STOP_DATE = re.compile(r"\((\d{4}-\d\d-\d\d \d\d:\d\d:\d\d) GMT\)")

# All in seconds.
_POLLS = ((4.0, 0.25), (30.0, 0.6), (math.inf, 2.0))  # until, pause; most stops take 5 to 30 s
_REPEAT, _REPEAT_STOPPING = 1.0, 15.0  # between stop requests for one instance
_STOP_ANSWER = 4.0  # timeout of one stop request
# Pacemaker repeats a failed fence at once: failing sooner would make that a busy loop.
_REFUSED_FOR = 3.0


class Instances:
    """The calls of EC2 that fencing needs.

    Args:
        ec2: in the instances' region.
        options: the fence agent's options.

    Attributes:
        patience: seconds for which a call of EC2 is retried.
        stopped_now: instances that were read as stopped, by a stop since `began`.
        launched: when each instance that was read was last started, by EC2's clock.
        began: the beginning of the fence by EC2's clock; by default the time of the first read.
    """

    def __init__(self, ec2: Ec2, options: Options) -> None:
        self._ec2 = ec2
        self.patience = options.api_timeout
        self.stopped_now: set[str] = set()
        self.launched: dict[str, float] = {}
        self._skip = options.skip_os_shutdown
        self.began: float | None = None
        self._seen_on: set[str] = set()

    def now(self) -> float:
        """Return the time by EC2's clock."""
        return self._ec2.now()

    def states(self, *instance_ids: str) -> dict[str, str]:
        """Return instance id -> state, without those that EC2 does not know. Raises Ec2Error."""
        return self.matching("instance-id", *instance_ids)

    def matching(self, name: str, *values: str) -> dict[str, str]:
        """Return instance id -> state for a filter, or for all without a name. Raises Ec2Error."""
        query = {f"Filter.1.Value.{number}": value for number, value in enumerate(values, 1)}
        query = {"Filter.1.Name": name, **query} if name else {}
        found: dict[str, str] = {}
        while True:
            answer = self._ec2.call("DescribeInstances", query, within=self.patience)
            self.began = self.began or self._ec2.date
            for each in answer.iterfind("reservationSet/item/instancesSet/item"):
                instance_id = each.findtext("instanceId", "")
                found[instance_id] = each.findtext("instanceState/name", "")
                with suppress(ValueError):
                    launch = datetime.fromisoformat(each.findtext("launchTime", ""))
                    self.launched[instance_id] = launch.timestamp()
                if found[instance_id] != "stopped":
                    self._seen_on.add(instance_id)
                elif self._is_recent(each):
                    self.stopped_now.add(instance_id)
            if not (token := answer.findtext("nextToken")):
                return found
            query["NextToken"] = token

    def stop(self, instance_id: str) -> str:
        """Send one forced stop, and return the state that EC2 reports. Raises Ec2Error."""
        if self._skip:
            try:
                return self._stop(instance_id, {"SkipOsShutdown": "true"})
            except Ec2Error as failed:
                # Xen types refuse the flag; EC2 documents no error code for that.
                refused = failed.code == aws.REFUSED.code and not failed.transient
                if not refused or failed.refusal == _WRONG_STATE:
                    raise
        state = self._stop(instance_id, {})
        self._skip = False
        return state

    def start(self, instance_id: str) -> None:
        """Send a start request. Raises Ec2Error."""
        self._ec2.call("StartInstances", {"InstanceId.1": instance_id}, within=self.patience)

    def _is_recent(self, instance: Element) -> bool:
        requested = STOP_DATE.search(instance.findtext("reason", ""))
        if requested is None or self.began is None:
            return False
        at, began = requested[1], f"{datetime.fromtimestamp(self.began, UTC):%Y-%m-%d %H:%M:%S}"
        # Dates are whole seconds: a stop in the first one may have preceded the fence.
        return at > began or (at == began and instance.findtext("instanceId") in self._seen_on)

    def _stop(self, instance_id: str, flags: Mapping[str, str]) -> str:
        query = {"InstanceId.1": instance_id, "Force": "true", **flags}
        answer = self._ec2.call("StopInstances", query, within=_STOP_ANSWER, once=True)
        return answer.findtext("instancesSet/item/currentState/name", "")


def off(instances: Instances, attempts: Attempts, target: str, own: str, seconds: float) -> None:
    """Return once the target is proven to be off.

    Args:
        instances: of the region.
        attempts: the earlier ones of this fence.
        target: the instance id.
        own: the instance that this runs on.
        seconds: the timeout.

    Raises:
        AgentError: there is no proof.
    """
    began, stop = time.monotonic(), _Stop(instances, attempts, target, own)
    while True:
        try:
            states = instances.states(*dict.fromkeys((target, own)))
        except Ec2Error:
            time.sleep(max(began + min(_REFUSED_FOR, seconds) - time.monotonic(), 0.0))
            raise
        if stop.proven(states):
            return
        attempts.require_demand()
        try:
            _pause(began, seconds, target, "stopped", states.get(target, "unknown"))
        except AgentError as late:
            raise stop.failure or late from None


def on(instances: Instances, target: str, seconds: float) -> None:
    """Start the target, after any stop in progress has finished, and wait until it runs.

    Raises:
        AgentError: it does not run.
    """
    began, accepted = time.monotonic(), False
    while True:
        state = state_of(instances, target)
        if not accepted and state not in {*_GONE, "stopping"}:  # `running` may be stale
            try:
                instances.start(target)
                accepted = True
            except Ec2Error as failed:
                if failed.refusal != _WRONG_STATE:
                    raise
        if accepted and state == "running":
            return
        _pause(began, 0.0 if state in _GONE else seconds, target, "running", state)


def state_of(instances: Instances, target: str) -> str:
    """Return an instance's state. Raises AgentError, also if EC2 does not know it."""
    state = instances.states(target).get(target)
    if not state:
        raise _unknown(target)
    return state


class _Stop:
    """One attempt: when to send the stop, and how long to tolerate its failure.

    Attributes:
        failure: of the last stop, unless one is under way.
    """

    def __init__(self, instances: Instances, attempts: Attempts, target: str, own: str) -> None:
        self._instances, self._attempts, self._target, self._own = instances, attempts, target, own
        self.failure: AgentError | None = None
        self._sent = -math.inf
        self._answer = ""  # the state in the response to the last accepted stop
        self._failing_since = math.inf

    def proven(self, states: Mapping[str, str]) -> bool:
        """Act on one read; return True if the target is off.

        Raises:
            AgentError: this node cannot stop it.
        """
        now, state = time.monotonic(), states.get(self._target, "")
        if state in _GONE or self._target in self._instances.stopped_now:
            return state in OFF
        under_way = state == "stopping" and bool(self._answer)
        if now - self._sent < (_REPEAT_STOPPING if under_way else _REPEAT):
            return False
        if not self._answer and not self._attempts.is_turn(self._own, self._instances.now()):
            if self.failure is not None:
                self._tolerate(self.failure, now)
            return False
        self._sent = now
        try:
            self._answer = self._send(states)
        except AgentError as failed:
            if not under_way:
                self._tolerate(failed, now)
            return False
        self._failing_since, self.failure = math.inf, None
        return self._answer in OFF

    def _send(self, states: Mapping[str, str]) -> str:
        for each in (self._target, self._own):
            if each not in states:
                raise _unknown(each)
        state = states[self._own]
        # After a split each side fences the other: the one that EC2 is already stopping must lose.
        if state not in _UP and self._own != self._target:
            problem = messages.FENCE_OWN_INSTANCE_DOWN(instance=self._target, state=state)
            raise AgentError(problem, ocf.ERR_GENERIC)
        return self._instances.stop(self._target)

    def _tolerate(self, failed: AgentError, sent: float) -> None:
        """Raise the failure of a stop once it has lasted long enough to try another node."""
        limit = _REFUSED_FOR
        if isinstance(failed, Ec2Error):
            if failed.refusal == _WRONG_STATE:
                return  # `pending` is transient, and another node would have to wait too
            limit = self._instances.patience if failed.transient else limit
        self.failure = failed
        self._failing_since = min(self._failing_since, sent)
        if time.monotonic() - self._failing_since >= limit:
            raise failed


def _pause(began: float, seconds: float, target: str, wanted: str, state: str) -> None:
    """Wait for the next read. Raises AgentError on timeout."""
    waited = time.monotonic() - began
    pause = next(pause for until, pause in _POLLS if waited < until)
    if waited + pause >= seconds:
        problem = messages.FENCE_STATE_NOT_REACHED(
            instance=target, wanted=wanted, state=state, seconds=round(waited)
        )
        raise AgentError(problem, ocf.ERR_GENERIC)
    time.sleep(pause)


def _unknown(instance_id: str) -> AgentError:
    return AgentError(messages.FENCE_INSTANCE_UNKNOWN(instance=instance_id), ocf.ERR_GENERIC)

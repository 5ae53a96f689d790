"""Makes the region contradict the assumptions of `muster_rehearsal.assumptions`, by name.

The rehearsal's tests use it to show that each measurement notices a difference.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from aiohttp import web

from .faults import Effect


def _rename(code: str) -> tuple[str, str]:
    return rf"(?<=[>\"]){re.escape(code)}(?=[<\"])", "Other"


def _copy_launch_time(found: re.Match[str]) -> str:
    """Give an instance's interface the time of its last start."""
    launched = re.search(r"<launchTime>([^<]*)", found[0])
    return re.sub(r"(?<=<attachTime>)[^<]*", launched[1], found[0]) if launched else found[0]


# Name -> a pattern in the responses, and its replacement.
_REWRITES: dict[str, tuple[str, str | Callable[[re.Match[str]], str]]] = {
    "attach-time": (r"(?s)<DescribeInstancesResponse.*", _copy_launch_time),
    "error-client-token": _rename("IdempotentInstanceTerminated"),
    "error-dry-run": _rename("DryRunOperation"),
    "error-no-agent": _rename("InvalidInstanceId"),
    "error-no-instance": _rename("InvalidInstanceID.NotFound"),
    "error-no-route-table": _rename("InvalidRouteTableID.NotFound"),
    "error-no-secret": _rename("ResourceNotFoundException"),
    "error-no-target-group": _rename("TargetGroupNotFound"),
    "error-wrong-state": _rename("IncorrectInstanceState"),
    "launch-time": (r"(?<=<launchTime>)[^<]*", "2020-01-01T00:00:00.000Z"),
    "policy-denies": _rename("UnauthorizedOperation"),
    "reason-api-stop": _rename("Client.UserInitiatedShutdown"),
    "reason-guest-stop": _rename("Client.InstanceInitiatedShutdown"),
    "status-check": (r"(?<=<status>)impaired", "ok"),
    "stop-again": (r"(?<=<currentState>)<code>80</code><name>stopped", "<name>stopping"),
    "stop-date": (r"(?<=User initiated) \([^)]*\)", ""),
}
# Name -> further seconds.
_DELAYS = {"balancer-delay": 40, "read-lag": 90, "stop-hung-force": 480, "stop-hung-skip": 90}
NAMES = frozenset({*_REWRITES, *_DELAYS, "skip-os-shutdown", "terminated-listed"})


@dataclass
class Deviations:
    """The assumptions that do not hold in a region.

    Attributes:
        names: some of NAMES.
        second: the length of a second in their delays.
    """

    names: frozenset[str] = frozenset()
    second: float = 1.0

    def choose(self, names: Iterable[str]) -> None:
        """Contradict exactly these assumptions. Raises ValueError for an unknown one."""
        chosen = frozenset(names)
        if unknown := sorted(chosen - NAMES):
            raise ValueError(f"cannot differ in {unknown[0]}; only in {', '.join(sorted(NAMES))}")
        self.names = chosen

    def delay(self, name: str) -> float:
        """Return the seconds by which something is slower than assumed."""
        return _DELAYS[name] * self.second if name in self.names else 0.0

    def disturb(
        self, action: str, flags: Iterable[str], terminated: Iterable[str], effect: Effect
    ) -> Effect:
        """Return the effect on a call of EC2 with these parameter names."""
        if "skip-os-shutdown" in self.names and "SkipOsShutdown" in flags:
            return replace(effect, code="OperationNotPermitted")
        if action != "DescribeInstances":
            return effect
        omit = effect.omit.union(terminated if "terminated-listed" in self.names else ())
        return replace(effect, lag=max(effect.lag, self.delay("read-lag")), omit=omit)

    def rewrite(self, response: web.Response) -> None:
        """Change a response in XML or JSON."""
        rewrites = [_REWRITES[name] for name in sorted(self.names & _REWRITES.keys())]
        if not rewrites or not isinstance(response.body, bytes):
            return
        if "xml" in response.content_type or "json" in response.content_type:
            text = response.body.decode(errors="surrogateescape")
            for pattern, replacement in rewrites:
                text = re.sub(pattern, replacement, text)
            if (body := text.encode(errors="surrogateescape")) != response.body:
                response.headers.popall("X-Amzn-ErrorType", None)  # it would win over the body
                response.body = body

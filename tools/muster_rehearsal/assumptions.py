"""What muster and its fake region assume of AWS.

The rehearsal measures each entry in a real account. The fake region's tests take the same
measurements, and `fake_ec2.deviations` can make the fake contradict an entry.
"""

from dataclasses import dataclass

YES, NO, NONE, ACCEPTED = "yes", "no", "none", "accepted"


@dataclass(frozen=True)
class Assumption:
    """One claim about AWS.

    Attributes:
        name: its key in the report.
        subject: what is measured.
        expected: the exact answer; or, for a time, the most seconds that muster allows for.
        used_by: a file that relies on it.
        modelled: the seconds that the fake region takes at EC2's pace.
    """

    name: str
    subject: str
    expected: str | int
    used_by: str
    modelled: int | None = None

    def holds(self, measured: str | float) -> bool:
        """Return True if a measurement agrees."""
        if isinstance(self.expected, str) or isinstance(measured, str):
            return measured == self.expected
        return measured <= self.expected


_POWER = "daemon/muster_agent/fence/power.py"
_REPAIR = "daemon/muster_helper/repair/memory.py"
_EC2 = "daemon/musterd/adapters/aws/ec2.py"
_WATCHDOG = "daemon/muster_agent/watchdog/device.py"
_POLICY = "client/muster_check/statements.py"

# Measured with one instance outside the cluster.
OF_EC2 = (
    Assumption("skip-os-shutdown", "a stop with SkipOsShutdown", ACCEPTED, _POWER),
    Assumption("stop-hung-skip", "stopping a hung guest with SkipOsShutdown", 60, _POWER, 12),
    Assumption("stop-hung-force", "stopping a hung guest with Force alone", 360, _POWER, 250),
    Assumption("stop-again", "the state in the response to a second stop", "stopped", _POWER),
    Assumption("stop-date", "a stop's reason has the time of its request", YES, _POWER),
    Assumption(
        "read-lag",
        "the longest time until a read shows a launch, stop, start or new address",
        60,
        "daemon/musterd/state/fences.py",
        0,
    ),
    Assumption("status-check", "until a hung guest is impaired", 600, _REPAIR, 60),
    Assumption(
        "reason-api-stop", "the reason after a stop", "Client.UserInitiatedShutdown", _REPAIR
    ),
    Assumption(
        "reason-guest-stop",
        "the reason after the guest's own poweroff",
        "Client.InstanceInitiatedShutdown",
        _REPAIR,
    ),
    Assumption("launch-time", "a start changes LaunchTime", YES, _REPAIR),
    Assumption("attach-time", "a start keeps the primary interface's AttachTime", YES, _EC2),
    Assumption("terminated-listed", "a terminated instance stays listed", YES, _EC2),
    Assumption("error-dry-run", "a permitted dry run", "DryRunOperation", _EC2),
    Assumption(
        "error-wrong-state", "starting a terminated instance", "IncorrectInstanceState", _POWER
    ),
    Assumption(
        "error-client-token",
        "a launch with the token of a terminated instance",
        "IdempotentInstanceTerminated",
        "client/muster/image/launch.py",
    ),
    Assumption(
        "error-no-instance",
        "an unknown instance",
        "InvalidInstanceID.NotFound",
        "daemon/muster_helper/system/ec2_instance.py",
    ),
    Assumption(
        "error-no-route-table", "an unknown route table", "InvalidRouteTableID.NotFound", _EC2
    ),
    Assumption(
        "error-no-target-group",
        "an unknown target group",
        "TargetGroupNotFound",
        "daemon/musterd/adapters/aws/load_balancing.py",
    ),
    Assumption(
        "error-no-secret",
        "an unknown secret",
        "ResourceNotFoundException",
        "daemon/musterd/adapters/aws/token_source.py",
    ),
    Assumption(
        "error-no-agent",
        "a command for an instance without an agent",
        "InvalidInstanceId",
        "client/muster/workstation/ssm.py",
    ),
)

# Measured on a node.
OF_CLUSTER = (
    Assumption("policy-allows", "the nodes' calls that the printed policy denies", NONE, _POLICY),
    Assumption(
        "policy-denies",
        "a node stops an instance outside its cluster, or reads its user data (dry runs)",
        "UnauthorizedOperation",
        _POLICY,
    ),
    Assumption(
        "policy-source-check",
        "a node turns off its source/destination check, as for an overlay address (a dry run)",
        "DryRunOperation",
        _POLICY,
    ),
    Assumption("watchdog-softdog", "muster finds softdog", YES, _WATCHDOG),
    Assumption("watchdog-devices", "watchdog devices other than softdog", NONE, _WATCHDOG),
    Assumption(
        "balancer-delay",
        "from the service's start on another node until the balancer fails no request",
        30,
        "docs/clients.md",
        12,
    ),
)

ASSUMPTIONS = {each.name: each for each in (*OF_EC2, *OF_CLUSTER)}

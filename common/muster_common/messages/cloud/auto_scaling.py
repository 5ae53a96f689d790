"""Messages about the cluster's Auto Scaling group."""

from muster_common.messages.message import Message, Severity

# --- the spec ---

SPEC_CONFLICT = Message(
    "spec-auto-scaling-conflict",
    "[auto-scaling] cannot be combined with {setting}",
    "{why}",
    "change one of the two",
)
SPEC_NOT_ENABLED = Message(
    "spec-auto-scaling-off",
    "[auto-scaling] has no effect without the key enabled",
    "it is off by default, and the Terraform module cannot turn it on in a running cluster",
    "set enabled = true in that table, or remove the table",
    Severity.WARNING,
)

# --- the group's settings ---

GROUP_COOPERATES = Message(
    "scaling-group-ok",
    "the Auto Scaling group {group} waits for the cluster, and leaves fenced nodes alone",
    severity=Severity.OK,
)
GROUP_UNREAD = Message(
    "scaling-group-unread",
    "the settings of the Auto Scaling group {group} are not known yet",
    fix="sudo muster status",
    severity=Severity.UNPROVEN,
)
GROUP_MISSING = Message(
    "scaling-group-missing",
    "{instance} is in no Auto Scaling group",
    "the spec has [auto-scaling], but nothing would replace this instance",
    "run `aws autoscaling attach-instances --auto-scaling-group-name GROUP --instance-ids"
    " {instance}`, or remove the table",
    Severity.WARNING,
)
GROUP_UNKNOWN = Message(
    "scaling-group-unknown",
    "Auto Scaling does not know the group {group}",
    "this instance's tag aws:autoscaling:groupName names it",
    "create the group again (docs/auto-scaling.md), or remove [auto-scaling] from the spec",
)
HOOK_UNFIT = Message(
    "scaling-hook-unfit",
    "the Auto Scaling group {group} does not wait for the cluster",
    "its hook {hook} is missing, or has another transition, timeout or default result",
    "run `aws autoscaling put-lifecycle-hook --auto-scaling-group-name {group}"
    " --lifecycle-hook-name {hook} --lifecycle-transition autoscaling:EC2_INSTANCE_{transition}"
    " --heartbeat-timeout 1800 --default-result ABANDON`",
)
HEALTH_CHECK_RUNS = Message(
    "scaling-health-check-runs",
    "the Auto Scaling group {group} would terminate a fenced node",
    "its process HealthCheck is not suspended",
    "run `aws autoscaling suspend-processes --auto-scaling-group-name {group}"
    " --scaling-processes HealthCheck`",
)
PROCESSES_SUSPENDED = Message(
    "scaling-processes-suspended",
    "the Auto Scaling group {group} does not replace instances",
    "it has suspended {processes}",
    "run `aws autoscaling resume-processes --auto-scaling-group-name {group}"
    " --scaling-processes {processes}`",
    Severity.WARNING,
)
CAPACITY_DIFFERS = Message(
    "scaling-capacity-differs",
    "the Auto Scaling group {group} keeps {desired} instances, but the spec has size = {size}",
    fix="change `size`, or run `aws autoscaling set-desired-capacity --auto-scaling-group-name"
    " {group} --desired-capacity {size}`",
    severity=Severity.WARNING,
)
NEW_INSTANCES_PROTECTED = Message(
    "scaling-instances-protected",
    "the Auto Scaling group {group} protects new instances from scale-in",
    "that does not protect a fenced node, and it stalls a roll",
    "run `aws autoscaling update-auto-scaling-group --auto-scaling-group-name {group}"
    " --no-new-instances-protected-from-scale-in`",
    Severity.WARNING,
)
INSTANCE_UNLISTED = Message(
    "scaling-instance-unlisted",
    "the Auto Scaling group {group} counts {instance}, which EC2 does not list with the"
    " cluster's tag",
    fix="if it is long terminated, run `aws autoscaling terminate-instance-in-auto-scaling-group"
    " --instance-id {instance} --no-should-decrement-desired-capacity`. If it still exists, that"
    " deletes it with its disks",
    severity=Severity.WARNING,
)
INSTANCE_RETAINED = Message(
    "scaling-instance-retained",
    "the Auto Scaling group {group} has retained {instance} instead of terminating it",
    "its termination hook timed out",
    "run `sudo muster leave {instance}` if it is a member, then `aws autoscaling"
    " terminate-instance-in-auto-scaling-group --instance-id {instance}"
    " --no-should-decrement-desired-capacity`, which deletes it with its disks",
    Severity.WARNING,
)
ROLL_STOPPED = Message(
    "scaling-roll-stopped",
    "the last instance refresh of the Auto Scaling group {group} has stopped",
    "its status is {status}, and replacements still come from its launch template",
    "find the cause in `muster history`, correct the template or go back to the old image, and"
    " start another refresh. With the module, correct main.tf and run `tofu apply`",
)
LAUNCHES_FAIL = Message(
    "scaling-launches-fail",
    "the Auto Scaling group {group} cannot replace an instance; failed launches in a row: {count}",
    "each one may leave a data volume behind, so a failed instance is kept for {pause} before the"
    " group launches the next",
    "find the cause in `muster history`, correct the launch template or go back to the old image,"
    " and start an instance refresh. Then delete the unattached volumes of the failed instances",
    Severity.WARNING,
)

# --- a new instance ---

LAUNCH_WAITS = Message(
    "scaling-launch-waits", "{instance} is not in service yet", "{why}", severity=Severity.OK
)
NOT_A_MEMBER = Message("scaling-not-joined", "it has not joined", "{reason}", severity=Severity.OK)
RESOURCES_FAIL = Message("scaling-resources-fail", "{resources} failed on it", severity=Severity.OK)
CLONES_MISSING = Message(
    "scaling-clones-missing", "it does not run {resources}", severity=Severity.OK
)
REPLICA_LAGS = Message(
    "scaling-replica-lags", "its replica of {resource} is {state}", severity=Severity.OK
)
ON_STANDBY = Message("scaling-on-standby", "it is on standby", severity=Severity.OK)
MANUAL_MODE = Message("scaling-manual-mode", "[replace] mode is manual", severity=Severity.WARNING)
IN_MAINTENANCE = Message(
    "scaling-in-maintenance",
    "the cluster or a node is in maintenance mode",
    severity=Severity.WARNING,
)
TAKEOVER_FAILED = Message(
    "scaling-takeover-failed",
    "it could not take over an old node's resources",
    severity=Severity.OK,
)
TAKEOVER_OBSERVED = Message(
    "scaling-takeover-observed",
    "it must run the resources that it has taken over for {seconds} s",
    severity=Severity.OK,
)
TAKES_OVER = Message(
    "scaling-takes-over", "{node} takes over the resources of {source}", severity=Severity.OK
)
TAKEOVER_REFUSED = Message(
    "scaling-takeover-refused",
    "{node} does not take over the resources of {source}",
    "the root helper allows that only with [auto-scaling], while the cluster has more members"
    " than `size`, and all of them can run resources",
    "nothing to do: musterd asks again once that holds",
)
DEPARTURE_AWAITED = Message(
    "scaling-departure-awaited", "{instance} leaves first", severity=Severity.OK
)
LAUNCH_COMPLETED = Message(
    "scaling-launch-completed", "{instance} is healthy, and goes into service", severity=Severity.OK
)
LAUNCH_ABANDONED = Message(
    "scaling-launch-abandoned", "gave up the launch of {instance}", "{why}", severity=Severity.OK
)
ROLL_CANCELLED = Message(
    "scaling-roll-cancelled",
    "cancelled the instance refresh of {group} at {instance}",
    "{why}",
    severity=Severity.OK,
)
SOURCE_CHECK_DISABLED = Message(
    "scaling-source-check-disabled",
    "turned off this instance's source/destination check",
    severity=Severity.OK,
)

# --- an instance that goes ---

TERMINATION_WAITS = Message(
    "scaling-termination-waits",
    "the Auto Scaling group waits to terminate {instance}",
    "{why}",
    severity=Severity.OK,
)
TERMINATION_HELD = Message(
    "scaling-termination-held",
    "the Auto Scaling group is to terminate {instance}, but the cluster holds it back",
    "{why}",
    "remove the cause: AWS ends the wait after 48 hours. To let it go now, run `aws autoscaling"
    " complete-lifecycle-action --auto-scaling-group-name {group} --lifecycle-hook-name"
    " muster-leaving --instance-id {instance} --lifecycle-action-result CONTINUE`",
    Severity.WARNING,
)
TERMINATION_OVERDUE = Message(
    "scaling-termination-overdue",
    "the Auto Scaling group has waited for over {hours} hours to terminate {instance}",
    "after 48 hours AWS terminates it, whatever it runs or stores",
    "remove the cause, which `muster status` shows on that instance",
)
SUCCESSOR_AWAITED = Message(
    "scaling-successor-awaited",
    "{count} of {wanted} other members are in service",
    severity=Severity.OK,
)
OFFLINE_MEMBER_AWAITED = Message(
    "scaling-return-awaited", "{node} is offline, and may come back", severity=Severity.OK
)
NO_QUORUM_TO_JUDGE = Message(
    "scaling-quorum-awaited",
    "only a member with quorum can tell whether the cluster needs it",
    severity=Severity.WARNING,
)
DEPARTS = Message("scaling-departs", "{node} leaves the cluster", severity=Severity.OK)
DEPARTURE_REFUSED = Message(
    "scaling-departure-refused",
    "{node} stays in the cluster",
    "the root helper finds no [auto-scaling] in the spec, or no termination in the instance"
    " metadata",
    "nothing to do: musterd asks again. To remove the node now, run `sudo muster leave {node}`",
)
DEPARTURE_STOPS_SERVICE = Message(
    "scaling-departure-stops-service",
    "{node} stays in the cluster, although its Auto Scaling group is to terminate it",
    "no other node would run {resources}",
    "look for bans and failures in `muster status --all`: AWS ends the wait after 48 hours. To"
    " stop them anyway, run `sudo muster leave {node}`",
)
NOT_PREDICTED = Message(
    "scaling-not-predicted",
    "resources stay on {node}",
    "crm_simulate cannot predict whether they would run elsewhere",
    "sudo crm_simulate -L",
)
TERMINATION_ALLOWED = Message(
    "scaling-termination-allowed", "{instance} may be terminated", severity=Severity.OK
)
TERMINATED_REPORTED = Message(
    "scaling-terminated-reported",
    "had the Auto Scaling group replace {instance}",
    "it is terminated",
    severity=Severity.OK,
)
UNSTARTABLE_REPORTED = Message(
    "scaling-unstartable-reported",
    "had the Auto Scaling group replace {instance}",
    "it could not be started for {seconds} s",
    severity=Severity.OK,
)
HEALTH_CHECK_SUSPENDED = Message(
    "scaling-health-check-suspended",
    "suspended HealthCheck in the Auto Scaling group {group}",
    "it would terminate a fenced node",
    severity=Severity.OK,
)

"""A hung or failed cluster stack and its recovery; outages; a degraded cluster."""

from muster_common.messages.message import Message, Severity

_LOG = "`sudo journalctl -u muster-supervisor -u pacemaker -u corosync -n 50`"
_NEEDS_SUCCESSOR = (
    "run `muster status` on a healthy member, and remove what keeps the resources away: start that"
    " member, or end its standby, a ban, a failure or an unmanaged state. Recovery then continues"
)

# --- faults of the cluster stack ---

STACK_HUNG = Message(
    "stack-hung",
    "{stack} hangs on this node, so the state of the cluster is unknown here",
    "no response from {parts}",
    f"muster-supervisor recovers it after a minute; run {_LOG} to look for the cause",
)
STACK_FAILED = Message(
    "stack-failed",
    "{parts} has failed on this node",
    fix=f"muster-supervisor restarts it with increasing delays; run {_LOG} to find the cause",
)
PEER_HUNG = Message(
    "member-hung",
    "Pacemaker hangs on {member}",
    "it is still listed as online, but takes no part in a failover and may block one",
    "run `muster status` on {member}; muster-supervisor recovers it after a minute",
)
PEER_HELD = Message(
    "member-hung-without-successor",
    "{member} keeps serving with a hung Pacemaker, and muster does not restart it",
    "a restart may get it fenced, and no other node could take over",
    _NEEDS_SUCCESSOR,
)
SELF_FENCED = Message(
    "node-fenced-while-running",
    "this node is still running, although the cluster has or may have fenced it",
    "its resources may be active beside their successors, so it rejoins only after a reboot",
    f"muster-supervisor reboots it at once; if the node stays up, run {_LOG}",
)
VIEW_MISSING = Message(
    "cluster-view-missing",
    "the state of the cluster is unknown on this node",
    "Pacemaker or muster-watch.service is not running",
    "run `systemctl status pacemaker muster-watch`",
)
MEMBER_REPORTS = Message(
    "member-reports",
    'its musterd runs, and reports "{reason}"',
    fix="run `muster status` on {member}",
)
VIEW_OUTDATED = Message(
    "cluster-view-outdated",
    "this status may be out of date",
    "this node cannot confirm it with Pacemaker. It is overloaded, its root disk is stalled,"
    " Corosync has just crashed, or it is rejoining after a hang",
    "run `muster status` on another member, or `sudo crm_mon -1` here",
)
CIB_UNSAVED = Message(
    "cib-not-saved",
    "Pacemaker's configuration on this node's disk is out of date",
    "a write has failed, or /var/lib/pacemaker/cib/cib.xml is damaged or was edited",
    "free or repair the disk: muster then has the file saved again. If this warning stays,"
    " run `sudo muster reboot NODE` for this node, which moves its resources away first",
    Severity.WARNING,
)
SUPERVISOR_MISSING = Message(
    "supervisor-not-running",
    "a hang of Pacemaker on this node would go unnoticed",
    "muster-supervisor.service is not running",
    "run `sudo systemctl start muster-supervisor`",
    Severity.WARNING,
)

# --- why the supervisor waits ---

_HELD = "muster cannot recover this node automatically now"
_BY_HAND = "run `sudo systemctl reboot --force` here, which interrupts every service on this node"
HELD_UNMANAGED = Message(
    "recovery-unmanaged",
    _HELD,
    "muster has neither formed nor adopted the cluster on this node",
    f"run `sudo muster adopt` here once Pacemaker runs; to recover it yourself, {_BY_HAND}",
    Severity.WARNING,
)
HELD_MAINTENANCE = Message(
    "recovery-in-maintenance",
    _HELD,
    "the cluster or one of its nodes is in maintenance mode",
    "run `sudo muster maintenance off` on a healthy node when the maintenance is over",
    Severity.WARNING,
)
HELD_FENCING_OFF = Message(
    "recovery-without-fencing",
    _HELD,
    "stonith-enabled is false, so after a restart its resources could run twice",
    "run `sudo journalctl -u pacemaker -n 50` to look for the cause; if the hang lasts, run `sudo"
    " systemctl reboot --force` here, which interrupts every service on this node",
    Severity.WARNING,
)
HELD_OTHER_NODE = Message(
    "recovery-queued",
    _HELD,
    "Pacemaker is restarted on one node at a time, and another node goes first",
    "nothing to do: this node is restarted afterwards",
    Severity.WARNING,
)
HELD_QUORUM = Message(
    "recovery-needs-quorum",
    _HELD,
    "a restart of Pacemaker may get it fenced, and the cluster needs its vote for quorum",
    f"start the members that are offline; to accept an outage instead, {_BY_HAND}",
    Severity.WARNING,
)
HELD_NO_SUCCESSOR = Message(
    "recovery-without-successor",
    "this node keeps serving, and muster does not restart its hung cluster stack",
    "a restart may get it fenced, and no other node is known to be able to take over",
    f"{_NEEDS_SUCCESSOR}. To accept an outage instead, {_BY_HAND}",
)
HELD_FOR_PEER = Message(
    "recovery-endangers-peer",
    _HELD,
    "a restart may get {members} fenced, which hangs too and serves without a successor",
    "run `muster status` on {members}",
    Severity.WARNING,
)
HELD_SHARED_MEMORY = Message(
    "recovery-needs-shared-memory",
    "Pacemaker and Corosync cannot run on this node, and nothing monitors its resources",
    "they need shared memory, and /dev/shm is full",
    "free 64 MiB there; `sudo du -ah /dev/shm | sort -h` shows what uses it. muster then starts"
    " them again",
)
HELD_PEERS_DOWN = Message(
    "recovery-awaits-peers",
    "this node keeps its resources running, and does not restart Pacemaker yet",
    "other members may have the same fault, and without quorum Pacemaker would stop the resources",
    "run `muster status` on the other members; this node follows after a minute with quorum",
    Severity.WARNING,
)

# --- repairs ---

STACK_RESUMED = Message(
    "repair-stack-resumed",
    "{stack} on {node} was resumed with SIGCONT",
    "it was stopped by a signal, and {parts} did not respond for a minute",
    severity=Severity.OK,
)
FENCER_KILLED = Message(
    "repair-fencer-killed",
    "pacemaker-fenced on {node} was killed",
    "it hung, and every fence in the cluster may wait for its reply",
    severity=Severity.OK,
)
STACK_RESTARTED = Message(
    "repair-stack-restarted",
    "{stack} on {node} was killed and restarted",
    "{parts} did not respond for a minute",
    severity=Severity.OK,
)
STACK_STARTED = Message(
    "repair-stack-started",
    "the cluster services on {node} were restarted",
    "{parts} had failed",
    severity=Severity.OK,
)
COROSYNC_STARTED = Message(
    "repair-corosync-started",
    "Corosync on {node} was restarted, ahead of Pacemaker",
    "{parts} had failed",
    severity=Severity.OK,
)
SHARED_MEMORY_WAS_FULL = Message(
    "repair-cause-shared-memory", "{parts} had failed while /dev/shm was full", severity=Severity.OK
)
NODE_REBOOTED = Message(
    "repair-node-rebooted",
    "{node} was rebooted",
    "the cluster had or may have fenced it, and it was still running",
    severity=Severity.OK,
)
VIEW_RESTARTED = Message(
    "repair-view-restarted",
    "muster-watch on {node} was restarted",
    "it had stopped receiving cluster updates",
    severity=Severity.OK,
)
CIB_SAVE_REQUESTED = Message(
    "repair-cib-save-requested",
    "Pacemaker on {node} was told to save its configuration again",
    "the file on its disk was damaged or out of date",
    severity=Severity.OK,
)
RESOURCE_REFRESHED = Message(
    "repair-resource-refreshed",
    "{parts} was probed again",
    "its failure had expired during a long action, before Pacemaker could recover it",
    severity=Severity.OK,
)

# --- stuck fences ---

_CONFIRM = (
    "run `aws ec2 stop-instances --force --instance-ids {instance}` with your own credentials until"
    " it answers `stopped`, which loses unwritten data as every fence does, and only then `sudo pcs"
    " stonith confirm {member}`. If you confirm while the instance may run, two nodes can serve at"
    " once and corrupt data (docs/recovery.md)"
)
FENCE_AWAITS_EC2 = Message(
    "fence-awaits-ec2",
    "fencing of {member} is waiting for EC2 to report {instance} as stopped or terminated",
    "EC2 reports {state}, and nothing else proves that the node is off",
    f"if that lasts for minutes, its host or zone may have failed: contact AWS Support, {_CONFIRM}",
)
FENCE_FAILING = Message(
    "fence-failing",
    "fencing of {member} has failed, and its resources are blocked until it succeeds",
    "{reason}",
    f"remove the cause, which `muster doctor` may explain: the fence is retried. Or {_CONFIRM}",
)
FENCE_LASTS = Message(
    "fence-lasts",
    "the fence of {member} may need a confirmation",
    fix=f"If the fence lasts for minutes, {_CONFIRM}",
    severity=Severity.OK,
)
FENCE_ERROR_LOGGED = Message(
    "fence-error-logged", "the fence agent's error is in `journalctl -u pacemaker` on the members"
)
FENCE_PENDING = Message(
    "fence-pending",
    "{member} is online, but a fence of it is pending",
    fix="run `sudo pcs stonith history` to see which node requested it",
    severity=Severity.WARNING,
)

# --- the service ---

SERVICE_UNKNOWN = Message(
    "service-state-unknown",
    "the {service} on {node} is down, or its state is unknown",
    "Pacemaker last saw {resources} there, and no other node takes over before the fence",
    "follow the advice about {node}, and start nothing by hand: it may still run there",
)
ADDRESS_UNREACHABLE = Message(
    "address-unreachable",
    "{address} is unreachable, although Pacemaker runs it on {node}",
    "{seen_by} cannot reach it, but can reach that node at its own address",
    "check the firewall and `ip address` on {node}, or run `sudo muster move {address}`",
)
RESOURCE_BLOCKED = Message(
    "resource-blocked",
    "resource {resource} is blocked",
    "Pacemaker cannot stop it or does not know its state, and will not recover it",
    "run `sudo muster logs {resource}` for the cause, and make sure that the resource is stopped,"
    " or it may run twice; then run `sudo pcs resource cleanup {resource}`",
)
RESOURCE_DUPLICATE = Message(
    "resource-multiple-active",
    "resource {resource} runs on more than one node: {nodes}",
    fix=(
        "run `sudo crm_mon -1rf`; make sure that only Pacemaker starts it, and that it is not"
        " enabled in systemd"
    ),
)
UNMANAGED_DOWN = Message(
    "resource-unmanaged-down",
    "resource {resource} is not running, and Pacemaker will not start it",
    "it is unmanaged or in maintenance mode, and Pacemaker reports {state}",
    "run `sudo muster maintenance off` or `sudo pcs resource manage {resource}` to let it start",
)
OUTAGE_ENDED = Message(
    "outage-ended",
    "{address} and its service run on {node}, {seconds} s after the last answer from {source}",
    severity=Severity.OK,
)

# --- an incomplete cluster ---

MEMBERS_TOO_FEW = Message(
    "cluster-below-size",
    "the cluster has {count} members, and its size is {size}",
    fix=(
        "launch an instance with the cluster's tag; or, if the cluster is to stay smaller, set"
        " [cluster] size and run `sudo muster spec push`"
    ),
)
STRANGER_UNSETTLED = Message(
    "node-unknown-unsettled",
    "Pacemaker lists {node}, which is not a member, as {state}",
    fix=(
        "run `sudo crm_mon -1n`; if the node is permanently lost, run `sudo crm_node --remove"
        " {node} --force`, which deletes Pacemaker's record of it"
    ),
)
NEWCOMER_STUCK = Message(
    "instance-cannot-join",
    "{instance} has the cluster's tag, and has not joined",
    "{reason}",
    "run `muster status` on that instance; if it is not meant to join, remove its tag",
    Severity.WARNING,
)
NEWCOMERS_STUCK = Message(
    "instances-cannot-join",
    "{count} more instances have the cluster's tag, and have not joined",
    fix="run `muster status --all` to list them",
    severity=Severity.WARNING,
)

"""Refusals to take away a copy of a promotable resource's data that is still needed."""

from muster_common.messages.message import Message

BEFORE_TERMINATING = (
    "Terminate a member only if `sudo muster leave --check INSTANCE` on another member succeeds, or"
    " after a snapshot of its volumes"
)
"""The sentence that ends each fix which advises terminating or replacing a member."""

_OVERRIDE = "To go ahead regardless, run `sudo muster {command} --accept-data-loss`"

LAST_COPY = Message(
    "copy-last",
    "no current copy of {resource} could take over from {node}",
    "{copies}",
    "run `muster status` to see why no other replica is ready, and wait until one is. " + _OVERRIDE,
)
COPY_MAY_BE_LAST = Message(
    "copy-may-be-last",
    "{node} may have the newest data of {resource}, which is promoted nowhere",
    "{copies}",
    "bring back the node that was promoted last: start its instance, run `sudo pcs cluster start`"
    " there, or end its standby. Then wait until `muster status` shows a promoted instance. "
    + _OVERRIDE,
)
ONE_COPY_LEFT = Message(
    "copy-one-left",
    "without {node}, {resource} would have a single current copy until {replicas} has caught up",
    "{copies}",
    "wait until `muster status` shows {replicas} as ready, or remove that node first. " + _OVERRIDE,
)
COPY_NOT_CURRENT = Message(
    "copy-not-current",
    "promoting {resource} on {node} could lose data",
    "{copies}",
    "wait until `muster status` shows that replica as ready, or choose another node. To go ahead"
    " regardless, repeat the command with --accept-data-loss",
)
COPIES_UNKNOWN = Message(
    "copy-unknown",
    "cannot tell whether {resource} needs the data on {node}",
    "this node is not in a running cluster with quorum",
    "repeat the command on a member that has quorum. Without one, keep every instance, or take"
    " snapshots of its volumes",
)
REPLACEMENT_NEEDS_COPY = Message(
    "repair-copy-needed",
    "no spare replaces {member} ({instance}), which may have the newest data of {resource}",
    "{copies}",
    "muster keeps trying to start it. If EC2 lacks capacity, change its type with `aws ec2"
    " modify-instance-attribute --instance-id {instance} --instance-type TYPE`. If it can never"
    " start, take snapshots of its volumes; then terminate it, which deletes its root volume",
)
_RELEASE = "To start it without that data, run `sudo muster move {resource} --accept-data-loss`"
AWAITS_NODE = Message(
    "data-awaits-node",
    "{resource} waits for {node}, which has the only copy of its data",
    "on another node it would serve empty or old files",
    "bring {node} back into service, or repair {resource} there; it then starts by itself. "
    + _RELEASE,
)
HOLD_UNCONFIRMED = Message(
    "data-hold-unconfirmed",
    "Pacemaker neither starts nor stops {resource}, because its hold on {node} may be outdated",
    "the members have yet to confirm that hold after the cluster's start, or it had ended and has"
    " come back with an old configuration, so that {node} may have old files",
    "check that muster-supervisor runs on the members, and wait a minute. If this remains, run"
    " `sudo muster move {resource} NODE --accept-data-loss`, where NODE has the current files. If"
    " {resource} is running, leave NODE out; Pacemaker may then move it",
)
NODE_REMOVED = Message(
    "data-node-removed",
    "{resource} is kept stopped, because the only copy of its data was on the former member {node}",
    "on another node it would serve empty or old files",
    "recover its files from that node's volume (docs/reference/deleted-data.md) or from a backup,"
    " and put them on another node. Then run `sudo muster move {resource} NODE"
    " --accept-data-loss`. " + _RELEASE,
)

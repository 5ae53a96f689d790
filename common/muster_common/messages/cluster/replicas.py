"""Findings on the replicas of promotable resources."""

from muster_common.messages.message import Message, Severity

NO_REPLICA_READY = Message(
    "no-replica-ready",
    "no replica of {resource} could take over from {node}",
    "{replicas}",
    "keep {node} running, and bring a replica back: repair its replication, end its standby or"
    " start its node. Never force a promotion or delete a fencing constraint"
    " (docs/workloads.md#copies)",
)
REPLICA_BEHIND = Message(
    "replica-behind",
    "the replica of {resource} on {node} is behind",
    "{evidence}",
    "read the workload's log on {node}, and check that it replicates from the promoted instance;"
    " `sudo crm_mon -1AL` shows scores and bans",
    Severity.WARNING,
)
REPLICA_COPYING = Message(
    "replica-copying",
    "the replica of {resource} on {node} is still copying the data",
    "{evidence}",
    "wait for it with `muster wait --for healthy`; if it makes no progress, read"
    " `sudo muster logs --node {node} {resource}`",
    Severity.WARNING,
)
REPLICA_WAITING = Message(
    "replica-waiting",
    "{resource} on {node} cannot proceed",
    "{evidence}",
    "read the agent's messages in `sudo muster logs --node {node} {resource}`",
)
REPLICA_SETTLING = Message(
    "replica-settling",
    "the replica of {resource} on {node} is not confirmed yet",
    "it has just started, or the promoted instance has changed",
    "nothing to do: its agent has {seconds} s to report it as current",
    Severity.WARNING,
)

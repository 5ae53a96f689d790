"""Planned work that cannot proceed because Pacemaker would not move the resources."""

from muster_common.messages.message import Message

WORK_IN_MAINTENANCE_MODE = Message(
    "work-cluster-in-maintenance",
    "cannot {what} in maintenance mode",
    "Pacemaker would not move resources away from the node",
    "run `sudo muster maintenance off` first",
)
WORK_NODE_IN_MAINTENANCE = Message(
    "work-node-in-maintenance",
    "cannot {what} while {node} is in maintenance mode",
    "Pacemaker moves no resources to or from {node}",
    "run `sudo muster maintenance off {node}` first",
)
WORK_RESOURCE_UNMANAGED = Message(
    "work-resource-unmanaged",
    "cannot {what} while {resource} is unmanaged",
    "Pacemaker would leave it running on {node}",
    "run `sudo pcs resource manage {resource}` first, or `sudo pcs resource meta {resource}"
    " maintenance=` if it is in maintenance mode",
)
WORK_RESOURCE_BLOCKED = Message(
    "work-resource-blocked",
    "cannot {what} while {resource} is blocked",
    "it may still be running on {node}, and Pacemaker does not stop it",
    "make sure that it is stopped, or it may run twice; then run `sudo pcs resource cleanup"
    " {resource}`",
)
NODE_NOT_EMPTY = Message(
    "node-not-empty",
    "{node} still runs {resources}",
    "Pacemaker does not move resources that are unmanaged, blocked or in maintenance mode",
    "run `muster status`; musterd tries again once they can move",
)
LEFT_RUNNING = Message(
    "resources-left-running",
    "Pacemaker was stopped on {node}, and has left {resources} running there",
    "it does not stop unmanaged resources, and fences {node} if they become managed before it is"
    " back",
    "run `sudo pcs cluster start` on {node} before you end the maintenance",
)
WORK_WOULD_FENCE = Message(
    "work-would-fence",
    "ending the maintenance now would get {node} fenced",
    "Pacemaker was stopped there, and has left resources running",
    "run `sudo pcs cluster start` on {node} first; if that node cannot return, run"
    " `sudo pcs stonith fence {node}`",
)

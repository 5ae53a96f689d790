"""Problems with `[founding]`."""

from muster_common.messages.message import Message

PROOF_IN_MAINTENANCE = Message(
    "spec-proof-in-maintenance",
    '[founding] maintenance cannot be combined with [fencing] prove = "real"',
    "in maintenance mode Pacemaker does not recover a fenced node's resources",
    'set prove = "permissions", and run `sudo muster fence-test --all` after the maintenance',
)

# --- keys that a plan cannot carry out ---

LINKS_FIXED = Message(
    "plan-links-fixed",
    "`muster apply` cannot change [corosync] links from {live} to {wanted}",
    "each link needs a configured network interface on every node",
    "restore links = {live}; or run `sudo pcs cluster link add` or `delete` first, and apply again",
)
TRANSPORT_FIXED = Message(
    "plan-transport-fixed",
    "`muster apply` cannot change Corosync's transport from {live} to {wanted}",
    "pcs sets it only when it creates a cluster",
    'restore type = "{live}" in [corosync] transport, or create another cluster',
)
MAINTENANCE_FIXED = Message(
    "plan-maintenance-fixed",
    "[founding] maintenance has no effect on a running cluster",
    fix="remove it from the spec, and run `sudo muster maintenance on`",
)
STANDBY_FIXED = Message(
    "plan-standby-fixed",
    "standby in [[node]] has no effect on {node}, which is already a member",
    "it counts only when a node joins",
    "run `sudo muster standby {node}` first, or remove the key",
)
DISK_PROPERTY_FIXED = Message(
    "plan-disk-property-fixed",
    "`muster apply` cannot change the {key} of [[shared_disk]] {disk} from {old} to {new}",
    "its volume keeps the one that it was created with",
    'restore {key} = "{old}", or copy the data to another [[shared_disk]]',
)

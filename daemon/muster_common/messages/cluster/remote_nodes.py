"""Nodes of Pacemaker Remote: they run resources, and have no vote."""

from muster_common.messages.message import Message, Severity

# --- what the spec must not say ---------------------------------------------------------------

REMOTES_BEFORE_FOUNDERS = Message(
    "spec-remote-before-founders",
    "[remote] members = {members} is less than [cluster] size = {size}",
    "every founder is a member",
    "set members to {size} or more",
)
REMOTES_NOT_MAPPED = Message(
    "spec-remote-not-mapped",
    "[remote] needs the fence agent {agent}, with the map that muster writes",
    "the map says which instance each remote node is",
    'set agent = "{agent}" in [fencing] and take {option} out of its options, or remove [remote]',
)
REMOTES_WITHOUT_DISKS = Message(
    "spec-remote-without-disks",
    "[remote] cannot go together with a [[shared_disk]]",
    "remote nodes have no Corosync, which the locks of a shared disk need",
    "remove one of the two tables",
)

# --- who joins as one -------------------------------------------------------------------------

REMOTES_FULL = Message(
    "add-remote-full",
    "{node} ({instance}) cannot join: the cluster has its {members} members and {most} remote"
    " nodes",
    fix="terminate it, or set a greater max in [remote] (docs/operations.md, Remote nodes)",
)
REMOTE_NAME_UNUSABLE = Message(
    "add-remote-name-unusable",
    "{node} ({instance}) cannot join as a remote node under this name",
    "Pacemaker's resource for it has the same name, which must begin with a letter",
    "type `hostnamectl set-hostname NAME` there",
)
ASKS_TO_SERVE = Message(
    "add-remote-asked", "{node} asks to join, as a remote node", severity=Severity.OK
)
REMOTE_AWAITED = Message(
    "wait-remote-connection",
    "waiting for the cluster to connect to this remote node",
    severity=Severity.OK,
)

REMOTE_TOKEN_OUTDATED = Message(
    "step-trust-remote",
    "pcsd on this remote node does not have the token that only root knows yet",
    severity=Severity.OK,
)

REMOTE_UNCONNECTED = Message(
    "remote-unconnected",
    "no member is connected to this remote node",
    "it runs no resources until one is",
    "type `muster status` on a member; the members must reach TCP port 3121 here",
)

# --- what the root helper refuses, or finds ---------------------------------------------------

REMOTE_IN_USE = Message(
    "remove-remote-in-use",
    "{node} is still a remote node of the cluster",
    fix="type `muster leave {node}` if it is to go",
)
NODE_OF_OTHER_KIND = Message(
    "node-of-other-kind",
    "{verb} is refused for {node}, which is a {kind}",
    "members and remote nodes are added and removed by different verbs",
    "to change its role, type `muster leave {node}`, then `muster join` on it",
)
NODE_NAME_IS_ID = Message(
    "add-node-name-is-id",
    "{node} cannot join under this name",
    "a resource or a guest node of the cluster has the same name",
    "type `hostnamectl set-hostname NAME` there",
)
REMOTE_NOT_WANTED = Message(
    "add-remote-not-wanted",
    "{node} cannot be added as a remote node",
    "the cluster has {members} members and {remotes} remote nodes, and root's spec allows remote"
    " nodes beyond {least} members, {most} at most",
    "wait: musterd reads the node again",
)
REMOTE_SILENT = Message(
    "add-remote-silent",
    "pcs cannot reach {node}, which is to become a remote node",
    fix="let the members reach its TCP port 2224; musterd tries again",
)
REMOTE_NOT_CONNECTED = Message(
    "add-remote-not-connected",
    "the cluster does not reach Pacemaker Remote on {node}",
    fix="let the members reach TCP port 3121 there (security group, firewall); Pacemaker tries"
    " again by itself",
)

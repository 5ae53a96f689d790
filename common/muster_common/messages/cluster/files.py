"""Messages about a node's cluster files, and about a CIB that differs from the spec."""

from muster_common.messages.message import Message

_OTHER_CLUSTER = (
    "to let muster manage that cluster, run `sudo muster adopt --dry-run`; to keep muster from"
    " touching it, remove the instance's tag; to destroy it, run `sudo pcs cluster destroy` on this"
    " node, which stops the cluster here and deletes its configuration, then `sudo muster join`"
)

NODE_NOT_LISTED = Message(
    "cluster-node-not-listed",
    "cluster {cluster} has no member named {node}",
    "its members are {members}",
    "if the host name has changed, change it back: `sudo hostnamectl set-hostname NAME`",
)
ADDRESS_NOT_HERE = Message(
    "cluster-address-not-here",
    "cluster {cluster} lists {node} at {address}, which this node does not have",
    "another instance has the same host name",
    "compare `ip address` with `muster status`; each member needs a unique host name",
)
CLUSTER_DIFFERS = Message(
    "cluster-files-of-another",
    "corosync.conf on this node does not belong to cluster {cluster} ({uuid})",
    "found: {found}",
    _OTHER_CLUSTER,
)
MEMBERS_DIFFER = Message(
    "cluster-members-differ",
    "corosync.conf on this node lists different members for cluster {cluster}",
    "{difference}",
    "wait until musterd has surveyed the node again; `muster status` lists the members",
)
CLUSTER_RENAMED = Message(
    "cluster-renamed",
    "this node's cluster is {found}, not {cluster}",
    "according to cluster_name in {path}",
    "restore the old name in the spec, or run `sudo pcs cluster rename {cluster}`. If your pcs"
    " lacks that command, as on RHEL 8, undo the change of cluster_name on every node",
)
COROSYNC_CONF_FOREIGN = Message(
    "corosync-conf-foreign",
    "this node already has a corosync.conf that muster did not create",
    "{found}",
    _OTHER_CLUSTER,
)
COROSYNC_CONF_GONE = Message(
    "corosync-conf-gone",
    "a cluster runs on this node, but it has no corosync.conf",
    "corosync or pacemaker is active",
    _OTHER_CLUSTER,
)
COROSYNC_CONF_BROKEN = Message(
    "corosync-conf-broken",
    "corosync.conf on this node is invalid",
    "{why}",
    "run `sudo pcs cluster sync` on another member",
)
COROSYNC_CONF_NOT_WRITTEN = Message(
    "corosync-conf-not-written",
    "pcs did not write corosync.conf",
    fix="run `muster config` to see the values passed to pcs",
)
COROSYNC_CONF_UNEXPECTED = Message(
    "corosync-conf-unexpected",
    "the corosync.conf that pcs wrote differs from the requested one",
    "{why}",
    "nothing was changed; compare `pcs --version` with the other nodes",
)
VERB_NOT_FOR_NODE = Message(
    "helper-verb-not-for-node",
    "the root helper refuses {verb} on {node}, which is a {state} node",
    "each verb runs only in the node states listed for it (docs/security.md, Node states)",
    "if you ran a command, run it on a member. Otherwise check `sudo journalctl -u musterd`:"
    " musterd does not normally send this request",
)
NODE_IS_REMOTE = Message(
    "node-is-remote",
    "this node is or was a remote node of a cluster",
    "it accepts no other key or token while Pacemaker Remote is enabled or running, or"
    " afterwards until root requests it",
    "run `sudo muster leave {node}` on a member, or if no cluster uses this node `sudo systemctl"
    " disable --now pacemaker_remote` here; then `sudo muster join` here",
)
CIB_FOREIGN = Message(
    "cib-foreign",
    "this node has the Pacemaker configuration of another cluster",
    "its CIB, or a backup of it, is neither empty nor from muster",
    _OTHER_CLUSTER,
)
CIB_INVALID = Message(
    "cib-invalid",
    "Pacemaker's configuration cannot be read",
    "{why}",
    "run `sudo crm_verify --live-check -V` on this node",
)
STUB_NOT_CLEARED = Message(
    "cluster-stub-not-cleared",
    "the distribution's one-node cluster is still on this node",
    "musterd has not finished preparing the node",
    "wait: musterd removes it first; `muster status` reports it if that fails",
)
STUB_CONFIGURED = Message(
    "cluster-stub-configured",
    "the distribution's one-node cluster (named debian) has a configuration",
    "its CIB, or a backup of it, has resources, constraints or other nodes",
    "save it with `sudo pcs config backup FILE`; then run `sudo pcs cluster destroy` on this node,"
    " which stops the cluster here and deletes its configuration, and `sudo muster join`",
)
AUTHKEY_BROKEN = Message(
    "cluster-authkey-broken",
    "an authkey of this node is missing or too short",
    "{corosync_key} and {pacemaker_key} must both be complete",
    "wait: musterd writes them again before it starts the cluster",
)
AUTHKEY_LOST = Message(
    "cluster-authkey-lost",
    "this node's cluster has run, but its authkeys are incomplete",
    "{corosync_key} or {pacemaker_key} is missing or too short",
    "run `sudo pcs cluster authkey corosync` on another member",
)
SPEC_OF_ANOTHER_CLUSTER = Message(
    "spec-of-another-cluster",
    "the spec names cluster {wanted}, but this node belongs to {cluster}",
    "{path}, the user data or the instance's tag {tag} has changed",
    "restore the name {cluster}; a different cluster needs new instances",
)
SPEC_CHANGED = Message(
    "spec-changed",
    "the spec on disk differs from the one that musterd has loaded",
    "{path} or the user data has changed since musterd read it",
    "run `sudo muster join`, then compare `muster config` on all nodes",
)
SPEC_DIFFERS = Message(
    "spec-differs-from-cluster",
    "the spec on this node does not describe cluster {cluster}",
    "{path} or the user data has name {wanted} and token {wanted_ms} ms; the cluster was founded"
    " with name {cluster} and token {token_ms} ms",
    "restore the old values in {path}, then run `sudo muster join`",
)
SPEC_UNUSABLE = Message(
    "spec-unusable", "{what}", "the spec requires it", "{fix}; then run `sudo muster join`"
)

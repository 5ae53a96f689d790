"""Messages of `muster check`, and of the validation that precedes an election."""

from muster_common.messages.message import Message, Severity

# --- files ------------------------------------------------------------------------------------

CHECK_UNREADABLE = Message(
    "check-file-unreadable", "cannot read the file", "{why}", "check its path and permissions"
)
CHECK_NO_SPEC = Message(
    "check-no-spec",
    "the file contains no spec",
    "it is neither a muster.toml nor user data with a `muster:` mapping, a muster.toml or"
    " `muster join` options",
    "add a spec (docs/user-data.md). If instance tags alone describe the cluster, pass --cluster",
)
CHECK_NAME_FROM_TAG = Message(
    "check-name-from-tag",
    "the spec has no cluster name",
    "the nodes wait unless they have the tag muster:cluster",
    "set name in [cluster], or pass the tag's value with --cluster",
    Severity.WARNING,
)
CHECK_OTHER_CLUSTER = Message(
    "check-other-cluster",
    "the spec names cluster {name}, but the instances are tagged for {tagged}",
    "the nodes would look for peers of {name}, and find none or another cluster's",
    "use the same name in both places, or remove it from the spec",
)
CHECK_USER_DATA_LIMIT = Message(
    "check-user-data-limit",
    "the user data is too large",
    "EC2 accepts {limit} bytes",
    "compress it with gzip, or move common files into the image",
)
CHECK_JOIN_OPTIONS = Message(
    "check-join-options",
    "`muster join` would fail",
    "{why}",
    "correct the command; `muster join --help` lists its options",
)
CHECK_SPEC_UNREADABLE = Message(
    "check-spec-unreadable",
    "musterd could not read /etc/muster/muster.toml",
    "it runs as user musterd, and the file would have owner {owner} and mode {mode}",
    'give it owner root:musterd and mode 0640; in write_files, `permissions: "0640"`',
)
CHECK_SPEC_ELSEWHERE = Message(
    "check-spec-elsewhere",
    "musterd does not read {path}",
    "the nodes would form a cluster without it",
    "write the spec to /etc/muster/muster.toml",
    Severity.WARNING,
)
CHECK_BUILD_IMPOSSIBLE = Message(
    "check-build-impossible",
    "cannot build the CIB on this machine",
    "{why}",
    "run the check where pcs, Pacemaker and the spec's agents are installed, or omit --build",
)

# --- legal but dangerous ----------------------------------------------------------------------

RISK_FENCING_UNPROVEN = Message(
    "risk-fencing-unproven",
    "fencing is never proven",
    "a missing permission shows only when a node fails, and then blocks the failover",
    'remove prove = "none" from [fencing]',
    Severity.WARNING,
)
RISK_SLOW_FENCE = Message(
    "risk-slow-fence",
    "a fence waits for the operating system to shut down",
    "with a hung kernel EC2 takes about four minutes, and so does the failover",
    "remove skip_os_shutdown from [fencing.options], unless the instances are Xen types",
    Severity.WARNING,
)
RISK_NETWORK_FENCE = Message(
    "risk-network-fence",
    "{agent} can complete a fence on its own",
    "established connections and disks outlive it, so the node can keep serving and writing",
    "put it in a [[fencing.level]] together with a device that stops the instance",
    Severity.WARNING,
)
RISK_WITHOUT_FENCE = Message(
    "risk-without-fence",
    "{setting} lets resources start before a lost node is fenced",
    "they can then run on two nodes at once",
    "remove it, unless running twice is harmless",
    Severity.WARNING,
)
RISK_WITHOUT_QUORUM = Message(
    "risk-without-quorum",
    "{setting} lets a minority of the nodes run resources",
    "after a network partition, or a boot during one, it can fence the nodes that are serving",
    "{fix}",
    Severity.WARNING,
)
RISK_DATA_LOSS = Message(
    "risk-data-loss",
    "accept_data_loss lets a replica that is behind be promoted automatically",
    "committed writes can be lost after the loss of a majority",
    "remove it from [replace], unless availability matters more than the data",
    Severity.WARNING,
)
RISK_SHORT_TOKEN = Message(
    "risk-short-token",
    "token_ms = {token_ms} is below the default of {default}",
    "a busy or briefly paused node is then fenced",
    "remove token_ms from [corosync], or raise it",
    Severity.WARNING,
)
RISK_CLEAR_TEXT = Message(
    "risk-clear-text",
    "Corosync's traffic is not protected with {setting}",
    "anyone who reaches UDP port 5405 can read it or disrupt the cluster",
    "remove it from [corosync]",
    Severity.WARNING,
)
RISK_TOKEN_IN_USER_DATA = Message(
    "risk-token-in-user-data",
    "the cluster token is in the user data",
    "anyone who may describe the instance, and every local user, can read it and join",
    'use source = "secretsmanager" in [secret]',
    Severity.WARNING,
)
RISK_UNROUTED_ADDRESS = Message(
    "risk-unrouted-address",
    "[[resource]] {resource} adds an address that nothing assigns in EC2",
    "Pacemaker reports it as started, but the VPC does not deliver its packets",
    "use an [[address]] instead",
    Severity.WARNING,
)

# --- valid, but unable to serve ----------------------------------------------------------------

SERVING_WITHOUT_ADDRESS = Message(
    "serving-without-address",
    "nothing keeps {resource} on the node that has an [[address]]",
    "Pacemaker spreads unrelated resources over the nodes, so clients would not reach it",
    "{fix}",
    Severity.WARNING,
)
SERVING_OTHER_PORT = Message(
    "serving-other-port",
    "no balancer address leads to port {port}, on which {resource} listens",
    "`port` of a balancer address is the service's port on the node",
    "give the [[address]] and the resource the same `port`",
    Severity.WARNING,
)
SERVING_WITHOUT_ROLE = Message(
    "serving-without-role",
    "{resource} is colocated with the promotable clone {clone}, but with no role of it",
    "any instance satisfies the colocation, so {resource} can run beside a replica",
    'set {setting} = "Promoted"',
    Severity.WARNING,
)
SERVING_ADDRESS_STOPS_EARLY = Message(
    "serving-address-stops-early",
    "the address stops before {clone} is demoted",
    "standbys that replicate through it miss the last changes, and a switchover fails",
    "use a colocation and two orders with symmetrical = false, as in the example postgresql.toml",
    Severity.WARNING,
)
SERVING_LOCAL_DATA = Message(
    "serving-local-data",
    "{resource} has neither shared nor replicated data",
    "after a failover it starts with the other node's files, which are empty or old",
    'add data = {{ directory = "{directory}", on = "NAME" }} to it, with a [[shared_disk]] or'
    " [[efs]] of that name; or data = false if it is only a cache (docs/workloads.md)",
    Severity.WARNING,
)
SERVING_CHECK_THROUGH_BALANCER = Message(
    "serving-check-through-balancer",
    "the health check of {resource} asks {host}, not its own node",
    "the balancer reaches a node only after the check has passed there, so through the balancer"
    " the service never starts",
    "write localhost in place of {host}. For a virtual host, use curl -f with --resolve",
    Severity.WARNING,
)
SERVING_CHECK_THROUGH_NAME = Message(
    "serving-check-through-name",
    "the health check of {resource} asks {host}, not its own node",
    "the name points to a node only after the service has started there, and the start waits for"
    " this check",
    "write localhost in place of {host}. For a virtual host, use curl -f with --resolve",
    Severity.WARNING,
)

# --- on a founder -----------------------------------------------------------------------------

VALIDATION_AWAITED = Message(
    "wait-validation", "waiting for pcs to validate the spec", severity=Severity.OK
)

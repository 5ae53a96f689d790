"""What can go wrong between nodes, and what callers of musterd's APIs can be told."""

from muster_common.messages.message import Message, Severity

# --- calls to peers ---------------------------------------------------------------------------

PORT_NOT_OPENED = Message(
    "peer-port-not-opened",
    "cannot listen on TCP {port}",
    "{why}",
    "type `ss -ltnp 'sport = :{port}'` to see which program has the port",
)
TOKEN_UNKNOWN = Message(
    "peer-token-unknown",
    "peers cannot be called yet",
    "the cluster token is not known",
    "type `muster status`: it says what the token waits for",
)
CERTIFICATE_NOT_MADE = Message(
    "peer-certificate-not-made",
    "this node's certificate cannot be made",
    "{why}",
    "type `systemctl status musterd`, and see whether memory or processes ran out",
)
CERTIFICATE_NOT_LOADED = Message(
    "peer-certificate-not-loaded",
    "the new certificate cannot be used",
    "{why}",
    "nothing to do: musterd tries again within minutes; `journalctl -u musterd` has more",
)
PEER_UNREACHABLE = Message(
    "peer-unreachable",
    "{peer} ({address}) cannot be reached",
    "{why}",
    "let the cluster's security group accept TCP 7224 from its own members, and type `systemctl"
    " status musterd` on that node",
)
PEER_REFUSED = Message(
    "peer-refused",
    "{peer} refused the request",
    "{why}",
    "type `muster status` on that node: it says how it sees this one",
)
PEER_NOT_PROVEN = Message(
    "peer-not-proven",
    "the host at {address} cannot prove that it is {peer} of this cluster",
    "{why}",
    "compare on both nodes the cluster's name and [secret] (`muster config`) and the clock"
    " (`chronyc tracking`). musterd needs 10 s to notice that another instance has the address",
)
PEER_OF_OTHER_VERSION = Message(
    "peer-of-other-version",
    "{peer} does not speak this node's protocol",
    "{why}",
    "type `muster --version` on both nodes and install the same version",
)

PEER_ADDRESS_DIFFERS = Message(
    "peer-address-differs",
    "{peer} gives another address than EC2",
    "EC2 lists {address}, and its hello says {given}",
    "type `muster status` there: it shows the address that its metadata names",
)

# --- calls from peers -------------------------------------------------------------------------

CALLER_CERTIFICATE_WRONG = Message(
    "peer-caller-certificate-wrong",
    "a peer's certificate does not name one node of this cluster",
    "it has {count} names; there must be the instance id and its URI, nothing else",
)
CALLER_HAS_OWN_ID = Message("peer-caller-has-own-id", "{address} claims to be this very node")
CALLER_NOT_MEMBER = Message(
    "peer-caller-not-member",
    "{peer} is not a member here",
    "EC2 does not list it with this cluster's tag in this VPC, or it is terminated",
    "compare its tags with another member's; a new instance is known within 10 s",
)
CALLER_AT_FOREIGN_ADDRESS = Message(
    "peer-caller-at-foreign-address",
    "{peer} calls from a foreign address",
    "EC2 does not list {address} among its private addresses",
    "let peers reach each other without address translation",
)
REQUEST_CONTRADICTS_CALLER = Message(
    "peer-request-contradicts-caller",
    "{peer} sent a request that names another {part}",
    fix="type `muster --version` on both nodes: no release of muster sends this",
)
REQUEST_MALFORMED = Message(
    "peer-request-malformed",
    "the request is not muster-peer/1",
    "{why}",
    "type `muster --version` on both nodes and install the same version",
)
ALREADY_FORMED = Message(
    "peer-already-formed",
    "founding is over here",
    "this node's cluster is formed; a hello tells its uuid",
)
HANDSHAKE_FAILED = Message(
    "peer-handshake-failed", "a TLS handshake with {address} failed", "{why}"
)
HANDSHAKE_UNFINISHED = Message(
    "peer-handshake-unfinished",
    "{address} did not finish a TLS handshake",
    "it was silent for too long, or it left: perhaps it does not accept our certificate",
)
TOO_MANY_CONNECTIONS = Message(
    "peer-too-many-connections",
    "{address} opens too many connections",
    "it gets no more until others of it end",
)

# --- requests on the control sockets ----------------------------------------------------------

HTTP_REFUSED = Message(
    "api-http-refused", "{reason}", "{request}", "GET /v1/openapi.json lists all requests"
)
QUERY_INVALID = Message("api-query-invalid", "the query is not valid", "{why}", "{fix}")
BODY_NOT_EMPTY = Message(
    "api-body-not-empty",
    "{request} takes no values in its body",
    "its path and its query say everything",
    "GET /v1/openapi.json describes the query of each request",
)
TOO_MANY_FOLLOWERS = Message(
    "api-too-many-followers",
    "too many clients follow the events already",
    "{count} streams are open on this socket",
    "end one of them (`muster events --follow`, `muster status --watch`)",
)
NOT_ROOT = Message(
    "api-not-root", "only root may ask for this", "uid {uid} is not root", "run it with sudo"
)

# --- what preflight finds on the way between two nodes ----------------------------------------

_SECURITY_GROUP = (
    "let the cluster's security group in on {target}: `aws ec2 authorize-security-group-ingress"
    " --group-id SG --protocol {protocol} --port {port} --source-group SG`; then check network ACLs"
    " and the node's own firewall"
)
_ONE_GROUP = (
    "put every node into one security group that accepts TCP 2224 and 7224 and UDP 5404 to 5412"
    " from its own members, and lets everything out"
)

PORT_OPEN = Message(
    "peer-port-open", "{source} reaches {protocol} {port} of {target}", severity=Severity.OK
)
PORT_BLOCKED = Message(
    "peer-port-blocked",
    "{protocol} {port} from {source} to {target} is blocked",
    fix=_SECURITY_GROUP,
)
PORT_NOT_SERVED = Message(
    "peer-port-not-served",
    "{service} does not listen on TCP {port} of {target}",
    fix="type `systemctl enable --now {service}` on {target}",
)
PORTS_NOT_TRIED = Message(
    "peer-ports-not-tried",
    "the ports of {target} could not be tried from {source}",
    "{why}",
    "type `muster status` on {source}",
    Severity.UNPROVEN,
)
UDP_NOT_TRIED = Message(
    "peer-udp-not-tried",
    "UDP {port} from {source} to {target} could not be tried",
    "musterd of {peer} does not answer",
    "make TCP 7224 of {peer} answer first",
    Severity.UNPROVEN,
)
UDP_PORT_HELD = Message(
    "peer-udp-port-held",
    "UDP {port} from {source} to {target} could not be tried",
    "Corosync has the port, and {peer} is not online",
    "type `corosync-cfgtool -s`",
    Severity.UNPROVEN,
)
GROUP_BLOCKS_IN = Message(
    "peer-group-blocks-in",
    "no security group lets in {protocol} {port} from {pairs}",
    fix=_ONE_GROUP,
)
GROUP_BLOCKS_OUT = Message(
    "peer-group-blocks-out",
    "no security group lets out {protocol} {port} from {pairs}",
    fix=_ONE_GROUP,
)
GROUPS_OPEN = Message(
    "peer-groups-open",
    "the security groups let the cluster's ports in and out everywhere",
    severity=Severity.OK,
)
CLOCK_AGREES = Message(
    "peer-clock-agrees", "the clock of {peer} agrees within {seconds} s", severity=Severity.OK
)
CLOCK_DIFFERS = Message(
    "peer-clock-differs",
    "the clock of {peer} is {seconds} s {direction} this node's",
    "the logs of two such nodes cannot be compared, and AWS refuses requests that are 5 minutes"
    " off",
    "let both follow 169.254.169.123: `chronyc sources` shows the sources, `chronyc makestep` sets"
    " the clock",
    Severity.WARNING,
)
VERSIONS_EQUAL = Message(
    "peer-versions-equal", "{count} nodes have the same versions", severity=Severity.OK
)
VERSIONS_DIFFER = Message(
    "peer-versions-differ",
    "{program} is not the same on every node",
    "{versions}",
    "install the same version of {program} on every node, best by one image",
)
VERSIONS_UNKNOWN = Message(
    "peer-versions-unknown",
    "no peer has reported its versions of Corosync, Pacemaker and pcs yet",
    fix="type `muster status` on the other nodes, then `muster doctor` here again",
    severity=Severity.UNPROVEN,
)
STATUS_SHORTENED = Message(
    "peer-status-shortened",
    "this status lists at most {count} resources and problems",
    "the complete one exceeds the size of a message between nodes",
    "type `muster status` on {node}",
    severity=Severity.WARNING,
)

"""What a cluster lacks to survive the loss of a zone, and what is not known about that."""

from muster_common.messages.message import Message, Severity

_MISSING, _UNKNOWN = Severity.WARNING, Severity.UNPROVEN

ZONES_UNKNOWN = Message(
    "zone-loss-zones-unknown",
    "the zones of the nodes are unknown",
    fix="run `muster check` with --zones, or `muster doctor` on a running member",
    severity=_UNKNOWN,
)
ONE_ZONE = Message(
    "zone-loss-one-zone",
    "all nodes are in one zone",
    fix="spread the nodes over three zones",
    severity=_MISSING,
)
VOTES_TOO_FEW = Message(
    "zone-loss-votes",
    "without {zone}, {left} of {members} members are online, which is no quorum",
    fix="keep all members online, and fewer than half of them in each zone",
    severity=_MISSING,
)
VOTES_UNDECIDED = Message(
    "zone-loss-votes-unknown",
    "without {zone}, quorum depends on {decider}",
    fix="make sure that it is in another zone",
    severity=_UNKNOWN,
)
NO_COPY = Message(
    "zone-loss-copies",
    "no copy of {resource} outside {zone} could take over",
    fix="see its replicas in `muster status`, and bring one in another zone up to date",
    severity=_MISSING,
)
ZONE_COPIES_UNKNOWN = Message(
    "zone-loss-copies-unknown",
    "it is unknown whether a copy of {resource} in another zone could take over",
    fix="see its replicas in `muster status`",
    severity=_UNKNOWN,
)
SHARED_DISK = Message(
    "zone-loss-shared-disk",
    "a shared disk exists in one zone only",
    fix="replicate the data instead, or put plain files on an [[efs]]",
    severity=_MISSING,
)
STORAGE_UNKNOWN = Message(
    "zone-loss-storage-unknown",
    "muster cannot tell where the file system of {resource} is stored",
    fix="make sure that it spans zones, as Regional EFS does",
    severity=_UNKNOWN,
)
EFS_ZONES_UNKNOWN = Message(
    "zone-loss-efs-unknown",
    "muster cannot tell whether {file_system} spans zones",
    fix="make sure that it is Regional, not One Zone, and has a mount target in each node's zone",
    severity=_UNKNOWN,
)
LOCAL_FILES_STAY = Message(
    "zone-loss-local-files",
    "the local files of {resources} do not move to the next node",
    fix="if the service needs what it has written, put its data on an [[efs]]; otherwise set"
    " data = false",
    severity=_UNKNOWN,
)
NO_HOST = Message(
    "zone-loss-placement",
    "no node outside {zone} may run {resources}",
    fix="end the standby or remove the bans that `muster status` shows",
    severity=_MISSING,
)
HOSTS_UNKNOWN = Message(
    "zone-loss-placement-unknown",
    "the spec limits the nodes on which resources may run",
    fix="run `muster doctor` on a member",
    severity=_UNKNOWN,
)
API_IN_ZONE = Message(
    "zone-loss-api",
    "{nodes} would lose AWS's APIs with {zone}",
    "the path leads through {via}",
    "give each zone its own NAT gateway and route table, or its own interface of the endpoint",
    _MISSING,
)
API_UNKNOWN = Message(
    "zone-loss-api-unknown",
    "it is unknown whether the other nodes keep their path to AWS's APIs",
    "{why}",
    "make sure that no NAT gateway, endpoint or proxy in one zone serves the others",
    _UNKNOWN,
)
ADDRESS_STAYS = Message(
    "zone-loss-address",
    "{address} cannot leave its subnet",
    fix='use an [[address]] with kind = "balancer"',
    severity=_MISSING,
)
ELASTIC_IP_STAYS = Message(
    "zone-loss-elastic-ip",
    "EC2 may not release the Elastic IP of {address} from a lost zone",
    fix='use an [[address]] with kind = "balancer"',
    severity=_MISSING,
)
ADDRESS_NEEDS_API = Message(
    "zone-loss-address-needs-api",
    "{address} moves only if the API of {service} works during the outage",
    fix='use an [[address]] with kind = "balancer"',
    severity=_UNKNOWN,
)
BALANCER_IN_DOUBT = Message(
    "zone-loss-balancer-unknown",
    "the load balancer is not known to serve from every zone",
    fix="see the check `balancer`",
    severity=_UNKNOWN,
)
NO_FALLBACK = Message(
    "zone-loss-fallback",
    "a fence waits until EC2 has stopped the instance, which a lost zone may not do",
    severity=_MISSING,
)
UNARMED = Message(
    "zone-loss-unarmed",
    "the watchdog is not armed on {nodes}",
    fix="see `muster status` there",
    severity=_MISSING,
)
FENCE_UNKNOWN = Message(
    "zone-loss-fence-unknown",
    "muster cannot tell whether {agents} can fence a node in a lost zone",
    severity=_UNKNOWN,
)
FALLBACK_DEFEATED = Message(
    "zone-loss-not-survived",
    "despite the fallback, the cluster does not survive the loss of {zones}",
    "{why}",
    "{fix}",
    Severity.WARNING,
)

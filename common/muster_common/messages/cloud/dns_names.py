"""Messages about `[[address]]` with `kind = "dns"`: hosted zones, records and resolution."""

from muster_common.messages.message import Message, Severity

HOSTED_ZONE_UNKNOWN = Message(
    "dns-hosted-zone-unknown",
    "this account has no hosted zone {zone}",
    "{why}",
    "run `aws route53 list-hosted-zones`, and correct hosted_zone of the [[address]] in"
    " /etc/muster/muster.toml on every node",
)
NAME_OUTSIDE_ZONE = Message(
    "dns-name-outside-zone",
    "{name} cannot be in hosted zone {zone}, whose names end in {domain}",
    fix="correct name or hosted_zone of the [[address]] in /etc/muster/muster.toml on every node",
)
NAME_OCCUPIED = Message(
    "dns-name-occupied",
    "{name} has a record that the cluster cannot move",
    "it is {kind}, and the cluster needs a plain A record",
    "run `aws route53 list-resource-record-sets --hosted-zone-id {zone}`, and delete that record"
    " if nobody needs it; or choose another name",
)
RECORD_CREATED = Message(
    "step-dns-record", "creating the record of {name} in Route 53", severity=Severity.OK
)
RECORD_AWAITED = Message(
    "wait-dns-record", "waiting for the record of {name} in Route 53", severity=Severity.OK
)
NAME_VIEWS_DIFFER = Message(
    "dns-views-differ",
    "Pacemaker, Route 53 and the resolver disagree about where {name} leads",
    "{views}",
    "if only the resolver is wrong, run `aws route53 get-hosted-zone --id {zone}`: a private"
    " zone must list this VPC",
)
NAME_SETTLES = Message(
    "dns-name-settles",
    "{name} has just moved to {node}",
    "{views}",
    "nothing to do: Route 53 and the resolver are asked again within a minute",
    severity=Severity.WARNING,
)
NAME_CHANGES_UNPROVEN = Message(
    "dns-changes-unproven",
    "route53:ChangeResourceRecordSets cannot be tried before {name} has a record",
    fix="nothing to do if the role has muster's policy (packaging/aws/dns-policy.json)",
    severity=Severity.UNPROVEN,
)

"""Problems with `[[address]]`."""

from muster_common.messages.message import Message

ADDRESS_IN_SEVERAL_SUBNETS = Message(
    "spec-address-in-several-subnets",
    "[[address]] {address} can only be in one subnet, and the nodes are in several",
    "{places}",
    'use kind = "overlay" with route_tables, or launch all nodes in one subnet',
)
ADDRESS_IN_USE = Message(
    "spec-address-in-use",
    "[[address]] {address} is already in use by {holder}",
    fix="choose a free address of the subnet in /etc/muster/muster.toml on every node, or free"
    " this one: `aws ec2 describe-network-interfaces --filters"
    " Name=addresses.private-ip-address,Values={address}` shows its interface",
)
ELASTIC_IP_IN_USE = Message(
    "spec-elastic-ip-in-use",
    "Elastic IP {elastic_ip} is associated with {holder}, which is not a founder",
    fix=(
        "choose another, or free it, which cuts {holder} off from its clients: `aws ec2"
        " disassociate-address --association-id ID`, with the AssociationId that `aws ec2"
        " describe-addresses --public-ips {elastic_ip}` prints"
    ),
)
SOURCE_DEST_CHECK_ON = Message(
    "spec-source-dest-check-on",
    "EC2 drops traffic sent to {instance} for [[address]] {address}",
    "its source/destination check is on",
    "run `aws ec2 modify-network-interface-attribute --network-interface-id {interface}"
    " --no-source-dest-check`; musterd rechecks automatically",
)
ROUTE_MISSING = Message(
    "spec-route-missing",
    "[[address]] {address} has no route of its own in every route table",
    "{targets}",
    "run `aws ec2 create-route --route-table-id RTB --destination-cidr-block {address}/32"
    " --network-interface-id {interface}`: the agent replaces routes but does not create them",
)
INTERFACES_DIFFER = Message(
    "spec-interfaces-differ",
    "[[address]] {address} needs a network interface of the same name on every node",
    "{names}; the agent of an overlay address has one name for all",
    "launch every node from one image and on instance types of one generation; or give the"
    " interfaces the same name with a systemd.link file, and restart the node",
)
ROUTE_TABLES_UNUSED = Message(
    "spec-route-tables-unused",
    "[[address]] {address} has route_tables, which a secondary address never uses",
    fix='set kind = "overlay" and choose an address outside the VPC, or remove route_tables',
)
ADDRESS_OUTSIDE_SUBNET = Message(
    "spec-address-outside-subnet",
    "[[address]] {address} lies outside the nodes' subnet {subnet}",
    "an interface can have only addresses from its own subnet",
    'choose a free address of {subnet}; nodes in several subnets need kind = "overlay"',
)
ADDRESS_RESERVED = Message(
    "spec-address-reserved",
    "[[address]] {address} is one of the five that AWS reserves in {subnet}",
    fix="choose one from {first} to {last}",
)
OVERLAY_INSIDE_VPC = Message(
    "spec-overlay-inside-vpc",
    "[[address]] {address} is of kind overlay but lies inside the VPC's {block}",
    "the VPC's local route takes precedence",
    'choose an address outside every block of the VPC, or kind = "secondary-ip"',
)
OVERLAY_WITHOUT_ROUTE_TABLES = Message(
    "spec-overlay-without-route-tables",
    "[[address]] {address} is of kind overlay without route_tables",
    fix='name the route tables of all subnets that use it: route_tables = ["rtb-..."], each with a'
    " route to {address}/32",
)
ROUTE_TABLE_ROLE_UNUSABLE = Message(
    "spec-route-table-role-unusable",
    "[[address]] {address} has a route_table_role, which muster's own agent cannot assume",
    fix='set agent = "distribution"',
)
OVERLAY_WITH_ELASTIC_IP = Message(
    "spec-overlay-with-elastic-ip",
    "[[address]] {address} is of kind overlay and has an elastic_ip",
    "EC2 associates an Elastic IP only with an address of an interface",
    "remove elastic_ip, or use a secondary address in one subnet",
)

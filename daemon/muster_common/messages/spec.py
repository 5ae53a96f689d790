"""Problems with the spec: its files and keys, and conflicts with EC2 or the agents."""

from muster_common.messages.message import Message

# --- sources and keys -------------------------------------------------------------------------

NO_CLUSTER_NAME = Message(
    "spec-no-cluster-name",
    "no cluster name",
    "the instance has no tag muster:cluster, and neither its user data nor {file} sets"
    " [cluster] name",
    "tag the instance with muster:cluster=NAME and enable tags in its metadata, or run `muster"
    " join --cluster NAME --size N`",
)
TAG_UNUSABLE = Message(
    "spec-tag-unusable",
    "instance tag {tag} cannot be used",
    "{why}",
    "change the tag {tag} of this instance; musterd rereads it automatically. A name has 1 to 32"
    " letters, digits, _ or - and must not begin with -; a size is from 2 to 16",
)
FILE_NOT_TOML = Message(
    "spec-file-not-toml",
    "{file} is not TOML",
    "{why}",
    "correct {file}, then run `muster join`",
)
FILE_UNREADABLE = Message(
    "spec-file-unreadable",
    "{file} cannot be read",
    "{why}",
    "run `chown root:musterd {file} && chmod 0640 {file}`, then `muster join`",
)
KEY_UNKNOWN = Message(
    "spec-key-unknown",
    "{source}: key {key} is not known",
    fix=(
        "remove or correct {key} in {source} (docs/configuration.md lists the keys), then run"
        " `muster join`"
    ),
)
KEY_UNUSABLE = Message(
    "spec-key-unusable",
    "{source}: key {key} cannot be used",
    "{why}",
    "correct {key} in {source}, then run `muster join`",
)
PEERS_TOO_FEW = Message(
    "spec-peers-too-few",
    "{source}: key discovery.peers lists {count} peers",
    'source = "static" needs at least cluster.size = {size} of them',
    "complete discovery.peers in {source}, then run `muster join`",
)
TOKEN_MISSING = Message(
    "spec-token-missing",
    "{source}: key secret.token is missing",
    'source = "inline" requires the token',
    "set secret.token in {source} to the output of `muster token`, or use source ="
    ' "secretsmanager"; then run `muster join`',
)
ADDRESS_TWICE = Message(
    "spec-address-twice",
    "{source}: key address lists {addresses} twice",
    fix=(
        "give each [[address]] in {source} its own private_ip and elastic_ip, then run `muster"
        " join`"
    ),
)
PEERS_TWICE = Message(
    "spec-peers-twice",
    "{source}: key discovery.peers lists {values} twice",
    fix=(
        "give each peer in {source} its own instance_id, address and name, then run `muster join`"
    ),
)

# --- options, operations, groups --------------------------------------------------------------

OPTION_NAME_INVALID = Message(
    "spec-option-name-invalid",
    "{where} has an invalid option name {name}",
    fix="use the names that `pcs resource describe` or `pcs stonith describe` prints",
)
OPTION_SECRET = Message(
    "spec-option-secret",
    "{where} has {name}",
    "secrets in the CIB are readable on every node",
    "remove {name}; let the agent use the role of the instance profile, or a file",
)
OPTION_NOT_PRINTABLE = Message(
    "spec-option-not-printable",
    "{where} {name} contains a line break, a non-breaking space or another non-printing character",
    fix="write the value of {name} on one line",
)
OPTION_UNKNOWN = Message(
    "spec-option-unknown",
    "{where} has {names}, which {agent} on this node does not accept",
    fix="use the names that `{describe}` prints",
)
OPTION_MISSING = Message(
    "spec-option-missing",
    "{where} lacks {names}, which {agent} requires",
    fix="add it on every node; `{describe}` explains it",
)
UNIT_OPTIONS = Message(
    "spec-unit-options",
    "{where} has {names}, and the unit {agent} takes no options",
    fix="remove the options on every node",
)
OPERATION_UNKNOWN = Message(
    "spec-operation-unknown",
    "{where} has an operation {name}, which {agent} on this node does not support",
    fix="use one of {known}",
)
OPERATION_NAME_INVALID = Message(
    "spec-operation-name-invalid",
    "{where} has an invalid operation name {name}",
    fix="use the names that `pcs resource describe` prints under operations",
)
OPERATION_OPTION_UNKNOWN = Message(
    "spec-operation-option-unknown",
    "{where} has {options}, which is not an operation option",
    fix="valid options are {known}",
)
OPERATION_INTERVAL_TWICE = Message(
    "spec-operation-interval-twice",
    "{where} has operations {name} with the same interval",
    "Pacemaker identifies an operation by its name and interval, regardless of role",
    "give each operations.{name} its own interval, such as 10s and 11s",
)
CIB_ID_TWICE = Message(
    "spec-cib-id-twice",
    "{count} resources, groups or constraints would have the name {name}",
    fix="rename one of them; ids must be unique in the CIB",
)
GROUP_TWICE = Message(
    "spec-group-twice",
    "[[group]] {group} is defined {count} times",
    fix="remove the duplicate",
)
GROUP_EMPTY = Message(
    "spec-group-empty",
    "[[group]] {group} has no members",
    "no [[address]] or [[resource]] refers to it",
    'write group = "{group}" in each [[resource]] that belongs to it, or remove it',
)
GROUP_WITH_ADDRESS_CLONED = Message(
    "spec-group-with-address-cloned",
    "[[group]] {group} would run on every node with the address {address} in it",
    "an address can be on only one node at a time",
    "move the resources to be cloned to another group, or clone the [[resource]] outside a group",
)
CLONE_IN_GROUP = Message(
    "spec-clone-in-group",
    "[[resource]] {resource} would be cloned inside group {group}",
    "Pacemaker can clone a whole group, but not one of its members",
    'leave out its group, or clone the group: [[group]] with id = "{group}" and clone = true',
)
CLONE_ID_INVALID = Message(
    "spec-clone-id-invalid",
    "{where} clone has an invalid id {id}",
    fix="begin it with a letter; letters, digits, _, . and - may follow, 64 in all",
)
CLONE_WITHOUT_INSTANCES = Message(
    "spec-clone-without-instances",
    "{where} clone has {name} = 0",
    "it would never start, and the cluster would wait for it",
    'write 1 or more. To keep it stopped, write meta = {{ target-role = "Stopped" }}',
)
SPEC_HOST_MAP_WRONG = Message(
    "spec-host-map-wrong",
    "[fencing.options] pcmk_host_map would fence the wrong instance",
    "{why}",
    "leave pcmk_host_map out: muster writes it from what EC2 reports",
)

# --- constraints ------------------------------------------------------------------------------

CONSTRAINT_RESOURCE_UNKNOWN = Message(
    "spec-constraint-resource-unknown",
    "{where} names {resource}, and the spec has no resource or group of that name",
    fix="correct the name, or add a [[resource]] with this id",
)
CONSTRAINT_ROLE_WITHOUT_CLONE = Message(
    "spec-constraint-role-without-clone",
    "{where} requires {resource} to be {role}, but it is not promotable",
    fix="write clone = {{ promotable = true }} in the table of {resource}, or leave out the role",
)
ADDRESS_ROLE_UNUSED = Message(
    "spec-address-role-unused",
    "[[address]] {address} has with-role but no with",
    fix="set with to the id of the resource that it follows, or remove with-role",
)
CONSTRAINT_KEYS = Message(
    "spec-constraint-keys",
    "{where} needs either {keys}, not both",
    fix="use exactly one of the two forms (docs/configuration.md)",
)
CONSTRAINT_WITH_ITSELF = Message(
    "spec-constraint-with-itself",
    "{where} names {resource} on both sides",
    "a group already orders its resources, and ordering a clone after itself can crash Pacemaker",
    "name another resource on one side, or delete the constraint",
)
CONSTRAINT_RULE_INVALID = Message(
    "spec-constraint-rule-invalid",
    "{where} has an invalid rule: {rule}",
    fix=(
        'write it as `man pcs` shows it for "constraint location", such as rule = "zone eq'
        ' eu-west-1a and not_defined resting"; values must not contain spaces'
    ),
)
PATTERN_INVALID = Message(
    "spec-pattern-invalid",
    "{where} has {pattern}, which is not a valid regular expression",
    "Pacemaker would ignore it",
    "correct what follows regexp%, such as regexp%^web-",
)
CONSTRAINTS_IN_CIRCLE = Message(
    "spec-constraints-in-circle",
    "the order constraints form a cycle: {resources}",
    "Pacemaker would start none of them",
    "delete or reverse one of these order constraints; a group also implies an order",
)
CONSTRAINTS_APART = Message(
    "spec-constraints-apart",
    "{one} and {other} must run together and also apart",
    "Pacemaker would leave one of them stopped, or break a constraint",
    "delete one of their colocation constraints; a group also keeps its resources together",
)
CONSTRAINT_TWICE = Message(
    "spec-constraint-twice",
    "duplicate or conflicting constraints: {what}",
    fix="keep one [[constraint]] of these resources",
)

# --- cluster properties and defaults ----------------------------------------------------------

PROPERTY_UNKNOWN = Message(
    "spec-property-unknown",
    "[property] sets {name}, which is not a cluster option of Pacemaker",
    fix="correct the name: `man pacemaker-schedulerd` and `man pacemaker-controld` list them all",
)
PROPERTY_VALUE_INVALID = Message(
    "spec-property-value-invalid",
    "[property] {name} cannot be {value}",
    fix="write {allowed}",
)
PROPERTY_NOT_SETTABLE = Message(
    "spec-property-not-settable",
    "[property] must not set {name}",
    "{why}",
    "{fix}",
)
DEFAULT_NOT_SETTABLE = Message(
    "spec-default-not-settable",
    "[resource-defaults] must not set {name}",
    "resources would not start, or not be managed, and the cluster would never be formed",
    "set it in the meta table of a [[resource]]",
)
NODE_ATTRIBUTE_NOT_SETTABLE = Message(
    "spec-node-attribute-not-settable",
    "[[node]] must not set the attribute {name}",
    "{why}",
    "{fix}",
)
NODE_WITHOUT_VALUES = Message(
    "spec-node-without-values",
    "a [[node]] sets no attributes",
    fix="add attributes, utilization or standby to its {keys}, or remove it",
)
NODES_ALL_ON_STANDBY = Message(
    "spec-nodes-all-on-standby",
    "a [[node]] puts every node on standby",
    "no resource could start, and the cluster would never be formed",
    "write the name, zone or tag of the nodes that it applies to",
)
ALERT_RECIPIENT_TWICE = Message(
    "spec-alert-recipient-twice",
    "[[alert]] {alert} has the duplicate recipient {recipient}",
    fix="remove one [[alert.recipient]]",
)

# --- floating addresses -----------------------------------------------------------------------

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
    fix="choose another, or free it: `aws ec2 disassociate-address --association-id ID`, with the"
    " AssociationId that `aws ec2 describe-addresses --public-ips {elastic_ip}` prints",
)
ELASTIC_IP_UNKNOWN = Message(
    "spec-elastic-ip-unknown",
    "this account has no Elastic IP {elastic_ip} in this region",
    fix="allocate one (`aws ec2 allocate-address`) and write it as elastic_ip into"
    " /etc/muster/muster.toml on every node",
)
ELASTIC_IPS_EXHAUSTED = Message(
    "spec-elastic-ips-exhausted",
    "this account can allocate {left} more Elastic IPs in this region, and the spec needs {count}",
    "that is the account's quota",
    "release an unused one (`aws ec2 release-address --allocation-id ID`), or ask for a larger"
    " quota: `aws service-quotas request-service-quota-increase --service-code ec2 --quota-code"
    " L-0263D0A3 --desired-value N`",
)
SOURCE_DEST_CHECK_ON = Message(
    "spec-source-dest-check-on",
    "EC2 drops traffic sent to {instance} for [[address]] {address}",
    "its source/destination check is on",
    "run `aws ec2 modify-network-interface-attribute --network-interface-id {interface}"
    " --no-source-dest-check`; musterd reads EC2 again within seconds",
)
ROUTE_MISSING = Message(
    "spec-route-missing",
    "[[address]] {address} has no route of its own in every route table",
    "{targets}",
    "run `aws ec2 create-route --route-table-id RTB --destination-cidr-block {address}/32"
    " --network-interface-id {interface}`: the agent replaces routes but does not create them",
)
ADDRESSES_TOO_MANY = Message(
    "spec-addresses-too-many",
    "{instance} can have {most} private addresses on one interface, and may need {count}",
    "that is the limit of {kind}. After a failure, one node may have every [[address]], in"
    " addition to its own",
    "stop the instance, then run `aws ec2 modify-instance-attribute --instance-id {instance}"
    " --instance-type TYPE` with a larger type; or remove an [[address]]. `aws ec2"
    " describe-instance-types --instance-types TYPE --query"
    " 'InstanceTypes[].NetworkInfo.Ipv4AddressesPerInterface'` prints the limit of a type",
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

# --- shared disks -----------------------------------------------------------------------------

DISK_UNKNOWN = Message(
    "spec-disk-unknown",
    "[[resource]] {resource} uses disk {disk}, and no [[shared_disk]] has that name",
    fix='add name = "{disk}" to a [[shared_disk]], or correct the resource',
)
DISK_WITHOUT_FENCING = Message(
    "spec-disk-without-fencing",
    '[[shared_disk]] cannot be used with [fencing] prove = "none"',
    "only fencing stops an unreachable node from writing to the disk",
    'set prove = "permissions" or "real"',
)
DISKS_TOO_MANY = Message(
    "spec-disks-too-many", "[[shared_disk]] is defined {count} times", fix="write at most {most}"
)
DISK_SOURCE_UNCLEAR = Message(
    "spec-disk-source-unclear",
    "[[shared_disk]] {disk} needs either volume or create",
    fix=(
        "set volume to the id of an existing one, or create to the settings of a new one; not both"
    ),
)
DISK_WITHOUT_NAME = Message(
    "spec-disk-without-name",
    "[[shared_disk]] with create has no name",
    "muster identifies the volume by its name",
    'give it a name, such as name = "data"',
)
DISK_TWICE = Message(
    "spec-disk-twice", "[[shared_disk]] {disk} is defined {count} times", fix="remove the duplicate"
)
GFS2_WITHOUT_DLM = Message(
    "spec-gfs2-without-dlm",
    "[[resource]] {resource} would mount GFS2 without DLM",
    "every node that mounts GFS2 needs DLM's locks first",
    'put a [[resource]] with agent = "{agent}" before it into its group, and run the group on every'
    " node: [[group]] with clone = {{ interleave = true }}",
)
LOCAL_FILESYSTEM_CLONED = Message(
    "spec-local-filesystem-cloned",
    "[[resource]] {resource} would mount {kind} of a shared disk on every node",
    "mounting {kind} on a second node corrupts it",
    "leave out clone, or use a cluster file system, such as gfs2",
)
LOCAL_FILESYSTEM_TWICE = Message(
    "spec-local-filesystem-twice",
    "[[resource]] {resources} would mount {device}",
    "Pacemaker may start them on different nodes",
    "mount it once, or put them into one group",
)
VOLUME_UNKNOWN = Message(
    "spec-volume-unknown",
    "[[shared_disk]] {disk}: EC2 has no volume {volume} in this region",
    fix="correct it in /etc/muster/muster.toml on every node, or use create",
)
DISK_IN_SEVERAL_ZONES = Message(
    "spec-disk-in-several-zones",
    "[[shared_disk]] {disk} can only be in one zone, and the nodes are in several",
    "{places}",
    "launch all nodes in one zone, or leave out [[shared_disk]]",
)
INSTANCE_NOT_NITRO = Message(
    "spec-instance-not-nitro",
    "[[shared_disk]] cannot be attached to {instances}",
    "Multi-Attach needs instance types that are built on Nitro",
    "stop the instance, then run `aws ec2 modify-instance-attribute --instance-id ID"
    " --instance-type TYPE`",
)
VOLUMES_TOO_MANY = Message(
    "spec-volumes-too-many",
    "{instance} can have {most} EBS volumes, and has {other} in addition to the {count}"
    " [[shared_disk]]",
    "that is the limit of {kind}",
    "detach a volume (`aws ec2 detach-volume --volume-id ID`), or use another instance type",
)
IOPS_TOO_MANY = Message(
    "spec-iops-too-many",
    "[[shared_disk]] {disk}: a volume of {size} GiB cannot have {iops} IOPS",
    "EC2 allows {most} for that size of {kind}",
    "write a larger size or fewer iops",
)
VOLUME_OF_OTHER_KIND = Message(
    "spec-volume-of-other-kind",
    "[[shared_disk]] {disk}: {volume} is of kind {kind}",
    "only io1 and io2 support Multi-Attach",
    "create another one with `--volume-type io2 --multi-attach-enabled`",
)
VOLUME_WITHOUT_MULTI_ATTACH = Message(
    "spec-volume-without-multi-attach",
    "[[shared_disk]] {disk}: {volume} was created without Multi-Attach",
    fix=(
        "detach it everywhere and run `aws ec2 modify-volume --volume-id {volume}"
        " --multi-attach-enabled` (io2 only), or create another one"
    ),
)
VOLUME_NOT_READY = Message(
    "spec-volume-not-ready",
    "[[shared_disk]] {disk}: {volume} is in state {state}",
    fix="wait until it is available, or use another volume",
)
VOLUME_IN_OTHER_ZONE = Message(
    "spec-volume-in-other-zone",
    "[[shared_disk]] {disk}: {volume} is in {zone}, and not every node is",
    "{places}",
    "launch the nodes in {zone}, or create the volume in their zone",
)
VOLUME_ATTACHED_ELSEWHERE = Message(
    "spec-volume-attached-elsewhere",
    "[[shared_disk]] {disk}: {volume} is attached to {instance}, which is not a member",
    "the cluster could not fence it",
    "run `aws ec2 detach-volume --volume-id {volume} --instance-id {instance}`",
)

"""Problems with the spec: its files and keys, and conflicts with EC2 or the agents."""

from muster_common.messages.message import Message

# --- sources and keys -------------------------------------------------------------------------

NO_CLUSTER_NAME = Message(
    "spec-no-cluster-name",
    "no cluster name",
    "the instance has no tag muster:cluster, and neither its user data nor {file} sets"
    " [cluster] name",
    "tag the instance with muster:cluster=NAME and enable tags in its metadata, or run `sudo muster"
    " join --cluster NAME --size N`",
)
TAG_UNUSABLE = Message(
    "spec-tag-unusable",
    "instance tag {tag} cannot be used",
    "{why}",
    "change the tag {tag} of this instance; musterd rereads it automatically. A name has 1 to 32"
    " letters, digits, _ or - and must not begin with -; a size is from 2 to 16",
)
VALUE_HIDDEN = Message(
    "spec-value-hidden",
    "{key} contains (hidden)",
    "muster prints that in place of a secret, as in `muster export`",
    "write the real value there; `sudo pcs config` shows it on a member of the exported cluster",
)
FILE_NOT_TOML = Message(
    "spec-file-not-toml",
    "{file} is not TOML",
    "{why}",
    "correct {file}, then run `sudo muster join`",
)
FILE_UNREADABLE = Message(
    "spec-file-unreadable",
    "{file} cannot be read",
    "{why}",
    "run `sudo chown root:musterd {file} && sudo chmod 0640 {file}`, then `sudo muster join`",
)
KEY_UNKNOWN = Message(
    "spec-key-unknown",
    "{source}: key {key} is not known",
    fix=(
        "remove or correct {key} in {source} (docs/configuration.md lists the keys), then run"
        " `sudo muster join`"
    ),
)
KEY_UNUSABLE = Message(
    "spec-key-unusable",
    "{source}: key {key} cannot be used",
    "{why}",
    "correct {key} in {source}, then run `sudo muster join`",
)
PEERS_TOO_FEW = Message(
    "spec-peers-too-few",
    "{source}: key discovery.peers lists {count} peers",
    'source = "static" needs at least cluster.size = {size} of them',
    "complete discovery.peers in {source}, then run `sudo muster join`",
)
TOKEN_MISSING = Message(
    "spec-token-missing",
    "{source}: key secret.token is missing",
    'source = "inline" requires the token',
    "set secret.token in {source} to the output of `muster token`, or use source ="
    ' "secretsmanager"; then run `sudo muster join`',
)
ADDRESS_TWICE = Message(
    "spec-address-twice",
    "{source}: key address lists {addresses} twice",
    fix=(
        "give each [[address]] in {source} its own private_ip and elastic_ip, then run `sudo muster"
        " join`"
    ),
)
PEERS_TWICE = Message(
    "spec-peers-twice",
    "{source}: key discovery.peers lists {values} twice",
    fix=(
        "give each peer in {source} its own instance_id, address and name, then run `sudo muster"
        " join`"
    ),
)

# --- floating addresses -----------------------------------------------------------------------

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


TOO_MANY_ENTRIES = Message(
    "spec-too-many-entries",
    "the spec has {count} [[{table}]] tables",
    "muster supports at most {most}",
    "distribute the services over several clusters",
)

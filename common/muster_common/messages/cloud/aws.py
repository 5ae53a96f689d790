"""Problems with AWS as seen from a node: API, credentials, instance metadata and the token."""

from muster_common.messages.cluster.last_copy import BEFORE_TERMINATING
from muster_common.messages.message import Message, Severity

# --- API calls --------------------------------------------------------------------------------

NO_CREDENTIALS = Message(
    "aws-no-credentials",
    "no credentials for {action}",
    "the instance has no IAM role",
    "attach an instance profile with muster's policy: `aws ec2 associate-iam-instance-profile"
    " --instance-id ID --iam-instance-profile Name=NAME`",
)
CREDENTIALS_REJECTED = Message(
    "aws-credentials-rejected",
    "AWS does not accept this node's credentials for {action}",
    "{why}",
    "check the clock with `chronyc tracking`, and that the instance's role still exists",
)
DENIED = Message(
    "aws-denied",
    "the instance's role is not authorized to call {action}",
    "{why}",
    "allow {action} in the policy of the instance's role; muster's policy includes it",
)
DENIED_EXPLICITLY = Message(
    "aws-denied-explicitly",
    "a policy of the instance's role denies {action}",
    "{why}",
    'change the statement with "Effect": "Deny" that matches {action}: `aws iam'
    " list-attached-role-policies --role-name ROLE` and `aws iam list-role-policies --role-name"
    " ROLE` list the policies. Another policy that allows it does not help",
)
DENIED_BY_ORGANIZATION = Message(
    "aws-denied-by-organization",
    "a policy of the AWS organization denies {action}",
    "{why}",
    "have {action} allowed for this account in the organization's policies; the management"
    " account lists them with `aws organizations list-policies-for-target --target-id ACCOUNT"
    " --filter SERVICE_CONTROL_POLICY` (or RESOURCE_CONTROL_POLICY). The role's own policy"
    " cannot override them. If they require tags, put those on the instances and their volumes",
)
DENIED_BY_BOUNDARY = Message(
    "aws-denied-by-boundary",
    "the permissions boundary of the instance's role denies {action}",
    "{why}",
    "allow {action} in the boundary: `aws iam get-role --role-name ROLE --query"
    " Role.PermissionsBoundary` names it",
)
DENIED_BY_SESSION = Message(
    "aws-denied-by-session",
    "the session policy of this node's credentials denies {action}",
    "{why}",
    "make musterd use the instance's own role: remove other AWS credentials from its"
    " environment, which `systemctl show musterd --property Environment` prints",
)
DENIED_BY_ENDPOINT = Message(
    "aws-denied-by-endpoint",
    "the policy of a VPC endpoint denies {action}",
    "{why}",
    "allow {action} in the endpoint's policy: `aws ec2 describe-vpc-endpoints` lists the endpoints,"
    " `aws ec2 modify-vpc-endpoint --vpc-endpoint-id ID --policy-document file://FILE` changes it",
)
DENIED_BY_RESOURCE = Message(
    "aws-denied-by-resource",
    "the policy of the resource denies {action}",
    "{why}",
    "allow {action} for the instance's role in the resource's own policy; for a secret, see `aws"
    " secretsmanager get-resource-policy --secret-id NAME`",
)
THROTTLED = Message(
    "aws-throttled",
    "AWS is throttling {action}",
    "{why}",
    "nothing to do: muster retries with backoff",
)
AWS_SERVICE_FAILED = Message(
    "aws-service-failed",
    "{service} is unavailable for {action}",
    "{why}",
    "nothing to do: muster retries; check the AWS Health Dashboard for {service}",
)
UNREACHABLE = Message(
    "aws-unreachable",
    "no response to {action}",
    "{why}",
    "give the subnet a route to {service}: a NAT gateway, or a VPC endpoint for {endpoint} whose"
    " security group allows this node",
)
CERTIFICATE_UNTRUSTED = Message(
    "aws-certificate-untrusted",
    "this node does not trust the certificate that it got for {action}",
    "{why}",
    "if a proxy inspects TLS, add its CA to the system's certificates, or set AWS_CA_BUNDLE to a"
    " readable file that has it, for musterd, muster-helper@ and Pacemaker",
)
CERTIFICATE_OUT_OF_DATE = Message(
    "aws-certificate-out-of-date",
    "the certificate for {action} is not valid at this node's time",
    "{why}",
    "check the clock with `chronyc tracking`; if it is right, renew the certificate of the proxy",
)
PROXY_INVALID = Message(
    "aws-proxy-invalid",
    "{variable} is invalid",
    "{why}",
    "correct {variable} in this program's environment. Percent-encode the user name and the"
    " password: %2F for /, %23 for #, %3F for ?, %40 for @",
)
PROXY_FAILED = Message(
    "aws-proxy-failed",
    "the proxy did not forward {action}",
    "{why}",
    "check the scheme, address and login in HTTPS_PROXY, and that the proxy allows {service}",
)
REFUSED = Message(
    "aws-refused",
    "AWS rejected {action}",
    "{why}",
    "look up the error code under {action} in the AWS API reference",
)
NOT_AWS = Message(
    "aws-answer-strange",
    "{action} failed",
    "{why}",
    "the response is not a valid AWS response: check whether a proxy intercepts the request",
)
INSTANCE_INCOMPLETE = Message(
    "aws-instance-incomplete",
    "EC2 describes {instance} without its primary interface",
    "it is {state}, and its description is still incomplete",
    "nothing to do: muster retries",
)

# --- instance metadata ------------------------------------------------------------------------

TAGS_NOT_IN_METADATA = Message(
    "aws-tags-not-in-metadata",
    "this instance's tags are not in its metadata",
    "IMDS returned 404: InstanceMetadataTags is disabled, or the instance has no tags",
    "from a workstation: `aws ec2 modify-instance-metadata-options --instance-id ID"
    " --instance-metadata-tags enabled`, and set the same in the launch template; or name the"
    " cluster in /etc/muster/muster.toml",
)
METADATA_OFF = Message(
    "aws-metadata-off",
    "the instance metadata service is disabled",
    "it returned 403: HttpEndpoint is disabled for this instance, or a proxy intercepts the"
    " request",
    "from a workstation: `aws ec2 modify-instance-metadata-options --instance-id ID --http-endpoint"
    " enabled --http-tokens required`",
)
METADATA_SILENT = Message(
    "aws-metadata-silent",
    "the instance metadata service does not respond",
    "{why}",
    "from a workstation: `aws ec2 modify-instance-metadata-options --instance-id ID"
    " --http-endpoint enabled --http-put-response-hop-limit 1` (2 in a container); then check"
    " `ip route get 169.254.169.254` and the firewall rules for the user musterd. The node"
    " retries automatically",
)
METADATA_STRANGE = Message(
    "aws-metadata-strange",
    "the instance metadata service returns status {status}",
    fix=(
        "inspect the response: `curl -sv -X PUT http://169.254.169.254/latest/api/token -H"
        " 'X-aws-ec2-metadata-token-ttl-seconds: 60'`"
    ),
)

# --- the cluster token ------------------------------------------------------------------------

TOKEN_MALFORMED = Message(
    "token-malformed",
    "the cluster token is malformed",
    "{why}",
    "run `muster token`, and store its complete output in the location that [secret] names",
)
TOKENS_MALFORMED = Message(
    "token-secret-malformed",
    "the value of the cluster's secret is malformed",
    'it is not JSON of the form {{"v": 1, "issue": TOKEN, "trust": [TOKEN, ...]}}',
    "restore its previous version; before the cluster is founded you can also delete the secret,"
    " which cannot be undone, and the first node creates a new one",
)
_PUT = "aws secretsmanager put-secret-value --secret-id {name} --secret-string file://token"
_CREATE = (
    "`(umask 077; muster token > token) && aws secretsmanager create-secret --name {name}"
    " --secret-string file://token; shred -u token`"
)
SECRET_WITHOUT_VALUE = Message(
    "token-secret-without-value",
    "the secret {name} has no value",
    "it exists in Secrets Manager, but has no current version",
    f"run `(umask 077; muster token > token) && {_PUT}; shred -u token`; every node takes the new"
    " token within minutes",
)
SECRET_OVERWRITTEN = Message(
    "token-secret-overwritten",
    "the secret {name} does not hold a cluster token",
    fix="restore its previous value: `(umask 077; aws secretsmanager get-secret-value --secret-id"
    " {name} --version-stage AWSPREVIOUS --query SecretString --output text > token) && "
    f"{_PUT}; shred -u token`. If it has none, store the output of `muster token`",
)
SECRET_DELETED = Message(
    "token-secret-deleted",
    "the secret {name} is scheduled for deletion",
    "{why}",
    "run `aws secretsmanager restore-secret --secret-id {name}`",
)
SECRET_GONE = Message(
    "token-secret-gone",
    "the secret {name} was deleted, so no node can join",
    "{why}",
    f"create it again with the tool that manages it, or run {_CREATE}. Every node takes the new"
    " token within minutes, and the service keeps running",
)
SECRET_NOT_CREATED = Message(
    "token-secret-not-created",
    "the secret {name} does not exist, and this node does not create a new token",
    "{why}",
    "wait a few minutes: the first founder creates it, and a cluster's members restore it if they"
    f" may (`muster status` there says why not). Otherwise run {_CREATE}",
)
SECRET_RESTORED = Message(
    "repair-secret-restored",
    "{node} stored the cluster's token in a new secret",
    "the secret was deleted, and a node needed it. The new one has the default KMS key, and no tags"
    " or resource policy",
    severity=Severity.OK,
)
SECRET_FIRST = Message(
    "token-source-first",
    "no instance can join without the cluster token",
    fix="restore the token's source first: until then no instance can join",
)
SECRET_KEY_DENIED = Message(
    "token-secret-key-denied",
    "the instance's role is not authorized to use the KMS key of the secret {name}",
    "{why}",
    "allow kms:Decrypt on that key (and kms:GenerateDataKey, if the first node creates the secret),"
    " in the role's policy and in the key's own; `aws secretsmanager describe-secret --secret-id"
    " {name} --query KmsKeyId` names the key",
)
SECRET_KEY_UNUSABLE = Message(
    "token-secret-key-unusable",
    "the KMS key of the secret {name} is disabled or deleted",
    "{why}",
    "`aws secretsmanager describe-secret --secret-id {name} --query KmsKeyId` names the key; run"
    " `aws kms enable-key --key-id KEY`, after `aws kms cancel-key-deletion --key-id KEY` if it"
    " is scheduled for deletion",
)
SECRET_UNREADABLE = Message(
    "token-secret-unreadable", "the secret {name} cannot be read", "{why}", "{fix}"
)
TOKEN_FILE_MISSING = Message(
    "token-file-missing",
    "the token file {path} does not exist",
    fix=(
        "put the same token there on every node (`muster token` generates one), then run `sudo"
        " chown root:{group} {path} && sudo chmod 0640 {path}`"
    ),
)
TOKEN_FILE_UNREADABLE = Message(
    "token-file-unreadable",
    "the token file {path} cannot be read",
    "{why}",
    "run `sudo chown root:{group} {path} && sudo chmod 0640 {path}`",
)
TOKEN_FILE_NOT_REGULAR = Message(
    "token-file-not-regular",
    "the token file {path} is {kind}, not a regular file",
    fix=(
        "run `sudo mv {path} {path}.old`, put the token file there, the same on every node, then"
        " run `sudo chown root:{group} {path} && sudo chmod 0640 {path}`"
    ),
)
TOKEN_FILE_UNSAFE = Message(
    "token-file-unsafe",
    "the token file {path} has unsafe ownership or permissions",
    "{why}",
    "run `sudo chown root:{group} {path} && sudo chmod 0640 {path}`",
)
TOKEN_FILE_NOT_ASCII = Message(
    "token-file-not-ascii",
    "the token file {path} does not contain a token",
    "it is not plain ASCII",
    "store only the output of `muster token` in it, and save it as UTF-8, not UTF-16",
)

# --- preflight results ------------------------------------------------------------------------

SERVICE_ANSWERS = Message("aws-service-answers", "{service} is reachable", severity=Severity.OK)
ALLOWED = Message("aws-allowed", "{action} is allowed", severity=Severity.OK)
ADDRESS_MOVES_UNPROVEN = Message(
    "aws-address-moves-unproven",
    "ec2:AssignPrivateIpAddresses and ec2:UnassignPrivateIpAddresses cannot be tested in advance",
    "they do not support DryRun",
    "nothing to do if the role has muster's policy; starting the address resource tests them",
    Severity.UNPROVEN,
)
PROFILE_ATTACHED = Message(
    "aws-profile-attached", "{instance} has an instance profile", severity=Severity.OK
)
PROFILE_MISSING = Message(
    "aws-profile-missing",
    "{instance} has no instance profile",
    "without one its agents cannot fence or move addresses",
    "run `aws ec2 associate-iam-instance-profile --instance-id {instance} --iam-instance-profile"
    " Name=NAME`",
)
METADATA_SAFE = Message("aws-metadata-safe", "{instance} requires IMDSv2", severity=Severity.OK)
METADATA_V1 = Message(
    "aws-metadata-v1",
    "the metadata service of {instance} also accepts IMDSv1",
    "a request forgery in any process on it can expose the role's credentials",
    "run `aws ec2 modify-instance-metadata-options --instance-id {instance} --http-tokens"
    " required`",
    Severity.WARNING,
)
METADATA_HOPS = Message(
    "aws-metadata-hops",
    "the metadata hop limit of {instance} is {hops}, so responses can leave the instance",
    fix=(
        "run `aws ec2 modify-instance-metadata-options --instance-id {instance}"
        " --http-put-response-hop-limit 1` (2 with containers)"
    ),
    severity=Severity.WARNING,
)
SCALING_GROUP_ACTS = Message(
    "aws-scaling-group-acts",
    "the Auto Scaling group {group} manages {instance}",
    "it terminates an instance that fencing has stopped, and moves healthy ones between zones",
    "make it the cluster's own group (docs/auto-scaling.md), or run `aws autoscaling"
    " detach-instances --auto-scaling-group-name {group} --instance-ids {instance}"
    " --should-decrement-desired-capacity`",
    Severity.WARNING,
)
FLOATING_IP_CONFIGURED = Message(
    "aws-floating-ip-configured",
    "this node's interface has the floating address {address}, but Pacemaker did not add it",
    "cloud-init or amazon-ec2-net-utils adds every address that EC2 gives an interface; Pacemaker"
    " would find it on two nodes",
    "run `ip -4 address show to {address}` to see the interface, and disable the service that"
    " adds it (docs/operations.md, Other programs)",
    Severity.WARNING,
)
NO_OTHER_CONTROLLER = Message(
    "aws-no-other-controller",
    "no Auto Scaling group or other program interferes with the nodes",
    severity=Severity.OK,
)
ZONE_WITH_MAJORITY = Message(
    "aws-zone-with-majority",
    "zone {zone} has {count} of {total} nodes",
    "losing that zone loses quorum",
    "spread the nodes so that no zone has more than half of them",
    Severity.WARNING,
)
PLACEMENT = Message("aws-placement", "{subnets} subnets; nodes: {zones}", severity=Severity.OK)
CAN_BE_STOPPED = Message(
    "aws-can-be-stopped", "EC2 can stop {instance} and start it again", severity=Severity.OK
)
STOP_PROTECTED = Message(
    "aws-stop-protected",
    "{instance} cannot be fenced: it has stop protection",
    "while its attribute disableApiStop is true, EC2 rejects StopInstances",
    "run `aws ec2 modify-instance-attribute --instance-id {instance} --no-disable-api-stop`;"
    " musterd rechecks automatically",
)
ROOT_NOT_ON_EBS = Message(
    "aws-root-not-on-ebs",
    "{instance} cannot be fenced: its RootDeviceType is {device}",
    "EC2 can stop only instances whose root device is an EBS volume",
    "launch another instance from an image with an EBS root device, then run `aws ec2"
    " terminate-instances --instance-ids {instance}`, which deletes its root volume. "
    + BEFORE_TERMINATING,
)
SPOT_ONE_TIME = Message(
    "aws-spot-one-time",
    "{instance} cannot be fenced: its Spot request {request} is not persistent",
    "EC2 can stop only Spot Instances whose request is persistent and not cancelled",
    "launch another instance on demand, or with SpotInstanceType=persistent, then run `aws ec2"
    " terminate-instances --instance-ids {instance}`, which deletes its root volume. "
    + BEFORE_TERMINATING,
)
SPOT_INTERRUPTED = Message(
    "aws-spot-interrupted",
    "{instance} is a Spot Instance: EC2 may {action} it at any time",
    "the cluster is then one node short until EC2 has capacity again",
    "use on-demand instances where that matters",
    Severity.WARNING,
)
MAY_HIBERNATE = Message(
    "aws-may-hibernate",
    "{instance} can be hibernated",
    "a node that resumes continues with resources that may already run on another node",
    "never stop it with `--hibernate`; only a new launch without HibernationOptions turns it off",
    Severity.WARNING,
)
BOUND_TO_HOST = Message(
    "aws-bound-to-host",
    "{instance} starts only on its own Dedicated Host",
    "its affinity is `host`: after a fence it cannot start while that host is full or unavailable",
    "stop it, then run `aws ec2 modify-instance-placement --instance-id {instance} --affinity"
    " default`",
    Severity.WARNING,
)
SHUTDOWN_TERMINATES = Message(
    "aws-shutdown-terminates",
    "{instance} is terminated by a shutdown from inside the instance",
    "its InstanceInitiatedShutdownBehavior is terminate",
    "run `aws ec2 modify-instance-attribute --instance-id {instance}"
    " --instance-initiated-shutdown-behavior stop`",
    Severity.WARNING,
)
VOLUME_KEY_UNPROVEN = Message(
    "aws-volume-key-unproven",
    "it has not been verified that EC2 can start {instance} after a fence",
    "its volumes are encrypted with {key}; if that key is customer managed, the nodes' role"
    " needs permissions on it, which cannot be tested in advance",
    "run `aws kms describe-key --key-id {key} --query KeyMetadata.KeyManager`: if it prints"
    " CUSTOMER, give the role the policy of packaging/aws/volume-key-policy.json. `sudo muster"
    " fence-test` verifies it",
    Severity.UNPROVEN,
)
SOURCE_DEST_CHECK_OFF = Message(
    "aws-source-dest-check-off", "{instance} accepts overlay addresses", severity=Severity.OK
)

# --- scheduled events ---

_BEFORE = (
    "run `sudo muster standby {node} --wait` before that, `sudo muster unstandby {node}` afterwards"
)
EVENT_SCHEDULED = Message(
    "ec2-event-scheduled",
    "EC2 has scheduled {event} for this instance at {time}",
    "{why}",
    _BEFORE,
    severity=Severity.WARNING,
)
SPOT_INTERRUPTION = Message(
    "ec2-spot-interruption",
    "EC2 will {action} this Spot Instance at {time}",
    fix="run `sudo muster standby {node}` now",
    severity=Severity.WARNING,
)
GROUP_TERMINATES = Message(
    "ec2-group-terminates",
    "an Auto Scaling group is about to terminate this instance",
    fix="run `sudo muster standby {node}` now",
    severity=Severity.WARNING,
)

EVENT_IMMINENT = Message("event-imminent", "EC2 is about to interrupt {node}", severity=Severity.OK)
EVENT_OVER = Message("event-over", "the EC2 event for {node} is over", severity=Severity.OK)
EVENT_UNKNOWN = Message(
    "event-unknown",
    "{node} keeps its resources",
    "the root helper finds no imminent EC2 event, or [scheduled-events] mode is tell",
    "musterd polls the metadata service automatically",
)
EVENT_NOT_OVER = Message(
    "event-not-over",
    "{node} stays in standby",
    "the EC2 event is not over",
    "musterd retries automatically",
)
NODE_TO_DRAIN = Message(
    "node-to-drain",
    "resources will move off {node} in its turn, because EC2 is about to interrupt it",
    fix="run `sudo muster reboot --cancel {node}` to keep them there",
    severity=Severity.WARNING,
)
NODE_DRAINED = Message(
    "node-drained",
    "{node} is in standby until the EC2 event is over",
    fix="run `sudo muster unstandby {node}` to end the standby now",
    severity=Severity.WARNING,
)


ROUTE_TABLE_MISSING = Message(
    "route-table-missing",
    "route table {table} of {address} does not exist",
    "it was deleted, or its id is wrong",
    "correct route_tables in the spec; in a formed cluster with `sudo muster spec edit`, then"
    " `sudo muster apply`",
)


PUBLIC_IP_NOT_RENEWED = Message(
    "aws-public-ip-not-renewed",
    "a fence can take the automatic public address of {instances} for good",
    "EC2 assigns no new one to an instance that is stopped with {cause}. If that address is its way"
    " to AWS's APIs, the node returns unable to fence or to move an address",
    "create VPC endpoints for EC2, Secrets Manager, CloudWatch and Systems Manager, with private"
    " DNS. The nodes then need no automatic public address",
    Severity.WARNING,
)

"""Messages about `[[address]]` with `kind = "balancer"`: its ports, agent and target group."""

from muster_common.messages.message import Message, Severity

_TARGETS = "`aws elbv2 describe-target-health --target-group-arn {arn}`"

# --- the spec ---

TARGET_PORT_TAKEN = Message(
    "spec-balancer-target-port-taken",
    "the target_port {port} of [[address]] {address} is also the port of {user}",
    "only the holder may answer there, so nothing may listen on it",
    "set target_port to an unused port",
)
TARGET_GROUP_SHARED = Message(
    "spec-balancer-target-group-shared",
    "two [[address]] have the target group {group}",
    "a target group forwards to one port",
    "give each its own target_group",
)

# --- the resource agent ocf:muster:balancer ---

BALANCER_OPTION_INVALID = Message(
    "balancer-option-invalid",
    "resource {resource} needs two different TCP ports as port and target_port",
    fix="correct its [[address]] in the spec, then run `sudo muster apply`",
)
BALANCER_RULES_FAILED = Message(
    "balancer-rules-failed",
    "the nftables rules for the load balancer cannot be changed",
    "{why}",
    "install the package nftables, and check that `sudo nft list ruleset` works",
)

# --- the targets ---

TARGET_REGISTERED = Message(
    "step-balancer-register",
    "registering {target} in the target group {group}",
    severity=Severity.OK,
)
TARGET_DEREGISTERED = Message(
    "step-balancer-deregister",
    "deregistering {target} from the target group {group}",
    "no node of the cluster is that target",
    severity=Severity.OK,
)
TARGET_GROUP_MISSING = Message(
    "balancer-target-group-missing",
    "this region has no target group {group}, so no client reaches port {port}",
    fix="create it as docs/clients.md shows, or correct target_group of the [[address]]",
)
TARGET_UNUSABLE = Message(
    "balancer-target-unusable",
    "the load balancer could not send clients to {node}",
    "in the target group {group} it is {state}",
    "run `sudo muster doctor` on {node}",
    severity=Severity.WARNING,
)
TARGET_AWAITED = Message(
    "wait-balancer-target",
    "the target group {group} is not known to check {node} yet",
    severity=Severity.OK,
)
BALANCER_SETTLES = Message(
    "balancer-settles",
    "the load balancer has yet to follow port {port} to {node}",
    "in the target group {group} it is {state}",
    "nothing to do: a move takes two health checks, and a new target a few minutes",
    severity=Severity.WARNING,
)
HOLDER_UNHEALTHY = Message(
    "balancer-holder-unhealthy",
    "the load balancer does not reach port {port} on {node}",
    "in the target group {group} it is {state}",
    "run `sudo muster doctor` on {node}. The service must listen on the node's own address, and"
    " the security groups must admit the balancer to TCP port {target_port}",
)
STANDBY_HEALTHY = Message(
    "balancer-standby-healthy",
    "the load balancer also sends clients of port {port} to {targets}",
    "only {node} runs the service",
    f"run {_TARGETS}. Deregister targets on other ports than {{target_port}}; the health check"
    " must use the traffic port, and nothing may listen on it",
)

# --- the checks of `muster doctor` ---

BALANCER_FIT = Message(
    "balancer-fit",
    "the target group {group} is checked every {interval} s, and reached from all zones of {name}",
    severity=Severity.OK,
)
TARGET_GROUP_UNFIT = Message(
    "balancer-target-group-unfit",
    "the target group {group} cannot lead to the nodes",
    "its {setting} is {value}",
    "create a TCP target group in the nodes' VPC, for IPv4 addresses or instances",
)
TARGET_GROUP_UNUSED = Message(
    "balancer-target-group-unused",
    "no load balancer forwards to the target group {group}",
    fix="run `aws elbv2 create-listener --load-balancer-arn BALANCER --protocol TCP --port {port}"
    " --default-actions Type=forward,TargetGroupArn={arn}`",
)
CHECK_PORT_WRONG = Message(
    "balancer-check-port-wrong",
    "the target group {group} checks port {checked}, which does not show the holder",
    fix="run `aws elbv2 modify-target-group --target-group-arn {arn} --health-check-port"
    " traffic-port`",
)
CHECKS_SLOW = Message(
    "balancer-checks-slow",
    "the target group {group} takes {seconds} s to follow a move",
    fix="run `aws elbv2 modify-target-group --target-group-arn {arn}"
    " --health-check-interval-seconds 5 --health-check-timeout-seconds 2"
    " --healthy-threshold-count 2 --unhealthy-threshold-count 2`",
    severity=Severity.WARNING,
)
CROSS_ZONE_OFF = Message(
    "balancer-cross-zone-off",
    "the target group {group} reaches the holder only from the holder's zone",
    "cross-zone load balancing is off",
    "run `aws elbv2 modify-target-group-attributes --target-group-arn {arn} --attributes"
    " Key=load_balancing.cross_zone.enabled,Value=true`",
    severity=Severity.WARNING,
)
BALANCER_ZONE_MISSING = Message(
    "balancer-zone-missing",
    "the load balancer {name} sends no client to the nodes in {zones}",
    "it has no subnet there",
    "run `aws elbv2 set-subnets --load-balancer-arn {arn} --subnets SUBNETS`, with a subnet in"
    " each zone of the nodes",
)
TARGET_PORT_CLOSED = Message(
    "balancer-target-port-closed",
    "no security group of {instance} admits the load balancer to TCP port {port}",
    fix="run `aws ec2 authorize-security-group-ingress --group-id {security_group} --protocol tcp"
    " --port {port} --source-group BALANCER_GROUP`",
)

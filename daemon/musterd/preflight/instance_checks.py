"""Checks the limits that EC2 imposes on instances regardless of their IAM role.

An instance may be impossible to stop, and so to fence, or may support too few addresses. DryRun
reveals neither: it tests only permissions. Volumes have their own checks (`shared_disks`).
"""

from collections.abc import Collection, Iterator, Mapping

from muster_common.messages.cloud import aws as messages
from muster_common.messages.cloud.aws import PUBLIC_IP_NOT_RENEWED
from muster_common.messages.cloud.fence_agent import SHUTDOWN_NOT_SKIPPED, SHUTDOWN_SKIP_REFUSED
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.messages.spec import ADDRESSES_TOO_MANY
from muster_common.model.cloud import Attributes, Instance, InstanceType
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressKind
from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables.fencing.fence_agents import OWN_AGENT, SKIP_SHUTDOWN, stops_instances


def limits(
    spec: Spec,
    instances: Collection[Instance],
    types: Mapping[str, InstanceType],
    attributes: Mapping[str, Attributes],
) -> Problems:
    """Return the instances' limitations and unexpected behaviours that affect this spec.

    Args:
        spec: the wanted cluster.
        instances: founders or members, as EC2 describes them.
        types: instance type -> its capabilities, as far as known.
        attributes: instance id -> its attributes, as far as known.
    """
    found = unfenceable(instances, attributes) if fences(spec) else ()
    return (*found, *find_overfull(spec, instances, types), *_public_ips(spec, instances))


def find_overfull(
    spec: Spec, instances: Collection[Instance], types: Mapping[str, InstanceType]
) -> Problems:
    """Return a problem for each instance that has no room for all floating addresses."""
    return tuple(
        problem
        for one in instances
        for problem in _overfull(spec, one, types.get(one.kind, InstanceType()))
    )


def unfenceable(instances: Collection[Instance], attributes: Mapping[str, Attributes]) -> Problems:
    """Return why EC2 would not stop some of the instances, or not start them again."""
    return tuple(
        problem
        for one in instances
        for problem in _unfenceable(one, attributes.get(one.instance_id, Attributes()))
    )


def shutdowns(
    spec: Spec,
    instances: Collection[Instance],
    types: Mapping[str, InstanceType],
    *,
    agent_skips: bool | None,
) -> Problems:
    """Return why a fence waits for the shutdown of a hung node, or fails to skip it.

    Args:
        spec: the wanted cluster, which fences by stopping instances.
        instances: founders or members.
        types: instance type -> its properties, as far as known.
        agent_skips: whether the installed fence_aws has the option; None if that does not apply.
    """
    xen = [one.instance_id for one in instances if not types.get(one.kind, InstanceType()).nitro]
    given = scalar(spec.fencing.options.get(SKIP_SHUTDOWN, "")).lower()
    disabled = given in {"0", "no", "off", "false"}
    # Root disables it if its own instance runs on Xen.
    automatic = not given and len(xen) == len(instances)
    if xen and agent_skips and not disabled and not automatic:
        return (SHUTDOWN_SKIP_REFUSED(instances=", ".join(xen)),)
    if xen:
        why = f"the instance type of {', '.join(xen)} runs on Xen"
        fix = "use a Nitro instance type"
    elif agent_skips is False:
        why = f"the installed fence_aws has no {SKIP_SHUTDOWN}"
        fix = f'set agent = "{OWN_AGENT}" in [fencing], then run `muster plan`'
    elif disabled:
        why = f"{SKIP_SHUTDOWN} is false"
        fix = f"remove {SKIP_SHUTDOWN} from [fencing.options], then run `muster plan`"
    else:
        return ()
    return (SHUTDOWN_NOT_SKIPPED(why=why, fix=fix),)


def fences(spec: Spec) -> bool:
    """Return True if EC2 has to stop members, and that is to be proven."""
    return stops_instances(spec) and spec.fencing.prove is not Proof.NONE


def errors(problems: Problems) -> Problems:
    """Return the problems that prevent a cluster from working."""
    return tuple(problem for problem in problems if problem.severity is Severity.ERROR)


def _unfenceable(one: Instance, attributes: Attributes) -> Iterator[Problem]:
    """Yield the reasons why one instance cannot be fenced.

    Sources: EC2 user guide, "Stop and start Amazon EC2 instances", "Enable stop protection",
    "Manage your Spot Instances", "Dedicated Host auto-placement and affinity".
    """
    name = one.instance_id
    if attributes.stop_disabled:
        yield messages.STOP_PROTECTED(instance=name)
    if one.root_device != "ebs":
        yield messages.ROOT_NOT_ON_EBS(instance=name, device=one.root_device)
    if not attributes.spot_persistent:
        yield messages.SPOT_ONE_TIME(instance=name, request=one.spot_request)
    elif one.spot_request:
        action = attributes.spot_interruption or "interrupt"
        yield messages.SPOT_INTERRUPTED(instance=name, action=action)
    if one.hibernates:
        yield messages.MAY_HIBERNATE(instance=name)
    if one.host_bound:
        yield messages.BOUND_TO_HOST(instance=name)


def _public_ips(spec: Spec, instances: Collection[Instance]) -> Iterator[Problem]:
    """Yield a problem for automatic public addresses that EC2 would not renew after a stop.

    Any node may hold the Elastic IP when it is fenced: the address moves only afterwards.
    Source: EC2 user guide, "Public IPv4 addresses".
    """
    elastic = any(each.elastic_ip for each in spec.floating_ips)
    exposed = [
        one.instance_id
        for one in instances
        if one.has_automatic_public_ip and (elastic or one.interfaces > 1)
    ]
    if exposed:
        cause = "an Elastic IP on a secondary address" if elastic else "several network interfaces"
        yield PUBLIC_IP_NOT_RENEWED(instances=", ".join(exposed), cause=cause)


def _overfull(spec: Spec, one: Instance, kind: InstanceType) -> Iterator[Problem]:
    """Yield a problem if the primary interface cannot hold all floating addresses at once."""
    floating = {
        str(each.private_ip) for each in spec.floating_ips if each.kind is AddressKind.SECONDARY_IP
    }
    count = len(floating | {one.address, *one.held})
    if floating and kind.addresses and count > kind.addresses:
        yield ADDRESSES_TOO_MANY(
            instance=one.instance_id, kind=one.kind, most=kind.addresses, count=count
        )

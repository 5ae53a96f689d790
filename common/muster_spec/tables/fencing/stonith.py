"""The settings that muster gives fence devices and the cluster by default, each with its reason.

One stonith device fences every member: `pcmk_host_map` maps node names to instances. The defaults
are those that Red Hat and AWS publish for EC2, where a fence is StopInstances and takes minutes if
the operating system hangs. `[fencing.options]` overrides any of them; an empty value removes one.
An agent's metadata determines which ones it gets. Credentials are never configured: the agent uses
the instance role, or the keys in root's own AWS profile.
"""

import hashlib
import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass

from muster_common import lease
from muster_common.messages.message import Problem
from muster_common.messages.tables.common import OPTION_UNKNOWN
from muster_common.messages.tables.fencing import SPEC_HOST_MAP_WRONG
from muster_common.model.cloud import Instance, InstanceState
from muster_common.model.instance_role import format_users
from muster_common.pacemaker import attributes
from muster_common.pacemaker.cib_reader import host_map
from muster_common.postgresql import options as postgresql_options
from muster_spec.cib.pcs import scalar
from muster_spec.cib.tracked import Fragment, Read, Reading
from muster_spec.protocol.members import Member
from muster_spec.spec import agent_sets
from muster_spec.spec.digest import beyond_defaults
from muster_spec.spec.schema import DiscoverySource, Spec
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.checks import at, validate_options
from muster_spec.tables.fencing import own_agent
from muster_spec.tables.fencing.fence_agents import (
    AWS_AGENT,
    EC2_AGENTS,
    OWN_AGENT,
    SKIP_SHUTDOWN,
    own_timeout,
    stops_instances,
)

# `[fencing.options]` may name these too: they are cluster options, not the device's
# (pacemaker-controld(7), pacemaker-schedulerd(7)).
CLUSTER_OPTIONS = frozenset(
    {
        "concurrent-fencing",
        "fence-reaction",
        "priority-fencing-delay",
        "stonith-action",
        "stonith-max-attempts",
        "stonith-timeout",
    }
)
# No spec may set these: fencing is always on, and a stopped cluster is a temporary state.
UNSETTABLE = frozenset(
    {"maintenance-mode", "startup-fencing", "stonith-enabled", "stop-all-resources"}
)
# Seconds. Guides recommend 10 to 45, but the agents check their own instance's state before they
# stop a peer, so the delay only has to cover the propagation of `stopping` in EC2.
_TWO_NODE_DELAY = 5
MAP = "pcmk_host_map"  # node name -> the agent's name for the node
BY_INSTANCE = EC2_AGENTS | {"fence_aws_vpc_net"}  # agents that want instance ids
# Options of every stonith device, whatever its agent: Pacemaker's own (pacemaker-fenced(7)).
_OF_PACEMAKER = re.compile(r"pcmk_[a-z0-9_]+|priority|provides|stonith-timeout")
OPERATIONS = ("op", "start", "timeout=60s", "monitor", "interval=300s", "timeout=60s")
_MAPS = frozenset({MAP, "pcmk_host_list", "pcmk_host_check"})
_DEAD = {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED}


@dataclass(frozen=True)
class Setting:
    """A value and the reason for it."""

    name: str
    value: str
    why: str


DEVICE_META = (
    Setting("failure-timeout", "150s", "the device starts again after an outage of EC2"),
)
"""The main device's meta attributes, which override `[resource-defaults]`."""


def is_pair(spec: Spec, size: int) -> bool:
    """Return True if both of two nodes keep quorum when they lose contact, and race to fence.

    With a quorum device or a tie breaker only one of them has quorum then.
    """
    return size == 2 and spec.quorum.device is None and not spec.quorum.auto_tie_breaker


def cluster_options(spec: Spec, size: int) -> tuple[Setting, ...]:
    """Return the cluster options; the two-node rules are part of them."""
    settings = [
        Setting("dc-deadtime", "", "the founding's short wait for other members ends here"),
        Setting(
            "stonith-timeout",
            "600s",
            "longer than pcmk_reboot_timeout, or Pacemaker gives up first",
        ),
    ]
    if stops_instances(spec):
        why = "a fence is retried for as long as EC2 is unreachable or the instance is stopping"
        settings.append(Setting("stonith-max-attempts", "1000000", why))
    if is_pair(spec, size):
        longest = _seconds(spec.fencing.options.get("pcmk_delay_max", _TWO_NODE_DELAY))
        settings.append(
            Setting(
                "priority-fencing-delay",
                f"{2 * longest}s",
                "two nodes: the one that runs the resources wins a fence race; twice"
                " pcmk_delay_max, to outweigh the random delay",
            )
        )
    if any(resource.mounts_gfs2 for resource in spec.resource):
        settings.append(
            Setting(
                "no-quorum-policy",
                "freeze",
                "GFS2: without quorum nothing mounted on it can be stopped, so nothing is tried",
            )
        )
    if spec.remote.max:
        settings.append(
            Setting(
                "cluster-recheck-interval",
                "1min",
                "remote nodes: Pacemaker 3.0 reconnects to a rebooted one only at the next recheck",
            )
        )
    agents = {resource.agent for resource in spec.resource}
    if postgresql_options.AGENT in agents:
        why = "PostgreSQL: the DC sleeps for a second if it schedules during its own updates"
        settings.append(Setting("transition-delay", "50ms", why))
    given = {k: v for k, v in spec.fencing.options.items() if k in CLUSTER_OPTIONS}
    return _override(_override(settings, given), spec.property, "[property]")


def operation_defaults(spec: Spec) -> tuple[Setting, ...]:
    """Return the defaults of every operation's options."""
    return _override((), spec.resource_op_defaults, "[resource-op-defaults]")


def resource_defaults(spec: Spec, size: int) -> tuple[Setting, ...]:
    """Return the defaults of every resource's meta attributes."""
    settings = [
        Setting("resource-stickiness", "100", "a repaired node does not pull resources back"),
        Setting("migration-threshold", "3", "after three failures on a node, try another"),
    ]
    if is_pair(spec, size):
        settings.append(
            Setting("priority", "1", "two nodes: priority-fencing-delay weighs resources by it")
        )
    if (mark := agent_sets.mark(spec)) != agent_sets.DISTRIBUTION:
        why = "the cluster keeps the agents that it was founded with"
        settings.append(Setting(attributes.MARK, str(mark), why))
    if spec.fencing.has_fallback:
        why = "the members arm their watchdogs"
        settings.append(Setting(attributes.FALLBACK, spec.fencing.fallback.value, why))
    if (users := spec.instance_role.users) is not None:
        why = "the further users that may use the nodes' role"
        settings.append(Setting(attributes.ROLE_USERS, format_users(users), why))
    return _override(settings, spec.resource_defaults, "[resource-defaults]")


def device_options(
    spec: Spec,
    members: tuple[Member, ...],
    region: str,
    parameters: Collection[str],
    remotes: tuple[Member, ...] = (),
) -> tuple[Setting, ...]:
    """Return the stonith device's options, with `[fencing.options]` applied."""
    settings = [*_targets(spec, (*members, *remotes))]
    settings += [
        Setting("pcmk_reboot_timeout", *_longest(spec)),
        Setting("pcmk_reboot_retries", *_tries(spec)),
    ]
    if stops_instances(spec):
        settings += [
            Setting(
                "pcmk_reboot_action",
                "off",
                "resources may start elsewhere once the node is off; musterd starts it again",
            ),
            Setting("pcmk_off_timeout", *_longest(spec)),
            Setting("pcmk_off_retries", *_tries(spec)),
            Setting(
                "pcmk_action_limit", "-1", "a fence does not wait for a monitor or another fence"
            ),
            Setting("pcmk_monitor_retries", "1", "the agent retries EC2 calls"),
        ]
        settings += [each for each in _agent_options(spec, region) if each.name in parameters]
    elif spec.fencing.agent in BY_INSTANCE and "region" in parameters:
        settings.append(Setting("region", region, "the region of the instances"))
    if is_pair(spec, len(members)):
        settings.append(
            Setting(
                "pcmk_delay_max",
                str(_TWO_NODE_DELAY),
                "two nodes: a random delay, so that they never fence each other simultaneously",
            )
        )
    given = {k: v for k, v in spec.fencing.options.items() if k not in CLUSTER_OPTIONS}
    return _override(settings, given)


def _agent_options(spec: Spec, region: str) -> tuple[Setting, ...]:
    """Return the options of an agent of EC2; an installed version may lack some."""
    where = (
        Setting("region", region, "the agent does not read it from IMDS"),
        *members_filter(spec),
    )
    if spec.fencing.agent == OWN_AGENT:
        short = Setting("power_timeout", str(lease.STOP_TIMEOUT), "then the fallback has its turn")
        return (*where, short) if spec.fencing.has_fallback else where
    # fence_aws counts polls, not seconds: 80 allow 0.8 s per EC2 call within Pacemaker's 150.
    return (
        Setting("power_timeout", "80", "then the call is retried: EC2 may have rejected it"),
        Setting("disable_timeout", "false", "under Pacemaker it would ignore power_timeout"),
        *where,
        Setting(SKIP_SHUTDOWN, "true", "a hung system is not waited for before it is stopped"),
    )


def _longest(spec: Spec) -> tuple[str, str]:
    """Return for how many seconds Pacemaker waits for the agent, and why (ADR 35)."""
    if stops_instances(spec):
        seconds = own_timeout(spec) if spec.fencing.agent == OWN_AGENT else 150
        return str(seconds), "the agent ends before, unless its node is lost"
    return "480", "the device can take minutes to stop a hung system"


def _tries(spec: Spec) -> tuple[str, str]:
    """Return how often Pacemaker calls the agent before another node does, and why (ADR 35)."""
    if spec.fencing.agent == OWN_AGENT:
        return "1", "the agent repeats calls of EC2; if it fails, another node may succeed"
    if spec.fencing.agent == AWS_AGENT:
        return "1", "the agent repeats calls of EC2, and cannot stop a terminated instance"
    return "4", "the device may be busy"


def agent_input(spec: Spec, region: str) -> dict[str, str]:
    """Return the agent's input for a direct call, as Pacemaker would write it.

    Options that its metadata does not list are left out of the device; here they do no harm.
    """
    given = _override(
        [Setting("region", region, "")] if stops_instances(spec) else [],
        {
            name: value
            for name, value in spec.fencing.options.items()
            if name not in CLUSTER_OPTIONS and not _OF_PACEMAKER.fullmatch(name)
        },
    )
    return {setting.name: setting.value for setting in given}


def members_filter(spec: Spec) -> tuple[Setting, ...]:
    """Return the filter that keeps the agent's monitor from listing the whole region.

    fence_aws splits `filter` at every `=` (get_nodes_list), so a tag key that contains
    one cannot be used.
    """
    tag = spec.discovery.tag
    if spec.discovery.source is not DiscoverySource.EC2_TAGS or "=" in tag:
        return ()
    why = "the monitor lists this cluster's instances, not the region's"
    return (Setting("filter", f"tag:{tag}={spec.cluster.name}", why),)


def plug(spec: Spec, member: Member) -> str:
    """Return the agent's name of a member (its `plug`)."""
    given = host_map(scalar(spec.fencing.options.get(MAP, ""))) or {}
    own = member.instance_id if stops_instances(spec) else member.name
    return given.get(member.name, own)


def rules(spec: Spec, size: int) -> tuple[Setting, ...]:
    """Return the settings that follow from the cluster's size alone, each with its reason."""
    names = {"priority-fencing-delay", "priority", "pcmk_delay_max"}
    chosen = [
        setting
        for setting in (
            *cluster_options(spec, size),
            *resource_defaults(spec, size),
            *device_options(spec, tuple(Member("", "", "") for _ in range(size)), "", ()),
        )
        if setting.name in names
    ]
    if is_pair(spec, size):
        why = "two nodes: both must have met once, or one alone would fence the other at each boot"
        chosen.append(Setting("wait_for_all", "1", why))
    return tuple(chosen)


def fingerprint(spec: Spec, members: Iterable[Member]) -> str:
    """Return a digest of the fencing configuration; a proof of fencing is valid for it alone."""
    words = [spec.fencing.agent]
    # Sorted: members that came later may be in another order on each node.
    words += sorted(f"{member.name}:{member.instance_id}" for member in members)
    words += [f"{name}={value}" for name, value in sorted(spec.fencing.options.items())]
    others = (*spec.stonith, *spec.fencing.level)
    words += [json.dumps(beyond_defaults(each), sort_keys=True) for each in others]
    return hashlib.sha256("\n".join(words).encode()).hexdigest()[:16]


def wrong_map(found: Mapping[str, str] | None, members: Iterable[Member]) -> Iterator[str]:
    """Yield each error in a map from node names to instances, as a sentence."""
    if found is None:
        yield "it is not a list of NAME:INSTANCE pairs, each node once"
        return
    wanted = {member.name: member.instance_id for member in members}
    for name, instance_id in wanted.items():
        if name not in found:
            yield f"it leaves out {name}"
        elif found[name] != instance_id:
            yield f"it maps {name} to {found[name]}, but that node is {instance_id}"
    for name in found.keys() - wanted.keys():
        yield f"it names {name}, which is no member"


def mistaken(members: Iterable[Member], instances: Iterable[Instance]) -> Iterator[str]:
    """Yield each contradiction between the members and EC2's instances, as a sentence.

    Fencing uses the instance id: swapped ids would stop the wrong instance.
    """
    listed = {one.instance_id: one for one in instances}
    for member in members:
        one = listed.get(member.instance_id)
        if one is None:
            yield f"EC2 knows no instance {member.instance_id} ({member.name})"
        elif one.state in _DEAD:
            yield f"{member.name} ({member.instance_id}) is {one.state}"
        elif member.address not in {one.address, *one.addresses}:
            yield (
                f"{member.name} should be {member.instance_id} at {member.address}, but EC2"
                f" has that instance at {one.address}"
            )


def validate(
    spec: Spec,
    members: Iterable[Member] = (),
    parameters: Collection[str] | None = None,
    where: str = "[fencing.options]",
) -> tuple[Problem, ...]:
    """Return the problems of a fence device's options, with keys relative to the device.

    Args:
        spec: with the device in `[fencing]`.
        members: of the cluster; empty if unknown.
        parameters: of the agent; None if its metadata has not been read.
        where: the section with the options, for messages.
    """
    options, agent, nodes = spec.fencing.options, spec.fencing.agent, tuple(members)
    found = [*validate_options(where, "options", options)]
    given = options.get(MAP, "")
    if nodes and given and stops_instances(spec):
        wrong = "; ".join(wrong_map(host_map(scalar(given)), nodes))
        found += at(f"options.{MAP}", SPEC_HOST_MAP_WRONG(why=wrong)) if wrong else ()
    if agent == OWN_AGENT and not found:
        found += own_agent.validate(where, options)
    if parameters is not None:
        known = {*parameters, *CLUSTER_OPTIONS}
        unknown = [name for name in options if not (name in known or _OF_PACEMAKER.fullmatch(name))]
        if unknown:
            names, describe = ", ".join(unknown), f"pcs stonith describe {agent}"
            problem = OPTION_UNKNOWN(where=where, names=names, agent=agent, describe=describe)
            found += at(f"options.{unknown[0]}", problem)
    return tuple(found)


def _targets(spec: Spec, members: tuple[Member, ...]) -> Iterator[Setting]:
    """Yield which nodes the device can fence; only the spec knows the plugs of other agents."""
    if spec.fencing.agent in BY_INSTANCE:
        pairs = ";".join(f"{member.name}:{member.instance_id}" for member in members)
        yield Setting(MAP, pairs, "which instance each node is")
    elif not _MAPS & spec.fencing.options.keys():
        names = " ".join(member.name for member in members)
        yield Setting("pcmk_host_list", names, "it fences every member, by its name")


def _override(
    settings: Iterable[Setting], given: Mapping[str, Scalar], table: str = "[fencing.options]"
) -> tuple[Setting, ...]:
    """Apply a table of the spec to the default settings; an empty value removes one."""
    kept = [setting for setting in settings if setting.name not in given]
    added = [
        Setting(name, scalar(value), f"as {table} says")
        for name, value in given.items()
        if value != ""
    ]
    return (*kept, *added)


def words(settings: Iterable[Setting]) -> tuple[str, ...]:
    """Return the settings as arguments of pcs."""
    return tuple(f"{setting.name}={setting.value}" for setting in settings)


def reasons(settings: Iterable[Setting]) -> str:
    """Return the reasons for the settings as one line."""
    return "; ".join(f"{setting.name}: {setting.why}" for setting in settings)


def _seconds(value: Scalar) -> int:
    """Return a Pacemaker duration in seconds; any other format counts as our default."""
    match = re.fullmatch(r"(\d{1,5})\s*(?:s|sec)?", scalar(value))
    return int(match[1]) if match else _TWO_NODE_DELAY


def overrides(
    live: Mapping[str, Read], usual: Iterable[Setting], implied: Reading, *, blank: bool = True
) -> Fragment:
    """Return the live values that differ from the defaults, and mark the others as implied.

    With `blank`, a default that the cluster lacks is disabled by an empty value.
    """
    expected = {setting.name: setting.value for setting in usual if setting.value}
    found: Fragment = {}
    for name, read in live.items():
        if not read.refused and expected.get(name) == scalar(read.value):
            implied.imply(read)
        else:
            found[name] = read
    return found | {name: "" for name in expected if blank and name not in live}


def is_of_pacemaker(option: str) -> bool:
    """Return True for an option that every fence device has, whatever its agent."""
    return _OF_PACEMAKER.fullmatch(option) is not None

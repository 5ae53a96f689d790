"""The two fence agents that stop EC2 instances, and their timeouts (ADR 38)."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from muster_common import fence_options, lease
from muster_common.errors import AgentError
from muster_common.messages.message import Problem
from muster_common.messages.tables.fencing import FENCE_LIMIT_SHORT
from muster_common.text import durations
from muster_spec.cib.pcs import scalar
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.values import Options

OWN_AGENT = agent_sets.FENCE_AGENT
AWS_AGENT = "fence_aws"  # the distribution's
EC2_AGENTS = frozenset({OWN_AGENT, AWS_AGENT})
SKIP_SHUTDOWN = "skip_os_shutdown"  # a parameter of ours, and of recent versions of fence_aws
MARGIN = 15  # seconds from the agent's deadline to Pacemaker's


def stops_instances(spec: Spec) -> bool:
    """Return True if a fence is a stop in EC2, so that the device's map has instance ids."""
    return spec.fencing.agent in EC2_AGENTS


def needs_deadline(spec: Spec) -> bool:
    """Return True if root's AWS profile must limit the calls of fence_aws, which has no limit."""
    agents = {spec.fencing.agent, *(each.agent for each in spec.stonith)}
    return AWS_AGENT in agents


def on_xen(spec: Spec, parameters: Collection[str]) -> Spec:
    """Return the spec for Xen instances, where fence_aws must not try to skip the shutdown.

    EC2 refuses that there, and only fence_muster falls back.

    Args:
        spec: the wanted cluster.
        parameters: what the metadata of its fence agent lists.
    """
    fencing = spec.fencing
    sends_it = fencing.agent == AWS_AGENT and SKIP_SHUTDOWN in parameters
    if not sends_it:
        return spec
    options = {SKIP_SHUTDOWN: False, **fencing.options}
    return replace(spec, fencing=replace(fencing, options=options))


def own_timeout(spec: Spec) -> int:
    """Return Pacemaker's limit for fence_muster in seconds; the agent always fails before it."""
    shortened = {"power_timeout": lease.STOP_TIMEOUT} if spec.fencing.has_fallback else {}
    return _longest_wait({**shortened, **spec.fencing.options}) + MARGIN


def short_limits(agent: str, options: Options) -> Iterator[tuple[str, Problem]]:
    """Yield the options by which Pacemaker would end a fence before its agent gives up."""
    if agent == OWN_AGENT or (agent == AWS_AGENT and "power_timeout" in options):
        needed = _longest_wait(options)
        for name in ("pcmk_reboot_timeout", "pcmk_off_timeout"):
            limit = (durations.milliseconds(scalar(options.get(name, ""))) or 0) // 1000
            if 0 < limit <= needed:
                yield name, FENCE_LIMIT_SHORT(name=name, limit=limit, needed=needed)


def _longest_wait(options: Options) -> int:
    """Return the seconds after which fence_muster has given up; 0 if it refuses the options."""
    given = {name: scalar(options.get(name, "")).strip() for name in ("delay", "power_timeout")}
    try:
        parsed = fence_options.validate({**given, "action": "validate-all"})
    except AgentError:
        return 0
    return parsed.delay + parsed.power_timeout

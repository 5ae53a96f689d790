"""The two fence agents that stop EC2 instances, and their timeouts (ADR 38)."""

import re
from collections.abc import Collection
from dataclasses import replace

from muster_common.cib.pcs import scalar
from muster_common.spec import editions
from muster_common.spec.schema import Spec

OWN_AGENT = editions.FENCE_AGENT
AWS_AGENT = "fence_aws"  # the distribution's
EC2_AGENTS = frozenset({OWN_AGENT, AWS_AGENT})
SKIP_SHUTDOWN = "skip_os_shutdown"  # a parameter of ours, and of recent versions of fence_aws
_OWN_POWER_TIMEOUT = 60  # seconds; the agent's default
_MARGIN = 15  # seconds from the agent's deadline to Pacemaker's


def stops_instances(spec: Spec) -> bool:
    """Return True if a fence is a stop in EC2, so that the device's map has instance ids."""
    return spec.fencing.agent in EC2_AGENTS


def needs_deadline(spec: Spec) -> bool:
    """Return True if root's AWS profile must limit the calls of fence_aws, which has no limit."""
    agents = {spec.fencing.agent, *(each.agent for each in spec.stonith)}
    return spec.edition != editions.FIRST and AWS_AGENT in agents


def on_xen(spec: Spec, parameters: Collection[str]) -> Spec:
    """Return the spec for Xen instances, where fence_aws must not try to skip the shutdown.

    EC2 refuses that there, and only fence_muster falls back.

    Args:
        spec: the wanted cluster.
        parameters: what the metadata of its fence agent lists.
    """
    fencing = spec.fencing
    sends_it = fencing.agent == AWS_AGENT and SKIP_SHUTDOWN in parameters
    if spec.edition == editions.FIRST or not sends_it:
        return spec
    options = {SKIP_SHUTDOWN: False, **fencing.options}
    return replace(spec, fencing=replace(fencing, options=options))


def own_timeout(spec: Spec) -> int:
    """Return Pacemaker's limit for fence_muster in seconds; the agent always fails before it."""
    return (
        _seconds(spec, "delay", 0) + _seconds(spec, "power_timeout", _OWN_POWER_TIMEOUT) + _MARGIN
    )


def _seconds(spec: Spec, option: str, default: int) -> int:
    match = re.fullmatch(r"([0-9]{1,5})s?", scalar(spec.fencing.options.get(option, "")))
    return int(match[1]) if match else default

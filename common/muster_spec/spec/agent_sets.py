"""Which agents a cluster runs where its spec names none (ADR 97).

A change of agents restarts services, so a cluster keeps those that it was founded with. Their
number is `[cluster] edition`, or else the CIB's mark: 1 has the distribution's agents and
Pacemaker's own for units, 2 only the latter, and 3 to 6 muster's. It selects nothing else.

A spec's digest covers what is written, so it is the same for every number.
"""

import re
from collections.abc import Iterator, Mapping, Set
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.pacemaker.cib_reader import stored_mark
from muster_spec.spec.digest import beyond_defaults
from muster_spec.spec.schema import DiscoverySource, SecretSource, Spec
from muster_spec.spec.sections.addresses import Address, AddressAgent
from muster_spec.spec.sections.fencing import Fencing
from muster_spec.spec.sections.resources import is_unit
from muster_spec.spec.sections.values import PATTERN

DISTRIBUTION, NATIVE_UNITS, MUSTER = 1, 2, 6
KEY = "cluster.edition"  # in the spec, and among the keys by which nodes compare specs
FENCING_AGENT = "fencing.agent"
FENCE_AGENT = "fence_muster"

# `[fencing.options]` that fence_muster accepts: Pacemaker's own, cluster options, and the agent's.
_OWN_FENCE_OPTIONS = re.compile(
    r"pcmk_\w+|priority|provides|stonith-\S+|concurrent-fencing|fence-reaction"
    r"|priority-fencing-delay|region|filter|power_timeout|api_timeout|delay|skip_os_shutdown"
    r"|wait_for_stop"
)
_DISTRIBUTION_AGENTS = re.compile(r"\b(awsvip|awseip|aws-vpc-move-ip|IPaddr2)\b")


def address_agent(index: int) -> str:
    """Return the dotted key of one `[[address]]`'s agent."""
    return f"address.{index}.agent"


def resolved(spec: Spec, named: Set[str], number: int) -> Spec:
    """Return the spec with the agents of a set.

    Args:
        spec: as written, or resolved for another set.
        named: the dotted keys that a source sets, even to the default.
        number: the set's.
    """
    # muster's agents use the instance's role, and a node that needs none may have none.
    own = number != DISTRIBUTION and _needs_role(spec)
    fencing = spec.fencing
    if FENCING_AGENT not in named and fencing.agent in {Fencing.agent, FENCE_AGENT}:
        fits = own and all(map(_OWN_FENCE_OPTIONS.fullmatch, fencing.options))
        fencing = replace(fencing, agent=FENCE_AGENT if fits else Fencing.agent)
    addresses = tuple(
        replace(each, agent=_agent(each, spec) if own else AddressAgent.DISTRIBUTION)
        if isinstance(each, Address) and address_agent(index) not in named
        else each
        for index, each in enumerate(spec.address)
    )
    cluster = replace(spec.cluster, edition=number)
    return replace(spec, cluster=cluster, fencing=fencing, address=addresses)


def fingerprint(spec: Spec) -> str:
    """Return the value of `KEY` for a resolved spec, "" for the distribution's set.

    It lists the distribution's agents that stay in use: naming one does not change the digest.
    """
    if spec.agent_set == DISTRIBUTION:
        return ""
    kept = _mask_kept(spec)
    return f"{spec.agent_set}:{kept:x}" if kept else str(spec.agent_set)


def _mask_kept(spec: Spec) -> int:
    """Return a bit for the fence agent and for each address, set unless the agent is muster's."""
    addresses = sum(
        2 << index
        for index, each in enumerate(spec.floating_ips)
        if each.agent is AddressAgent.DISTRIBUTION
    )
    return addresses + (spec.fencing.agent != FENCE_AGENT)


def mark(spec: Spec) -> int:
    """Return the number that the CIB of a resolved spec stores.

    It is the highest that selects the same agents, because the commit fence requires `MUSTER`.
    """
    keeps = spec.agent_set <= NATIVE_UNITS and any(is_unit(each.agent) for each in spec.resource)
    keeps |= spec.agent_set == DISTRIBUTION and bool(_mask_kept(spec))
    return spec.agent_set if keeps else MUSTER


def of_keys(keys: Mapping[str, str]) -> int:
    """Return the set of the spec that has these keys; one of a later release as `MUSTER`."""
    text = keys.get(KEY, "").partition(":")[0]
    return _known(int(text)) if re.fullmatch(r"[0-9]{1,4}", text) else DISTRIBUTION


def of_cib(root: Element) -> int:
    """Return a configured cluster's set, limited to those of this release."""
    return _known(stored_mark(root))


def has_own_fence_agent(keys: Mapping[str, str]) -> bool:
    """Return True if the spec with these keys gets fence_muster without naming it."""
    return KEY in keys and not _list_kept(keys).endswith(tuple("13579bdf"))


def differ_in_agents(
    one: Mapping[str, str], other: Mapping[str, str], *, ignore_number: bool
) -> bool:
    """Return False if the values of `KEY` in two specs' keys select the same agents."""
    sets = {min(of_keys(keys), NATIVE_UNITS + 1) for keys in (one, other)}
    if len(sets) > 1 and not ignore_number:
        return True
    # The distribution's set lists no agents.
    return DISTRIBUTION not in sets and _list_kept(one) != _list_kept(other)


def _list_kept(keys: Mapping[str, str]) -> str:
    return keys.get(KEY, "").partition(":")[2]


def _known(number: int) -> int:
    return min(max(number, DISTRIBUTION), MUSTER)


def _needs_role(spec: Spec) -> bool:
    by_tags = spec.discovery.source is DiscoverySource.EC2_TAGS
    return by_tags or spec.secret.source is SecretSource.SECRETS_MANAGER


def _agent(address: Address, spec: Spec) -> AddressAgent:
    """Return muster's agent, unless the spec uses an option or a name that only the others have."""
    rules = _texts(beyond_defaults((*spec.resource_defaults_set, *spec.resource_op_defaults_set)))
    suffix = str(address.private_ip).replace(".", "-")
    needed = (
        address.route_table_role is not None
        or any(map(_DISTRIBUTION_AGENTS.search, rules))
        or any(_selects(text, suffix) for text in _texts(beyond_defaults(spec)))
    )
    return AddressAgent.DISTRIBUTION if needed else AddressAgent.MUSTER


def _selects(text: str, suffix: str) -> bool:
    """Return True if a text names an address's awsvip or awseip resource, and not all of them."""
    if not text.startswith(PATTERN):
        return re.search(rf"\b(privip|elastic)-{suffix}\b", text) is not None
    try:
        pattern = re.compile(text.removeprefix(PATTERN))
    except re.error:  # POSIX syntax that Python lacks
        return "privip" in text or "elastic" in text
    theirs = any(pattern.search(f"{name}-{suffix}") for name in ("privip", "elastic"))
    return theirs and not pattern.search(f"vip-{suffix}")


def _texts(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _texts(each)

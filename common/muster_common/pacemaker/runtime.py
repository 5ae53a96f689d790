"""Separates runtime state in the CIB's configuration section from configuration.

Pacemaker, agents and muster keep state there, which is never exported. Administrators put
temporary state there (standby, maintenance, a disabled resource, a move), which is listed apart.
"""

import re
from collections.abc import Sequence
from xml.etree.ElementTree import Element

from muster_common.pacemaker.attributes import BAN_PREFIX, FENCE_HOLD, ONLY_COPY, STOP_PENDING
from muster_common.pacemaker.values import FALSE, TRUE

OF_MOVES = ("cli-ban-", "cli-prefer-")  # ids of the constraints that `ban` and `move` leave
# DRBD's fence handler bans an outdated peer until it has resynchronized.
STATE_BANS = ("drbd-fence-by-handler-", BAN_PREFIX, ONLY_COPY, FENCE_HOLD, STOP_PENDING)
OF_PACEMAKER = frozenset(
    {
        *("cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog"),
        *("last-lrm-refresh", "expected-quorum-votes"),
    }
)
# Property sets and properties in which the agents of replicated databases track the primary.
_AGENT_SETS = re.compile(r"SAPHanaSR|\w+_replication|muster-replication-.+")
_AGENT_PROPERTIES = re.compile(r"hana_\w+|.+_REPL_INFO|muster-replication-.+")
# Permanent node attributes that Pacemaker, muster and the distributions' agents write.
_NODE_STATE = re.compile(
    r"""
      (?: fail-count | last-failure | muster | rmq-node-attr ) - .+
    | probe_complete | shutdown | terminate | lpa_\w+_lpt | hana_[a-z0-9]{3}_\w+
    | .+ - (?: data-status | master-baseline | last-committed | safe-to-bootstrap )
    """,
    re.VERBOSE,
)
_PROMOTION_SCORE = re.compile(r"master-.+=[+-]?(\d+|infinity)")
# Temporary settings by their owner's kind, each with the values that mean "not set".
_TEMPORARY = {
    "crm_config": {"maintenance-mode": FALSE, "stop-all-resources": FALSE},
    "node": {"maintenance": FALSE, "standby": FALSE},
    "resource": {"maintenance": FALSE, "is-managed": TRUE, "target-role": frozenset({"started"})},
}
_RESOURCES = frozenset({"primitive", "group", "clone", "bundle"})


def is_runtime(owner: Element, held: Element, pair: Element) -> bool:
    """Return True for an nvpair that software writes, or a temporary setting that is off."""
    name, value = pair.get("name", ""), pair.get("value", "").lower()
    off = _off(owner, held, name)
    if off is not None:
        return value == "" or value in off
    if owner.tag == "crm_config":
        return name in OF_PACEMAKER or is_agent_property(held, name)
    of_node = (owner.tag, held.tag) == ("node", "instance_attributes")
    by_agent = _NODE_STATE.fullmatch(name) or _PROMOTION_SCORE.fullmatch(f"{name}={value}")
    return of_node and by_agent is not None


def is_agent_property(held: Element, name: str) -> bool:
    """Return True for a cluster property in which an agent tracks the primary."""
    return bool(_AGENT_SETS.fullmatch(held.get("id", "")) or _AGENT_PROPERTIES.fullmatch(name))


def is_temporary(owner: Element, held: Element, pair: Element) -> bool:
    """Return True for an nvpair that is an administrator's temporary state."""
    return _off(owner, held, pair.get("name", "")) is not None


def overridden(path: Sequence[Element], held: Element, pair: Element) -> list[Element]:
    """Return the sets that would turn a temporary setting on, if this nvpair did not turn it off.

    Args:
        path: the ancestors of `held`, from `<configuration>` to its owner.
        held: the set with the nvpair.
        pair: an nvpair in force.
    """
    name = pair.get("name", "")
    if (off := _off(path[-1], held, name)) is None:
        return []
    owners = [path[-1]]
    if path[-1].tag in _RESOURCES:
        owners = [*path, *path[0].iterfind("rsc_defaults")]
    return [
        other
        for owner in owners
        for other in owner.iterfind(held.tag)
        if any(
            each.get("name") == name and each.get("value", "").lower() not in {"", *off}
            for each in other.iterfind("nvpair")
        )
    ]


def _off(owner: Element, held: Element, name: str) -> frozenset[str] | None:
    if held.find("rule") is not None:  # a schedule is configuration
        return None
    kind = "resource" if owner.tag in _RESOURCES and held.tag == "meta_attributes" else owner.tag
    return _TEMPORARY.get(kind, {}).get(name)

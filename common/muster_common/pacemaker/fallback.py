"""The watchdog fallback in the CIB: its switch, the members' records, and what makes it unsafe."""

import re
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common import lease
from muster_common.corosync import corosync_conf
from muster_common.lease import Terms
from muster_common.pacemaker import cib_reader, crm_mon
from muster_common.pacemaker.attributes import ARMED, ASSUMED, COMMITS_FENCED, FALLBACK

WATCHDOG = "watchdog"  # the value of `FALLBACK`
AGENT = "fence_muster_watchdog"
AGENT_TIMEOUT = 60  # seconds; a longer wait spans several calls
FIRST_AGENT = "fence_muster"
SAFE_POLICIES = frozenset({"stop", "freeze", "demote", "suicide", "fence"})  # no-quorum-policy
UNEVEN_QUORUM = ("auto_tie_breaker", "last_man_standing")  # let a minority have quorum

SAME_FENCE = 20.0  # seconds between an agent's decision and Pacemaker's result, on two clocks

_KEPT = 8  # times in one attribute


def is_enabled(cib: Element) -> bool:
    """Return True if the applied spec asks for the fallback."""
    return cib_reader.defaults(cib).get(FALLBACK) == WATCHDOG


def format_terms(terms: Terms) -> str:
    """Return terms as in `ARMED`, such as `16:1,2,3`."""
    return f"{terms.timeout}:{','.join(map(str, sorted(terms.members)))}"


def parse_terms(text: str) -> Terms | None:
    """Return the terms in a value of `ARMED`, None if it is malformed."""
    match = re.fullmatch(r"([1-9][0-9]{0,4}):([0-9]{1,10}(?:,[0-9]{1,10})*)", text)
    return Terms(int(match[1]), frozenset(map(int, match[2].split(",")))) if match else None


def record(cib: Element, node: int) -> Terms | None:
    """Return the terms on record for a node id."""
    path = f"configuration/nodes/node[@id='{node}']/instance_attributes"
    return parse_terms(cib_reader.pairs(cib, path).get(ARMED, ""))


def transient(cib: Element, node: int) -> dict[str, str]:
    """Return the transient attributes of a node id."""
    path = f"status/node_state[@id='{node}']/transient_attributes/instance_attributes"
    return cib_reader.pairs(cib, path)


def joined(cib: Element) -> frozenset[int]:
    """Return the ids of the members that have joined the DC, and so have its CIB."""
    states = cib.iterfind("status/node_state[@join='member']")
    online = (each.get("id", "") for each in states if each.get("crmd") not in {"offline", "0"})
    return frozenset(int(each) for each in online if each.isdecimal())


def obstacles(cib: Element, conf: corosync_conf.Section) -> tuple[str, ...]:
    """Return why no member should be armed now. Pacemaker fences nobody in maintenance mode."""
    paused = cib_reader.is_in_maintenance(cib)
    return (*hazards(cib, conf), *(("the cluster is in maintenance mode",) if paused else ()))


def hazards(cib: Element, conf: corosync_conf.Section) -> tuple[str, ...]:
    """Return why no reset may be assumed. Administrators can change what the spec refuses."""
    return (*_quorum_hazards(conf), *_cib_hazards(cib))


def with_time(value: str, now: float) -> str:
    """Return a value of `ASSUMED` with one more fence."""
    return ",".join(f"{each:.0f}" for each in (*_times(value), now)[-_KEPT:])


def is_assumed(status: Element, fence: crm_mon.FenceEvent) -> bool:
    """Return True if crm_mon's output shows that a fence succeeded by the fallback."""
    return _is_noted(status, fence, ASSUMED)


def is_commits_only(status: Element, fence: crm_mon.FenceEvent) -> bool:
    """Return True if it shows that a fence succeeded because the node could commit nothing."""
    return _is_noted(status, fence, COMMITS_FENCED)


def list_commits_fenced(status: Element) -> dict[str, float]:
    """Return node name -> the time of its latest such fence that any online member has noted."""
    noted = (
        (name.removeprefix(COMMITS_FENCED), at)
        for attributes in crm_mon.node_attributes(status).values()
        for name, value in attributes.items()
        if name.startswith(COMMITS_FENCED)
        for at in _times(value)
    )
    return dict(sorted(noted))


def _is_noted(status: Element, fence: crm_mon.FenceEvent, prefix: str) -> bool:
    values = crm_mon.attribute_values(status, f"{prefix}{fence.target}").values()
    times = (each for value in values for each in _times(value))
    completed = crm_mon.parse_timestamp(fence.completed)
    return fence.status == "success" and any(abs(completed - at) <= SAME_FENCE for at in times)


def _times(value: str) -> list[float]:
    return [float(each) for each in value.split(",") if each.isdecimal()]


def _quorum_hazards(conf: corosync_conf.Section) -> Iterator[str]:
    if len(corosync_conf.names_by_id(conf)) < lease.MIN_MEMBERS:
        yield "the cluster has fewer than three members"
    if any(quorum.all("device") for quorum in conf.all("quorum")):
        yield "the cluster has a quorum device"
    for name in (*UNEVEN_QUORUM, "two_node", "allow_downscale"):
        if conf.get("quorum", name) not in {"", "0"}:
            yield f"corosync.conf sets {name}"
    listed = (node for nodelist in conf.all("nodelist") for node in nodelist.all("node"))
    if conf.get("quorum", "expected_votes") or any(
        node.values.get("quorum_votes", "1") != "1" for node in listed
    ):
        yield "corosync.conf sets votes"


def _cib_hazards(cib: Element) -> Iterator[str]:
    if not is_enabled(cib):
        yield "the fallback is off"
    elif not _follows_stop(cib):
        yield "the fencing levels do not put EC2's stop before the watchdog"
    # Rules and precedence do not matter: any such value may come into force.
    policies = cib.iterfind("configuration/crm_config//nvpair[@name='no-quorum-policy']")
    if any(each.get("value", "").lower() not in SAFE_POLICIES for each in policies):
        yield "no-quorum-policy keeps resources running"
    meta = "meta_attributes/nvpair[@name='requires']"
    of_devices = set(cib.iterfind(f"configuration//primitive[@class='stonith']/{meta}"))
    requires = set(cib.iterfind(f"configuration//{meta}")) - of_devices
    if any(each.get("value", "").lower() == "nothing" for each in requires):
        yield "a resource requires no quorum"
    if cib.find("configuration//primitive[@provider='pacemaker'][@type='remote']") is not None:
        yield "the cluster has remote nodes"


def _follows_stop(cib: Element) -> bool:
    """Return True if every node has levels, and Pacemaker reaches the agent only after EC2."""
    agents = {each.get("id"): each.get("type") for each in cib.iterfind(".//primitive")}
    levels = cib.findall("configuration/fencing-topology/fencing-level")

    def having(agent: str) -> list[tuple[str | None, int]]:
        return [
            (each.get("target-pattern"), int(each.get("index", "0")))
            for each in levels
            if agent in map(agents.get, each.get("devices", "").split(","))
        ]

    first = min((index for whom, index in having(FIRST_AGENT) if whom == ".*"), default=None)
    later = having(AGENT)
    return bool(later) and all(
        whom == ".*" and first is not None and index > first for whom, index in later
    )

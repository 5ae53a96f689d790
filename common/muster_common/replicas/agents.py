"""What the promotion scores and node attributes of known agents say about an instance's data."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from muster_common.model.placement import INFINITY
from muster_common.replicas.model import Copy

DRBD_FENCE = "drbd-fence-by-handler"
"""The id prefix of the constraints with which DRBD's handler marks the peers as outdated."""


@dataclass(frozen=True)
class Instance:
    """One running primitive.

    Attributes:
        attributes: of its node.
        primary: the attributes of another node on which it is promoted; None if there is none.
        instances: how many the clone has, running or not.
    """

    resource: str
    agent: str
    score: int | None
    is_promoted: bool
    attributes: Mapping[str, str]
    primary: Mapping[str, str] | None
    instances: int
    options: Mapping[str, str]
    properties: Mapping[str, str]


@dataclass(frozen=True)
class Verdict:
    """The state of an instance's data, and whether its agent keeps it unpromoted by design."""

    copy: Copy
    is_excluded: bool = False


def judge(instance: Instance) -> Verdict:
    """Return what an instance's score and attributes mean for its agent."""
    reader = _READERS.get(_type(instance.agent), _any_agent)
    if instance.is_promoted and reader is not _drbd:  # DRBD can serve from a peer's disk
        return Verdict(Copy.CURRENT)
    return reader(instance)


def is_known(agent: str) -> bool:
    """Return True for an agent that sets a score on every instance that may be promoted."""
    return _type(agent) in _READERS


def is_scored_by_primary(agent: str) -> bool:
    """Return True if a replica's score changes only in a monitor of the promoted instance."""
    return _READERS.get(_type(agent)) in {_paf, _pgsql}


def _type(agent: str) -> str:
    return agent.rpartition(":")[2]


def _any_agent(instance: Instance) -> Verdict:
    """Pacemaker promotes an instance whose score is not negative."""
    if instance.score is None:
        return Verdict(Copy.UNKNOWN)
    return Verdict(Copy.CURRENT if instance.score >= 0 else Copy.BEHIND)


def _paf(instance: Instance) -> Verdict:
    """ClusterLabs/PAF, script/pgsqlms: the primary's monitor sets permanent scores.

    A connected standby has 1000, 990 and so on, negated beyond `maxlag`. One that is starting or
    taking a base backup has -1, and one that is not connected -1000.
    """
    if instance.score == -1:
        return Verdict(Copy.COPYING)
    # Only a primary has these, so the new primary has not looked at this node yet.
    if instance.score in {1, 1001} and instance.primary is not None:
        return Verdict(Copy.UNKNOWN)
    return _any_agent(instance)


def _pgsql(instance: Instance) -> Verdict:
    """ClusterLabs/resource-agents, heartbeat/pgsql: the primary records pg_stat_replication."""
    status = instance.attributes.get(f"{instance.resource}-data-status", "")
    if status.startswith(("STARTUP", "BACKUP", "CATCHUP")):
        return Verdict(Copy.COPYING)
    if status == "STREAMING|POTENTIAL":  # becomes synchronous when the synchronous standby fails
        return Verdict(Copy.UNKNOWN, is_excluded=True)
    return Verdict(Copy.BEHIND) if status == "DISCONNECT" else _any_agent(instance)


def _drbd(instance: Instance) -> Verdict:
    """LINBIT/drbd-utils, scripts/drbd.ocf: four levels, from `adjust_master_score`.

    They stand for a disk that is only consistent, good data only on a peer, a good disk with a peer
    out of reach, and a good disk. A diskless client has one less than the last two. Without usable
    data there is no score.
    """
    words = instance.options.get("adjust_master_score", "").split()
    is_valid = len(words) == 4 and all(word.isdecimal() for word in words)
    _, remote, local, best = map(int, words) if is_valid else (0, 10, 1000, 10000)
    score = instance.score
    if score in {local - 1, best - 1} - {remote, local}:
        return Verdict(Copy.NONE, is_excluded=True)
    if score is not None and score >= local:
        # In a pair, the peer that is out of reach is the primary.
        is_cut_off = score < best and instance.instances == 2 and instance.primary is not None
        return Verdict(Copy.BEHIND if is_cut_off and not instance.is_promoted else Copy.CURRENT)
    if score == remote:
        return Verdict(Copy.COPYING)
    if instance.is_promoted:
        return Verdict(Copy.CURRENT)
    hides = instance.options.get("remove_master_score_if_peer_primary", "false").lower()
    is_hidden = score is None and hides in {"true", "yes", "on", "1"}
    return Verdict(Copy.UNKNOWN if is_hidden else Copy.BEHIND)


def _hana(instance: Instance) -> Verdict:
    """SUSE/SAPHanaSR, the scoring tables of SAPHana and SAPHanaController.

    A secondary in sync has 100, or 80 while it is down; one out of sync has -INFINITY. The hook and
    the primary's monitor report that before the secondary's own monitor changes its score.
    """
    site, sync = _hana_attribute(instance.attributes, "site"), _hana_sync_state(instance)
    score = instance.score
    if site and instance.primary is not None and site == _hana_attribute(instance.primary, "site"):
        return Verdict(Copy.NONE, is_excluded=True)  # scale-out: a part of the primary's copy
    if sync == "SFAIL":
        return Verdict(Copy.BEHIND)
    never = instance.options.get("PREFER_SITE_TAKEOVER", "").lower() == "never"
    if never or score == -1234:  # the latter is a third site, for disaster recovery
        return Verdict(Copy.CURRENT if sync == "SOK" else Copy.UNKNOWN, is_excluded=True)
    if score in {-10000, -12200}:  # scale-out: a worker
        return Verdict(Copy.NONE, is_excluded=True)
    if score is None or -3 <= score < 10:  # the agent has not found the instance's role yet
        return Verdict(Copy.UNKNOWN)
    if score in {60, 90, 140, 150} and instance.primary is not None:  # a former primary
        return Verdict(Copy.BEHIND)
    return _any_agent(instance)


def _hana_attribute(attributes: Mapping[str, str], name: str) -> str:
    """Return the value of `hana_SID_NAME`; a node has one replicated system."""
    found = (value for key, value in attributes.items() if key[:5] + key[9:] == f"hana_{name}")
    return next(found, "")


def _hana_sync_state(instance: Instance) -> str:
    site = _hana_attribute(instance.attributes, "site")
    hook = _hana_attribute(instance.properties, f"site_srHook_{site}")
    polled = _hana_attribute(instance.attributes, "sync_state")
    polled = polled or _hana_attribute(instance.properties, f"site_srPoll_{site}")
    return hook if hook in {"SOK", "SFAIL"} else polled


def _availability_group(instance: Instance) -> Verdict:
    """microsoft/mssql-server-ha, ag-helper: 10 for a secondary with synchronous commit.

    -INFINITY is for a stale replica, but also for an asynchronous or configuration-only one.
    """
    if instance.score is not None and instance.score <= -INFINITY:
        return Verdict(Copy.UNKNOWN)
    return _any_agent(instance)


# By the agent's type, of any provider.
_READERS: Mapping[str, Callable[[Instance], Verdict]] = {
    "pgsqlms": _paf,
    "postgresql": _paf,  # ocf:muster:postgresql has the same scores
    "pgsql": _pgsql,
    "drbd": _drbd,
    "SAPHana": _hana,
    "SAPHanaController": _hana,
    "ag": _availability_group,
}

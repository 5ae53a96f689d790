"""Checks of what a cluster needs in a failure, but not to form: see AWS's SAP guides."""

from collections.abc import Iterator

from muster_common.messages import monitoring as messages
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from musterd.preflight.observations import Observations

_GONE = {InstanceState.SHUTTING_DOWN, InstanceState.TERMINATED}


def host(seen: Observations) -> Iterator[Problem]:
    """Yield the state of time synchronization, the journal and kdump on this node."""
    yield from seen.facts.host if seen.facts is not None else ()


def monitoring(seen: Observations) -> Iterator[Problem]:
    """Yield whether this node's metrics and notifications arrive."""
    yield from seen.facts.monitor if seen.facts is not None else ()


def auto_recovery(seen: Observations) -> Iterator[Problem]:
    """Yield the instances that EC2 would restart on another host automatically."""
    instances = [one for one in seen.instances if one.state not in _GONE]
    enabled = [one for one in instances if one.auto_recovery]
    yield from (messages.AUTO_RECOVERY_ON(instance=one.instance_id) for one in enabled)
    if instances and not enabled:
        yield messages.AUTO_RECOVERY_OFF(count=len(instances))


def corosync_conf(seen: Observations) -> Iterator[Problem]:
    """Compare the members' files by the digests of their latest surveys."""
    if seen.facts is None or len(seen.members) < 2:
        return
    answering = {one.name for one in seen.connectivity if not (one.trouble or one.stale)}
    known = {name: facts for name, facts in seen.peer_facts.items() if name in answering}
    known[seen.own_name] = seen.facts
    groups: dict[str, list[str]] = {}
    for name in seen.members:
        if name in known:
            groups.setdefault(known[name].corosync_digest, []).append(name)
    if len(groups) > 1:
        shown = (f"{key[:8] or 'no file'} on {', '.join(names)}" for key, names in groups.items())
        yield messages.COROSYNC_CONF_DIFFERS(groups="; ".join(shown))
    if unknown := [name for name in seen.members if name not in known]:
        yield messages.COROSYNC_CONF_UNKNOWN(nodes=", ".join(unknown))
    elif len(groups) == 1:
        yield messages.COROSYNC_CONF_SAME(count=len(seen.members))

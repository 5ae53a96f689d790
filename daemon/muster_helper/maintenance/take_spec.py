"""`take-spec`: replaces this node's muster.toml with the one that root has offered.

musterd only signals that an offer exists. The file and digests come from the CIB, which only root
writes: see `muster_common.model.spec_offer`.
"""

import time
from collections.abc import Iterator, Mapping, Set

from muster_common import polling
from muster_common.errors import HelperError
from muster_common.messages.cluster.spreading import (
    SPEC_MEMBERS_AWAITED,
    SPEC_NOT_AS_SEEN,
    SPEC_OF_OTHER_CLUSTER,
)
from muster_common.model.placement import NodeCondition
from muster_common.model.spec_offer import ANY, SpecOffer, digest
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import HELD, MISSED
from muster_common.pacemaker.crm_mon import attribute_values
from muster_common.pacemaker.placement import node_states
from muster_helper.checks.guards import refuse, unless_ours
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.membership.join_token import unless_part
from muster_helper.migration.spec_file import converted
from muster_helper.system import spec_file
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, TakeSpecParams
from muster_spec.spec.schema import Tags

REPORTS_WITHIN, _POLL = 2.0, 0.2  # seconds
_TIMEOUT = 30.0  # seconds; typically 50 ms
_AWAY = {NodeCondition.OFFLINE, NodeCondition.UNCLEAN}


def take(host: Host, params: TakeSpecParams) -> Done:
    """Write the offered file if every online member can. Idempotent.

    A remote node has no veto and follows the members. A file that this node has missed, or that
    cloud-init has replaced, takes precedence.

    Raises:
        HelperError: this node's file differs from the one that root expected, or a member has not
            yet reported its file.
    """
    found = Snapshot(host, params.identity)
    is_remote = state_of(found) is NodeState.REMOTE
    if not is_remote:
        unless_ours(found, params.identity)
    if spec_file.restore(host):  # works while the cluster is stopped
        return Done((f"{host.paths.spec} is restored",))
    unless_part(found, params.identity)
    cluster = params.identity.name
    return Done((*_catch_up(found, cluster), *_take(found, cluster, is_remote=is_remote)))


def _catch_up(found: Snapshot, cluster: str) -> Iterator[str]:
    host = found.host
    missed = cib.missed_spec(found.cib, host.name)
    if missed is None:
        return
    offer = SpecOffer.parse(missed)
    if offer is not None and converted(offer.content) != spec_file.read(host):
        _unless_of_cluster(host, offer, cluster)
        spec_file.write(host, converted(offer.content), backup=True)
        yield f"{host.paths.spec} is the one that root has spread while this node was away"
    live.Tools(host.run, _TIMEOUT).run(live.set_attribute(host.name, MISSED, None))


def _take(found: Snapshot, cluster: str, *, is_remote: bool) -> Iterator[str]:
    host, offer = found.host, cib.spec_offer(found.cib)
    if offer is None:
        return  # all members have it, or it was cancelled
    path = host.paths.spec
    own = digest(path.read_bytes() if path.exists() else None)
    if own == digest(converted(offer.content)):
        own = offer.new
    held = attribute_values(found.cluster, HELD)
    if held.get(host.name) != own:
        _publish_digest(host, own)
    if own == offer.new:
        spec_file.keep(host)
    if own == offer.new or offer.seen == ANY:
        return
    if own != offer.seen and not is_remote:
        refuse(SPEC_NOT_AS_SEEN(path=path))
    _unless_of_cluster(host, offer, cluster)
    states = node_states(found.cluster)
    away = {name for name, state in states.items() if state in _AWAY}
    others = (states if is_remote else found.nodes).keys() - {host.name, *away}
    if silent := _await_members(host, others, offer, held):
        raise HelperError(SPEC_MEMBERS_AWAITED(members=", ".join(silent)), refused=False)
    if cib.spec_offer(found.again().cib) != offer:  # it was withdrawn during that wait
        return
    host.reach("take-spec:middle")
    is_edited = digest(spec_file.read(host)) != offer.seen  # also during that wait
    spec_file.write(host, converted(offer.content), backup=is_edited)
    _publish_digest(host, offer.new)
    yield f"{path} is the one that root has spread"


def _await_members(
    host: Host, others: Set[str], offer: SpecOffer, held: Mapping[str, str]
) -> list[str]:
    """Return the members that have not reported the expected file, after a short wait.

    All report at about the same time. After a failure, musterd would start a helper and a survey.
    """
    deadline = time.monotonic() + REPORTS_WITHIN
    while True:
        silent = sorted(name for name in others if held.get(name) not in {offer.seen, offer.new})
        if not silent or not polling.pause(_POLL, deadline):
            break
        held = attribute_values(host.cluster_status(), HELD)
    return silent


def _unless_of_cluster(host: Host, offer: SpecOffer, cluster: str) -> None:
    """Refuse a file that describes no valid cluster, or a different one.

    Raises:
        SettingsError: it is not TOML, or has an invalid key or value.
    """
    with host.scratch() as folder:
        file = folder / "muster.toml"
        file.write_bytes(converted(offer.content))
        name = host.settings(Tags(cluster), file).spec.cluster.name
    if name != cluster:
        refuse(SPEC_OF_OTHER_CLUSTER(wanted=name, cluster=cluster))


def _publish_digest(host: Host, own: str) -> None:
    """Publish the digest of this node's file to the other members, until the node stops."""
    live.Tools(host.run, _TIMEOUT).run(live.set_attribute(host.name, HELD, own, transient=True))

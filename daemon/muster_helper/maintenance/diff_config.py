"""`compare`: where the running cluster differs from the root-owned spec. It changes nothing."""

from collections.abc import Iterator, Sequence, Set
from xml.etree.ElementTree import Element

from muster_common.cluster_settings import corosync
from muster_common.model.config_diff import Comparison, PcsCommand, Place
from muster_common.model.helper_protocol import CompareParams, members_of
from muster_common.pacemaker_config import drift, resources
from muster_common.spec import editions
from muster_common.spec.schema import Spec
from muster_helper.bootstrap import node_attributes
from muster_helper.bootstrap.build_cib import built, made_of, planned, wanted
from muster_helper.checks import members
from muster_helper.checks.guards import unless_of_cluster, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_swap, cib, cib_values, stonith_device
from muster_helper.system.node import Host

# What Pacemaker assumes where nothing is set (pacemaker-schedulerd(7)); muster always sets it.
_ASSUMED = {Place("property", name="stonith-enabled"): "true"}


def compare(host: Host, params: CompareParams) -> Comparison:
    """Build what the spec wants offline, and compare the cluster with it."""
    return compared(Snapshot(host, params.configure.identity), params)[0]


def compared(found: Snapshot, params: CompareParams) -> tuple[Comparison, Element]:
    """Return the comparison for this snapshot, and its CIB after the plan has replaced agents."""
    host, inputs = found.host, params.configure
    unless_of_cluster(found, inputs.identity)
    unless_running(found)
    spec = wanted(host, inputs)
    members.known(found, spec, inputs.identity)
    remotes = stonith_device.remote_targets(found.cib, spec)
    commands = planned(host, inputs, spec, remotes)
    _, file = built(host, inputs, commands)
    commands += corosync.device(spec)
    host.reach("compare:middle")
    whole = cib.parse(file.read_text(encoding="utf-8"))
    swap = agent_swap.planned(found.cib, whole, spec, params.changed)
    of_corosync = cib_values.of_corosync(found.conf)
    named = host.settings(inputs.tags).origins.keys()
    beside = corosync.wanted_of_formed(spec, of_corosync, named)
    live = _ASSUMED | cib_values.values(swap.after) | of_corosync
    nodes = node_attributes.wanted(host, spec, members_of(inputs.identity))
    # Agents and people give nodes attributes too: those that the spec does not name are theirs.
    seen = cib.node_names(found.cib)
    beside |= {place: value for place, value in nodes.items() if place.owner in seen}
    live |= {p: value for p, value in cib_values.of_nodes(found.cib).items() if p in nodes}
    defaults = {kind: cib.changing_defaults(found.cib, kind) for kind in drift.DEFAULTS}
    ours = cib_values.values(whole) | beside
    former = _other_editions(spec, named) if editions.KEY in params.changed else ()
    others = [_values(host, planned(host, inputs, each, remotes)) | beside for each in former]
    rest = drift.compare(ours, live, commands, params.changed, _floating(spec), defaults, others)
    everything = (*swap.commands, *rest.commands)
    unfollowed = tuple(sorted({*swap.keys, *rest.unfollowed}))
    differences = (*swap.differences, *rest.differences)
    return Comparison(drift.digest(everything), everything, differences, unfollowed), swap.after


def _other_editions(spec: Spec, named: Set[str]) -> Iterator[Spec]:
    for edition in range(editions.FIRST, editions.NEWEST + 1):
        if edition != spec.edition:
            yield editions.resolved(spec, named, edition)


def _values(host: Host, commands: Sequence[PcsCommand]) -> dict[Place, str]:
    return cib_values.values(cib.parse(made_of(host, cib.seed(host), commands).decode()))


def _floating(spec: Spec) -> frozenset[str]:
    """Return the ids of the resources that belong to floating addresses."""
    others = {resource.id for resource in spec.resource}
    return frozenset(resources.wanted_ids(spec)[1:]) - others

"""Keeps a newcomer from inheriting the fence of the node whose name it reuses.

Pacemaker records fences by name, and muster takes one that ended after an instance's launch for
that instance's. It would then start the newcomer again when an administrator stops it.
"""

from collections.abc import Iterator

from muster_common.pacemaker import cluster_state, live
from muster_helper.checks.snapshot import Snapshot
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Spec
from muster_spec.tables.fencing.fence_agents import stops_instances

_TIMEOUT = 30.0  # seconds; typically 20 ms


def forget(found: Snapshot, spec: Spec, newcomer: Member) -> Iterator[str]:
    """Clear the fence history of a name that is not in the cluster, if it would be inherited.

    Otherwise the history stays, because status reports it until it is acknowledged.
    """
    host, cluster = found.host, cluster_state.read(found.cluster)
    if cluster is None or newcomer.name not in cluster.fenced or not stops_instances(spec):
        return
    if cluster.fenced[newcomer.name] >= host.instance(newcomer.instance_id, host.region()).launched:
        live.Tools(host.run, _TIMEOUT).run(live.clear_fence_history(newcomer.name))
        yield f"cleared the fence history of the previous {newcomer.name}"

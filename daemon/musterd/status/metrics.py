"""This node's view as Prometheus text (exposition format 0.0.4)."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime

from muster_api.models import ResourceStatus, Status
from muster_common.messages.message import Severity
from muster_common.model.cluster import ClusterState, Phase
from muster_common.model.placement import NodeCondition, ResourceState
from muster_common.model.reports.supervision import Supervision
from muster_common.replicas.model import Copy, ReplicaState

Labels = Mapping[str, str]


@dataclass(frozen=True)
class Family:
    """One metric: its name, type, help text, and samples (labels, value)."""

    name: str
    kind: str
    text: str
    samples: tuple[tuple[Labels, float], ...]


def metrics_of(
    status: Status,
    term: int,
    events: Mapping[str, int],
    last_failover: float | None = None,
    last_outage: float | None = None,
    *,
    cluster: ClusterState | None = None,
    supervision: Supervision | None = None,
) -> str:
    """Return the text of `GET /metrics`.

    Args:
        status: the current response of `GET /v1/status`.
        term: the election's current term.
        events: how many events of each kind there were since the start.
        last_failover: seconds for which the address was down that failed over last.
        last_outage: seconds from a crashed node's last sign of life until its service ran again.
        cluster: Pacemaker's view, for what the status leaves out; None if there is none.
        supervision: the supervisor's report, for Corosync's links and votes.
    """
    families = (
        *_of_node(status, term),
        *_of_cluster(status),
        *_of_members(status),
        *_of_resources(status),
        *_of_replicas(status),
        *(_of_pacemaker(cluster) if cluster is not None else ()),
        *(_of_corosync(supervision) if supervision is not None else ()),
        *_of_failovers(events.get("failover", 0), last_failover),
        _gauge(
            "muster_last_outage_seconds",
            "How long clients got no answer after the last crash or fence of an address's node.",
            [({}, last_outage)] if last_outage is not None else [],
        ),
        _events(events),
    )
    return "".join(_written(family) for family in families if family.samples)


def _of_node(status: Status, term: int) -> Iterable[Family]:
    """Yield the metrics of this node."""
    about = {
        "cluster": status.cluster.name,
        "uuid": status.cluster.uuid,
        "node": status.self.name,
        "instance_id": status.self.instance_id,
    }
    yield _gauge("muster_info", "Version and identity of this musterd; always 1.", [(about, 1)])
    yield _gauge(
        "muster_phase",
        "Whether this node is in the phase; exactly one is 1.",
        [({"phase": phase}, phase == status.phase) for phase in Phase],
    )
    yield _gauge(
        "muster_phase_entered_timestamp_seconds",
        "When this node entered its phase.",
        _moment({}, status.since),
    )
    yield _gauge(
        "muster_conductor",
        "Whether this node acts for the cluster.",
        [({}, status.self.conductor)],
    )
    yield _gauge("muster_election_term", "Term of the election.", [({}, term)])
    counted = dict.fromkeys((Severity.ERROR, Severity.WARNING), 0)
    for finding in status.findings:
        counted[Severity(finding.severity)] += 1
    yield _gauge(
        "muster_findings",
        "Findings that need attention.",
        [({"severity": severity}, count) for severity, count in counted.items()],
    )
    present = sorted({(finding.code, finding.severity) for finding in status.findings})
    yield _gauge(
        "muster_finding",
        "A finding, by message code; always 1.",
        [({"code": code, "severity": severity}, 1) for code, severity in present],
    )


def _of_cluster(status: Status) -> Iterable[Family]:
    """Yield the metrics of the cluster as a whole."""
    yield _gauge(
        "muster_quorate",
        "Whether this node's partition has quorum.",
        [({}, status.cluster.quorate)],
    )
    yield _gauge(
        "muster_node_online",
        "Whether Pacemaker on this node counts the node as online.",
        [({"node": n.name or n.instance_id}, n.online) for n in status.nodes],
    )
    yield _gauge(
        "muster_node_heard_timestamp_seconds",
        "When this node last received a message from the node.",
        [s for n in status.nodes for s in _moment({"node": n.name}, n.last_heard)],
    )
    yield _gauge(
        "muster_fencing_proved_timestamp_seconds",
        "When fencing of the node was last verified; 0 for never.",
        _proofs(status),
    )
    yield _gauge(
        "muster_address_agrees",
        "Whether Pacemaker, EC2 and the kernels agree on the holder of the floating address.",
        [({"private_ip": a.private_ip}, a.agrees) for a in status.addresses],
    )
    yield _gauge(
        "muster_balancer_agrees",
        "Whether the holder is the load balancer's only healthy target, if that can be read.",
        [({"port": str(b.port)}, b.agrees) for b in status.balancers if "balancer" in b.views],
    )


def _of_members(status: Status) -> Iterable[Family]:
    """Yield the states of the nodes that Pacemaker knows."""
    nodes = [node for node in status.nodes if node.state]
    yield _gauge(
        "muster_node_state",
        "Whether the node is in this state in Pacemaker; exactly one is 1.",
        [({"node": n.name, "state": s}, s == n.state) for n in nodes for s in NodeCondition],
    )
    yield _gauge(
        "muster_node_standby",
        "Whether the node is on standby.",
        [({"node": n.name}, n.standby) for n in nodes],
    )
    yield _gauge(
        "muster_node_maintenance",
        "Whether the node is in maintenance mode.",
        [({"node": n.name}, n.maintenance) for n in nodes],
    )


def _of_resources(status: Status) -> Iterable[Family]:
    """Yield the resources; the instances of a clone share their id."""

    def of_any(name: str, text: str, holds: Callable[[ResourceStatus], bool]) -> Family:
        return _gauge(name, text, [({"resource": r.id}, holds(r)) for r in status.resources])

    yield of_any(
        "muster_resource_started",
        "Whether the resource is started; for a clone, whether any instance is.",
        lambda r: r.state == ResourceState.STARTED,
    )
    yield of_any(
        "muster_resource_failed",
        "Whether the resource, or any instance of it, has failed and is not recovered yet.",
        lambda r: r.state == ResourceState.FAILED,
    )
    yield of_any(
        "muster_resource_managed", "Whether Pacemaker manages the resource.", lambda r: r.managed
    )
    yield of_any(
        "muster_resource_disabled", "Whether the resource is disabled.", lambda r: r.disabled
    )
    placed = Counter((r.id, r.node, r.role or r.state) for r in status.resources)
    yield _gauge(
        "muster_resource_instances",
        "Instances of the resource on a node in a role; stopped ones have no node.",
        [({"resource": r, "node": n, "role": role}, k) for (r, n, role), k in placed.items()],
    )


def _of_replicas(status: Status) -> Iterable[Family]:
    """Yield the replicas of the promotable resources."""
    yield _gauge(
        "muster_replica_state",
        "Whether the replica of the resource on the node is in this state; exactly one is 1.",
        [
            ({"resource": r.resource, "node": r.node, "state": state}, state == r.state)
            for r in status.replicas
            for state in ReplicaState
        ],
    )
    current = Counter(r.resource for r in status.replicas if r.data == Copy.CURRENT)
    yield _gauge(
        "muster_resource_copies",
        "Nodes that are known to hold a current copy of the resource's data, promoted or not.",
        [({"resource": r.resource}, current[r.resource]) for r in status.replicas],
    )


def _of_pacemaker(cluster: ClusterState) -> Iterable[Family]:
    """Yield Pacemaker's options and failure handling."""
    yield _gauge(
        "muster_fencing_enabled", "Whether fencing is enabled.", [({}, not cluster.unfenced)]
    )
    yield _gauge(
        "muster_maintenance_mode",
        "Whether the cluster is in maintenance mode.",
        [({}, cluster.maintained)],
    )
    yield _gauge(
        "muster_resource_blocked",
        "Whether Pacemaker can neither stop nor recover the resource.",
        [({"resource": r.id}, r.id in cluster.blocked) for r in cluster.resources],
    )
    # Zero where it runs, so that the first failure is an increase.
    counts = [({"resource": r.id, "node": r.node}, 0) for r in cluster.resources if r.node]
    failed = [({"resource": f.resource, "node": f.node}, f) for f in cluster.fail_counts]
    yield _gauge(
        "muster_resource_failures",
        "Pacemaker's fail count of the resource on the node; 1000000 is INFINITY.",
        [*counts, *((labels, f.count) for labels, f in failed)],
    )
    yield _gauge(
        "muster_resource_migration_threshold",
        "The fail count at which a resource that has failed on the node is banned from it.",
        [(labels, f.threshold) for labels, f in failed],
    )


def _of_corosync(report: Supervision) -> Iterable[Family]:
    """Yield Corosync's links and votes, as the supervisor has last read them."""
    yield _gauge(
        "muster_corosync_link_up",
        "Whether this node's Corosync link to the node is connected.",
        [({"link": str(one.number), "node": one.node}, one.up) for one in report.links],
    )
    votes = report.votes
    yield _gauge(
        "muster_corosync_votes",
        "Votes that this node's partition has (total), and that it needs (quorum).",
        [({"type": "total"}, votes[0]), ({"type": "quorum"}, votes[1])] if votes else [],
    )


def _of_failovers(count: int, seconds: float | None) -> Iterable[Family]:
    """Yield the metrics of floating addresses whose node was lost."""
    what = "Floating addresses that run elsewhere after their node was lost, since musterd started."
    yield Family("muster_failovers_total", "counter", what, (({}, float(count)),))
    yield _gauge(
        "muster_last_failover_seconds",
        "Duration of the last address failover, as Pacemaker recorded it.",
        [({}, seconds)] if seconds is not None else [],
    )


def _events(events: Mapping[str, int]) -> Family:
    samples = tuple(({"kind": kind}, float(events[kind])) for kind in sorted(events))
    return Family("muster_events_total", "counter", "Events since musterd started.", samples)


def _proofs(status: Status) -> list[tuple[Labels, float]]:
    proved = {proof.node: proof.at for proof in status.fencing.proved}
    return [
        ({"node": node}, _moment({}, proved[node])[0][1] if node in proved else 0.0)
        for node in status.fencing.map
    ]


def _gauge(name: str, text: str, samples: Iterable[tuple[Labels, float]]) -> Family:
    """Return a gauge with the highest value of each series: Prometheus rejects duplicates."""
    series: dict[tuple[tuple[str, str], ...], float] = {}
    for labels, value in samples:
        key = tuple(labels.items())
        series[key] = max(series.get(key, value), value)
    return Family(name, "gauge", text, tuple((dict(key), value) for key, value in series.items()))


def _moment(labels: Labels, stamp: str) -> list[tuple[Labels, float]]:
    """Return a sample of an RFC 3339 time, none for no time."""
    return [(labels, datetime.fromisoformat(stamp).timestamp())] if stamp else []


def _written(family: Family) -> str:
    lines = [f"# HELP {family.name} {family.text}", f"# TYPE {family.name} {family.kind}"]
    for labels, value in family.samples:
        told = ",".join(f'{name}="{_escaped(text)}"' for name, text in labels.items())
        lines.append(family.name + (f"{{{told}}}" if told else "") + f" {_number(value)}")
    return "\n".join(lines) + "\n"


def _escaped(text: str) -> str:
    return text.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")


def _number(value: float) -> str:
    """Return a number in full: a time in seconds since 1970 has ten digits."""
    return str(int(value)) if value == int(value) else repr(value)

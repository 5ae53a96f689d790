"""The running cluster, as a drill on one of its members reads and changes it."""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path

from muster.cli import failovers
from muster.cli.context import Context
from muster.cluster import (
    cluster_change,
    drill_marks,
    last_copy,
    names,
    root_helper,
    under_way,
    watch_file,
)
from muster.cluster.status import query_status
from muster.cluster.trusted import NOTHING, Trusted
from muster.drill import data, elsewhere, health, plan, poller, services
from muster.drill.outages import Sample
from muster.drill.plan import Facts, Plan, Request, refusal
from muster.drill.sequence import FenceTestError
from muster.errors import ClientError, RefusedError
from muster_api import goals
from muster_api.constants import Work
from muster_api.json_fields import number, rows, text
from muster_common.corosync import corosync_conf, timeouts
from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState
from muster_common.pacemaker import cluster_state, data_request
from muster_common.paths import COROSYNC_CONF
from muster_common.redaction import redact_check
from muster_common.safety import activity, local_data
from muster_common.safety.holds import Action


def survey(context: Context, request: Request) -> Plan:
    """Return the plan for the cluster as it is now; change nothing.

    Raises:
        ClientError: the cluster is busy or not healthy, or the drill does not suit it.
    """
    status, state, cib = context.client.status(), _read_state(), names.cib()
    seen = activity.of_cluster(state, context.wall())
    planned = (one for one in seen if one.kind in activity.MARKED)
    # Only musterd sees the roll of an Auto Scaling group.
    under_way.require_no_hold(Action.DRILL, (*planned, *under_way.reported(status)))
    if problems := health.unhealthy(state, health.snapshot(state, cib)):
        raise refusal(*problems)
    facts = Facts(
        cluster=names.cluster(),
        node=names.node(NOTHING),
        state=state,
        cib=cib,
        addresses=[text(each, "address") for each in root_helper.addresses()],
        balancers={int(number(b, "port")): text(b, "dns_name") for b in rows(status, "balancers")},
        detection=_detection(),
    )
    service = plan.choose_service(facts, request)
    to: Trusted | Problem
    if service and elsewhere.find_errors(local_data.read(cib), service.ids):
        # That is a verdict on the service, not a bad moment: the drill fails, and has a report.
        to = next(iter(plan.destinations(facts, service)), messages.DRILL_NO_OTHER_NODE())
    elif problems := _objections(context):
        raise refusal(*problems)
    else:
        to = _destination(context, facts, service) if service else NOTHING
    made = plan.make(facts, request, service, to)
    errors = [poller.request(made.probe.kind, target) for target in made.probe.targets]
    if errors and all(errors):
        probe = ", ".join(map(redact_check, made.probe.targets))
        raise refusal(messages.DRILL_UNREACHABLE(node=made.node, probe=probe, why=errors[0]))
    return made


def _read_state() -> ClusterState:
    state = cluster_state.read(query_status())
    if state is None:
        raise ClientError("Pacemaker does not run on this node", fix="muster status")
    return state


def _objections(context: Context) -> Problems:
    reasons = goals.missing("healthy", context.client.status())
    if not reasons:
        try:
            last_copy.check(last_copy.FENCE_TEST, names.online())
        except ClientError as error:
            reasons = [": ".join(filter(None, (error.what, error.why)))]
    return tuple(messages.DRILL_NOT_HEALTHY(reason=reason) for reason in reasons)


def _detection() -> float:
    conf = ""
    with suppress(OSError):  # a remote node has none, and is refused
        conf = Path(COROSYNC_CONF).read_text(encoding="utf-8", errors="replace")
    try:
        return timeouts.detection(corosync_conf.parse(conf))
    except ValueError as error:
        raise ClientError(f"cannot read {COROSYNC_CONF}", why=str(error)) from error


def _destination(context: Context, facts: Facts, service: services.Service) -> Trusted | Problem:
    """Return the first node to which a simulated move succeeds, or why none does."""
    errors = []
    for node in plan.destinations(facts, service):
        try:
            failovers.check_move(context, service.name, node)
        except ClientError as error:
            errors.append(error)
        else:
            return node
    if not errors:
        return messages.DRILL_NO_OTHER_NODE()
    return messages.DRILL_CANNOT_MOVE(service=service.name, why=errors[0].why, fix=errors[0].fix)


class LiveCluster:
    """Implements `sequence.Cluster`; its methods are described there."""

    def __init__(self, context: Context, probe: services.Probe, stop: Callable[[], bool]) -> None:
        self._context, self.is_interrupted = context, stop
        self._epoch = context.wall() - time.monotonic()
        self._operation = ""
        self.poller = poller.Poller(probe, self.now)

    def now(self) -> float:
        """Return the time."""
        return self._epoch + time.monotonic()

    def sleep(self, seconds: float) -> None:
        """Wait."""
        time.sleep(seconds)

    def samples(self) -> Sequence[Sample]:
        """Return the client's results."""
        return self.poller.samples()

    def state(self) -> ClusterState:
        """Ask crm_mon."""
        return _read_state()

    def snapshot(self, state: ClusterState) -> health.Snapshot:
        """Read the CIB."""
        return health.snapshot(state, names.cib())

    def objections(self) -> Problems:
        """Ask musterd and the helper."""
        return _objections(self._context)

    @contextmanager
    def moving(self, resource: Trusted, node: Trusted) -> Iterator[None]:
        """Move as `muster move` does."""
        watch_file.await_current()
        self._context.client.maintain(Work.MOVE, resource, node)
        with failovers.moving(failovers.check_move(self._context, resource, node)):
            yield

    def killing(self, resource: Trusted, node: Trusted) -> AbstractContextManager[None]:
        """Ask the node's supervisor."""
        return drill_marks.killing(resource, node)

    def kill_reply(self, node: Trusted) -> str:
        """Return its reply."""
        return drill_marks.kill_reply(node)

    def asking(self, request: data_request.Request) -> AbstractContextManager[data.Replies]:
        """Ask the supervisors."""
        return drill_marks.asking(request)

    def begin_crash(self, node: Trusted) -> None:
        """Begin as `muster fence-test` does."""
        self._operation = text(failovers.fence_test(self._context, node), "id")

    def crash_progress(self) -> Problems:
        """Ask musterd."""
        try:
            operation = self._context.client.operation(self._operation)
        except RefusedError as error:  # it has restarted
            raise FenceTestError("musterd has lost the fence test", fix="muster status") from error
        state, detail = text(operation, "state"), text(operation, "detail")
        if state not in {"running", "done"}:
            raise FenceTestError("the fence test has failed", why=detail, fix="sudo muster doctor")
        waiting = messages.DRILL_WAITING(activity="waiting for the fence, and the node's return")
        return () if state == "done" else (waiting.because(detail),)

    def clear_failures(self, resource: Trusted, node: Trusted) -> None:
        """Run crm_resource."""
        cluster_change.run(cluster_change.clear_failures(resource, node))

"""Compare the running cluster with the spec on disk, and apply a plan."""

from collections.abc import Iterator
from dataclasses import replace

from muster_api.models import Plan, PlanAction, PlanCommand, PlanDifference
from muster_common.errors import MusterError
from muster_common.messages.cluster import running as messages
from muster_common.messages.message import sentence
from muster_common.messages.stores.restore_points import NEW_VOLUME_UNSEEN
from muster_common.model.config_diff import Comparison
from muster_common.model.steps import Verb
from muster_spec.protocol.helper_protocol import ApplyParams, CompareParams, ConfigureParams
from muster_spec.spec.digest import differing
from muster_spec.spec.loader import Settings
from muster_spec.spec.schema import Tags
from musterd.actions.action_spec import ActionSpec, Progress
from musterd.actions.tools import Tools
from musterd.events import work
from musterd.events.event import Event
from musterd.events.node import SpecRead
from musterd.events.requests import ApplyChanged, SpecCompared
from musterd.state import agent_set, provisioned, queries, required
from musterd.state.node_state import ApplyRequest, NodeState

_VOLUME_POLL, _VOLUME_PATIENCE = 1.0, 180.0  # seconds


async def plan(tools: Tools, state: NodeState) -> tuple[Plan, SpecCompared]:
    """Compare the running cluster with the spec on disk.

    Concurrent callers share a comparison: it occupies the root helper for seconds, and any member
    of group muster can request one.

    Raises:
        MusterError: no cluster is running, or the spec is unusable.
    """

    async def compare() -> tuple[Settings, Comparison]:
        settings = _settings(tools, state)
        return settings, await tools.ports.helper.compare(_params(state, settings))

    settings, found = await tools.comparisons.ask(compare)
    return _public(found), _compared(tools, settings, found)


def _apply_due(state: NodeState) -> Iterator[tuple[str, float]]:
    if state.apply_request is not None and state.apply_request.state == "running":
        yield "", 0.0 if state.apply_request.waits_since is None else _VOLUME_POLL


async def _apply(tools: Tools, state: NodeState, _target: str, progress: Progress) -> Event:
    """Apply a plan once: a failure is reported to the caller and not retried."""
    asked = state.apply_request
    if asked is None:
        return work.NothingDone()
    try:
        settings = _settings(tools, state)
        params = _params(state, settings)
        if "shared_disk" in params.changed and (event := _await_volumes(tools, state, settings)):
            return event
        applied = ApplyParams(params, asked.plan, asked.restart)
        await tools.ports.helper.change(Verb.APPLY, applied, progress)
        left = await tools.ports.helper.compare(params)
    except MusterError as error:
        return ApplyChanged(replace(asked, state="failed", result=error.problem))
    applied_plan = messages.PLAN_APPLIED(plan=asked.plan[:12])
    done = replace(asked, state="done", result=applied_plan)
    if left.unfollowed:
        unapplied = messages.SPEC_NOT_APPLIED(keys=", ".join(left.unfollowed))
        done = replace(asked, state="failed", result=unapplied)
    return _compared(tools, settings, left, done)


def _await_volumes(tools: Tools, state: NodeState, settings: Settings) -> Event | None:
    """Return an event while a member lacks a volume of the spec: a service would stop for nothing.

    Raises:
        MusterError: that has lasted too long.
    """
    asked, now = state.apply_request, tools.ports.clock.monotonic()
    if asked is None or (unseen := provisioned.find_unseen_volume(state, settings.spec)) is None:
        return None
    if asked.waits_since is None:
        return ApplyChanged(replace(asked, waits_since=now))
    if queries.spec_of(state).shared_disk != settings.spec.shared_disk:
        return SpecRead(state.tags or Tags(), settings, tools.addresses_here(settings.spec))
    if state.disks.faults or now - asked.waits_since > _VOLUME_PATIENCE:
        volume, nodes = unseen
        why = sentence(state.disks.faults or provisioned.unseen(state))
        raise MusterError(NEW_VOLUME_UNSEEN(nodes=", ".join(nodes), volume=volume, why=why))
    return work.NothingDone()


APPLY = ActionSpec(
    "apply", _apply_due, _apply, exclusive=True, reports=None, on_failure=work.helper_failed
)


def _compared(
    tools: Tools, settings: Settings, found: Comparison, request: ApplyRequest | None = None
) -> SpecCompared:
    here = tools.addresses_here(settings.spec)
    return SpecCompared(settings, found.unfollowed, here, request)


def _settings(tools: Tools, state: NodeState) -> Settings:
    """Return the spec that is on disk now: it has probably just been edited."""
    if not state.formed or state.removed or state.cluster is None or not state.cluster.quorate:
        raise MusterError(messages.NO_CLUSTER_TO_COMPARE(reason=state.outlook.reason))
    settings = tools.ports.load(state.tags or Tags()).for_cluster(agent_set.of_cluster(state))
    name = queries.spec_of(state).cluster.name
    if settings.spec.cluster.name != name:
        wanted = settings.spec.cluster.name
        raise MusterError(messages.CLUSTER_NAME_CHANGED(wanted=wanted, cluster=name))
    return settings


def _params(state: NodeState, settings: Settings) -> CompareParams:
    configure = ConfigureParams(required.identity(state), state.tags or Tags(), settings.digest)
    changed = differing(state.applied or settings.keys, settings.keys)
    tables = tuple((key, state.applied.get(key, "")) for key in changed if "." not in key)
    return CompareParams(configure, changed, tables)


def _public(found: Comparison) -> Plan:
    """Return the public form of the plan."""
    commands = tuple(PlanCommand(each.shown, each.why, each.restart) for each in found.commands)
    differences = tuple(
        PlanDifference(
            each.what,
            each.live,
            each.wanted,
            each.drift,
            each.cure,
            each.kind,
            each.id,
            option=each.place.name if each.place else "",
        )
        for each in found.differences
    )
    effects = tuple(PlanAction(**vars(each)) for each in found.effects)
    unknown = found.effects_unknown
    return Plan(
        found.digest,
        commands,
        differences,
        effects=effects,
        effects_unknown=unknown,
        unapplied=found.unfollowed,
    )

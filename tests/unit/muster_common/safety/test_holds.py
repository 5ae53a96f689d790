"""The table of holds, through the code that acts: what must not happen during each activity.

Each attempt puts one real caller into a cluster with one activity, and returns whether it acted.
"""

import asyncio
import time
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock, patch
from xml.etree.ElementTree import XML, tostring

import pytest
from tests.unit.muster_supervisor import test_address_watch, test_supervisor_rules
from tests.unit.musterd.lifecycle import test_launches, test_scaling
from tests.unit.musterd.lifecycle.test_scaling import NEW, SERVING, A, B, D, acts, read
from tests.unit.musterd.operations.members import formed
from tests.unit.musterd.operations.test_maintenance import seeing

import disturbed
from disturbed import OWN, TARGET, in_musterd, observation
from fake_node import MEMBERS
from formed import NEWCOMER, TAGS, digest, form, with_members
from muster.data import hold
from muster.data.disk import switching
from muster.drill import live as drill
from muster.errors import ClientError
from muster.image import roll
from muster_agent.postgresql.settings import tuning
from muster_api.constants import Work
from muster_common.errors import MusterError
from muster_common.host.runner import RunResult
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.model.reports.supervision import Remedy
from muster_common.model.scaling_group import Takeover
from muster_common.pacemaker import attributes, cluster_state, data_request, kill_request
from muster_common.safety import activity, holds
from muster_common.safety.activity import MARKED, Kind
from muster_common.safety.holds import Action
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance import (
    apply_plan,
    export_cluster,
    fence_node,
    follow_group,
    migrate_cib,
    reboot_node,
)
from muster_helper.repair import rules as repairs
from muster_helper.repair.facts import Facts
from muster_spec.protocol import helper_protocol as verbs
from muster_spec.protocol.members import DeviceVote
from muster_spec.spec.schema import Replace, ReplaceMode
from muster_supervisor.disks import rules as disks
from muster_supervisor.duties import disks as disk_duty
from muster_supervisor.duties import expiry, retries
from muster_supervisor.duties.cib_file import CibFileWatch
from muster_supervisor.duties.data import DataWatch
from muster_supervisor.duties.drill import DrillKill
from muster_supervisor.duties.drill_data import DrillData
from muster_supervisor.duties.growth import GrowthWatch, MountedVolume
from muster_supervisor.pending_stop.duty import StopWatch
from muster_supervisor.retry import failures
from musterd.actions import migration
from musterd.lifecycle.scaling_rules import Act
from musterd.operations import fence_verification, maintenance, reboots
from musterd.operations.requests import Requests
from musterd.status.public_status import status_of
from samples import IDS, NAMES
from supervisor_host import ScriptedHost

IDENTITY = with_members(*MEMBERS, NEWCOMER)
ASKED, EVENT = RebootMark(Stage.ASKED, 1, "anna"), RebootMark.of_event("e-2", 1)
DRAINED = ASKED.at(Stage.DRAINED)
EMPTY_CIB = XML("<cib><configuration/></cib>")


class ActedError(Exception):
    """Raised in place of the first change of the cluster."""


def reaches(owner, name, call):
    """Return True if a call gets as far as a function, instead of being refused."""
    with patch.object(owner, name, side_effect=ActedError):
        try:
            call()
        except ActedError:
            return True
        except (MusterError, ClientError) as refusal:
            print(refusal)
    return False


def is_accepted(call):
    with suppress(MusterError):
        return call() is not None
    return False


# --- the supervisor ---


def retry(kind):
    seen, duty = observation(kind, XML("<failures><failure/></failures>")), retries.Retrier
    is_in_charge = reaches(duty, "step", lambda: duty(ScriptedHost(Mock())).work(seen))
    return is_in_charge and not failures.read(seen.status, EMPTY_CIB, Mock()).is_held


def probe(kind):
    lost, run = (TARGET, "web"), Mock(return_value=RunResult(0, "", ""))
    duty = expiry.ExpiryWatch(ScriptedHost(run))
    duty._unhandled, duty.host.report = {lost: 7}, Mock()
    with patch.object(expiry, "follow", return_value=({}, [lost])):
        duty.work(observation(kind))
    return run.called


def move_address(kind):
    seen, world = observation(kind), test_address_watch.dropping(busy=kind is Kind.TRANSITION)
    shown = activity.of_status(seen.status)
    for watcher in world.watchers.values():
        watcher._may_act = lambda own: seen.allows(Action.MOVE_ADDRESS, (*own, *shown))
    return world.run(70).holder != "a"


def remedies(kind, fault, **more):
    seen = replace(fault, options=observation(kind).options, **more)
    return test_supervisor_rules.remedies((seen, 100)).values()


def drill_kill(kind):
    seen = observation(kind)
    request = kill_request.format_request("web", time.time())
    own = f'<node name="{OWN}"><attribute name="{attributes.DRILL_KILL}" value="{request}"/></node>'
    seen.status.find("node_attributes").append(XML(own))
    run = Mock(return_value=RunResult(0, "", ""))
    DrillKill(ScriptedHost(run, time.time)).work(seen)
    return run.called


def drill_data(kind):
    run = Mock(return_value=RunResult(0, "", ""))
    with patch.object(data_request, "held", return_value=frozenset({"disk"})):
        DrillData(ScriptedHost(run, time.time)).work(observation(kind))
    return any(call.args[0][0] in {"systemd-run", "attrd_updater"} for call in run.call_args_list)


def give_up_disk(kind):
    case = Mock(status=disturbed.status(kind))
    with patch.object(disks, "is_enabled", return_value=True):
        return reaches(disks, "_remedy", lambda: disks.judge(case, Mock(), Mock()))


def use_bad_disk(kind):
    seen, duty = observation(kind), Mock(_standby_wanted_at=0.0)
    duty._check.is_steady.return_value = False
    duty._is_standby_unsupported = lambda now: duty._standby_wanted_at < now
    with patch.object(disk_duty.crm_mon, "attribute_values", return_value={seen.own_name: "on"}):
        disk_duty.DiskWatch._follow_standby(duty, seen, None, 1000.0)
    return duty._switching.start.called


def save_cib(kind):
    duty = CibFileWatch(ScriptedHost(Mock()))
    duty.seen = seen = observation(kind)
    duty._tools = Mock(status=lambda: seen.status, is_idle=lambda _: kind is not Kind.TRANSITION)
    return duty._may_save()


def report_data(kind):
    duty = DataWatch(ScriptedHost(Mock()))
    duty.seen = seen = observation(kind)
    duty._tools = Mock(status=lambda: seen.status, cib=lambda **_: XML("<cib/>"))
    mark = LocalData(OWN, "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/file", 1)
    duty._publish(OWN, {}, {mark.name: mark})
    return duty._tools.run.called


def grow(kind):
    run = Mock(return_value=RunResult(0, "", ""))
    duty = GrowthWatch(ScriptedHost(run))
    duty.seen, duty._list_volumes = observation(kind), lambda: [MountedVolume("/d", 1, "8", "")]
    duty.work(duty.seen)
    return run.called


def end_preference(kind):
    seen, duty = observation(kind), StopWatch(ScriptedHost(Mock()))
    return reaches(duty._tools, "cib", lambda: duty._clean_up(seen, seen.status))


SUPERVISOR = {
    Action.END_PREFERENCE: end_preference,
    Action.GROW: grow,
    Action.REPORT_DATA: report_data,
    Action.SAVE_CIB: save_cib,
    Action.USE_BAD_DISK: use_bad_disk,
    Action.GIVE_UP_DISK: give_up_disk,
    Action.RETRY: retry,
    Action.PROBE: probe,
    Action.MOVE_ADDRESS: move_address,
    Action.RESTART_STACK: lambda kind: Remedy.START in remedies(kind, test_supervisor_rules.FAILED),
    Action.REBOOT_UNCERTAIN: lambda kind: (
        Remedy.REBOOT in remedies(kind, test_supervisor_rules.FAILED, fatal=True)
    ),
    Action.DRILL_KILL: drill_kill,
    Action.DRILL_DATA: drill_data,
}

# --- musterd ---


def reboot_step(node, mark, kind):
    state = test_scaling.seeing(formed(), reboots={node: mark})
    return reboots.next_step_of(in_musterd(state, kind)).step is not None


def request(work, kind):
    asked = maintenance.Request(work, TARGET)
    return is_accepted(lambda: maintenance.checked(in_musterd(seeing(), kind), asked))


def scales(act, instance, state, group, kind, **more):
    return act in acts(read(in_musterd(state, kind), *group, **more), instance)


def abandon_launch(kind):
    if kind is Kind.LAUNCH_PAUSE:
        state = test_launches.after_failures(3)
    else:
        state = test_scaling.seeing(test_scaling.four(), takeovers={NAMES[3]: Takeover.FAILED})
    return scales(Act.ABANDON, D, state, NEW, kind, seconds=900, desired=4)


def complete_launch(kind):
    first = test_scaling.CURRENT if kind is Kind.UNPROMOTED else test_scaling.PRIMARY
    state = test_scaling.with_database(test_scaling.four(), first, *[test_scaling.CURRENT] * 3)
    return scales(Act.CONTINUE, D, state, NEW, kind)


def accept_apply(kind):
    requests, state = Requests(Mock(), str), in_musterd(formed(), kind)
    return is_accepted(lambda: requests.apply(state, "anna", "0" * 64, restart=False))


def ask_for_migration(kind):
    state, tools = in_musterd(formed(), kind), Mock()
    state = replace(state, facts=replace(state.facts, needs_migration=True))
    return reaches(
        tools.ports.helper,
        "change",
        lambda: asyncio.run(migration.MIGRATE.run(tools, state, "", print)),
    )


MUSTERD = {
    Action.GIVE_UP_INSTANCE: partial(
        scales, Act.REPORT, B, test_scaling.unstartable(), [SERVING] * 3, seconds=600
    ),
    Action.ABANDON_LAUNCH: abandon_launch,
    Action.COMPLETE_LAUNCH: complete_launch,
    Action.TAKE_OVER: partial(
        scales, Act.TAKE_OVER, D, test_scaling.serving(), NEW, refresh=test_scaling.ROLL
    ),
    Action.DEPART: partial(scales, Act.DEPART, A, test_scaling.four(), test_scaling.OLD),
    Action.DRAIN_FOR_EVENT: partial(reboot_step, TARGET, EVENT),
    Action.DRAIN: partial(reboot_step, TARGET, ASKED),
    Action.REBOOT: partial(reboot_step, OWN, DRAINED),
    Action.FENCE_TEST: lambda kind: not fence_verification.disturbance(in_musterd(formed(), kind)),
    Action.VACATE: partial(request, Work.STANDBY),
    Action.REQUEST_REBOOT: partial(request, Work.REBOOT),
    Action.APPLY: accept_apply,
    Action.MIGRATE: ask_for_migration,
}

# --- root ---


def drain(mark, node):
    node._attribute(TARGET, attributes.REBOOTS, mark.text)
    params = verbs.RebootParams(IDENTITY, TARGET)
    return reaches(
        reboot_node.pcs_cluster, "standby", lambda: reboot_node.drain(node.host(), params)
    )


def reboot(node):
    node._attribute(OWN, attributes.REBOOTS, DRAINED.text)
    call = partial(reboot_node.reboot, node.host(), verbs.RebootParams(IDENTITY, OWN))
    return reaches(reboot_node.pcs_cluster, "mark_reboot", call)


def take_over(node):
    params = verbs.TakeOverParams(IDENTITY, TAGS, digest(node), TARGET, OWN)
    call = partial(follow_group.take_over, node.host(), params)
    return reaches(follow_group.pcs_cluster, "set_attribute", call)


def depart(node):
    params = verbs.DepartParams(IDENTITY, TAGS, digest(node))
    call = partial(follow_group.depart, node.host(), params)
    return reaches(follow_group.pcs_cluster, "set_attribute", call)


def fence(node):
    call = partial(fence_node.fence, node.host(), verbs.FenceParams(IDENTITY, IDS[1]))
    return reaches(fence_node.stonith_device, "fence", call)


def adopt(node):
    obstacles = export_cluster.obstacles(Snapshot(node.host()), Mock(members=IDS[:3]), Mock())
    return reaches(export_cluster.cib_reader, "properties", lambda: next(obstacles))


def apply(node):
    params = SimpleNamespace(compare=SimpleNamespace(configure=SimpleNamespace(identity=IDENTITY)))
    return reaches(apply_plan, "compared", lambda: apply_plan.apply(node.host(), params))


def migrate(node):
    unmigrated = patch.object(migrate_cib, "is_outdated", return_value=True)
    params = verbs.ConfigureParams(IDENTITY, TAGS, digest(node))
    with unmigrated:
        return reaches(
            migrate_cib.cpgtool, "members", lambda: migrate_cib.migrate(node.host(), params)
        )


ROOT = {
    Action.DRAIN_FOR_EVENT: partial(drain, EVENT),
    Action.DRAIN: partial(drain, ASKED),
    Action.REBOOT: reboot,
    Action.TAKE_OVER: take_over,
    Action.DEPART: depart,
    Action.FENCE_TEST: fence,
    Action.ADOPT: adopt,
    Action.APPLY: apply,
    Action.MIGRATE: migrate,
}


def restore_quorum(kind):
    policy = Replace(mode=ReplaceMode.MANUAL if kind is Kind.MANUAL_MODE else ReplaceMode.AUTO)
    cluster = cluster_state.read(disturbed.status(kind))
    votes = Mock(is_plain=True)
    facts = Facts(0.0, "", "", OWN, (), votes, cluster, policy, wall=time.time())
    return not any(each(facts, None) for each in (*repairs.BRAKES, repairs.has_plain_quorum))


# --- the client ---


def reported(kind):
    return asdict(status_of(in_musterd(formed(), kind), time.time()))


def start_drill(kind):
    context = Mock(wall=time.time, **{"client.status.return_value": {}})
    with (
        patch.object(drill, "_read_state", lambda: cluster_state.read(disturbed.status(kind))),
        patch.object(drill.names, "cib", lambda: EMPTY_CIB),
    ):
        return reaches(drill.names, "cluster", lambda: drill.survey(context, Mock()))


def start_restore(kind):
    tools = Mock(status=lambda **_: disturbed.status(kind))
    with patch.object(hold, "pacemaker", lambda: tools):
        return reaches(hold, "Mark", hold.restoring().__enter__)


def start_cleanup(kind):
    tools = Mock(status=lambda **_: disturbed.status(kind))
    with patch.object(hold, "pacemaker", lambda: tools):
        return reaches(hold, "Mark", partial(switching.begin_cleanup, {}, print))


# --- PostgreSQL's agent ---


def restart_database(kind):
    view = Mock(is_in_maintenance=False)
    job = Mock(**{"_pacemaker.read_status.return_value": disturbed.status(kind)})
    decide = partial(tuning.Tuning._decide, job, view, Mock(), lowers=False)
    return reaches(view, "is_settled", decide)


OTHERS = {
    Action.RESTART_DATABASE: restart_database,
    Action.RESTORE_QUORUM: restore_quorum,
    Action.DRILL: start_drill,
    Action.RESTORE: start_restore,
    Action.CLEAN_UP: start_cleanup,
    Action.ROLL: lambda kind: not roll._holds({"activities": [*reported(kind)["activities"]]}),
}

# --- what must not happen ---

TAKES_A_NODE_DOWN = {Action.DRAIN_FOR_EVENT, Action.DRAIN, Action.REBOOT, Action.FENCE_TEST}
NEEDS_EVERY_VOTE = {*TAKES_A_NODE_DOWN, Action.TAKE_OVER, Action.ADOPT}
ASKS_FOR_A_NODE = {Action.VACATE, Action.REQUEST_REBOOT}
NEEDS_EVERY_MEMBER = {*NEEDS_EVERY_VOTE, *ASKS_FOR_A_NODE, Action.DEPART, Action.DRILL}
DRAINS = {Action.DRAIN_FOR_EVENT, Action.DRAIN}
TOUCHES_RESOURCES = {Action.RETRY, Action.MOVE_ADDRESS, Action.DRILL_KILL, Action.DRILL_DATA}
GIVES_UP = {Action.RESTORE_QUORUM, Action.GIVE_UP_INSTANCE, Action.ABANDON_LAUNCH}
FORBIDDEN = {
    Kind.NO_QUORUM: {*NEEDS_EVERY_VOTE, Action.DEPART, *TOUCHES_RESOURCES, Action.DRILL},
    Kind.LAST_VOTE: NEEDS_EVERY_VOTE,
    Kind.OFFLINE: NEEDS_EVERY_MEMBER,
    Kind.START_OR_STOP: {*NEEDS_EVERY_MEMBER, Action.RETRY},
    Kind.FENCE: {*NEEDS_EVERY_MEMBER, *TOUCHES_RESOURCES},
    Kind.STANDBY: {*DRAINS, *ASKS_FOR_A_NODE, Action.REBOOT, Action.TAKE_OVER, Action.DRILL},
    Kind.REMOTE_AWAY: {*TAKES_A_NODE_DOWN, Action.REQUEST_REBOOT, Action.DRILL},
    Kind.MAINTENANCE: {*SUPERVISOR, *GIVES_UP, Action.TAKE_OVER, Action.FENCE_TEST, Action.DRILL},
    Kind.MANUAL_MODE: {*GIVES_UP, Action.TAKE_OVER},
    Kind.FENCING_OFF: {
        Action.GIVE_UP_DISK,
        Action.REBOOT_UNCERTAIN,
        Action.RESTORE_QUORUM,
        Action.DRILL,
    },
    Kind.HANG: {
        *TOUCHES_RESOURCES,
        Action.PROBE,
        Action.USE_BAD_DISK,
        *TAKES_A_NODE_DOWN,
        Action.TAKE_OVER,
        Action.DEPART,
    },
    Kind.TRANSITION: {Action.MOVE_ADDRESS},
    Kind.REBOOT: {*DRAINS, *ASKS_FOR_A_NODE},
    Kind.EVENT: DRAINS,
    Kind.JOIN: DRAINS,
    Kind.UNHEARD: DRAINS,
    Kind.STOP_PENDING: {Action.DRAIN, Action.FENCE_TEST, Action.TAKE_OVER, Action.RESTART_DATABASE},
    Kind.LEAVE: {Action.TAKE_OVER, Action.DRILL},
    Kind.UNPROMOTED: {Action.COMPLETE_LAUNCH},
    Kind.LAUNCH_PAUSE: {Action.ABANDON_LAUNCH},
    Kind.ROLL: {Action.DRILL},
    Kind.DRILL: {Action.DRAIN, Action.TAKE_OVER, Action.DEPART, Action.APPLY, Action.ROLL},
    Kind.APPLY: {
        *(Action.DRAIN, Action.REBOOT, Action.TAKE_OVER, Action.DEPART, Action.FENCE_TEST),
        *(Action.DRILL, Action.ROLL),
    },
}
FORBIDDEN[Kind.RESTORE] = {*FORBIDDEN[Kind.APPLY], Action.APPLY}
for _kind in (Kind.NO_QUORUM, Kind.MAINTENANCE, Kind.FENCE, Kind.START_OR_STOP, *MARKED):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.RESTORE}
for _kind in (Kind.NO_QUORUM, Kind.RESTORE, Kind.APPLY, Kind.DRILL):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.CLEAN_UP}
for _kind in (  # a restart of the database needs a complete cluster that nobody else works on
    *(Kind.NO_QUORUM, Kind.OFFLINE, Kind.START_OR_STOP, Kind.FENCE, Kind.STANDBY),
    *(Kind.MAINTENANCE, Kind.REBOOT, Kind.LEAVE, *MARKED),
):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.RESTART_DATABASE}
for _kind in (  # every member must be seen to be upgraded, and nobody else may change the CIB
    *(Kind.NO_QUORUM, Kind.OFFLINE, Kind.START_OR_STOP, Kind.FENCE, Kind.HANG),
    *(Kind.MAINTENANCE, Kind.REBOOT, Kind.LEAVE, *MARKED),
):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.MIGRATE}
for _kind in (Kind.NO_QUORUM, Kind.FENCE, Kind.START_OR_STOP, Kind.HANG, Kind.TRANSITION):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.SAVE_CIB}
for _kind in (Kind.NO_QUORUM, Kind.FENCE, Kind.HANG):
    FORBIDDEN[_kind] = {*FORBIDDEN[_kind], Action.REPORT_DATA, Action.END_PREFERENCE}
FORBIDDEN[Kind.MAINTENANCE] -= {Action.REPORT_DATA}  # work by hand is when a mount goes wrong
FORBIDDEN[Kind.MAINTENANCE] -= {Action.END_PREFERENCE}  # it moves nothing
UNSEEN_BY_ROOT = {Kind.HANG, Kind.REMOTE_AWAY, Kind.JOIN, Kind.UNHEARD, Kind.MANUAL_MODE}


@pytest.fixture(scope="module")
def attempts(tmp_path_factory):
    """Return a function that tries an action in each program that can see an activity."""
    node = form(tmp_path_factory.mktemp("node"))
    node._pcs(["cluster", "node", "add", NAMES[2], "addr=10.0.0.13"], b"")
    spec = node.paths.spec.read_text().partition("[remote]")[0]
    node.paths.spec.write_text(f"{spec}[auto-scaling]\nenabled = true\n")
    hosts = ";".join(f"{one.name}:{one.instance_id}" for one in IDENTITY.members)
    node._update_device({"pcmk_host_map": hosts})
    node.announcements, calm = {"group": "Terminated"}, node.live
    node.answers["attrd_updater"] = node.answers["corosync-cpgtool"] = RunResult(0, "", "")

    def as_root(attempt, kind):
        shown = tostring(disturbed.status(kind), encoding="unicode")
        node.live, node.answers["crm_mon"] = calm, RunResult(0, shown, "")
        with patch.object(DeviceVote, "lets_one_go", return_value=kind is not Kind.LAST_VOTE):
            return attempt(node)

    def attempt_everywhere(action, kind):
        programs = {"supervisor": SUPERVISOR, "other": OTHERS}
        programs |= {"musterd": MUSTERD} if kind is not Kind.LAST_VOTE else {}
        results = {name: own[action](kind) for name, own in programs.items() if action in own}
        if action in ROOT and kind not in UNSEEN_BY_ROOT:
            results["root"] = as_root(ROOT[action], kind)
        return results

    return attempt_everywhere


@pytest.mark.parametrize("action", Action, ids=lambda action: action.name)
def test_action_happens_in_a_calm_cluster(attempts, action):
    results = attempts(action, None)
    assert set(results.values()) == {True}, results


@pytest.mark.parametrize("kind", Kind)
def test_nothing_forbidden_happens_meanwhile(attempts, kind):
    acted = {
        (action.name, program)
        for action in FORBIDDEN[kind]
        for program, has_acted in attempts(action, kind).items()
        if has_acted
    }
    assert not acted


@pytest.mark.parametrize("action", Action, ids=lambda action: action.name)
def test_without_any_one_cell_something_forbidden_happens(attempts, monkeypatch, action):
    row, needless = holds.TABLE[action], []
    for kind in row:
        monkeypatch.setitem(holds.TABLE, action, tuple(one for one in row if one is not kind))
        if not (action in FORBIDDEN[kind] and any(attempts(action, kind).values())):
            needless.append(kind)
    assert not needless


@pytest.mark.parametrize("kind", sorted(MARKED))
def test_no_repair_waits_for_planned_work(attempts, kind):
    results = {action.name: attempts(action, kind) for action in holds.REPAIRS}
    assert all(all(each.values()) for each in results.values()), results


@pytest.mark.parametrize(("expires_in", "is_shown"), [(60, True), (-2, False), (3600, False)])
def test_mark_counts_only_until_it_expires_and_not_from_a_wrong_clock(expires_in, is_shown):
    state = in_musterd(formed(), Kind.DRILL, expires_in=expires_in)
    shown = [(one.kind, one.node) for one in status_of(state, time.time()).activities]
    assert shown == [("drill", disturbed.DISTURBED)] * is_shown
    assert not status_of(state.at(state.now + 62), time.time()).activities

"""Plays views of a cluster to a member, and collects its events. Times are seconds since 1970."""

import os
import time
from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock
from xml.etree import ElementTree

from tests.unit.musterd.operations.members import formed

from kinds.data import SPEC
from muster.history.incidents import Event, incidents
from muster_api.constants import Work
from muster_common.model.cluster import ClusterState, LastAction, Start
from muster_common.model.placement import ClusterResource, ResourceState
from muster_common.pacemaker import cluster_state
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from musterd.events.cluster_events import derive_causes, derive_events
from musterd.events.peers import ClusterSeen, HelloReceived
from musterd.operations import maintenance
from musterd.state.node_state import FloatingIp
from musterd.status.hello import hello_of
from samples import IDS, NAMES, NOWHERE

A, B, C = NAMES[:3]
VIP = "vip-10-0-0-100"
OFFSET = 1_798_000_000.0  # of the wall clock
T0 = OFFSET + 1000


@cache
def recorded(name):
    """Return the views of a file in `recorded`, each with the time at which it was written."""
    views = ElementTree.parse(Path(__file__).with_name("recorded") / f"{name}.xml").getroot()
    with mock.patch.dict(os.environ, TZ="UTC"):  # crm_mon writes local times
        time.tzset()
        parsed = [(float(view.get("at")), cluster_state.read(view)) for view in views]
    time.tzset()
    return parsed


@cache
def settings_of(spec):
    with TemporaryDirectory() as folder:
        (path := Path(folder, "muster.toml")).write_text(spec)
        return load(Tags(), NOWHERE, path)


class Member:
    def __init__(self, spec=SPEC):
        settings = settings_of(spec)
        addresses = {str(a.private_ip): FloatingIp.of(a) for a in settings.spec.floating_ips}
        self.state = replace(
            formed(), settings=settings, floating_ips=addresses, clock_offset=OFFSET, hellos={}
        )
        self.events, self.request = [], None

    def see(self, *views):
        for at, view in views:
            before = self.state
            self.state = ClusterSeen(view, frozenset(), None, OFFSET).reduce(before, at - OFFSET)
            self._record(derive_events(before, self.state, at))
            if self.request:
                self.request = maintenance.noticed(self.state, self.request)
        return self

    def hear(self, other, number=2):
        before, hello = self.state, replace(hello_of(other.state), name=NAMES[number - 1])
        self.state = HelloReceived(IDS[number - 1], hello).reduce(before, before.now)
        self._record(derive_causes(before, self.state))
        return self

    def move(self, resource):
        self.request = maintenance.checked(self.state, maintenance.Request(Work.MOVE, resource))
        return self

    def progress(self, later=0):
        stands, problems = maintenance.progress(self.state.at(self.state.now + later), self.request)
        return stands, [problem.code for problem in problems]

    def history(self):
        return incidents(self.events)

    def _record(self, events):
        at = self.state.now + OFFSET
        self.events += [Event(at, each.kind, dict(each.fields)) for each in events]


def view(at, *resources, **changes):
    """Return a view, `at` seconds after `T0`, of resources and actions from `runs` and `did`."""
    shown = tuple(each for each in resources if isinstance(each, ClusterResource))
    actions = dict(each for each in resources if not isinstance(each, ClusterResource))
    starts = {
        name: Start(action.at, action.took)
        for (name, _), action in actions.items()
        if action.task in {"start", "promote"} and action.took is not None
    }
    cluster = ClusterState(A, True, (A, B, C), (), shown, (), last_actions=actions, starts=starts)
    return T0 + at, replace(cluster, **changes)


def runs(name, node, role="Started", **more):
    state = ResourceState.PENDING if role.endswith("ing") else ResourceState.STARTED
    state, role = (state, role) if node else (ResourceState.STOPPED, "Stopped")
    return ClusterResource(name, "ocf:x:y", more.pop("group", ""), state, node, role, **more)


def did(name, node, task, at, took=None):
    """`at` is the exact time; Pacemaker's record has no fraction."""
    return (name, node), LastAction(task, T0 + at - 0.5, took)

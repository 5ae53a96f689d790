"""A fake node as seen by musterd: the effects of muster-helper and Pacemaker, also partial ones.

`fake_node` is the same node as seen by muster-helper, with files and programs. A test checks that
the two agree (`tests/unit/muster_helper/test_fake_host.py`).
"""

import asyncio
import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Comparison
from muster_common.model.migration import LEVEL
from muster_common.model.repair import RepairResult
from muster_common.model.steps import Verb
from muster_spec.protocol.cluster_export import ClusterExport
from muster_spec.protocol.helper_protocol import (
    AddRemoteParams,
    AdmitParams,
    Done,
    ExpelParams,
    FenceParams,
    Identity,
    LayParams,
    OfferParams,
    Params,
    ProbeResult,
    RebootParams,
    SurveyParams,
    TrustParams,
    ValidateResult,
)
from muster_spec.protocol.members import Member
from muster_spec.protocol.node_facts import CorosyncConfig, NodeFacts

if TYPE_CHECKING:
    from fake_cluster import FakeCluster

DURATION = {
    Verb.SURVEY: 0.3,
    Verb.PROBE_FENCING: 1.0,
    Verb.COMPARE: 2.0,
    Verb.MIGRATE: 1.0,
    Verb.PREPARE: 1.0,
    Verb.VALIDATE: 1.5,
    Verb.LAY: 1.5,
    Verb.START: 2.0,
    Verb.BUILD: 4.0,
    Verb.CONFIGURE: 0.8,
    Verb.TRUST: 1.5,
    Verb.FENCE: 6.0,
    Verb.OFFER: 1.0,
    Verb.ADMIT: 4.0,
    Verb.EXPEL: 4.0,
    Verb.WITHDRAW: 0.3,
    Verb.ADD_REMOTE: 3.0,
    Verb.REMOVE_REMOTE: 3.0,
    Verb.DRAIN: 10.0,
    Verb.REBOOT: 0.5,
    Verb.RESUME: 1.0,
}
"""Approximate duration of each verb, in seconds."""

CLEARED = 3.0  # seconds from the end of a leaving node's corosync until its files are gone


@dataclass
class Disk:
    """The state that survives a node crash: the cluster's files, as the helper leaves them."""

    uuid: str = ""
    members: tuple[str, ...] = ()  # the nodelist of corosync.conf, as instance ids
    keys: str = ""
    prepared: bool = False
    trusted: tuple[str, ...] = ()  # the nodes that pcs knows, as instance ids
    offered: str = ""  # the uuid of the cluster whose conductor has access
    offer: str = ""  # the token that grants this access
    enabled: bool = False
    built: bool = False
    cib: bool = False  # Pacemaker has written one of its own
    serves: str = ""  # the uuid of the cluster whose remote node it is
    foreign: str = ""  # the content of a corosync.conf that is not muster's

    def facts(
        self, instance_id: str, name: str, identity: Identity | None, *, running: bool
    ) -> NodeFacts:
        """Return the result of `survey` for this disk.

        Args:
            instance_id: the node's instance id.
            name: its host name.
            identity: the cluster in the request.
            running: whether Corosync and Pacemaker run.
        """
        uuid = identity.uuid if identity is not None else ""
        members = identity.members if identity is not None else ()
        config = CorosyncConfig.ABSENT
        if self.foreign or (self.uuid and self.uuid != uuid):
            config = CorosyncConfig.FOREIGN
        elif self.uuid:
            config = CorosyncConfig.OURS
        return NodeFacts(
            instance_id=instance_id,
            name=name,
            versions={"corosync": "3.1.7"},
            missing=(),
            corosync=config,
            corosync_detail=self.foreign or self.uuid,
            corosync_digest=self.uuid,
            keys_digest=self.keys,
            cib=self.cib,
            prepared=self.prepared,
            laid=config is CorosyncConfig.OURS and bool(self.keys),
            trusted=bool(uuid) and {m.instance_id for m in members} <= set(self.trusted),
            enabled=self.enabled,
            running=running,
            built=self.built,
            offered=bool(uuid) and self.offered == uuid,
            is_remote=bool(uuid) and self.serves == uuid,
        )


@dataclass
class FakeHost:
    """One node's operating system."""

    instance_id: str
    name: str
    address: str
    cluster: "FakeCluster"
    chance: random.Random
    disk: Disk = field(default_factory=Disk)
    durations: Mapping[Verb, float] = field(default_factory=lambda: DURATION)
    lacks: tuple[Problem, ...] = ()  # missing software
    refusals: tuple[Problem, ...] = ()  # pcs's errors for the spec
    is_on: bool = False  # the operating system runs
    started_at: float | None = None  # when corosync started, None while it does not run
    saw_other: bool = False  # of two members, since this one started
    starts: asyncio.Event = field(default_factory=asyncio.Event)
    verbs: list[str] = field(default_factory=list)
    boots: int = 1  # how often it has been booted
    fence: Callable[[str], None] = lambda _id: None  # stops another instance
    reboot: Callable[[], None] = lambda: None  # begins a reboot of this one
    began: Callable[[str], None] = lambda _verb: None
    reach: Callable[[str], None] = lambda _point: None  # called at VERB:before, :middle, :after
    at_work: list["asyncio.Task[None]"] = field(default_factory=list)

    @property
    def boot_id(self) -> str:
        """The id of the current boot."""
        return f"{self.instance_id}-{self.boots}"

    async def survey(self, params: Params) -> NodeFacts:
        """Respond as the helper would."""
        assert isinstance(params, SurveyParams)
        self.reach("survey:before")
        await asyncio.sleep(self.durations[Verb.SURVEY] / 2)
        self.reach("survey:middle")
        await asyncio.sleep(self.durations[Verb.SURVEY] / 2)
        self.reach("survey:after")
        found = self.disk.facts(
            self.instance_id, self.name, params.identity, running=self.started_at is not None
        )
        ours = found.corosync is CorosyncConfig.OURS
        return replace(
            found,
            missing=self.lacks,
            boot_id=self.boot_id,
            members=self._members() if ours else (),
            remotes=self.cluster.remotes.of(self) if ours else (),
            leaving=self._leaving(),
            agent_set=self.cluster.mark,
            needs_migration=0 < self.cluster.mark < LEVEL,
        )

    def _members(self) -> tuple[Member, ...]:
        """Return who the files of a running node list."""
        if self.started_at is None:
            return ()
        listed = (self.cluster.host(each) for each in self.disk.members)
        return tuple(Member(h.instance_id, h.name, h.address) for h in listed)

    def _leaving(self) -> tuple[str, ...]:
        """Return whom an administrator has marked in the running cluster."""
        if self.started_at is None:
            return ()
        remotes = (node.instance_id for node in self.cluster.remotes.of(self))
        marked = self.cluster.marked & {*self.disk.members, *remotes}
        return tuple(sorted(self.cluster.host(each).name for each in marked))

    async def change(self, verb: Verb, params: Params, progress: Callable[[str], None]) -> Done:
        """Run a verb independently of the daemon, so that it continues if the daemon is killed."""
        if verb is Verb.RESTORE_FILES:  # asked for an unreadable spec; no file is damaged here
            return Done()
        before = self.at_work[-1] if self.at_work else None
        task = asyncio.create_task(self._work(verb, params, before))
        self.at_work = [*(t for t in self.at_work if not t.done()), task]
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        await asyncio.shield(task)
        progress(f"{verb} done")
        return Done((f"{verb} done",))

    async def _work(self, verb: Verb, params: Params, before: "asyncio.Task[None] | None") -> None:
        """Wait for the verb before, then work in two halves: a crash can fall between them."""
        if before is not None and not before.done():
            await asyncio.wait({before})
        self.verbs.append(verb)
        self.began(verb)
        self.reach(f"{verb}:before")
        await asyncio.sleep(self.durations[verb] * self.chance.uniform(0.3, 0.7))
        self._first_half(verb, params)
        self.reach(f"{verb}:middle")
        await asyncio.sleep(self.durations[verb] * self.chance.uniform(0.3, 0.7))
        self._second_half(verb, params)
        self.reach(f"{verb}:after")

    def power_off(self) -> None:
        """Stop everything; the disk is kept, but pcsd must be waited for again."""
        self.is_on = False
        self.disk.prepared = False
        for task in self.at_work:
            task.cancel()
        self.at_work = []
        self.started_at = None
        self.saw_other = False
        self.starts.clear()

    async def validate(self, params: Params) -> ValidateResult:
        """Respond with `refusals`."""
        del params
        self.verbs.append(Verb.VALIDATE)
        await asyncio.sleep(self.durations[Verb.VALIDATE])
        return ValidateResult(self.refusals)

    async def probe(self, params: Params) -> ProbeResult:
        """Report every member as powered on."""
        self.verbs.append(Verb.PROBE_FENCING)
        self.reach("probe-fencing:before")
        await asyncio.sleep(self.durations[Verb.PROBE_FENCING] / 2)
        self.reach("probe-fencing:middle")
        await asyncio.sleep(self.durations[Verb.PROBE_FENCING] / 2)
        self.reach("probe-fencing:after")
        members = getattr(params, "identity").members  # noqa: B009 -- any params with an identity
        everybody = (*members, *self.cluster.remotes.of(self))
        return ProbeResult({node.name: "on" for node in everybody})

    async def repair(self, params: Params, progress: Callable[[str], None]) -> RepairResult:
        """Repair nothing; `muster_sim.voting` models the cluster in which root does repair."""
        del params, progress
        return RepairResult()

    async def compare(self, params: Params) -> Comparison:
        """Report no difference: a simulation changes neither the cluster nor the spec."""
        del params
        await asyncio.sleep(self.durations[Verb.COMPARE])
        return Comparison("0" * 64)

    async def export(self, params: Params) -> ClusterExport:
        """Report an empty cluster: nothing to put in a spec, and nothing to adopt."""
        del params
        return ClusterExport({}, obstacles=(Problem("made-up", "muster made this cluster"),))

    def _first_half(self, verb: Verb, params: Params) -> None:
        if verb is Verb.LAY:
            assert isinstance(params, LayParams)
            if self.disk.uuid and self.disk.uuid != params.identity.uuid:
                raise HelperError(
                    Problem("made-up", "corosync.conf is another cluster's"), refused=True
                )
            self.disk.keys = params.corosync_key + params.pacemaker_key
        if verb is Verb.START:
            self.disk.enabled = True
        if verb is Verb.ADMIT and isinstance(params, AdmitParams):
            self.cluster.send_files(self, params)
        if isinstance(params, RebootParams):
            shown = self.cluster.state_of(self)
            if shown is None:
                raise HelperError(Problem("made-up", "the cluster does not run"), refused=False)
            self.cluster.planned.first_half(verb, params.node, self.boot_id, shown.offline)

    def _second_half(self, verb: Verb, params: Params) -> None:
        if verb is Verb.PREPARE:
            self.disk.prepared = True
        elif verb is Verb.LAY and isinstance(params, LayParams):
            self.disk.uuid = params.identity.uuid
            self.disk.members = tuple(m.instance_id for m in params.identity.members)
        elif verb is Verb.START:
            self.start_cluster()
        elif verb is Verb.BUILD:
            self.disk.built = True
        elif verb is Verb.CONFIGURE:
            self.cluster.configure(self)
        elif verb is Verb.MIGRATE:
            self.cluster.migrate()
        elif verb is Verb.FENCE and isinstance(params, FenceParams):
            shown = self.cluster.state_of(self)
            if shown is None or shown.offline:
                raise HelperError(Problem("made-up", "another member is away"), refused=False)
            self.fence(params.target)
        elif verb is Verb.TRUST and isinstance(params, TrustParams):
            self.disk.trusted = tuple(m.instance_id for m in params.identity.members)
            self.disk.offered = self.disk.offer = ""
        else:
            self._change_formed_cluster(verb, params)

    def _change_formed_cluster(self, verb: Verb, params: Params) -> None:
        if verb is Verb.OFFER and isinstance(params, OfferParams):
            if self.disk.uuid:
                raise HelperError(Problem("made-up", "corosync.conf is here already"), refused=True)
            self.disk.offered, self.disk.offer = params.identity.uuid, params.pcsd_token
        elif verb is Verb.ADMIT and isinstance(params, AdmitParams):
            self.cluster.admit(self, params)
        elif verb is Verb.EXPEL and isinstance(params, ExpelParams):
            self.cluster.expel(self, params)
        elif isinstance(params, AddRemoteParams):
            self.cluster.remotes.add(self, params)
        elif verb is Verb.REMOVE_REMOTE and isinstance(params, ExpelParams):
            self.cluster.remotes.remove(self, params)
        elif isinstance(params, RebootParams):
            if self.cluster.planned.second_half(verb, params.node, self.boot_id):
                self.reboot()
        elif verb is Verb.WITHDRAW:
            if self.started_at is not None:
                raise HelperError(
                    Problem("made-up", "this node is part of the cluster"), refused=True
                )
            self.disk.uuid, self.disk.keys, self.disk.members = "", "", ()
            self.disk.offered = self.disk.offer = self.disk.serves = ""

    def start_cluster(self) -> None:
        """Start Corosync and Pacemaker, as the helper or the boot of an enabled node does."""
        if self.started_at is None:
            self.started_at = self.cluster.now()
            self.disk.cib = True
            self.starts.set()

    def leave_cluster(self) -> None:
        """Stop Corosync and Pacemaker at once, as pcs does; remove their files shortly after."""
        self.started_at = None
        self.starts.clear()

        def cleared() -> None:
            self.started_at = None
            self.disk = replace(self.disk, uuid="", keys="", members=(), enabled=False, cib=False)

        asyncio.get_running_loop().call_later(CLEARED, cleared)

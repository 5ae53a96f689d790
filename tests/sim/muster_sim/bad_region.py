"""A region for outage scenarios: whole daemons, root's real repair rules, and the invariants."""

import asyncio
from dataclasses import replace
from math import inf

from identities import member
from muster_common.errors import CloudError, CloudErrorKind, HelperError
from muster_common.messages.message import Problem
from muster_common.model.cloud import InstanceState
from muster_common.model.repair import RepairResult
from muster_helper.repair.evaluate import evaluate
from muster_helper.repair.facts import Facts, Machine, StatusCheck, Votes
from muster_helper.repair.memory import RETIRED_BY_EC2, Memory
from muster_helper.repair.rules import Action
from muster_sim.members import lists
from muster_sim.voting import VotingCluster, VotingWatch
from muster_sim.watchers import ViolationError
from muster_sim.world import BOOT, LAUNCHES, SimRegion
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Replace, ReplaceMode

WAIT = 180  # `[replace] start_timeout_s`
STOPPING, ENDING = 8.0, 15.0  # seconds until EC2 says `stopped`, `terminated`
BY_USER = "Client.UserInitiatedShutdown"
UNDER_WAY = 30.0  # seconds from the start of an instance until it has joined
NOTICED = 60.0  # seconds until EC2's status check reports a hung guest
ONE_REMOVAL = 4.0  # seconds that pcs takes


class BadRegion(SimRegion):
    """A region with a `VotingCluster`, in which instances stop, terminate and fail to start."""

    cluster_model = VotingCluster

    def __init__(self, seed, size, *, policy=None, **cluster):
        super().__init__(seed, size)
        self.policy = policy or Replace(start_timeout_s=WAIT)
        self.spec_changes = {"replace": self.policy}
        self.cluster = self.cluster_model(self, **cluster)
        self.watch = VotingWatch
        self.ec2.lags_by_id = True
        self.estate.power_on = self._start_by_muster
        self.no_capacity = set()  # instance ids
        self.owner_stopped = set()  # instance ids
        self.removed = set()  # instance ids that a rule removed although they exist
        self.fenced_at = {}  # instance id -> when it was first stopped, and not by its owner
        self.memories, self.ended_seen = {}, {}  # root's files, by instance id
        self.stuck = set()  # instance ids that stay `stopping`
        self.started_at = {}  # instance id -> when muster last started it
        self.hung = set()  # instance ids
        self.hangs_at_boot = set()  # instance ids
        self.instance_store = set()  # instance ids
        self.failed_checks = {}  # instance id -> [[from, until]] of `impaired`, true or not
        self.restarts = []  # instance ids that root has fenced
        self.ring_cut = set()  # instance ids whose Corosync alone is cut off
        reaches = self.cluster.connected
        self.cluster.connected = lambda a, b: reaches(a, b) and not {a, b} & self.ring_cut
        self.repairs = []  # codes
        self._reasons = {}  # instance id -> [(since, StateReason)]
        for node in self.nodes:
            self._adopt(node)
        self._ticks = asyncio.create_task(self.cluster.run())

    def _adopt(self, node):
        node.host.cluster = self.cluster
        self.cluster.hosts.append(node.host)

        async def repair(params, _progress):
            return await self._repair(node, params)

        node.host.repair = repair

    async def end(self):
        self._ticks.cancel()
        await super().end()

    def node(self, instance_id):
        return next(node for node in self.nodes if node.instance_id == instance_id)

    # --- instance events ----------------------------------------------------------------------

    def add(self):
        """Launch and boot one more instance."""
        node = self.launch(2000.0 + self.now())
        self.cluster.hosts.pop()
        self._adopt(node)
        self.boot_later(node)
        return node

    def crash(self, node, down=BOOT):
        """Crash a node, which boots again after `down` seconds; with None it hangs."""
        node.crash()
        node.host.boots += 1
        if down is not None:
            asyncio.get_running_loop().call_later(down, self.revive, node)

    def hang(self, node):
        """Hang a node's kernel until its instance is stopped; EC2 notices that late."""
        self.crash(node, down=None)
        self.hung.add(node.instance_id)
        self.fail_check(node, after=NOTICED)

    def thaw(self, node):
        """End a hang with a reboot, which leaves the LaunchTime as it is."""
        self.hung.discard(node.instance_id)
        self.pass_check(node)
        self.revive(node)

    def fail_check(self, node, after=0.0):
        self.failed_checks.setdefault(node.instance_id, []).append([self.now() + after, inf])

    def pass_check(self, node):
        for period in self.failed_checks.get(node.instance_id, ()):
            period[1] = min(period[1], self.now())

    def boot_later(self, node):
        asyncio.get_running_loop().call_later(BOOT, self.revive, node)

    def revive(self, node):
        is_over = self._ticks.cancelling()
        is_off = node.engine is None and node.instance_id not in self.hung
        if is_off and node.state is InstanceState.RUNNING and not is_over:
            self.hang(node) if node.instance_id in self.hangs_at_boot else node.boot()

    def stop(self, node, *, by_ec2=False):
        """Shut a node down cleanly, as its owner or a scheduled event does."""
        self.cluster.shut_down(node.host)
        if by_ec2:
            self.fenced_at.setdefault(node.instance_id, self.now())
        else:
            self.owner_stopped.add(node.instance_id)
        self._power_off(node, RETIRED_BY_EC2 if by_ec2 else BY_USER)
        if node.instance_id not in self.stuck:
            self._later(STOPPING, node, InstanceState.STOPPED)

    def terminate(self, node):
        node.crash()
        node.becomes(InstanceState.SHUTTING_DOWN)
        self._later(ENDING, node, InstanceState.TERMINATED)

    def fence(self, instance_id):
        """Return True once the instance is stopped."""
        node = self.node(instance_id)
        if node.state is InstanceState.RUNNING:
            self._power_off(node, BY_USER)
            node.becomes(InstanceState.STOPPED)
        if node.state is InstanceState.STOPPED:
            self.tell(f"{node.short} is fenced")
            self.fenced_at.setdefault(instance_id, self.now())
            if instance_id not in self._known_to_rest():
                self.owner_stopped.discard(instance_id)  # it counts as a node that has crashed
        return node.state is InstanceState.STOPPED

    def _known_to_rest(self):
        """Return the instances that the root of every running member has seen stopped."""
        members = (node for node in self.nodes if node.host.disk.cib and node.host.is_on)
        known = [self.memories.get(node.instance_id, Memory()).resting for node in members]
        return set.intersection(*map(set, known)) if known else set()

    def start(self, instance_id):
        if self.node(instance_id).state is InstanceState.STOPPED:
            self.tell(f"{self.node(instance_id).short} is started")
            self.owner_stopped.discard(instance_id)
            self.fenced_at.pop(instance_id, None)
        super().start(instance_id)

    def _power_off(self, node, reason):
        node.crash()
        self.hung.discard(node.instance_id)
        self.pass_check(node)
        self._reasons.setdefault(node.instance_id, {})[node.launched] = reason
        node.becomes(InstanceState.STOPPING)

    def _later(self, seconds, node, state):
        before = node.state
        asyncio.get_running_loop().call_later(
            seconds, lambda: node.state is before and node.becomes(state)
        )

    def _start_by_muster(self, instance_id):
        if instance_id in self.no_capacity:
            raise CloudError(CloudErrorKind.REFUSED, Problem("made-up", "no capacity"))
        self.started_at[instance_id] = self.now()
        self.start(instance_id)

    # --- root ---------------------------------------------------------------------------------

    async def _repair(self, node, params):
        await asyncio.sleep(0.5)
        self.cluster.step()
        own = node.instance_id
        if self.cluster.state_of(node.host) is None:
            return RepairResult()

        def store(memory):
            if own not in self.full:
                self.memories[own] = memory
            return own not in self.full

        facts = self._facts(node, params)
        before = self.memories.get(own, Memory())
        result = evaluate(facts, before, store, lambda decision: self._perform(node, decision))
        if result.repair is not None:
            self.repairs.append(result.repair.code)
            await asyncio.sleep(ONE_REMOVAL)
        return result

    def _facts(self, node, params):
        cluster, host = self.cluster, node.host
        stack, listed = cluster.stack(host), [cluster.host(one) for one in host.disk.members]
        facts = Facts(
            now=self.now(),
            boot=host.boot_id,
            run=f"{stack.started}",
            own=host.name,
            members=tuple(Member(one.instance_id, one.name, one.address) for one in listed),
            votes=Votes(
                quorate=cluster.quorate(host),
                ring=cluster.ring_numbers[node.instance_id],
                present=frozenset(one.host.name for one in stack.ring),
                loaded=frozenset(one.name for one in listed),
                is_plain=cluster.is_plain,
            ),
            cluster=cluster.state_of(host),
            policy=self.policy,
            leaving={cluster.host(one).name for one in cluster.marked},
            retiring=set(cluster.retiring),
            promotable={"db"} if cluster.promotable else set(),
            histories=dict(stack.histories) if cluster.promotable else {},
            wall=LAUNCHES + self.now(),
            runs_without_quorum=cluster.ignores_quorum,
        )
        if not facts.absent:
            return facts
        try:
            return self._with_ec2(node, facts, {offer.instance_id for offer in params.offers})
        except CloudError as error:
            raise HelperError(error.problem, refused=False) from error

    def _with_ec2(self, node, facts, offered):
        own, absent = node.instance_id, tuple(one.instance_id for one in facts.absent)
        machines = {
            one.instance_id: Machine(
                one.state, one.started, self._reasons.get(one.instance_id, {}).get(one.started, "")
            )
            for one in self.ec2.described(own, absent)
        }
        if facts.is_dc and not facts.votes.quorate:
            machines = {one: self._checked(node, one, machines[one]) for one in machines}
        ended = self.ended_seen.setdefault(own, set())
        ended |= {one for one in machines if machines[one].state is InstanceState.TERMINATED}
        machines |= dict.fromkeys(ended.intersection(absent), Machine(InstanceState.TERMINATED))
        listed = {one.instance_id: one.state for one in self.ec2.answer(own)}
        others = {
            one: one in offered and self._is_blank(node, self.node(one))
            for one, state in listed.items()
            if one not in {*node.host.disk.members, *ended}
            if state is not InstanceState.TERMINATED
        }
        return replace(
            facts, machines=machines, others=others if own in listed and facts.is_dc else None
        )

    def _checked(self, asker, instance_id, machine):
        """Add the status check, which may be out of date independently of the description."""
        moment = self.ec2.moment(asker.instance_id)
        periods = self.failed_checks.get(instance_id, ())
        since = next((begin for begin, end in periods if begin <= moment < end), None)
        check = StatusCheck("ok")
        if since is not None:
            check = StatusCheck("impaired", LAUNCHES + since, self.now() - since)
        is_reached = (asker.instance_id, instance_id) not in self.faults.cut
        return replace(
            machine,
            check=check,
            answers=is_reached and self.node(instance_id).host.is_on,
            may_have_instance_store=instance_id in self.instance_store,
        )

    def _is_blank(self, asker, node):
        reached = node.host.is_on and self.cluster.connected(asker.instance_id, node.instance_id)
        return reached and not node.host.disk.uuid

    def _perform(self, node, decision):
        cluster, ids = self.cluster, [one.instance_id for one in decision.targets]
        self.tell(f"root of {node.short}: {decision.action} {[self.node(i).short for i in ids]}")
        self.cluster.violations += self._forbidden(node, decision.action, ids)
        if decision.action in {Action.UNBLOCK, Action.REMOVE}:
            for one in ids:
                cluster.confirm(node.host, one)
        match decision.action:
            case Action.UNBLOCK:
                cluster.cancel_wait_for_all(node.host)
            case Action.REMOVE if node.instance_id in self.full:
                raise HelperError(Problem("made-up", "the disk is full"), refused=False)
            case Action.REMOVE:
                self.removed.update(ids)
                cluster.remove(node.host, ids)
            case Action.RESTART:
                self.restarts += ids
                if not cluster.fence(node.host, ids[0]):
                    raise HelperError(Problem("made-up", "the fence failed"), refused=False)
            case Action.REINSTATE:
                cluster.retiring.clear()
            case Action.START | Action.RETIRE:
                if decision.action is Action.RETIRE:
                    cluster.retiring.add(decision.targets[0].name)
                if ids[0] in self.no_capacity:
                    return False
                self._start_by_muster(ids[0])
        return True

    def _forbidden(self, node, action, ids):
        """Yield the promises that an action breaks, judged by how things really are."""
        cluster, targets = self.cluster, [self.node(one) for one in ids]
        if action is Action.REINSTATE:
            return
        if cluster.maintained or self.policy.mode is ReplaceMode.MANUAL:
            yield "a repair in maintenance or manual mode"
        if action is Action.RESTART:
            yield from self._forbidden_restart(targets[0])
            return
        if action is not Action.UNBLOCK and self.owner_stopped.intersection(ids):
            yield "started or removed an instance that its owner stopped"
        if action in {Action.START, Action.RETIRE}:
            return
        ring = {host.instance_id for host in cluster.partition_of(node.host)}
        if not cluster.is_plain:
            yield "a repair although other rules of quorum apply"
        if self.stuck.intersection(ids):
            yield "confirmed that an instance is off which has not stopped"
        if cluster.quorate(node.host):
            yield from self._forbidden_replacement(node, ring, targets)
            return
        if action is Action.REMOVE and not all(one.terminated for one in targets):
            yield "quorum without a member that still exists"
        if action is Action.UNBLOCK and not ring & cluster.last_quorate:
            yield "the node that stopped first runs alone"
        is_careful = cluster.promotable and not self.policy.accept_data_loss
        if is_careful and cluster.last_holder not in ring:
            yield "a replica that may be behind is promoted"

    def _forbidden_restart(self, target):
        if target.host.is_on:
            yield "restarted a node that works"
        if target.instance_id in self.instance_store and not self.policy.accept_data_loss:
            yield "erased the instance store of a node"
        if self.cluster.unfenced:
            yield "fenced a node although fencing is disabled"
        if self.restarts.count(target.instance_id) >= 3 and self.hangs_at_boot:
            yield "restarts without end"
        if target.state is not InstanceState.RUNNING and target.instance_id in self.restarts:
            yield "restarted one boot twice"

    def _forbidden_replacement(self, node, ring, targets):
        for one in (target for target in targets if not target.terminated):
            if self.cluster.ignores_quorum:
                yield "removed a member that would run resources without quorum"
            if self.cluster.promotable and self.cluster.last_holder == one.instance_id:
                yield "removed the member with the only current data"
            down_since = self.fenced_at.get(one.instance_id)
            if down_since is not None and self.now() - down_since < self.policy.start_timeout_s:
                yield "replaced a member before the wait was over"
            if self.now() - self.started_at.get(one.instance_id, -UNDER_WAY) < UNDER_WAY:
                yield "replaced a member that muster has just started"
            if len(ring) < len(node.host.disk.members) - 1:
                yield "replaced a member while another one would miss that"
            if any(not self.node(other).terminated for other in self.removed - set(ring)):
                yield "two removed instances exist"
            if not any(n.host.is_on and not n.host.disk.uuid for n in self.nodes):
                yield "removed a member without a spare"

    # --- watching -----------------------------------------------------------------------------

    def look(self):
        """Raise the first invariant violation."""
        # EC2 is read more often while a fence waits for a termination.
        broken = [one for one in self.broken if "read EC2 again" not in one]
        for violation in (*self.cluster.violations, *broken):
            raise ViolationError(violation)

    async def within(self, seconds, condition=lambda: False):
        """Let time pass until a condition holds, and return whether it did."""
        end = self.now() + seconds
        while True:
            self.look()
            if condition() or self.now() >= end:
                return condition()
            await asyncio.sleep(2.0)

    async def must(self, seconds, condition, what):
        if not await self.within(seconds, condition):
            told = [(n.short, n.status.reason) for n in self.nodes if n.engine and n.status]
            raise ViolationError(f"not within {seconds:.0f} s: {what}\n{told}")

    def holder(self):
        """Return the node that runs the service, or None."""
        stacks = ((node, self.cluster.stack(node.host)) for node in self.nodes)
        return next((node for node, stack in stacks if stack is not None and stack.holds), None)

    def running(self):
        return [node for node in self.nodes if node.state is InstanceState.RUNNING]

    def is_whole(self):
        """Return True if the running instances are exactly the members, and one has the service."""
        ids = {node.instance_id for node in self.running()}
        holder = self.holder()
        if holder is None or len(self.cluster.partition_of(holder.host)) != len(ids):
            return False
        return len(ids) >= self.size and all(lists(node, ids) for node in self.running())

    def says(self, message):
        """Return True if some daemon has this finding."""
        statuses = (node.engine.status() for node in self.nodes if node.engine is not None)
        return any(one.code == message.code for status in statuses for one in status.findings)

    async def found(self):
        for node in self.nodes:
            node.boot()
        await self.must(300, self.is_whole, "the cluster forms")
        await self.within(5)

    # --- administrator actions ----------------------------------------------------------------

    def force_quorum(self, node):
        """Run the commands that status suggests for continuing without the absent members."""
        absent = set(node.host.disk.members) - {
            h.instance_id for h in self.cluster.partition_of(node.host)
        }
        self.tell(f"a person gives {node.short} quorum")
        for one in absent:
            self.cluster.confirm(node.host, one)
        if len(node.host.disk.members) == 2:
            self.cluster.cancel_wait_for_all(node.host)
        else:
            self.cluster.remove(node.host, absent)

    def cut(self, *nodes):
        """Isolate each of these nodes from all others, including future ones."""
        self.faults.cut |= {
            pair
            for node in nodes
            for other in map(_instance_id, range(1, 40))
            if other != node.instance_id
            for pair in ((node.instance_id, other), (other, node.instance_id))
        }


def _instance_id(number):
    return member(number).instance_id

"""A region whose instances belong to an Auto Scaling group with muster's hooks."""

import asyncio
from dataclasses import replace

from muster_common.aws import aws_errors
from muster_common.model.cloud import InstanceState
from muster_common.model.scaling_group import (
    HEALTH_CHECK,
    LAUNCH_HOOK,
    TERMINATION_HOOK,
    GroupInstance,
    Hook,
    Lifecycle,
    Refresh,
    ScalingGroup,
    Takeover,
)
from muster_common.model.steps import Verb
from muster_sim.bad_region import BadRegion
from muster_spec.protocol.helper_protocol import Done
from muster_spec.spec.sections.auto_scaling import AutoScaling

JOIN_TIMEOUT, HOOK_TIMEOUT = 120, 1800
HOOKS = (
    Hook(LAUNCH_HOOK, is_for_launch=True, timeout=HOOK_TIMEOUT, abandons=True),
    Hook(TERMINATION_HOOK, is_for_launch=False, timeout=HOOK_TIMEOUT, abandons=True),
)
SOUND, SILENT, CANNOT_SERVE = "sound", "silent", "cannot serve"  # images


class Group:
    """The group's own behaviour, and its API as musterd's port.

    A refresh launches first, and does not wait for an old instance's termination hook.
    """

    def __init__(self, region):
        self.region, self.desired = region, region.size
        self.instances, self.beats, self.images = {}, {}, {}
        self.suspended, self.refresh = {HEALTH_CHECK}, None
        self.image, self.version = SOUND, 1
        self.terminated = []  # nodes, in the order in which the group has terminated them
        for node in region.nodes:
            self._enter(node)

    def roll(self, image=SOUND):
        self.image, self.version = image, self.version + 1
        self.refresh = Refresh("InProgress", skips_matching=True)

    def having(self, *states):
        return [one for one in self.instances.values() if one.lifecycle in states]

    def is_settled(self):
        in_service = self.having(Lifecycle.IN_SERVICE)
        is_rolling = self.refresh is not None and self.refresh.is_active
        return len(in_service) == len(self.instances) == self.desired and not is_rolling

    def move(self, instance_id, lifecycle):
        self.instances[instance_id] = replace(self.instances[instance_id], lifecycle=lifecycle)
        self.beats[instance_id] = self.region.now()

    async def run(self):
        while True:
            await asyncio.sleep(2.0)
            self._step()

    def _step(self):
        region = self.region
        for one in list(self.instances.values()):
            is_off = region.node(one.instance_id).state is not InstanceState.RUNNING
            is_unhealthy = not one.is_healthy or (is_off and HEALTH_CHECK not in self.suspended)
            if one.lifecycle is Lifecycle.IN_SERVICE and is_unhealthy:
                self.move(one.instance_id, Lifecycle.TERMINATION_WAIT)
            elif one.lifecycle.hook and region.now() - self.beats[one.instance_id] > HOOK_TIMEOUT:
                self._end_hook(one, abandon=True)
        in_service, launching = map(self.having, (Lifecycle.IN_SERVICE, Lifecycle.LAUNCH_WAIT))
        old = [one for one in in_service if one.template != str(self.version)]
        is_rolling = self.refresh is not None and self.refresh.is_active
        if len(in_service) > self.desired:
            self.move((old or in_service)[0].instance_id, Lifecycle.TERMINATION_WAIT)
        elif len(in_service) + len(launching) < self.desired + bool(is_rolling and old):
            self._enter(region.add())
        elif is_rolling and not old:
            self.refresh = replace(self.refresh, status="Successful")

    def _enter(self, node):
        own = node.instance_id
        self.instances[own] = GroupInstance(own, template=str(self.version))
        self.images[own] = self.image
        self.move(own, Lifecycle.LAUNCH_WAIT)
        if self.image == SILENT:
            self.region.hung.add(own)

    def _end_hook(self, one, *, abandon):
        if one.lifecycle is Lifecycle.LAUNCH_WAIT:
            following = Lifecycle.TERMINATION_WAIT if abandon else Lifecycle.IN_SERVICE
            self.move(one.instance_id, following)
            return
        node = self.region.node(self.instances.pop(one.instance_id).instance_id)
        self.terminated.append(node)
        if node.host.started_at is not None:
            self.region.cluster.violations.append(f"the group terminated {node.short}, a member")
        if not node.terminated:
            self.region.terminate(node)

    async def describe(self, group):
        await asyncio.sleep(0.2)
        instances, suspended = tuple(self.instances.values()), frozenset(self.suspended)
        return ScalingGroup(group, self.desired, instances, suspended, HOOKS, self.refresh)

    def _waits(self, hook, instance_id):
        return instance_id in self.instances and self.instances[instance_id].lifecycle.hook == hook

    async def complete(self, _group, hook, instance_id, *, abandon):
        if waits := self._waits(hook, instance_id):
            self._end_hook(self.instances[instance_id], abandon=abandon)
        return waits

    async def extend(self, _group, hook, instance_id):
        if waits := self._waits(hook, instance_id):
            self.beats[instance_id] = self.region.now()
        return waits

    async def report_unhealthy(self, instance_id):
        if is_known := instance_id in self.instances:
            self.instances[instance_id] = replace(self.instances[instance_id], is_healthy=False)
        return is_known

    async def suspend(self, _group, process):
        self.suspended.add(process)
        return True

    async def cancel_refresh(self, _group):
        self.refresh = replace(self.refresh, status="Cancelled")
        return True


class GroupRegion(BadRegion):
    """`BadRegion` with a group, and with root's two verbs for it."""

    def __init__(self, seed, size, **cluster):
        super().__init__(seed, size, **cluster)
        self.spec_changes["auto_scaling"] = AutoScaling(enabled=True, join_timeout_s=JOIN_TIMEOUT)
        self.group_name, self.group = "web", Group(self)
        self.takeovers, self.holders = {}, []
        for node in self.nodes:
            node.becomes()
        view = self.cluster._view
        self.cluster._view = lambda host: (
            (shown := view(host)) and replace(shown, takeovers=dict(self.takeovers))
        )
        self._acts = asyncio.create_task(self.group.run())

    async def end(self):
        self._acts.cancel()
        await super().end()

    def look(self):
        super().look()
        if (holder := self.holder()) is not None and self.holders[-1:] != [holder]:
            self.holders.append(holder)

    def is_settled(self):
        return self.group.is_settled() and len(self.running()) == self.size and self.is_whole()

    def _start_by_muster(self, instance_id):
        if instance_id in self.no_capacity:
            raise aws_errors.refused("ec2:StartInstances", "InsufficientInstanceCapacity", "", 500)
        super()._start_by_muster(instance_id)

    def _adopt(self, node):
        super()._adopt(node)
        change = node.host.change

        async def with_own_verbs(verb, params, progress):
            if verb not in {Verb.DEPART, Verb.TAKE_OVER}:
                return await change(verb, params, progress)
            await asyncio.sleep(2.0)
            self._depart(node) if verb is Verb.DEPART else self._take_over(params.node)
            return Done()

        node.host.change = with_own_verbs

    def _depart(self, node):
        assert self.group.instances[node.instance_id].lifecycle is Lifecycle.TERMINATION_WAIT
        self.cluster.marked.add(node.instance_id)
        if len(self.cluster.marked) > 1:
            self.cluster.violations.append("two members leave at once")
        if self.cluster.state_of(node.host).dc == node.host.name:
            self.cluster.shut_down(node.host)
            node.host.started_at = None
            node.host.starts.clear()

    def _take_over(self, name):
        node = next(one for one in self.nodes if one.host.name == name)
        can_serve = self.group.images[node.instance_id] == SOUND
        if can_serve:
            self.cluster.promote(self.cluster.stack(node.host))
        self.takeovers[name] = Takeover.DONE if can_serve else Takeover.FAILED

"""Reads an Auto Scaling group, and answers its lifecycle hooks."""

from collections.abc import Callable
from typing import Any

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud.auto_scaling import GROUP_UNKNOWN
from muster_common.model.scaling_group import GroupInstance, Hook, Lifecycle, Refresh, ScalingGroup
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import ScalingGroups

_LAUNCHING = "autoscaling:EC2_INSTANCE_LAUNCHING"
# The response if the hook no longer waits or the instance has left the group: another node, or the
# group itself, was faster. The next read shows what became of it.
_OUTDATED = "ValidationError"


class AutoScaling(ScalingGroups):
    """The API of EC2 Auto Scaling.

    Args:
        aws: the shared session.
    """

    def __init__(self, aws: Aws) -> None:
        self._aws = aws

    @override
    async def describe(self, group: str) -> ScalingGroup:
        def read() -> ScalingGroup:
            client = self._aws.auto_scaling()
            found = client.describe_auto_scaling_groups(AutoScalingGroupNames=[group])
            if not found["AutoScalingGroups"]:
                raise CloudError(CloudErrorKind.WRONG, GROUP_UNKNOWN(group=group))
            hooks = client.describe_lifecycle_hooks(AutoScalingGroupName=group)
            # After the instances, so that the refresh which has launched one is never missed.
            latest = client.describe_instance_refreshes(AutoScalingGroupName=group, MaxRecords=1)
            [described] = found["AutoScalingGroups"]
            return _parse_group(described, hooks["LifecycleHooks"], latest["InstanceRefreshes"])

        return await self._aws.run(read, "autoscaling:DescribeAutoScalingGroups")

    @override
    async def complete(self, group: str, hook: str, instance_id: str, *, abandon: bool) -> bool:
        return await self._change(
            lambda client: client.complete_lifecycle_action(
                AutoScalingGroupName=group,
                LifecycleHookName=hook,
                InstanceId=instance_id,
                LifecycleActionResult="ABANDON" if abandon else "CONTINUE",
            ),
            "autoscaling:CompleteLifecycleAction",
        )

    @override
    async def extend(self, group: str, hook: str, instance_id: str) -> bool:
        return await self._change(
            lambda client: client.record_lifecycle_action_heartbeat(
                AutoScalingGroupName=group, LifecycleHookName=hook, InstanceId=instance_id
            ),
            "autoscaling:RecordLifecycleActionHeartbeat",
        )

    @override
    async def report_unhealthy(self, instance_id: str) -> bool:
        return await self._change(
            lambda client: client.set_instance_health(
                InstanceId=instance_id, HealthStatus="Unhealthy", ShouldRespectGracePeriod=False
            ),
            "autoscaling:SetInstanceHealth",
        )

    @override
    async def suspend(self, group: str, process: str) -> bool:
        return await self._change(
            lambda client: client.suspend_processes(
                AutoScalingGroupName=group, ScalingProcesses=[process]
            ),
            "autoscaling:SuspendProcesses",
        )

    @override
    async def cancel_refresh(self, group: str) -> bool:
        return await self._change(
            lambda client: client.cancel_instance_refresh(AutoScalingGroupName=group),
            "autoscaling:CancelInstanceRefresh",
            outdated="ActiveInstanceRefreshNotFound",
        )

    @override
    async def disable_source_check(self, interface_id: str) -> None:
        def modify() -> None:
            self._aws.ec2().modify_network_interface_attribute(
                NetworkInterfaceId=interface_id, SourceDestCheck={"Value": False}
            )

        await self._aws.run(modify, "ec2:ModifyNetworkInterfaceAttribute")

    async def _change(
        self, call: Callable[[Any], object], action: str, outdated: str = _OUTDATED
    ) -> bool:
        def change() -> bool:
            try:
                call(self._aws.auto_scaling())
            except ClientError as error:
                if error_code(error) != outdated:
                    raise
                return False
            return True

        return await self._aws.run(change, action)


def _parse_group(
    group: dict[str, Any], hooks: list[dict[str, Any]], refreshes: list[dict[str, Any]]
) -> ScalingGroup:
    instances = map(_parse_instance, group.get("Instances", ()))
    return ScalingGroup(
        name=group["AutoScalingGroupName"],
        desired=group["DesiredCapacity"],
        instances=tuple(sorted(instances, key=lambda one: one.instance_id)),
        suspended=frozenset(one["ProcessName"] for one in group.get("SuspendedProcesses", ())),
        hooks=tuple(map(_parse_hook, hooks)),
        refresh=next(map(_parse_refresh, refreshes), None),
        protects_new_instances=group.get("NewInstancesProtectedFromScaleIn", False),
        created=group["CreatedTime"].timestamp(),
    )


def _parse_instance(instance: dict[str, Any]) -> GroupInstance:
    template = instance.get("LaunchTemplate")
    return GroupInstance(
        instance_id=instance["InstanceId"],
        lifecycle=Lifecycle(instance["LifecycleState"]),
        is_healthy=instance["HealthStatus"].lower() == "healthy",
        is_protected=instance.get("ProtectedFromScaleIn", False),
        template=f"{template.get('LaunchTemplateId')}:{template['Version']}" if template else "",
    )


def _parse_hook(hook: dict[str, Any]) -> Hook:
    return Hook(
        name=hook["LifecycleHookName"],
        is_for_launch=hook["LifecycleTransition"] == _LAUNCHING,
        timeout=hook["HeartbeatTimeout"],
        abandons=hook["DefaultResult"] == "ABANDON",
    )


def _parse_refresh(refresh: dict[str, Any]) -> Refresh:
    started = refresh.get("StartTime")  # absent while it is pending
    return Refresh(
        status=refresh["Status"],
        started=started.timestamp() if started else 0.0,
        skips_matching=refresh.get("Preferences", {}).get("SkipMatching", False),
    )

"""The API of Elastic Load Balancing, version 2, for TCP on Network Load Balancers.

Source: its API reference.
"""

import re
import secrets
from collections.abc import Callable, Mapping
from functools import partial
from ipaddress import IPv4Address
from typing import TypeVar

from aiohttp import web

from . import query
from .balancer_model import (
    CROSS_ZONE,
    DRAIN_SECONDS,
    RESETS,
    Described,
    Listener,
    LoadBalancer,
    TargetGroup,
)
from .balancers import Balancers
from .credentials import Caller
from .errors import AwsError
from .estate import Estate
from .model import ACCOUNT, State
from .permissions import Permissions
from .policy import EVERYTHING, Resource
from .query import Answer, Params

SERVICE = "elasticloadbalancing"
_MODEL = "elbv2"
_NAME = re.compile(r"[A-Za-z0-9]([A-Za-z0-9-]{0,30}[A-Za-z0-9])?")
_GROUP_SETTINGS = {
    "TargetType": "instance",
    "IpAddressType": "ipv4",
    "HealthCheckEnabled": True,
    "HealthCheckProtocol": "TCP",
    "HealthCheckPort": "traffic-port",
    "HealthCheckIntervalSeconds": 30,
    "HealthCheckTimeoutSeconds": 10,
    "HealthyThresholdCount": 5,
    "UnhealthyThresholdCount": 2,
}
_LEAST = {
    "HealthCheckIntervalSeconds": 5,
    "HealthCheckTimeoutSeconds": 2,
    "HealthyThresholdCount": 2,
    "UnhealthyThresholdCount": 2,
}
_GROUP_ATTRIBUTES = {
    CROSS_ZONE: "use_load_balancer_configuration",
    DRAIN_SECONDS: "300",
    RESETS: "true",
    "deregistration_delay.connection_termination.enabled": "false",
    "preserve_client_ip.enabled": "false",
    "proxy_protocol_v2.enabled": "false",
    "stickiness.enabled": "false",
    "stickiness.type": "source_ip",
}
_BALANCER_ATTRIBUTES = {
    CROSS_ZONE: "false",
    "access_logs.s3.enabled": "false",
    "deletion_protection.enabled": "false",
    "dns_record.client_routing_policy": "any_availability_zone",
    "secondary_ips.auto_assigned.per_subnet": "0",
    "zonal_shift.config.enabled": "false",
}

Found = TypeVar("Found", bound=Described)


class LoadBalancing:
    """Handles the requests; `balancers` checks and forwards."""

    def __init__(self, estate: Estate, balancers: Balancers, permissions: Permissions) -> None:
        self._estate = estate
        self._plane = balancers
        self._permissions = permissions
        self._actions: dict[str, Callable[[Params], Answer | None]] = {
            "AddTags": self._add_tags,
            "CreateLoadBalancer": self._create_balancer,
            "CreateTargetGroup": self._create_group,
            "DeleteListener": lambda params: balancers.unlisten(self._listener(params)),
            "DeleteLoadBalancer": self._delete_balancer,
            "DeleteTargetGroup": self._delete_group,
            "DeregisterTargets": self._deregister,
            "DescribeCapacityReservation": lambda _: {"CapacityReservationState": []},
            "DescribeListeners": self._describe_listeners,
            "DescribeLoadBalancers": self._describe_balancers,
            "DescribeTags": self._describe_tags,
            "DescribeTargetGroups": self._describe_groups,
            "DescribeTargetHealth": self._describe_health,
            "ModifyTargetGroup": lambda params: self._configure(self._group(params), params),
            "RegisterTargets": self._register,
            "SetSecurityGroups": self._set_security_groups,
        }
        finders: dict[str, Callable[[Params], Described]] = {
            "Listener": self._listener,
            "LoadBalancer": self._balancer,
            "TargetGroup": self._group,
        }
        for kind, find in finders.items():
            for verb in ("Describe", "Modify"):
                self._actions[f"{verb}{kind}Attributes"] = partial(_attributes, find)

    async def answer(self, action: str, form: Mapping[str, str], caller: Caller) -> web.Response:
        """Handle one request.

        Raises:
            AwsError: the request is rejected, or needs something that does not exist here.
        """
        params = query.parse(action, form, _MODEL)
        is_on_group = "TargetGroupArn" in params and not action.startswith("Describe")
        resource = Resource(params["TargetGroupArn"], {}) if is_on_group else EVERYTHING
        self._permissions.check(caller, f"{SERVICE}:{action}", resource)
        if action == "CreateListener":
            answer: Answer | None = await self._create_listener(params)
        elif action in self._actions:
            answer = self._actions[action](params)
        else:
            raise AwsError("InvalidAction", f"The lab's load balancers have no {action}")
        body = query.render(action, answer or {}, _MODEL)
        return web.Response(body=body, content_type="text/xml")

    def _arn(self, kind: str, name: str) -> str:
        if kind != "listener" and not _NAME.fullmatch(name.removeprefix("net/")):
            raise _invalid(f"The name '{name}' is not valid")
        where = f"{self._estate.region}:{ACCOUNT}"
        return f"arn:aws:{SERVICE}:{where}:{kind}/{name}/{secrets.token_hex(8)}"

    # --- load balancers and listeners ------------------------------------------------------------

    def _balancer(self, params: Params) -> LoadBalancer:
        return _find(self._plane.balancers, params["LoadBalancerArn"], "LoadBalancer")

    def _listener(self, params: Params) -> Listener:
        return _find(self._plane.listeners, params["ListenerArn"], "Listener")

    def _create_balancer(self, params: Params) -> Answer:
        if params.get("Type") != "network":
            raise _invalid("The lab has only Network Load Balancers")
        name, mapped = params["Name"], params.get("SubnetMappings", ())
        ids = [*params.get("Subnets", ()), *(each["SubnetId"] for each in mapped)]
        subnets, arn = [*map(self._estate.subnet, ids)], self._arn("loadbalancer", f"net/{name}")
        if not subnets:
            raise _invalid("At least one subnet must be specified")
        if any(e.settings["LoadBalancerName"] == name for e in self._plane.balancers.values()):
            raise AwsError("DuplicateLoadBalancerName", f"A load balancer '{name}' exists")
        settings = {
            "LoadBalancerArn": arn,
            "LoadBalancerName": name,
            "DNSName": f"{name}-{arn[-16:]}.elb.{self._estate.region}.amazonaws.com",
            "CanonicalHostedZoneId": "Z0LABBALANCERS",
            "CreatedTime": self._estate.clock(),
            "Scheme": params.get("Scheme", "internet-facing"),
            "VpcId": self._estate.vpc_id,
            "State": {"Code": "active"},
            "Type": "network",
            "IpAddressType": "ipv4",
            "AvailabilityZones": [{"ZoneName": e.zone, "SubnetId": e.subnet_id} for e in subnets],
            "SecurityGroups": params.get("SecurityGroups", []),
        }
        made = LoadBalancer(arn, settings, dict(_BALANCER_ATTRIBUTES), _tags(params), subnets)
        self._plane.balancers[arn] = made
        return {"LoadBalancers": [settings]}

    def _set_security_groups(self, params: Params) -> None:
        self._balancer(params).settings["SecurityGroups"] = params["SecurityGroups"]

    def _describe_balancers(self, params: Params) -> Answer:
        found = _select(self._plane.balancers, params, "LoadBalancer")
        return {"LoadBalancers": [each.settings for each in found]}

    def _delete_balancer(self, params: Params) -> None:
        for each in list(self._plane.listeners.values()):
            if each.settings["LoadBalancerArn"] == params["LoadBalancerArn"]:
                self._plane.unlisten(each)
        self._plane.balancers.pop(params["LoadBalancerArn"], None)

    async def _create_listener(self, params: Params) -> Answer:
        if params.get("Protocol") != "TCP":
            raise _invalid("The lab's load balancers forward only TCP")
        arn = self._arn("listener", self._balancer(params).arn.partition("/")[2])
        tags = _tags(params)
        made = Listener(arn, {**params, "ListenerArn": arn}, {}, tags)
        made.attributes["tcp.idle_timeout.seconds"] = "350"
        self._group({"TargetGroupArn": made.group_arn})
        await self._plane.listen(made)
        return {"Listeners": [made.settings]}

    def _describe_listeners(self, params: Params) -> Answer:
        wanted = params.get("LoadBalancerArn")
        found = (each.settings for each in _select(self._plane.listeners, params, "Listener"))
        return {"Listeners": [each for each in found if wanted in {None, each["LoadBalancerArn"]}]}

    # --- target groups ---------------------------------------------------------------------------

    def _group(self, params: Params) -> TargetGroup:
        return _find(self._plane.groups, params["TargetGroupArn"], "TargetGroup")

    def _create_group(self, params: Params) -> Answer:
        name, tags = params.pop("Name"), _tags(params)
        if any(each.settings["TargetGroupName"] == name for each in self._plane.groups.values()):
            raise AwsError("DuplicateTargetGroupName", f"A target group '{name}' exists")
        arn = self._arn("targetgroup", name)
        settings = {**_GROUP_SETTINGS, "TargetGroupArn": arn, "TargetGroupName": name}
        made = TargetGroup(arn, settings, dict(_GROUP_ATTRIBUTES), tags)
        answer = self._configure(made, params)
        self._plane.groups[arn] = made
        return answer

    def _configure(self, group: TargetGroup, params: Params) -> Answer:
        settings = group.settings | params
        if {settings.get("Protocol"), settings["HealthCheckProtocol"]} != {"TCP"}:
            raise _invalid("The lab's target groups forward and check only TCP")
        for name, least in _LEAST.items():
            if settings[name] < least:
                raise _invalid(f"{name} must be at least {least}")
        group.settings = settings
        return {"TargetGroups": [self._shown(group)]}

    def _shown(self, group: TargetGroup) -> Answer:
        return group.settings | {"LoadBalancerArns": [e.arn for e in self._plane.users(group)]}

    def _describe_groups(self, params: Params) -> Answer:
        found = _select(self._plane.groups, params, "TargetGroup")
        return {"TargetGroups": [*map(self._shown, found)]}

    def _delete_group(self, params: Params) -> None:
        if self._plane.users(group := self._group(params)):
            raise AwsError("ResourceInUse", f"Target group '{group.arn}' is in use by a listener")
        del self._plane.groups[group.arn]

    def _register(self, params: Params) -> None:
        group = self._group(params)
        for each in params["Targets"]:
            if not self._is_valid(group, each["Id"]):
                raise AwsError("InvalidTarget", f"The target '{each['Id']}' is not valid")
        for key in _keys(group, params):
            self._plane.register(group, *key)

    def _is_valid(self, group: TargetGroup, target_id: str) -> bool:
        if group.settings["TargetType"] == "instance":
            found = self._estate.instances.get(target_id)
            return found is not None and found.state is State.RUNNING
        try:
            address = IPv4Address(target_id)
        except ValueError:
            return False
        routes = self._estate.route_table.routes  # the VPC's own, and overlay addresses
        return address.is_private and any(address in e.destination for e in routes)

    def _deregister(self, params: Params) -> None:
        group = self._group(params)
        for key in _keys(group, params):
            if key in group.targets:
                self._plane.deregister(group, group.targets[key])

    def _describe_health(self, params: Params) -> Answer:
        group = self._group(params)
        found = []
        for key in _keys(group, params) or group.targets:
            health = {"State": "unused", "Reason": "Target.NotRegistered"}
            if key in group.targets:
                health = {"State": self._plane.state(group, group.targets[key])}
            found.append({"Target": {"Id": key[0], "Port": key[1]}, "TargetHealth": health})
        return {"TargetHealthDescriptions": found}

    # --- tags ------------------------------------------------------------------------------------

    def _tagged(self, params: Params) -> list[Described]:
        plane = self._plane
        known: dict[str, Described] = {**plane.balancers, **plane.listeners, **plane.groups}
        return [_find(known, arn, "LoadBalancer") for arn in params["ResourceArns"]]

    def _add_tags(self, params: Params) -> None:
        tags = _tags(params)
        for each in self._tagged(params):
            each.tags |= tags

    def _describe_tags(self, params: Params) -> Answer:
        found = self._tagged(params)
        return {"TagDescriptions": [{"ResourceArn": e.arn, "Tags": _pairs(e.tags)} for e in found]}


def _find(known: Mapping[str, Found], key: str, kind: str) -> Found:
    if key not in known:
        raise AwsError(f"{kind}NotFound", f"'{key}' was not found")
    return known[key]


def _select(known: Mapping[str, Found], params: Params, kind: str) -> list[Found]:
    """Return the resources that a request names by ARN or by name, otherwise all."""
    named = {each.settings.get(f"{kind}Name", ""): each for each in known.values()}
    found = [_find(known, arn, kind) for arn in params.get(f"{kind}Arns", ())]
    return found + [_find(named, n, kind) for n in params.get("Names", ())] or [*known.values()]


def _keys(group: TargetGroup, params: Params) -> list[tuple[str, int]]:
    return [(e["Id"], e.get("Port", group.settings["Port"])) for e in params.get("Targets", ())]


def _attributes(find: Callable[[Params], Described], params: Params) -> Answer:
    found = find(params)
    found.attributes |= {e["Key"]: e.get("Value", "") for e in params.get("Attributes", ())}
    return {"Attributes": _pairs(found.attributes)}


def _tags(params: Params) -> dict[str, str]:
    return {each["Key"]: each.get("Value", "") for each in params.pop("Tags", ())}


def _pairs(values: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in values.items()]


def _invalid(why: str) -> AwsError:
    return AwsError("ValidationError", why)

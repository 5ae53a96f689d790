"""EC2 actions on placement: the proximity of instances, and their hardware."""

from . import instance_types, launching, views
from .errors import AwsError, invalid_value
from .estate import Estate, new_id
from .model import PlacementGroup, State
from .query import Answer
from .request import Action, Request

STRATEGIES = ("cluster", "partition", "spread")


async def create_placement_group(request: Request) -> Answer:
    """CreatePlacementGroup: names are unique."""
    params, estate = request.params, request.estate
    name, strategy = params.get("GroupName"), params.get("Strategy", "cluster")
    if not name:
        raise AwsError("MissingParameter", "The request must contain the parameter groupName")
    if strategy not in STRATEGIES:
        raise invalid_value(strategy, "strategy")
    if name in estate.placement_groups:
        raise AwsError(
            "InvalidPlacementGroup.Duplicate", f"The Placement Group '{name}' already exists."
        )
    tags = launching.tag_specification(params, "placement-group")
    estate.placement_groups[name] = PlacementGroup(name, strategy, new_id("pg"), tags)
    return {"PlacementGroup": _shape(estate.placement_groups[name])}


async def describe_placement_groups(request: Request) -> Answer:
    """DescribePlacementGroups: all, or those of these names."""
    names = request.params.get("GroupNames") or request.seen.placement_groups
    return {"PlacementGroups": [_shape(_group(request.seen, name)) for name in names]}


async def delete_placement_group(request: Request) -> Answer:
    """DeletePlacementGroup: its instances must be terminated."""
    estate = request.estate
    name = _group(estate, request.params["GroupName"]).name
    if any(one.placement_group == name and one.interface for one in estate.instances.values()):
        raise AwsError(
            "InvalidPlacementGroup.InUse",
            f"The placement group '{name}' is in use and may not be deleted.",
        )
    del estate.placement_groups[name]
    return {}


def _group(estate: Estate, name: str) -> PlacementGroup:
    if name not in estate.placement_groups:
        raise AwsError("InvalidPlacementGroup.Unknown", f"The Placement Group '{name}' is unknown.")
    return estate.placement_groups[name]


def _shape(group: PlacementGroup) -> views.Shape:
    return {
        "GroupId": group.group_id,
        "GroupName": group.name,
        **({"SpreadLevel": "rack"} if group.strategy == "spread" else {}),
        "State": "available",
        "Strategy": group.strategy,
        "Tags": views.tag_list(group.tags),
    }


async def describe_instance_types(request: Request) -> Answer:
    """DescribeInstanceTypes: describes any type that is named."""
    params = request.params
    named = [*params.get("InstanceTypes", [])]
    for each in params.get("Filters", []):
        if each.get("Name") != "instance-type":
            raise invalid_value(each.get("Name"), "filter")
        named += each.get("Values", [])
    return {"InstanceTypes": [_type(name) for name in named]}


def _type(name: str) -> views.Shape:
    hypervisor = instance_types.hypervisor(name)
    return {
        "InstanceType": name,
        **({"Hypervisor": hypervisor} if hypervisor else {"BareMetal": True}),
        "NetworkInfo": {"Ipv4AddressesPerInterface": instance_types.addresses(name)},
        "InstanceStorageSupported": instance_types.has_instance_store(name),
        "BurstablePerformanceSupported": name.startswith("t"),
        "VCpuInfo": {
            "DefaultCores": instance_types.CPUS["CoreCount"],
            "DefaultThreadsPerCore": instance_types.CPUS["ThreadsPerCore"],
        },
        "EbsInfo": {"MaximumEbsAttachments": instance_types.volumes(name)},
    }


async def modify_placement(request: Request) -> Answer:
    """ModifyInstancePlacement: the affinity to a Dedicated Host, of a stopped instance."""
    one = request.estate.instance(request.params["InstanceId"])
    if one.state is not State.STOPPED:
        raise AwsError(
            "IncorrectInstanceState", f"The instance '{one.instance_id}' is not 'stopped'."
        )
    one.affinity = request.params.get("Affinity", one.affinity)
    request.estate.changed()
    return {"Return": True}


ACTIONS: dict[str, Action] = {
    "DescribeInstanceTypes": describe_instance_types,
    "CreatePlacementGroup": create_placement_group,
    "DeletePlacementGroup": delete_placement_group,
    "DescribePlacementGroups": describe_placement_groups,
    "ModifyInstancePlacement": modify_placement,
}

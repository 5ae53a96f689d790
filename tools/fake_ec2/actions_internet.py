"""EC2 actions on the ways out of the VPC: public subnets, NAT gateways and interface endpoints."""

from .errors import AwsError
from .estate import new_id
from .launching import tag_specification
from .model import ACCOUNT
from .query import Answer
from .request import Action, Request
from .views import Shape, tag_list


async def modify_subnet_attribute(request: Request) -> Answer:
    """ModifySubnetAttribute: MapPublicIpOnLaunch only."""
    params, estate = request.params, request.estate
    subnet_id = estate.subnet(params["SubnetId"]).subnet_id
    if "MapPublicIpOnLaunch" not in params:
        raise AwsError("UnsupportedOperation", "The lab's region changes only MapPublicIpOnLaunch")
    estate.internet.public_subnets.discard(subnet_id)
    if params["MapPublicIpOnLaunch"].get("Value"):
        estate.internet.public_subnets.add(subnet_id)
    estate.changed()
    return {}


async def create_nat_gateway(request: Request) -> Answer:
    """CreateNatGateway: only its interface exists, and no packet passes through it."""
    gateway_id, subnet_id = new_id("nat"), request.params["SubnetId"]
    interface = request.estate.create_interface(subnet_id, ())
    interface.description = f"Interface for NAT Gateway {gateway_id}"
    return {"NatGateway": {"NatGatewayId": gateway_id, "SubnetId": subnet_id, "State": "available"}}


async def create_vpc_endpoint(request: Request) -> Answer:
    """CreateVpcEndpoint: an interface endpoint, which is available at once."""
    params, estate = request.params, request.estate
    if params.get("VpcEndpointType") != "Interface":
        raise AwsError("UnsupportedOperation", "The lab's region has only interface endpoints")
    groups = map(estate.group, params.get("SecurityGroupIds", [estate.group_id]))
    made: Shape = {
        "VpcEndpointId": new_id("vpce"),
        "VpcEndpointType": "Interface",
        "VpcId": params["VpcId"],
        "ServiceName": params["ServiceName"],
        "State": "available",
        "PrivateDnsEnabled": params.get("PrivateDnsEnabled", True),
        "SubnetIds": [estate.subnet(each).subnet_id for each in params.get("SubnetIds", [])],
        "Groups": [{"GroupId": each.group_id, "GroupName": each.name} for each in groups],
        "OwnerId": ACCOUNT,
        "Tags": tag_list(tag_specification(params, "vpc-endpoint")),
    }
    estate.internet.endpoints[made["VpcEndpointId"]] = made
    estate.changed()
    return {"VpcEndpoint": made}


async def describe_vpc_endpoints(request: Request) -> Answer:
    """DescribeVpcEndpoints."""
    every = request.seen.internet.endpoints
    return {"VpcEndpoints": _named(request, every) or list(every.values())}


async def delete_vpc_endpoints(request: Request) -> Answer:
    """DeleteVpcEndpoints."""
    every = request.estate.internet.endpoints
    for each in _named(request, every):
        del every[each["VpcEndpointId"]]
    request.estate.changed()
    return {"Unsuccessful": []}


async def describe_service_prefix_lists(_request: Request) -> Answer:
    """DescribePrefixLists: only services with gateway endpoints have one."""
    return {"PrefixLists": []}


def _named(request: Request, every: dict[str, Shape]) -> list[Shape]:
    wanted = request.params.get("VpcEndpointIds", [])
    for missing in set(wanted) - every.keys():
        raise AwsError(
            "InvalidVpcEndpointId.NotFound", f"The Vpc Endpoint Id '{missing}' does not exist"
        )
    return [every[each] for each in wanted]


ACTIONS: dict[str, Action] = {
    "CreateNatGateway": create_nat_gateway,
    "CreateVpcEndpoint": create_vpc_endpoint,
    "DeleteVpcEndpoints": delete_vpc_endpoints,
    "DescribePrefixLists": describe_service_prefix_lists,
    "DescribeVpcEndpoints": describe_vpc_endpoints,
    "ModifySubnetAttribute": modify_subnet_attribute,
}

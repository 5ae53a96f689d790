"""musterd tells an automatic public address from an Elastic IP, as EC2 describes them."""

from fake_ec2 import testing
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import running as running
from fake_ec2.testing import timing as timing
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.session import Aws


async def test_only_an_address_of_the_pool_counts_as_automatic(aws, region, running, monkeypatch):
    [private] = await running()
    subnet = next(iter(region.estate.subnets))
    await aws.ec2("modify_subnet_attribute", SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})
    automatic, elastic = await running(2)
    allocation = (await aws.ec2("allocate_address"))["AllocationId"]
    await aws.ec2("associate_address", AllocationId=allocation, InstanceId=elastic)
    for name, value in testing.environment(region).items():
        monkeypatch.setenv(name, value)
    session = Aws(region.estate.region)
    found = await Ec2(session, vpc_id=region.estate.vpc_id).described((private, automatic, elastic))
    session.close()
    assert len(found) == 3
    assert [each.instance_id for each in found if each.has_automatic_public_ip] == [automatic]

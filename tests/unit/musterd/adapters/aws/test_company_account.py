"""What musterd creates and tests in an account that requires tags, with the real adapters."""

from dataclasses import replace
from ipaddress import IPv4Address
from types import SimpleNamespace

import pytest

import samples
from fake_ec2 import Fault, company, testing
from fake_ec2.credentials import Caller
from fake_ec2.policy import Policy
from muster_check import policy
from muster_common.errors import SecretError
from muster_common.model.cluster import Candidates
from muster_spec.spec.schema import Secret
from muster_spec.spec.sections.addresses import ALLOCATE, Address
from muster_spec.spec.sections.shared_disks import NewVolume, SharedDisk
from musterd.actions import provision
from musterd.actions.run_preflight import Examiner
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.ec2_provisioning import Ec2Provision
from musterd.adapters.aws.token_source import token_source
from musterd.state.node_state import FloatingIp

ADDRESS = Address(IPv4Address("127.10.0.100"), elastic_ip=ALLOCATE)


@pytest.fixture
async def state(region):
    company.make_strict(region.estate)
    [own] = await region.run_instances(1, tags=company.TAGS, volume_gib=1)
    await region.settled(own.instance_id)
    for volume in region.estate.volumes.values():
        volume.tags.update(company.TAGS)
    state = samples.wanting(
        samples.founder(),
        address=(ADDRESS,),
        shared_disk=(SharedDisk(name="d", create=NewVolume(4, 100)),),
    )
    return replace(
        state,
        node=replace(state.node, instance_id=own.instance_id),
        candidates=Candidates(),
        floating_ips={str(ADDRESS.private_ip): replace(FloatingIp.of(ADDRESS), missing_since=0.0)},
    )


async def test_dry_runs_are_denied_only_if_the_creation_would_be(state, aws, region):
    examiner = Examiner(None, lambda _node: Ec2(aws, vpc_id=""), None)
    found = await examiner._permissions(state, state.settings.spec, ())
    assert [*found.values()] == [None, None]
    region.estate.required_tags |= {"Owner"}
    found = await examiner._permissions(state, state.settings.spec, ())
    denied = [each.params["action"] for each in found.values()]
    assert denied == ["ec2:AllocateAddress", "ec2:CreateVolume"]


async def test_printed_policy_allows_the_inherited_tags(state, aws, region, monkeypatch):
    spec, permissions = state.settings.spec, region.permissions
    printed = policy.for_spec(spec, region.estate.region, "123456789012")
    permissions.set("node", Policy({"Version": "2012-10-17", "Statement": printed}))
    check, caller = permissions.check_ec2, Caller(state.own_id, "node", "2.0")
    monkeypatch.setattr(permissions, "check_ec2", lambda _, *call: check(caller, *call))
    examiner = Examiner(None, lambda _node: Ec2(aws, vpc_id=""), None)
    assert [*(await examiner._permissions(state, spec, ())).values()] == [None, None]


async def test_elastic_ip_gets_the_owners_tags(state, aws, region, monkeypatch):
    monkeypatch.setattr(provision.next_step, "conductor", lambda _state: True)
    clock = SimpleNamespace(monotonic=lambda: 60.0)
    ports = SimpleNamespace(provision=lambda _node: Ec2Provision(aws), clock=clock)
    tools = SimpleNamespace(cloud=lambda _node: Ec2(aws, vpc_id=""), ports=ports)
    for _ in range(2):
        await provision.ELASTICS.run(tools, state, "", print)
    [made] = region.estate.elastic.values()
    assert company.TAGS.items() < made.tags.items()


async def create_token(state, aws, region):
    """Return the tags of its secret."""
    admin = testing.Aws(region)
    await admin.call("secretsmanager", "list_secrets")  # moto loads slowly
    await token_source(Secret(), "web", lambda: aws, None, lambda _: None, state.own_id).create()
    made = await admin.call("secretsmanager", "describe_secret", SecretId="musterd/web")
    return {each["Key"]: each["Value"] for each in made.get("Tags", [])}


async def test_token_gets_the_owners_tags(state, aws, region):
    assert await create_token(state, aws, region) == company.TAGS


async def test_token_needs_the_right_to_tag_only_where_tags_are_required(state, aws, region):
    denial = "not authorized to perform: secretsmanager:TagResource"
    once = {"service": "secretsmanager", "code": "AccessDeniedException", "count": 1}
    region.faults.add(Fault("CreateSecret", message=denial, **once))
    with pytest.raises(SecretError, match="to call secretsmanager:TagResource"):
        await create_token(state, aws, region)
    region.estate.required_tags = frozenset()
    region.faults.add(Fault("CreateSecret", message=denial, **once))
    assert await create_token(state, aws, region) == {}

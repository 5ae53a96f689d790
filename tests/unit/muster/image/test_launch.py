"""`muster image launch` is idempotent: the cluster has exactly the requested instance count."""

import gzip
from pathlib import Path
from typing import Any

import pytest

from fake_ec2 import Fault, Region, State
from fake_ec2.testing import Aws
from muster.aws import Aws as Caller

IMAGE = "ami-00000000000000001"
WEB = ["launch", "--image", IMAGE, "--cluster", "web", "--profile", "muster-node"]


async def instances(aws: Aws) -> list[dict[str, Any]]:
    found = await aws.ec2("describe_instances")
    return [one for each in found["Reservations"] for one in each["Instances"]]


async def test_three_nodes_with_all_that_they_need(muster: Any, aws: Aws, region: Region) -> None:
    group = region.estate.group_id
    said = await muster(*WEB, "--count", "3", "--security-group", group, "--placement", "spread")
    assert (said.code, said.err) == (0, "")
    found = await instances(aws)
    assert len(found) == 3
    for one in found:
        assert one["State"]["Name"] == "running"
        assert one["InstanceId"] in said.out
        assert {(t["Key"], t["Value"]) for t in one["Tags"]} == {
            ("muster:cluster", "web"),
            ("muster:size", "3"),
        }
        options = one["MetadataOptions"]
        assert (options["HttpTokens"], options["HttpPutResponseHopLimit"]) == ("required", 1)
        assert options["InstanceMetadataTags"] == "enabled"
        assert one["IamInstanceProfile"]["Arn"].endswith("/muster-node")
        assert one["Placement"]["GroupName"] == "muster-web-spread"
        [interface] = one["NetworkInterfaces"]
        described = await aws.ec2(
            "describe_network_interfaces", NetworkInterfaceIds=[interface["NetworkInterfaceId"]]
        )
        [tag] = described["NetworkInterfaces"][0]["TagSet"]
        assert (tag["Key"], tag["Value"]) == ("muster:cluster", "web")


async def test_root_volumes_are_encrypted(muster: Any, region: Region) -> None:
    assert (await muster(*WEB, "--count", "2")).code == 0
    volumes = region.estate.volumes.values()
    roots = [(at.device, one.encrypted) for one in volumes for at in one.attachments.values()]
    assert roots == [("/dev/xvda", True)] * 2


async def test_repeated_command_launches_nothing(muster: Any, aws: Aws) -> None:
    await muster(*WEB, "--count", "2")
    said = await muster(*WEB, "--count", "2")
    assert said.code == 0
    assert "cluster web has 2 instances" in said.out
    assert len(await instances(aws)) == 2


async def test_a_terminated_node_is_replaced_and_knows_the_founders_size(
    muster: Any, aws: Aws, region: Region
) -> None:
    await muster(*WEB, "--count", "3")
    gone = next(iter(region.estate.instances))
    await region.terminate_instance(gone)
    await region.settled(gone)
    assert (await muster(*WEB, "--count", "4")).code == 0
    alive = [one for one in await instances(aws) if one["State"]["Name"] == "running"]
    assert len(alive) == 4
    sizes = {t["Value"] for one in alive for t in one["Tags"] if t["Key"] == "muster:size"}
    assert sizes == {"3"}


async def terminate_all(region: Region) -> None:
    for one in tuple(region.estate.instances):
        await region.terminate_instance(one)
        await region.settled(one)


@pytest.mark.parametrize("listed", [True, False], ids=["still listed", "an hour later"])
async def test_a_cluster_is_launched_again_after_its_termination(
    listed: bool, muster: Any, aws: Aws, region: Region
) -> None:
    """EC2 forgets an instance after an hour, but its client token only after a day."""
    for _ in range(3):
        said = await muster(*WEB, "--count", "2")
        assert (said.code, said.err) == (0, "")
        running = [one for one in await instances(aws) if one["State"]["Name"] == "running"]
        assert len(running) == 2
        await terminate_all(region)
        if not listed:
            region.estate.instances.clear()


async def test_an_instance_that_is_shutting_down_is_replaced(
    muster: Any, aws: Aws, region: Region
) -> None:
    await muster(*WEB, "--count", "1", "--size", "2")
    [gone] = region.estate.instances
    region.estate.instance(gone).state = State.SHUTTING_DOWN
    assert (await muster(*WEB, "--count", "1", "--size", "2")).code == 0
    assert [one["InstanceId"] for one in await instances(aws)] != [gone]


async def test_a_stopped_node_still_counts(muster: Any, aws: Aws, region: Region) -> None:
    await muster(*WEB, "--count", "2")
    first = next(iter(region.estate.instances))
    await region.stop_instance(first)
    await region.settled(first)
    assert (await muster(*WEB, "--count", "2")).code == 0
    assert len(await instances(aws)) == 2
    assert region.estate.instance(first).state is State.STOPPED


class Killed(BaseException):
    """The process ends here."""


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("at", ["create_placement_group", "run_instances"])
async def test_killed_launch_resumes_without_extra_instances(
    at: str, after: bool, muster: Any, aws: Aws, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also when the list of instances is still that of before the launch."""
    real = Caller.call

    def call(self: Caller, service: str, operation: str, **params: Any) -> Any:
        if operation == at and not after:
            raise Killed
        answer = real(self, service, operation, **params)
        if operation == at:
            raise Killed
        return answer

    monkeypatch.setattr(Caller, "call", call)
    words = [*WEB, "--count", "3", "--placement", "cluster"]
    with pytest.raises(Killed):
        await muster(*words)
    monkeypatch.setattr(Caller, "call", real)
    aws.region.faults.add(Fault(action="DescribeInstances", omit=frozenset({"*"}), count=1))
    assert (await muster(*words)).code == 0
    assert len(await instances(aws)) == 3


async def test_dry_run_launches_nothing(muster: Any, aws: Aws) -> None:
    said = await muster(*WEB, "--count", "3", "--placement", "spread", "--dry-run")
    assert said.code == 0
    assert "would launch 3 of 3 instances for cluster web" in said.out
    assert await instances(aws) == []


async def test_user_data_reaches_the_nodes(muster: Any, region: Region, tmp_path: Path) -> None:
    file = tmp_path / "web.yaml"
    file.write_text("#cloud-config\nmuster:\n  cluster: {name: web, size: 2}\n")
    assert (await muster(*WEB, "--count", "2", "--user-data", file)).code == 0
    for one in region.estate.instances.values():
        assert one.user_data == file.read_bytes()


async def test_user_data_that_ec2_would_reject_is_refused(muster: Any, tmp_path: Path) -> None:
    file = tmp_path / "web.yaml"
    file.write_text("#" * 16_385)
    said = await muster(*WEB, "--count", "2", "--user-data", file)
    assert said.code == 1
    assert "16384 bytes" in said.err


async def test_insufficient_capacity_suggests_a_fix(muster: Any, region: Region) -> None:
    region.faults.add(Fault(action="RunInstances", code="InsufficientInstanceCapacity"))
    said = await muster(*WEB, "--count", "3")
    assert said.code == 1
    assert "--instance-type ANOTHER" in said.err


async def test_missing_security_group_is_reported(muster: Any) -> None:
    said = await muster(*WEB, "--count", "3", "--security-group", "sg-0")
    assert said.code == 1
    assert "InvalidGroup.NotFound" in said.err


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("#cloud-config\nmuster:\n  cluster: {name: web, sise: 3", "web.yaml:3: error"),
        ('[cluster]\nname = "web"\n', "it is a muster.toml"),
        ("#cloud-config\nmuster:\n  cluster: {name: db}\n", "names cluster db"),
    ],
)
async def test_invalid_user_data_launches_nothing(muster, region, tmp_path, text, told):
    file = tmp_path / "web.yaml"
    file.write_text(text)
    said = await muster(*WEB, "--count", "3", "--placement", "spread", "--user-data", file)
    assert (said.code, said.out, region.estate.instances) == (1, "", {})
    assert told in said.err
    assert (await muster(*WEB, "--count", "3", "--user-data", file, "--no-check")).code == 0


async def test_gzipped_user_data_is_checked_and_sent_unchanged(muster, region, tmp_path):
    file = tmp_path / "web.yaml.gz"
    file.write_bytes(gzip.compress(b"#cloud-config\nmuster:\n  cluster: {sise: 2}\n"))
    assert (await muster(*WEB, "--count", "2", "--user-data", file)).code == 1
    file.write_bytes(gzip.compress(b"#cloud-config\nmuster:\n  cluster: {size: 2}\n"))
    said = await muster(*WEB, "--count", "2", "--user-data", file)
    assert (said.code, said.err) == (0, "")
    assert {one.user_data for one in region.estate.instances.values()} == {file.read_bytes()}


async def test_one_instance_needs_the_size_of_its_cluster(muster, aws, tmp_path):
    said = await muster(*WEB, "--count", "1")
    assert (said.code, await instances(aws)) == (1, [])
    assert "--size N" in said.err
    file = tmp_path / "web.yaml"
    file.write_text("#cloud-config\nmuster:\n  cluster: {size: 5}\n")
    said = await muster(*WEB, "--count", "1", "--user-data", file)
    assert "forms only with 5 instances" in said.err
    [one] = await instances(aws)
    assert {"Key": "muster:size", "Value": "5"} in one["Tags"]

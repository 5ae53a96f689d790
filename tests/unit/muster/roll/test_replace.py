"""`muster image roll`: one instance after another, and no step twice after an interruption."""

from pathlib import Path
from typing import Any

import pytest
from tests.unit.muster.roll.played_cluster import Cluster

from fake_ec2 import Fault, Region, State
from fake_ec2.testing import RecordingMachines
from guides import read_recipe
from muster.aws import Aws as Caller
from muster.image import remote
from muster.image import roll as replace

OLD, NEW = "ami-00000000000000001", "ami-00000000000000003"
ROLL = ("roll", "--cluster", "web", "--image", NEW)


@pytest.fixture
async def cluster(
    region: Region, machines: RecordingMachines, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Cluster:
    """Three nodes of the old image; the first runs a resource, the second is Pacemaker's DC."""
    monkeypatch.setattr(replace, "POLL", 0.01)
    monkeypatch.setattr(replace, "GRACE", 0.0)
    monkeypatch.setattr(replace, "PATIENCE", 3.0)
    monkeypatch.setattr(remote, "POLL", 0.01)
    tags = {"muster:cluster": "web", "muster:size": "3", "Owner": "anna"}
    made = await region.run_instances(3, tags=tags, user_data=b"#cloud-config\n", image_id=OLD)
    for one in made:
        await region.settled(one.instance_id)
    played = Cluster.on(region, tmp_path)
    machines.answers = played.answer
    return played


def running(region: Region) -> list[Any]:
    return [one for one in region.describe() if one.state is State.RUNNING]


async def test_every_instance_is_replaced_by_one_like_it(
    muster: Any, cluster: Cluster, region: Region
) -> None:
    first, second, third = running(region)
    said = await muster(*ROLL)
    assert (said.code, said.err) == (0, "")
    # What runs nothing first, the DC last.
    assert cluster.left == [one.instance_id for one in (third, first, second)]
    assert cluster.most == 4
    assert cluster.marks == ["goes-on"] * (len(cluster.marks) - 1) + ["ends"]
    found = running(region)
    assert [one.image.image_id for one in found] == [NEW] * 3
    assert {one.tags["muster:replaces"] for one in found} == {
        one.instance_id for one in (first, second, third)
    }
    for one in found:
        assert (one.tags["Owner"], one.tags["muster:size"]) == ("anna", "3")
        assert (one.user_data, one.subnet_id) == (first.user_data, first.subnet_id)
    again = await muster(*ROLL)
    assert again.out == f"every instance of cluster web has image {NEW}\n"


async def test_nothing_is_launched_or_marked_during_a_drill(muster, cluster, region):
    cluster.activities = [{"kind": "drill", "node": "db1"}]
    said = await muster(*ROLL)
    assert "db1" in said.err
    assert (said.code, len(running(region)), cluster.marks) == (1, 3, [])


async def test_with_remote_nodes_each_new_instance_takes_the_role_of_an_old_one(
    muster: Any, cluster: Cluster, region: Region
) -> None:
    """An instance more than the cluster has would become a remote node, whomever it replaces."""
    cluster.size = 2
    holder, _, remote = (one.instance_id for one in running(region))
    cluster.status()
    cluster.left = [holder]  # a run was killed before it could launch the successor
    said = await muster(*ROLL)
    assert (said.code, said.err) == (0, "")
    assert [one.image.image_id for one in running(region)] == [NEW] * 3
    assert cluster.left[:2] == [holder, remote]
    assert len(cluster.remotes & {one.instance_id for one in running(region)}) == 1


async def test_roll_does_not_wait_for_a_replaced_instance_to_detach_a_shared_disk(muster, cluster):
    cluster.has_disk = True
    assert (await muster(*ROLL, "--canary")).code == 0
    assert (await muster(*ROLL)).code == 0
    assert len(cluster.left) == 3


async def test_no_successor_is_launched_while_a_former_member_has_the_shared_disk(
    muster, cluster, region
):
    """The successor would not attach the disk, and so never join."""
    cluster.has_disk, cluster.left = True, [running(region)[2].instance_id]
    said = await muster(*ROLL)
    assert f"is attached to {cluster.left[0]}" in said.err
    assert (said.code, len(running(region))) == (1, 3)


async def test_a_canary_is_one_instance_and_the_rest_follows(muster: Any, cluster: Cluster) -> None:
    canary, rest = (
        each.removeprefix("muster image ").replace("ami-...", NEW).split()
        for each in read_recipe("reference/replacing-nodes", "With `muster image roll`")
    )
    said = await muster(*canary)
    assert (said.code, len(cluster.left)) == (0, 1)
    assert "without --canary" in said.out
    assert (await muster(*rest)).code == 0
    assert len(cluster.left) == 3


async def test_a_dry_run_names_them_and_changes_nothing(
    muster: Any, cluster: Cluster, region: Region
) -> None:
    before = running(region)
    said = await muster(*ROLL, "--dry-run")
    assert said.out.count("would replace i-") == 3
    assert running(region) == before
    assert cluster.left == []


async def test_roll_stops_at_the_first_problem_before_any_change(
    muster: Any, cluster: Cluster, region: Region
) -> None:
    cluster.trouble = "resource db is not running"
    said = await muster(*ROLL)
    assert said.code == 1
    assert cluster.trouble in said.err
    cluster.trouble = ""
    cluster.standby = {running(region)[0].instance_id}
    said = await muster(*ROLL)
    assert "is on standby" in said.err
    assert len(running(region)) == 3


class Killed(BaseException):
    """The process ends here."""


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("at", ["run_instances", "send_command", "terminate_instances"])
async def test_next_run_resumes_after_a_kill_at_any_point(
    at: str,
    after: bool,
    muster: Any,
    cluster: Cluster,
    region: Region,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    real, cluster.has_disk = Caller.call, True

    def dying(self: Caller, service: str, operation: str, **params: Any) -> Any:
        script = str(params.get("Parameters", ""))
        other = operation != at or "DryRun" in params
        if other or (at == "send_command" and "leave" not in script):
            return real(self, service, operation, **params)
        if after:
            real(self, service, operation, **params)
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(Caller, "call", dying)
        with pytest.raises(Killed):
            await muster(*ROLL)
    assert (await muster(*ROLL)).code == 0
    assert [one.image.image_id for one in running(region)] == [NEW] * 3
    assert len(region.describe()) == 6
    assert len(set(cluster.left)) == 3


@pytest.mark.usefixtures("cluster")
async def test_nodes_without_the_ssm_agent_are_reported_with_a_fix(
    muster: Any, region: Region
) -> None:
    region.faults.add(Fault(service="ssm", action="SendCommand", code="InvalidInstanceId"))
    said = await muster(*ROLL)
    assert "AmazonSSMManagedInstanceCore" in said.err


async def test_a_cluster_that_does_not_exist_is_a_typing_error(muster: Any) -> None:
    said = await muster("roll", "--cluster", "wbe", "--image", NEW)
    assert "there is no cluster wbe" in said.err


async def test_old_instance_leaves_regardless_of_its_name_in_musterd(
    muster: Any, cluster: Cluster, region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, _, third = running(region)
    member = replace.members.member
    monkeypatch.setattr(replace.members, "member", lambda *asked: member(*asked) and first.hostname)
    monkeypatch.setattr(replace.members, "cost", lambda _, one: one != third.instance_id)
    await muster(*ROLL, "--canary")
    assert cluster.left == [third.instance_id]


async def test_invalid_user_data_of_any_instance_stops_it_before_the_first_change(
    muster, cluster, region
):
    before = running(region)
    region.estate.instances[before[1].instance_id].user_data = b"#cloud-config\nmuster: {x: {}}\n"
    said = await muster(*ROLL)
    assert (said.code, cluster.left, len(running(region))) == (1, [], 3)
    assert f"user data of {before[1].instance_id}:2: error" in said.err
    assert (await muster(*ROLL, "--canary", "--no-check")).code == 0


@pytest.mark.parametrize("has_left", [False, True])
async def test_instance_with_needed_data_is_kept_unless_the_loss_is_accepted(
    muster, cluster, region, monkeypatch, has_left
):
    monkeypatch.setattr(replace, "PATIENCE", 0.5)
    old = running(region)
    cluster.left = [old[2].instance_id] if has_left else []
    cluster.program.with_name("muster.needed").touch()
    assert (await muster(*ROLL, "--canary")).code == 1
    assert len(cluster.left) == has_left
    assert {one.state for one in old} == {State.RUNNING}

    monkeypatch.setattr(replace, "PATIENCE", 3.0)
    assert (await muster(*ROLL, "--canary", "--accept-data-loss")).code == 0
    assert cluster.left == [old[2].instance_id]
    assert old[2].state is not State.RUNNING


async def test_nodes_of_a_release_without_the_check_are_replaced(muster, cluster):
    cluster.program.with_name("muster.old").touch()
    assert (await muster(*ROLL, "--canary")).code == 0
    assert len(cluster.left) == 1

"""CloudWatch metrics, status checks, and the account's documents in Systems Manager."""

import json
import time
from datetime import timedelta

import pytest
from botocore.exceptions import ClientError

from fake_ec2.model import Timing

PUT = {
    "Action": "PutMetricData",
    "Namespace": "App",
    "MetricData.member.1.MetricName": "Up",
    "MetricData.member.1.Dimensions.member.1.Name": "Cluster",
}
DOCUMENT = {
    "schemaVersion": "2.2",
    "parameters": {
        "word": {"type": "String", "allowedPattern": "^[a-z]+$"},
        "to": {"type": "String", "default": "all", "allowedValues": ["all"]},
    },
    "mainSteps": [{"inputs": {"runCommand": ["echo {{ word }} {{to}}"]}}],
}


async def test_statistics_cover_one_series(aws):
    for cluster, value in (("web", "1"), ("web", "3"), ("db", "0")):
        datum = {"Dimensions.member.1.Value": cluster, "Value": value}
        form = PUT | {f"MetricData.member.1.{key}": word for key, word in datum.items()}
        assert (await aws.raw(form, "monitoring"))[0] == 200
    assert (await aws.raw(PUT, "monitoring"))[0] == 400
    asked = {
        "Action": "GetMetricStatistics",
        "Namespace": "App",
        "MetricName": "Up",
        "Dimensions.member.1.Name": "Cluster",
        "Dimensions.member.1.Value": "web",
        "StartTime": "2000-01-01T00:00:00Z",
        "EndTime": "2100-01-01T00:00:00Z",
        "Period": "6000000000",
        "Statistics.member.1": "Minimum",
        "Statistics.member.2": "Sum",
    }
    assert "<Minimum>1.0</Minimum><Sum>4.0</Sum>" in (await aws.raw(asked, "monitoring"))[1]


async def test_a_document_runs_only_with_the_parameters_that_it_allows(aws, running, machines):
    [one] = await running()
    await aws.call(
        "ssm", "create_document", Name="say", Content=json.dumps(DOCUMENT), DocumentType="Command"
    )
    send = {"InstanceIds": [one], "DocumentName": "say"}
    for wrong in ({}, {"word": ["a b"]}, {"word": ["a"], "to": ["b"]}, {"word": ["a"], "x": ["a"]}):
        with pytest.raises(ClientError, match="InvalidParameters"):
            await aws.call("ssm", "send_command", **send, Parameters=wrong)
    await aws.call("ssm", "send_command", **send, Parameters={"word": ["hello"]})
    assert machines.asked[-1] == ("execute", one, "echo hello all")


async def test_a_hung_guest_fails_its_status_check(aws, running, machines):
    hung, well = await running(2)
    machines.hung.add(hung)
    found = (await aws.ec2("describe_instance_status"))["InstanceStatuses"]
    checks = {one["InstanceId"]: one["InstanceStatus"]["Status"] for one in found}
    assert checks == {hung: "impaired", well: "ok"}


@pytest.mark.parametrize("timing", [Timing(start=0.0, status_check=60.0)])
async def test_status_checks_notice_a_start_and_a_hang_late(aws, running, machines, region, timing):
    async def check():
        [found] = (await aws.ec2("describe_instance_status"))["InstanceStatuses"]
        return found["InstanceStatus"]["Status"], found["InstanceStatus"]["Details"][0]

    [one] = await running()
    assert (await check())[0] == "initializing"
    region.estate.instance(one).launch_time -= timedelta(hours=1)
    machines.hung.add(one)
    machines.hung_at = time.time()
    assert await check() == ("ok", {"Name": "reachability", "Status": "passed"})
    machines.hung_at -= timing.status_check
    status, detail = await check()
    assert (status, detail["Status"]) == ("impaired", "failed")
    assert detail["ImpairedSince"].timestamp() == int(machines.hung_at + timing.status_check)

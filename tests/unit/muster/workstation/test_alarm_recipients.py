"""`doctor --cluster` and the drill say when the alarms reach nobody."""

import json
from types import SimpleNamespace

import pytest
from tests.unit.muster.workstation.test_remote_reports import AWS
from tests.unit.muster.workstation.test_remote_reports import web as web

import iam_contract
from fake_ec2 import Fault
from fake_ec2.testing import aws, ca_directory, machines, region, running, timing
from muster.aws import Aws
from muster.drill import from_workstation
from played_drill import Played

__all__ = ["aws", "ca_directory", "machines", "region", "running", "timing"]

ADDRESS = "on-call@example.com"
PAGER = "https://events.example.com/integration/CANARY/enqueue"


@pytest.fixture
async def topic(web, aws):
    """The topic of the cluster's alarm."""
    for one in web.ids:
        web.prints(one, {"checks": [{"check": "ports", "outcome": "ok", "what": "open"}]})
    return await create_alarm(aws, "web")


async def create_alarm(aws, cluster):
    arn = (await aws.call("sns", "create_topic", Name=f"stack-{cluster}-1A2B"))["TopicArn"]
    await aws.call(
        "cloudwatch",
        "put_metric_alarm",
        AlarmName=f"{cluster}-unhealthy",
        Namespace="Muster",
        MetricName="Healthy",
        Dimensions=[{"Name": "Cluster", "Value": cluster}],
        Statistic="Minimum",
        Period=60,
        EvaluationPeriods=3,
        Threshold=1,
        ComparisonOperator="LessThanThreshold",
        ActionsEnabled=True,
        AlarmActions=[arn],
    )
    return arn


async def subscribe(aws, topic, endpoint=ADDRESS, *, confirms=False):
    protocol = "email" if "@" in endpoint else "https"
    await aws.call("sns", "subscribe", TopicArn=topic, Protocol=protocol, Endpoint=endpoint)
    if confirms:
        await aws.call("sns", "confirm_subscription", TopicArn=topic, Token=endpoint)


async def verdict(web):
    """Return the outcome, code and text of doctor's check, which never fails the command."""
    code, out, _ = await web.muster("doctor", "--json")
    [check] = [each for each in json.loads(out)["checks"] if each["check"] == "alarms"]
    assert code == 0
    return check["outcome"], check["code"], f"{check['what']} {check['cure']}"


async def test_doctor_warns_and_names_the_address_until_it_is_confirmed(web, aws, topic):
    code, out, _ = await web.muster("doctor")
    assert (code, out.startswith("warning")) == (0, True)
    assert (await verdict(web))[:2] == ("warning", "alarms-without-recipient")
    await subscribe(aws, topic)
    code, out, _ = await web.muster("doctor")
    assert (code, out.startswith("warning"), ADDRESS in out) == (0, True, True)
    await subscribe(aws, topic, "second@example.com")
    await subscribe(aws, topic, confirms=True)
    assert await verdict(web) == ("ok", "alarms-have-recipient", f"the alarms notify {ADDRESS} ")


async def test_explicit_none_is_no_warning_and_both_policies_allow_the_calls(web, aws, topic):
    tags = [{"Key": "muster:alarm-emails", "Value": "none"}]
    await aws.call("sns", "tag_resource", ResourceArn=topic, Tags=tags)
    assert (await verdict(web))[:2] == ("ok", "alarms-recipient-none")
    services = ("sns:", "cloudwatch:")
    needed = {x for call in web.calls for x in iam_contract.needed(call) if x.startswith(services)}
    for name in ("inspect", "operate"):
        statements = json.loads((AWS / f"{name}-policy.json").read_text())["Statement"]
        assert {x for x in iam_contract.allowed(statements) if x.startswith(services)} == needed


@pytest.mark.parametrize("confirms", [False, True])
async def test_pager_counts_once_confirmed_and_its_url_is_not_shown(web, aws, topic, confirms):
    await subscribe(aws, topic, PAGER, confirms=confirms)
    outcome, _, words = await verdict(web)
    assert (outcome, "CANARY" in words) == ("ok" if confirms else "warning", False)


@pytest.mark.usefixtures("topic")
async def test_recipient_of_another_cluster_does_not_count(web, aws):
    await subscribe(aws, await create_alarm(aws, "db"), confirms=True)
    assert (await verdict(web))[:2] == ("warning", "alarms-without-recipient")


async def test_confirmed_address_is_found_on_a_later_page(web, aws, topic, monkeypatch):
    monkeypatch.setattr("moto.sns.models.DEFAULT_PAGE_SIZE", 1)
    await subscribe(aws, topic, "first@example.com")
    await subscribe(aws, topic, confirms=True)
    assert (await verdict(web))[0] == "ok"


async def test_deleted_topic_and_disabled_alarm_reach_nobody(web, aws, topic):
    await subscribe(aws, topic, confirms=True)
    await aws.call("sns", "delete_topic", TopicArn=topic)
    assert (await verdict(web))[:2] == ("warning", "alarms-topic-missing")
    await aws.call("cloudwatch", "disable_alarm_actions", AlarmNames=["web-unhealthy"])
    assert (await verdict(web))[:2] == ("warning", "alarms-disabled")


@pytest.mark.usefixtures("topic")
async def test_without_the_right_doctor_says_that_it_could_not_look(web, region):
    region.faults.add(Fault(service="sns", code="AuthorizationError", status=403))
    outcome, _, words = await verdict(web)
    assert (outcome, "could not look" in words) == ("unproven", True)
    assert all(each in words for each in ("sns:ListSubscriptionsByTopic", "inspect-policy.json"))


async def test_cluster_without_alarms_has_no_such_check(web):
    web.prints(web.ids[0], {"checks": []})
    assert json.loads((await web.muster("doctor", "--json"))[1]) == {"checks": []}


@pytest.mark.parametrize("confirms", [False, True])
async def test_drill_warns_and_still_passes(web, aws, topic, tmp_path, monkeypatch, confirms):
    report = Played().drill()
    node = SimpleNamespace(stop=None, survey=lambda: report, run=lambda _, finish: finish(report))
    node.aws = Aws("eu-west-1")
    monkeypatch.setattr(from_workstation, "Remote", lambda *_: node)
    await subscribe(aws, topic, confirms=confirms)
    code, out, _ = await web.muster("drill", "--yes", f"--output={tmp_path}/report")
    assert (code, out.count(ADDRESS)) == (0, 0 if confirms else 2), "in the plan and at the end"
    written = [(tmp_path / f"report.{kind}").read_text() for kind in ("json", "html")]
    assert [ADDRESS in each for each in written] == [not confirms] * 2
    assert json.loads(written[0])["verdict"] == "passed"

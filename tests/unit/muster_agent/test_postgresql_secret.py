"""The database's secret, against the fake region and under a policy that names ARNs."""

import socket
from asyncio import to_thread
from functools import partial

import pytest

from fake_ec2 import Fault, company
from fake_ec2.model import ACCOUNT
from fake_ec2.policy import Policy
from fake_ec2.testing import Aws
from fake_ec2.views import tag_list
from muster_agent.postgresql.settings import secret
from muster_check import statements
from muster_common.aws import imds

NAME = "muster/web/db"
SCOPE = statements.Scope("eu-west-1", ACCOUNT, "web")
LOGIN = {"username": "app", "password": "hunter2"}


def allow(region, *actions):
    statement = {
        "Effect": "Allow",
        "Action": [f"secretsmanager:{each}" for each in actions],
        "Resource": f"arn:aws:secretsmanager:*:secret:{NAME}-??????",
    }
    grant(region, statement)


def grant(region, *granted):
    describe = statements.describe(SCOPE, ["Instances"])
    region.permissions.set("node", Policy({"Statement": [describe, *granted]}))


@pytest.fixture(autouse=True)
async def admin(region, monkeypatch):
    [own] = await region.run_instances(1, profile="node")
    await region.settled(own.instance_id)
    connect = partial(socket.create_connection, source_address=(str(own.interface.primary), 0))
    monkeypatch.setattr(imds, "create_connection", connect)
    allow(region, "GetSecretValue", "CreateSecret", "PutSecretValue")
    monkeypatch.setattr(secret, "_TIMEOUT", 120.0)  # moto loads its parts on first use
    aws = Aws(region)
    await aws.call("secretsmanager", "list_secrets")
    return partial(aws.call, "secretsmanager")


async def test_secret_is_missing_then_created_then_updated():
    assert await to_thread(secret.read, NAME) is None
    assert await to_thread(secret.read, NAME) is None
    await to_thread(secret.create, NAME, LOGIN)
    assert await to_thread(secret.read, NAME) == LOGIN
    await to_thread(secret.update, NAME, {"password": "new"})
    assert await to_thread(secret.read, NAME) == {"password": "new"}


async def test_create_is_repeatable_and_replaces_no_value():
    await to_thread(secret.create, NAME, LOGIN)
    await to_thread(secret.create, NAME, LOGIN)
    with pytest.raises(secret.SecretError):
        await to_thread(secret.create, NAME, {"password": "other"})
    assert await to_thread(secret.read, NAME) == LOGIN


@pytest.mark.parametrize("text", ["plain words", "12345", '["a"]'])
async def test_other_text_is_the_password(admin, text):
    made = await admin("create_secret", Name=NAME, SecretString=text)
    assert await to_thread(secret.read, made["ARN"]) == {"password": text}


@pytest.mark.parametrize("allowed", ["CreateSecret", "PutSecretValue"])
async def test_denial_is_not_absence(region, admin, allowed):
    await admin("create_secret", Name=NAME, SecretString="x")
    allow(region, allowed)
    with pytest.raises(secret.SecretError) as failed:
        await to_thread(secret.read, NAME)
    assert failed.value.refusal == "AccessDeniedException"


async def test_scheduled_deletion_is_not_absence(admin):
    await admin("create_secret", Name=NAME, SecretString="x")
    await admin("delete_secret", SecretId=NAME)
    with pytest.raises(secret.SecretError) as failed:
        await to_thread(secret.read, NAME)
    assert failed.value.refusal == "InvalidRequestException"


@pytest.mark.parametrize("fault", [{"hang": True}, {"status": 500}, {"status": 404}])
async def test_outage_is_not_absence(region, monkeypatch, fault):
    monkeypatch.setattr(secret, "_TIMEOUT", 0.3)
    region.faults.add(Fault(service="secretsmanager", **fault))
    with pytest.raises(secret.SecretError):
        await to_thread(secret.read, NAME)


async def test_error_never_quotes_the_value(region):
    region.faults.add(
        Fault(service="secretsmanager", code="ValidationException", message="hunter2")
    )
    with pytest.raises(secret.SecretError) as failed:
        await to_thread(secret.create, NAME, LOGIN)
    assert "hunter2" not in str(failed.value)


def tag_node(region, tags):
    [own] = region.estate.instances.values()
    own.tags.update(tags)


def provide():
    assert secret.read(NAME) is None
    secret.create(NAME, LOGIN)
    assert secret.read(NAME) == LOGIN


async def test_secret_gets_the_owners_tags_and_never_another_key(region, admin):
    key, wanted = company.make_strict(region.estate), company.TAGS | {"muster:cluster": "web"}
    others = {"muster:secret-key": key, "aws:autoscaling:groupName": "web", "Team": "R&D"}
    tag_node(region, wanted | others)
    grant(region, login := statements.database_secrets(SCOPE, [NAME]))
    with pytest.raises(secret.SecretError, match="KMS"):
        await to_thread(provide)
    grant(region, login, statements.secret_key(SCOPE, key), statements.login_key(SCOPE, key))
    await to_thread(provide)
    made = await admin("describe_secret", SecretId=NAME)
    assert ({x["Key"]: x["Value"] for x in made["Tags"]}, made["KmsKeyId"]) == (wanted, key)


async def test_role_that_may_not_tag_creates_it_without_tags(region, admin):
    tag_node(region, company.TAGS)
    await to_thread(provide)
    assert not (await admin("describe_secret", SecretId=NAME)).get("Tags")


@pytest.mark.parametrize(("tags", "right"), [({}, "CreateSecret"), (company.TAGS, "TagResource")])
async def test_error_names_the_refused_call(region, tags, right):
    company.make_strict(region.estate)
    tag_node(region, tags)
    for call in (secret.read, partial(secret.create, value=LOGIN)):
        with pytest.raises(secret.SecretError, match=f"^[^:]*secretsmanager:{right}"):
            await to_thread(call, NAME)


async def test_refused_creation_is_named_to_a_role_that_may_read_everything(region):
    company.make_strict(region.estate)
    region.permissions.set("node", None)
    with pytest.raises(secret.SecretError, match="denies secretsmanager:CreateSecret"):
        await to_thread(provide)


async def test_owners_empty_secret_is_filled_where_nodes_may_create_none(region, admin):
    company.make_strict(region.estate)
    await admin("create_secret", Name=NAME, Tags=tag_list(company.TAGS))
    await to_thread(provide)
    with pytest.raises(secret.SecretError, match="already has a value"):
        await to_thread(secret.create, NAME, {"password": "other"})


async def test_creation_waits_while_the_key_is_unknown(region, admin):
    region.faults.add(Fault("DescribeInstances", code="InvalidInstanceID.NotFound"))
    with pytest.raises(secret.SecretError, match="DescribeInstances"):
        await to_thread(provide)
    assert (await admin("list_secrets"))["SecretList"] == []


async def test_existing_secret_needs_no_ec2(region):
    await to_thread(provide)
    region.faults.add(Fault("DescribeInstances", code="InvalidInstanceID.NotFound"))
    await to_thread(secret.update, NAME, changed := LOGIN | {"port": 5433})
    assert await to_thread(secret.read, NAME) == changed

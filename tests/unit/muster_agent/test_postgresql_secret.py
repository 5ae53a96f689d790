"""The database's secret, against the fake region and under a policy that names ARNs."""

import socket
from asyncio import to_thread
from functools import partial

import pytest

from fake_ec2 import Fault
from fake_ec2.policy import Policy
from fake_ec2.testing import Aws
from muster_agent.postgresql import secret
from muster_common.aws import imds

NAME = "muster/web/db"
LOGIN = {"username": "app", "password": "hunter2"}


def allow(region, *actions):
    statement = {
        "Effect": "Allow",
        "Action": [f"secretsmanager:{each}" for each in actions],
        "Resource": f"arn:aws:secretsmanager:*:secret:{NAME}-??????",
    }
    region.permissions.set("node", Policy({"Statement": [statement]}))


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

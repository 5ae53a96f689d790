"""musterd's session with a wrong clock, an untrusted certificate and unusable proxies."""

import asyncio
import os
import shutil
import ssl
import threading
import time
import traceback

import pytest
from botocore.httpsession import DEFAULT_CA_BUNDLE

from fake_ec2.faults import Fault
from muster_common.errors import CloudError
from muster_common.messages.cloud import aws as messages
from musterd.adapters.aws import clock_skew, session


@pytest.fixture(autouse=True)
def forget_skew(monkeypatch):
    monkeypatch.setattr(clock_skew._Skew, "seconds", 0.0)


async def describe(aws):
    return await aws.run(lambda: aws.ec2().describe_instances(), "ec2:DescribeInstances")


async def test_calls_succeed_while_the_clock_is_wrong_and_after_its_correction(region, aws):
    for skew in (1200, -1200, 0.001):
        region.faults.clear()
        region.faults.add(Fault(action="none", skew=skew))
        await describe(aws)
        assert clock_skew.to_local(time.time() + skew) == pytest.approx(time.time(), abs=20)
    assert [call.outcome for call in region.calls.list()] == ["RequestExpired", "ok"] * 3


async def test_calls_that_hang_delay_no_other(aws):
    """As in a lost zone: the daemon's reads, and two examinations."""
    released = threading.Event()
    hanging = [asyncio.create_task(aws.run(released.wait, "ec2:Hang")) for _ in range(12)]
    try:
        await asyncio.sleep(0)
        assert await asyncio.wait_for(aws.run(lambda: "answer", "ec2:Work"), 30) == "answer"
    finally:
        released.set()
        await asyncio.gather(*hanging)


async def test_an_untrusted_certificate_is_named(aws, monkeypatch):
    monkeypatch.delenv("AWS_CA_BUNDLE")
    with pytest.raises(CloudError) as failed:
        await describe(aws)
    assert failed.value.code == messages.CERTIFICATE_UNTRUSTED.code


@pytest.fixture
def loaded_bundles(monkeypatch):
    loaded, load = [], ssl.SSLContext.load_verify_locations
    monkeypatch.setattr(
        ssl.SSLContext,
        "load_verify_locations",
        lambda context, *locations: loaded.append(locations[0]) or load(context, *locations),
    )
    return loaded


async def test_new_connections_and_clients_do_not_parse_the_authorities_again(loaded_bundles, aws):
    await describe(aws)
    aws.ec2().close()
    await describe(aws)
    aws.renew_credentials()
    await describe(aws)
    assert loaded_bundles == [os.environ["AWS_CA_BUNDLE"]]


async def test_an_authority_that_is_added_to_the_bundle_needs_no_restart(
    aws, monkeypatch, tmp_path
):
    right, bundle = os.environ["AWS_CA_BUNDLE"], shutil.copy(DEFAULT_CA_BUNDLE, tmp_path)
    monkeypatch.setenv("AWS_CA_BUNDLE", bundle)
    with pytest.raises(CloudError) as failed:
        await describe(aws)
    assert failed.value.code == messages.CERTIFICATE_UNTRUSTED.code
    shutil.copy(right, bundle)
    assert "Reservations" in await describe(aws)


@pytest.mark.parametrize("sign", "/#?@:")
async def test_no_error_has_the_password_of_a_proxy(aws, monkeypatch, sign):
    password = f"Tulip7{sign}Harbor9"
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("https_proxy", f"http://svc:{password}@127.0.0.1:9")
    with pytest.raises(CloudError) as failed:
        await describe(aws)
    expected = messages.PROXY_FAILED if sign in "@:" else messages.PROXY_INVALID
    assert failed.value.code == expected.code
    printed = "".join(traceback.format_exception(failed.value))
    assert not [part for part in ("Tulip", "Harbor") if part in printed]


async def test_blocked_role_gives_way_to_the_instances_new_one(region, aws, monkeypatch):
    """A blocked role cannot read that the instance has another profile."""

    async def keys_after_denial(action, call):
        region.faults.add(Fault(action, code="UnauthorizedOperation", status=403))
        with pytest.raises(CloudError):
            await aws.run(lambda: getattr(aws.ec2(), call)(), f"ec2:{action}")
        clients = aws.ec2(), aws.route53()
        return {client._request_signer._credentials.access_key for client in clients}

    former = os.environ["AWS_ACCESS_KEY_ID"]
    await describe(aws)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "NEW")
    assert await keys_after_denial("DescribeVolumes", "describe_volumes") == {former}
    assert await keys_after_denial("DescribeInstances", "describe_instances") == {"NEW"}


async def test_lasting_denial_does_not_create_a_session_for_each_call(region, aws, monkeypatch):
    region.faults.add(Fault("DescribeInstances", code="UnauthorizedOperation", status=403))
    clients = []
    for now in (1000.0, 1001.0, 1000.0 + session.RENEWAL_SECONDS):
        monkeypatch.setattr(session, "monotonic", lambda now=now: now)
        with pytest.raises(CloudError):
            await describe(aws)
        clients.append(aws.ec2())
    assert [client is clients[0] for client in clients] == [True, True, False]


@pytest.mark.parametrize("service", ["ec2", "route53"])
async def test_client_that_is_created_during_a_renewal_is_not_kept(aws, monkeypatch, service):
    create = aws._create_client

    def create_and_renew(*arguments, **keys):
        client = create(*arguments, **keys)
        aws.renew_credentials()
        return client

    with monkeypatch.context() as patch:
        patch.setattr(aws, "_create_client", create_and_renew)
        former = getattr(aws, service)()
    assert getattr(aws, service)() is not former

"""Both agents while DNS is down, the clock is wrong or the node is slow, and their errors."""

import asyncio
import math
import os
import socket
import ssl
import subprocess
import threading
import time
from pathlib import Path
from unittest.mock import Mock

import pytest

from fake_ec2.faults import Fault
from fake_ec2.model import State
from muster_agent import ec2
from muster_common.aws import imds, request, resolver
from muster_common.messages.cloud import aws

NAME = "ec2.eu-west-1.amazonaws.com"


@pytest.fixture
def dns(region, monkeypatch):
    """Names of the fake region. Setting `down` to a function makes it answer instead."""
    numeric, state = socket.getaddrinfo, {"down": None}

    def resolve(host, *rest, **options):
        if not host[:1].isdigit():
            if state["down"]:
                state["down"]()
            host = str(region.layout.api)
        return numeric(host, *rest, **options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr(resolver, "_DNS_TIMEOUT", 0.1)
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"https://{NAME}:{region.layout.api_port}")
    return state


def refuse():
    raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")


@pytest.mark.parametrize("down", [refuse, threading.Event().wait])
async def test_the_probe_prepares_both_agents_for_an_outage_of_dns(pair, nodes, dns, down):
    assert await pair.run("list-status") == 0
    dns["down"] = down
    assert await pair.run("off") == 0
    assert await nodes[0].run("start") == 0
    assert (pair.peer.state, nodes[0].assigned) == (State.STOPPED, True)


async def test_a_cached_address_needs_a_certificate_for_the_name(
    pair, dns, tmp_path, monkeypatch, capsys
):
    (tmp_path / "addresses-ec2.example.test").write_text(str(pair.region.layout.api))
    (tmp_path / "addresses-ec2.example.test").chmod(0o600)
    monkeypatch.setenv(
        "AWS_ENDPOINT_URL", f"https://ec2.example.test:{pair.region.layout.api_port}"
    )
    dns["down"] = refuse
    assert await pair.run("monitor", power_timeout=1, api_timeout=1) == 1
    assert aws.CERTIFICATE_UNTRUSTED.code in capsys.readouterr().err
    assert pair.region.calls.list(service="ec2") == []


async def test_a_cache_that_others_can_write_is_ignored(pair, dns, tmp_path):
    assert await pair.run("monitor") == 0
    cache = tmp_path / f"addresses-{NAME}"
    assert cache.stat().st_mode & 0o777 == 0o600
    cache.chmod(0o666)
    dns["down"] = refuse
    assert await pair.run("monitor", api_timeout=1) == 1


@pytest.mark.parametrize("skew", [-1200, 1200])
async def test_a_wrong_clock_prevents_neither_a_fence_nor_a_move(pair, nodes, skew):
    pair.fault(action="none", skew=skew)
    assert await pair.run("off") == 0
    assert await nodes[0].run("start") == 0
    assert (pair.peer.state, nodes[0].assigned) == (State.STOPPED, True)
    assert "RequestExpired" in {call.outcome for call in pair.region.calls.list()}


async def test_a_slow_clock_does_not_make_the_previous_stop_recent(pair):
    pair.fault(action="none", skew=1200)
    await pair.restart_unseen(pair.peer)
    pair.fault(action="StopInstances", code="UnauthorizedOperation", status=403)
    assert await pair.run("off") == 1


async def test_a_denial_names_its_policy_without_the_encoded_message(pair, nodes, capsys):
    text = (
        "an explicit deny in a service control policy. Encoded authorization failure message: QUJD"
    )
    pair.region.faults.add(Fault(code="UnauthorizedOperation", status=403, message=text))
    for run in (pair.run("off"), nodes[0].run("start")):
        assert await run != 0
        printed = capsys.readouterr().err
        assert aws.DENIED_BY_ORGANIZATION.code in printed
        assert "QUJD" not in printed


@pytest.mark.parametrize("bundle", ["", "/nonexistent/ca.pem"])
async def test_an_untrusted_certificate_is_not_blamed_on_routes(pair, monkeypatch, capsys, bundle):
    monkeypatch.setenv("AWS_CA_BUNDLE", bundle)
    assert await pair.run("monitor", api_timeout=1) == 1
    assert aws.CERTIFICATE_UNTRUSTED.code in capsys.readouterr().err


@pytest.mark.parametrize("step", ["_trust", "headers"])
async def test_a_slow_node_does_not_begin_its_call_again(nodes, monkeypatch, step):
    """Each step is in time, and their sum is not."""
    done = []

    def slowly(work, seconds):
        def run(*arguments, **options):
            done.append(work.__name__)
            time.sleep(seconds)
            return work(*arguments, **options)

        return run

    nodes[0].region.faults.add(Fault(action="none", hang=True))  # for the real timeouts
    monkeypatch.setattr(ec2, "_FIRST_TIMEOUT", 1.0)
    monkeypatch.setattr(imds.Metadata, "keys", slowly(imds.Metadata.keys, 0.3))
    monkeypatch.setattr(request, step, slowly(getattr(request, step), 1.0))
    assert await nodes[0].run("start") == 0
    assert done == ["keys", step]
    assert nodes[0].calls() == ["AssignPrivateIpAddresses"]


async def test_a_slow_node_sends_no_request_after_the_deadline_of_its_call(pair, monkeypatch):
    sign = request.headers
    monkeypatch.setattr(request, "headers", lambda *given: time.sleep(1.1) or sign(*given))
    with ec2.Ec2(imds.Metadata(), math.inf) as region, pytest.raises(ec2.Ec2Error):
        await asyncio.to_thread(region.call, "DescribeInstances", {}, within=1, once=True)
    await asyncio.sleep(0.2)
    assert pair.region.calls.list(service="ec2") == []


@pytest.mark.parametrize("place", ["folder", "file", None])
async def test_the_bundle_is_loaded_only_if_the_folder_lacks_the_authority(
    pair, tmp_path, monkeypatch, capsys, place
):
    authority, folder = Path(os.environ["AWS_CA_BUNDLE"]), tmp_path / "certs"
    folder.mkdir()
    (folder / "00000000.0").touch()
    if place == "folder":
        command = ["openssl", "x509", "-noout", "-subject_hash", "-in", authority]
        name = (await asyncio.to_thread(subprocess.check_output, command, text=True)).strip()
        (folder / f"{name}.0").symlink_to(authority)
    monkeypatch.delenv("AWS_CA_BUNDLE")
    monkeypatch.setenv("SSL_CERT_DIR", str(folder))
    monkeypatch.setenv("SSL_CERT_FILE", str(authority) if place == "file" else os.devnull)
    loads = Mock(wraps=ssl.create_default_context)
    monkeypatch.setattr(ssl, "create_default_context", loads)
    monkeypatch.setattr(request, "_trust", request._trust.__wrapped__)
    assert await pair.run("monitor", api_timeout=1) == (0 if place else 1)
    assert any(not call.kwargs["capath"] for call in loads.mock_calls) == (place != "folder")
    assert (aws.CERTIFICATE_UNTRUSTED.code in capsys.readouterr().err) == (place is None)

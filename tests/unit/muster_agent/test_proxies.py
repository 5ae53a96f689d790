"""The agents behind Debian's tinyproxy, which socat also serves over TLS; unusable proxy URLs."""

import gc
import socket
import subprocess
import time
from contextlib import ExitStack
from types import SimpleNamespace
from urllib.parse import quote

import pytest

from fake_ec2.model import State
from muster_common.aws import request
from muster_common.messages.cloud import aws

PASSWORD = "Tulip7Harbor"  # tinyproxy allows no punctuation
UNESCAPED = [f"Tulip7{sign}Harbor9" for sign in "/#?["] + ["1234/Tulip7", "Tulip7@x/Harbor9"]


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def wait_for(port):
    for _ in range(600):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.05)
    pytest.fail(f"nothing listens on port {port}")


@pytest.fixture(scope="module")
def proxy(tmp_path_factory):
    folder, ports = tmp_path_factory.mktemp("proxy"), {"http": free_port(), "https": free_port()}
    settings = (
        f"Listen 127.0.0.1\nPort {ports['http']}\nBasicAuth svc {PASSWORD}\nLogLevel Connect\n"
    )
    (folder / "conf").write_text(f'{settings}LogFile "{folder}/log"\n')
    certify = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert"
        " -subj /CN=proxy -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run(certify.split(), cwd=folder, check=True, capture_output=True)
    secured = f"OPENSSL-LISTEN:{ports['https']},bind=127.0.0.1,fork,cert=cert,key=key,verify=0"
    commands = (
        ["tinyproxy", "-d", "-c", "conf"],
        ["socat", secured, f"TCP:127.0.0.1:{ports['http']}"],
    )
    with ExitStack() as stack:
        for command, port in zip(commands, ports.values(), strict=True):
            process = subprocess.Popen(command, cwd=folder, stderr=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
            wait_for(port)
        yield SimpleNamespace(
            ports=ports,
            certificate=(folder / "cert").read_text(),
            tunnels=lambda: (folder / "log").read_text().count("Established connection"),
        )


@pytest.fixture(autouse=True)
def no_other_proxy(monkeypatch):
    for name in ("https_proxy", "http_proxy", "no_proxy", "all_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.system
async def test_both_agents_work_through_a_proxy(pair, nodes, proxy, scheme, tmp_path, monkeypatch):
    bundle = tmp_path / "bundle"
    bundle.write_text(pair.region.ca_certificate.read_text() + proxy.certificate)
    monkeypatch.setenv("AWS_CA_BUNDLE", str(bundle))
    monkeypatch.setenv(
        "HTTPS_PROXY", f"{scheme}://svc:%54{PASSWORD[1:]}@127.0.0.1:{proxy.ports[scheme]}"
    )
    before = proxy.tunnels()
    assert await pair.run("off") == 0
    assert await nodes[0].run("start") == 0
    assert (pair.peer.state, nodes[0].assigned) == (State.STOPPED, True)
    assert proxy.tunnels() >= before + 2


@pytest.mark.parametrize(
    ("scheme", "password", "message"),
    [
        ("https", PASSWORD, aws.CERTIFICATE_UNTRUSTED),
        ("http", "Tulip7@Harbor:9", aws.PROXY_FAILED),
        ("http", quote("Tulip7/#?@:Harbor", safe=""), aws.PROXY_FAILED),
    ],
)
@pytest.mark.system
async def test_a_proxy_that_fails_is_named(
    pair, proxy, monkeypatch, capsys, scheme, password, message
):
    monkeypatch.setenv("HTTPS_PROXY", f"{scheme}://svc:{password}@127.0.0.1:{proxy.ports[scheme]}")
    assert await pair.run("monitor", api_timeout=1) == 1
    printed = capsys.readouterr().err
    assert message.code in printed
    assert not [part for part in ("Tulip", "Harbor") if part in printed]
    gc.collect()  # warns of a socket that was left open


@pytest.mark.parametrize(
    "url",
    [
        *(f"http://svc:{each}@127.0.0.1:9" for each in UNESCAPED),
        "svc:Tulip7//Harbor9@127.0.0.1:9",
        "socks5://svc:Tulip7@127.0.0.1:9",
    ],
)
async def test_an_unusable_url_is_reported_without_its_password(
    pair, nodes, monkeypatch, capsys, url
):
    monkeypatch.setenv("HTTPS_PROXY", url)
    for run in (pair.run("monitor"), nodes[0].run("start")):
        assert await run == 1
        printed = "".join(capsys.readouterr())
        assert aws.PROXY_INVALID.code in printed
        assert not [part for part in ("Tulip", "Harbor", "1234") if part in printed]


@pytest.mark.parametrize(
    "variables",
    [{"ALL_PROXY": "socks5://127.0.0.1:9"}, {"HTTPS_PROXY": "127.0.0.1:9", "NO_PROXY": "*"}],
)
async def test_proxy_variables_are_interpreted_as_in_botocore(pair, monkeypatch, variables):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert await pair.run("monitor") == 0


@pytest.mark.parametrize(
    ("prefix", "name"), [("monitoring", "CLOUDWATCH"), ("events", "EVENTBRIDGE")]
)
def test_an_endpoint_variable_has_the_name_that_aws_documents(monkeypatch, prefix, name):
    monkeypatch.setenv(f"AWS_ENDPOINT_URL_{name}", "https://127.0.0.1:9")
    assert request.url("eu-west-1", "example.test", prefix) == "https://127.0.0.1:9"

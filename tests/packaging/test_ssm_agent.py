"""fetch-ssm-agent.sh with real curl and gpgv, a local server and the tests' own key.

No test reaches AWS, so none shows that its current agent is signed with the shipped key.
"""

import os
import subprocess
import threading
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest

from signer import Signer

IMAGE = Path(__file__).resolve().parents[2] / "packaging" / "image"
NAME = "amazon-ssm-agent.rpm"


@pytest.fixture(scope="module")
def signer(tmp_path_factory):
    return Signer(tmp_path_factory.mktemp("key") / "home")


@pytest.fixture
def mirror(signer, tmp_path):
    """Serve a signed agent; yield the variables that make the script use and trust it."""
    (tmp_path / "out").mkdir()
    (tmp_path / "linux_amd64").mkdir()
    (tmp_path / "linux_amd64" / NAME).write_text("agent")
    signer.sign(tmp_path / "linux_amd64" / NAME)
    # Several keys, as in a file that was saved on Windows.
    keys = (IMAGE / "ssm-agent-key.asc").read_text() + signer.public_key()
    (tmp_path / "keys.asc").write_text(keys, newline="\r\n")
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        url = f"http://127.0.0.1:{server.server_port}"
        yield {"SSM_AGENT_URL": url, "SSM_AGENT_KEY": str(tmp_path / "keys.asc")}
        server.shutdown()


def fetch(folder, variables, target=("rpm", "x86_64")):
    command = ["sh", IMAGE / "fetch-ssm-agent.sh", *target, folder]
    return subprocess.run(command, env={"PATH": os.defpath, **variables}, check=False).returncode


@pytest.mark.system
def test_signed_agent_is_kept(mirror, tmp_path):
    assert fetch(tmp_path / "out", mirror) == 0
    assert (tmp_path / "out" / NAME).read_text() == "agent"


@pytest.mark.parametrize("fault", ["altered", "unsigned", "empty signature", "other key", "no key"])
@pytest.mark.system
def test_unverified_agent_is_discarded(fault, mirror, tmp_path):
    served = tmp_path / "linux_amd64"
    match fault:
        case "altered":
            (served / NAME).write_text("another agent")
        case "unsigned":
            (served / f"{NAME}.sig").unlink()
        case "empty signature":
            (served / f"{NAME}.sig").write_text("")
        case "other key":
            del mirror["SSM_AGENT_KEY"]
        case "no key":
            (tmp_path / "keys.asc").write_text("")
    assert (fetch(tmp_path / "out", mirror), [*(tmp_path / "out").iterdir()]) == (1, [])


@pytest.mark.parametrize(
    ("region", "target", "folder"),
    [
        ("", ("rpm", "aarch64"), "com/ec2-downloads-windows/SSMAgent/latest/linux_arm64"),
        ("us-east-2", ("deb", "x86_64"), "com/amazon-ssm-us-east-2/latest/debian_amd64"),
        ("cn-north-1", ("deb", "aarch64"), "com.cn/amazon-ssm-cn-north-1/latest/debian_arm64"),
    ],
)
def test_default_url_is_the_one_in_awss_guide(region, target, folder, tmp_path):
    curl = tmp_path / "curl"
    curl.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/asked\nexit 6\n')
    curl.chmod(0o755)
    assert fetch(tmp_path, {"PATH": f"{tmp_path}:{os.defpath}", "REGION": region}, target) == 1
    host = f"s3.{region}" if region else "s3"
    url = f"https://{host}.amazonaws.{folder}/amazon-ssm-agent.{target[0]}"
    assert (tmp_path / "asked").read_text().split()[-1] == url


@pytest.mark.parametrize(("older", "kept"), [("agent", ["agent"]), ("altered", [])])
@pytest.mark.system
def test_older_agent_is_taken_after_aws_has_changed_its_key(older, kept, mirror, tmp_path):
    (tmp_path / "linux_amd64" / NAME).write_text(older)
    (tmp_path / "latest").mkdir()
    (tmp_path / "latest" / NAME).write_text("newer agent")
    Signer(tmp_path / "newer").sign(tmp_path / "latest" / NAME)
    curl = tmp_path / "curl"
    curl.write_text(f"""#!/bin/sh
while [ "$1" != --output ]; do shift; done
case $3 in */latest/*) folder=latest ;; */SSMAgent/3.*/*) folder=linux_amd64 ;; esac
cp "{tmp_path}/$folder/${{3##*/}}" "$2"
""")
    curl.chmod(0o755)
    variables = {"PATH": f"{tmp_path}:{os.defpath}", "SSM_AGENT_KEY": mirror["SSM_AGENT_KEY"]}
    assert (fetch(tmp_path / "out", variables) == 0) == bool(kept)
    assert [each.read_text() for each in (tmp_path / "out").iterdir()] == kept


@pytest.mark.system
def test_shipped_key_has_awss_fingerprint(tmp_path):
    command = ["gpg", f"--homedir={tmp_path}", "--with-colons", "--show-keys"]
    key = (IMAGE / "ssm-agent-key.asc").read_text()
    shown = subprocess.run(command, input=key, capture_output=True, text=True, check=True).stdout
    found = [line.split(":")[9] for line in shown.splitlines() if line.startswith("fpr:")]
    assert found == ["1C5B395CBE5E74E2F1CA21592784DBF388D19D46"]
    assert found[0] in key.replace(" ", "")

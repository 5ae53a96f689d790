"""muster installed by pip alone, in a virtualenv outside the checkout."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from source_tree import workstation_python

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = [
    *sorted(ROOT.glob("packaging/examples/*.toml")),
    *sorted(ROOT.glob("packaging/cloud-init/*.yaml")),
    ROOT / "packaging/cloud-init/multipart.txt",
]
WITHOUT_SYSTEMD = (
    *("unshare", "--map-root-user", "--mount", "--net"),
    *("sh", "-c", 'mount -t tmpfs none /run && exec "$@"', "sh"),
)


@pytest.fixture(scope="module", params=["wheel", "git"])
def muster(request, tmp_path_factory):
    """Run the installed command without network, environment, or anything in /run."""
    folder = tmp_path_factory.mktemp(request.param)
    subprocess.run([workstation_python(), "-m", "venv", folder / "venv"], check=True)
    pip = [folder / "venv/bin/pip", "--quiet", "--disable-pip-version-check"]
    source = f"git+file://{ROOT}"
    if request.param == "wheel":
        subprocess.run([*pip, "wheel", "--no-deps", "--wheel-dir", folder, ROOT], check=True)
        [source] = folder.glob("muster-*.whl")
    subprocess.run([*pip, "install", source], check=True)

    def run(*arguments):
        command = [*WITHOUT_SYSTEMD, folder / "venv/bin/muster", *arguments]
        bare = {"PATH": os.defpath, "LC_ALL": "C.UTF-8"}
        return subprocess.run(command, cwd=folder, env=bare, capture_output=True, text=True)

    return run


def test_check_accepts_every_example(muster):
    done = muster("check", "--no-build", *EXAMPLES)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    assert done.stdout.count(": valid") == len(EXAMPLES)


def test_check_rejects_broken_user_data(muster, tmp_path):
    file = tmp_path / "web.yaml"
    file.write_text("#cloud-config\nmuster:\n  cluster: {name: web, sise: 3}\n")
    done = muster("check", file)
    assert done.returncode == 1
    assert f"{file}:3: error: " in done.stdout


def test_schema_and_policy_are_printed(muster):
    assert muster("check", "--schema").stdout == (ROOT / "docs/schema/spec-v1.json").read_text()
    done = muster("policy", EXAMPLES[0], "--region", "us-gov-west-1", "--account", "123456789012")
    assert "arn:aws-us-gov:ec2:us-gov-west-1:123456789012" in str(json.loads(done.stdout))


def test_init_writes_what_it_writes_in_the_checkout(muster, tmp_path):
    installed, checkout = tmp_path / "installed/web", tmp_path / "checkout/web"
    assert muster("init", "nginx", installed).returncode == 0
    subprocess.run([sys.executable, "-m", "muster", "init", "nginx", checkout], check=True)
    subprocess.run(["diff", "--recursive", installed, checkout], check=True)
    assert muster("check", "--strict", "--no-build", installed / "muster.toml").returncode == 0


def test_status_reports_that_this_machine_is_not_a_node(muster):
    done = muster("status")
    assert done.returncode == 5
    assert "this machine is not a muster node" in done.stderr
    assert "systemctl" not in done.stderr

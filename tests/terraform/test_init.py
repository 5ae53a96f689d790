"""OpenTofu and Packer accept what `muster init` writes."""

import re
import shutil
import subprocess
import sys

import pytest

from by_commit import choose
from named_packages import ARM_RPM, DEB, package_in
from opentofu import Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

NETWORK = "--vpc=vpc-1 --subnets=subnet-1,subnet-2,subnet-3 --route-tables=rtb-1"
UNIT = f"--port=8080 --packages=g++,libc6:i386,git=1:2.39~1 --script={__file__}"
CASES = {
    "bare": ("nginx", ""),
    "debian": (f"nginx {NETWORK} --region=us-east-2 --tag=Team=shop --tag=a:b=", DEB),
    "rhel": (f"postgresql {NETWORK} --image=ami-1", ARM_RPM),
    "rhel-8": ("postgresql --base=rhel-8 --no-archive", ARM_RPM),
    "postgresql-zones": ("postgresql --survive-zone-loss", DEB),
    "disk": (f"mariadb {UNIT} --data=/var/lib/mysql", DEB),
    "ports": ("shop --port=80,443,53 --port=7000-7009 --data=/srv/a --data=/srv/b", ""),
    "efs": (f"shop@eu.service {UNIT} --data=/srv/shop --survive-zone-loss", ARM_RPM),
}


@pytest.fixture(params=choose([*CASES], 3))
def folder(request, tmp_path):
    words, package = CASES[request.param]
    service, *options = words.split()
    options += ["--package", package_in(tmp_path, package)] if package else []
    options.append("--alarm-email=on-call@example.com")
    made = tmp_path / "made"
    subprocess.run([sys.executable, "-m", "muster", "init", service, made, *options], check=True)
    return made


def test_folder_is_formatted_and_valid(folder, tmp_path):
    tofu = Tofu.initialized(folder, tmp_path)
    tofu.run("fmt", "-check", "-diff", "-recursive")
    tofu.run("validate")
    check = [sys.executable, "-m", "muster", "check", "--strict", folder / "muster.toml"]
    subprocess.run(check, check=True)


@pytest.mark.skipif(not shutil.which("packer"), reason="needs Packer")
def test_packer_accepts_the_variables_and_provisioners(folder, tmp_path):
    """Without the Amazon plugin, whose source becomes Packer's own `null`."""

    def packer(*words):
        environment = {"HOME": str(tmp_path), "CHECKPOINT_DISABLE": "1"}
        subprocess.run([shutil.which("packer"), *words], cwd=folder, env=environment, check=True)

    packer("fmt", "-check", "-diff", "-recursive", ".")
    template = folder / "muster/image/muster.pkr.hcl"
    text = re.sub(r"(?ms)^packer \{.*?^\}", "", template.read_text())
    null = 'source "null" "node" {\ncommunicator = "none"\n}'
    text = re.sub(r"(?ms)^source .*?^\}", null, text).replace("amazon-ebs", "null")
    template.write_text(text.replace("build.SourceAMI", "build.ID"))
    package = [] if any(folder.glob("muster[-_]*")) else [f"-var=package={package_in(tmp_path)}"]
    packer("validate", "-var-file=image.pkrvars.hcl", *package, "muster/image")

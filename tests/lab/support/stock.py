"""A lab whose nodes boot Debian's own EC2 image, and install all else with apt.

The Systems Manager agent is a stand-in in the fake region's S3, signed with a key of the lab.
"""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import apt_mirror
from lab_plugin import LABS
from muster_lab.client import Lab
from muster_lab.image import Image
from muster_lab.layout import CACHE
from observe import lab_name
from signer import Signer

AGENT_BUCKET = "amazon-ssm-eu-west-1"
AGENT_UNIT = "amazon-ssm-agent.service"

_AGENT = {
    "DEBIAN/control": "Package: amazon-ssm-agent\nVersion: 0\nArchitecture: all\n"
    "Maintainer: lab <lab@localhost>\nDescription: stand-in\n",
    f"lib/systemd/system/{AGENT_UNIT}": "[Service]\nExecStart=sleep infinity\n"
    "[Install]\nWantedBy=multi-user.target\n",
}


def _write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text, encoding="utf-8")
    for path in (root, *root.rglob("*")):
        path.chmod(0o755 if path.is_dir() else 0o644)


def _layer(root: Path, signer: Signer) -> Path:
    trust = "[Service]\nEnvironment=SSM_AGENT_KEY=/etc/lab-key.asc\n"
    _write(
        root,
        {
            "etc/lab-key.asc": signer.public_key(),
            "etc/systemd/system/cloud-final.service.d/lab.conf": trust,
            "etc/systemd/system/cloud-init-main.service.d/lab.conf": trust,  # Debian 13
            "etc/apt/sources.list": apt_mirror.SOURCES,
        },
    )
    return root


def _publish_agent(lab: Lab, scratch: Path, signer: Signer) -> None:
    package = scratch / "upload/amazon-ssm-agent.deb"
    package.parent.mkdir()
    _write(scratch / "agent", _AGENT)
    build = ["dpkg-deb", "--root-owner-group", "--build", scratch / "agent", package]
    subprocess.run(build, check=True, capture_output=True)
    signer.sign(package)
    upload = f"""aws s3 mb s3://{AGENT_BUCKET}
    aws s3 cp . s3://{AGENT_BUCKET}/latest/debian_amd64 --recursive --acl public-read"""
    command = lab.place_command("bastion", ("sh", "-euc", upload))
    subprocess.run(command, cwd=package.parent, check=True, stdout=subprocess.DEVNULL)


@contextmanager
def stock_lab(suffix: str, *, extra: Sequence[str] = (), suite: str | None = None) -> Iterator[Lab]:
    """Provide a lab without nodes, whose mirror has muster's dependencies and `extra`."""
    lab = Lab(lab_name(suffix), suite)
    lab.down()
    # The stand-in for EFS replaces a program of nfs-common before the first boot, and runs nc.
    installed = ("netcat-openbsd", "nfs-common") if "nfs-common" in extra else ()
    built = lab.prepare(package=None, extra=installed, stock=True)
    with TemporaryDirectory(dir=CACHE, prefix="stock-") as folder:
        scratch = Path(folder)
        signer = Signer(scratch / "gnupg")
        layers = (_layer(scratch / "layer", signer), *built.layers)
        lab.start(Image(layers))
        try:
            _publish_agent(lab, scratch, signer)
            with apt_mirror.serving(lab, built, extra), LABS.watching(lab):
                yield lab
        finally:
            lab.down()

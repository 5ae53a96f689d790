"""Debian's archive inside a lab: the packages that its nodes need, and an empty security suite."""

import hashlib
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from email.utils import formatdate
from pathlib import Path

from debian_packages import private_apt
from muster_lab.client import CHECKOUT, Lab
from muster_lab.commands import run_now
from muster_lab.firewall import API_ADDRESS
from muster_lab.image import Image, newest_package

PORT = 8080
SOURCES = "".join(
    f"deb [trusted=yes] http://{API_ADDRESS}:{PORT}/{each} ./\n" for each in ("main", "security")
)

_PROVISIONED = ("chrony", "gpgv", "logrotate", "nftables")


@contextmanager
def serving(lab: Lab, image: Image, services: Sequence[str]) -> Iterator[None]:
    """Offer what the image lacks for provision.sh, and for these packages."""
    main, security = _folder(lab, "main"), _folder(lab, "security")
    for each in (main, security):
        each.mkdir(parents=True)
    muster = str(newest_package(CHECKOUT, lab.suite))
    with private_apt(lab.suite, (image.base / "var/lib/dpkg/status").read_text()) as (apt, cache):
        download = (*apt, "install", "--download-only", "--reinstall")
        run_now(*download, "--no-install-recommends", muster, *_PROVISIONED)
        run_now(*download, "--install-recommends", *services)
        for file in cache.glob("*.deb"):
            (main / f"{file.name.partition('_')[0]}.deb").write_bytes(file.read_bytes())
    _write_index(main, "Debian", lab.suite.name)
    _write_index(security, "Debian-Security", f"{lab.suite.name}-security")
    command = (
        *("nsenter", f"--net={lab.layout.namespace_path('aws')}", sys.executable),
        *("-m", "http.server", "--protocol=HTTP/1.1", f"--bind={API_ADDRESS}", str(PORT)),
    )
    silent = dict.fromkeys(("stdout", "stderr"), subprocess.DEVNULL)
    with subprocess.Popen(command, cwd=main.parent, **silent) as server:
        try:
            yield
        finally:
            server.kill()


def _folder(lab: Lab, suite: str) -> Path:
    return lab.layout.disks / "mirror" / suite


def _write_index(folder: Path, label: str, codename: str) -> None:
    entries = "".join(
        f"{run_now('dpkg-deb', '--field', str(file))}Filename: {file.name}\n"
        f"Size: {file.stat().st_size}\nSHA256: {hashlib.sha256(file.read_bytes()).hexdigest()}\n\n"
        for file in sorted(folder.glob("*.deb"))
    ).encode()
    (folder / "Packages").write_bytes(entries)
    (folder / "Release").write_text(
        f"Origin: Debian\nLabel: {label}\nSuite: {codename}\nCodename: {codename}\n"
        f"Date: {formatdate(usegmt=True)}\n"
        f"SHA256:\n {hashlib.sha256(entries).hexdigest()} {len(entries)} Packages\n"
    )

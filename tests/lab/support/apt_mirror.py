"""Debian's archive inside a lab: the packages that its nodes need, and a suite for updates."""

import hashlib
import re
import subprocess
import sys
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from email import message_from_string
from email.utils import formatdate
from pathlib import Path
from tempfile import TemporaryDirectory

from debian_packages import private_apt
from muster_lab.client import CHECKOUT, Lab
from muster_lab.commands import run_now
from muster_lab.firewall import API_ADDRESS
from muster_lab.image import Image, newest_package

PORT = 8080
SOURCES = "".join(
    f"deb [trusted=yes] http://{API_ADDRESS}:{PORT}/{each} ./\n" for each in ("main", "security")
)
UPDATED = "+lab1"  # the end of an update's version
NEEDS_REBOOT = "dbus"  # a package of the image whose upgrade asks for one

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
        run_now(*download, "--no-install-recommends", muster, *_PROVISIONED, NEEDS_REBOOT)
        run_now(*download, "--install-recommends", *services)
        for file in cache.glob("*.deb"):
            (main / f"{file.name.partition('_')[0]}.deb").write_bytes(file.read_bytes())
    _write_index(main, "Debian", lab.suite.name)
    publish_updates(lab, ())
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


def list_packages(lab: Lab) -> dict[str, str]:
    """Return the source of each package."""
    entries = (_folder(lab, "main") / "Packages").read_text().strip().split("\n\n")
    return {
        each["Package"]: each.get("Source", each["Package"]).split()[0]
        for each in map(message_from_string, entries)
    }


def publish_updates(lab: Lab, names: Collection[str]) -> None:
    """Put these packages into the security suite, with a higher version and the same files."""
    security = _folder(lab, "security")
    versions = rf"(?m)^Version: .*| ({'|'.join(map(re.escape, names))}) \(= [^)]*"
    for name in names:
        with TemporaryDirectory() as tree:
            run_now("dpkg-deb", "--raw-extract", f"{_folder(lab, 'main')}/{name}.deb", tree)
            control = Path(tree, "DEBIAN/control")
            control.write_text(re.sub(versions, rf"\g<0>{UPDATED}", control.read_text()))
            run_now("dpkg-deb", "-Znone", "--build", tree, f"{security}/{name}.deb")
    _write_index(security, "Debian-Security", f"{lab.suite.name}-security")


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

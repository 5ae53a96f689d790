"""The units: systemd accepts them, and they stay sandboxed."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

import host_debian
import source_tree
from muster_packages.unpacked import Unpacked
from muster_supervisor import own_fence

ROOT = Path(__file__).resolve().parents[2]
UNITS = ROOT / "units"

# systemd-analyze's exposure, times ten: 96 is an unsandboxed root service.
THRESHOLDS = {
    "musterd.service": 16,
    "muster-helper@.service": 28,
    "muster-monitor.service": 16,
    "muster-rejoin.service": 16,
    "muster-supervisor.service": 24,
    "muster-watchdog.service": 25,
    "muster-watch.service": 16,
    "muster-watch-remote.service": 16,
    "muster-user-data.service": 16,
    "muster-imds-guard.service": 16,
}
STARTS = re.compile(r"^Exec(?:Start|Stop)\w*=[-+!@]*(/\S+)", re.MULTILINE)


def analyze(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["systemd-analyze", *arguments], capture_output=True, text=True, check=False
    )


def test_each_service_has_a_threshold() -> None:
    assert {path.name for path in UNITS.glob("*.service")} == set(THRESHOLDS)


@pytest.mark.parametrize(("name", "threshold"), THRESHOLDS.items())
@pytest.mark.system
def test_service_stays_within_its_exposure_limit(name: str, threshold: int) -> None:
    told = analyze("security", "--offline=yes", f"--threshold={threshold}", str(UNITS / name))
    assert told.returncode == 0, told.stdout[-200:] + told.stderr


@pytest.mark.system
def test_a_service_without_its_sandbox_is_over_the_threshold(tmp_path: Path) -> None:
    bare = tmp_path / "musterd.service"
    bare.write_text("[Service]\nExecStart=/usr/sbin/musterd\nUser=musterd\n", encoding="utf-8")
    told = analyze("security", "--offline=yes", "--threshold=16", str(bare))
    assert told.returncode != 0


@pytest.mark.system
def test_systemd_accepts_every_unit(unpacked: Unpacked, tmp_path: Path) -> None:
    """Verified in a root of its own, where the programs they start exist."""
    root = tmp_path / "root"
    units = root / "usr/lib/systemd/system"
    shutil.copytree(unpacked.at(host_debian.TARGET.distribution.units), units)
    (root / "lib").symlink_to("usr/lib")
    for unit in units.glob("*.service"):
        for program in STARTS.findall(unit.read_text(encoding="utf-8")):
            at = root / program.removeprefix("/")
            at.parent.mkdir(parents=True, exist_ok=True)
            at.write_text("#!/bin/sh\n", encoding="utf-8")
            at.chmod(0o755)
    services = ("pacemaker.service", "pacemaker_remote.service")
    for name in (*services, "sysinit.target", "basic.target", "network-online.target"):
        (units / name).write_text(
            "[Unit]\nDefaultDependencies=no\n"
            + ("[Service]\nExecStart=/usr/sbin/crm_mon\n" if name.endswith("service") else ""),
            encoding="utf-8",
        )
    names = sorted(path.name for path in UNITS.iterdir() if path.is_file())
    plain = [name.replace("@.", "@1.") for name in names]
    told = analyze("verify", f"--root={root}", "--man=no", "--recursive-errors=no", *plain)
    assert (told.returncode, told.stderr) == (0, "")


def test_a_remote_node_is_watched_as_a_member_is() -> None:
    """Another service stands in Pacemaker's place; all else of the unit is the same."""
    own, remote = (
        (UNITS / name).read_text(encoding="utf-8").partition("[Service]")[2].partition("[Install]")
        for name in ("muster-watch.service", "muster-watch-remote.service")
    )
    assert own[0].strip() == remote[0].strip()


@pytest.mark.system
def test_systemd_refuses_a_misspelt_directive(tmp_path: Path) -> None:
    """So that the test above can fail: `verify` only warns, on standard error."""
    (tmp_path / "x.service").write_text(
        "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/true\nProtectHom=yes\n",
        encoding="utf-8",
    )
    assert "ProtectHom" in analyze("verify", "--man=no", str(tmp_path / "x.service")).stderr


def value(unit: str, key: str) -> list[str]:
    text = (UNITS / unit).read_text(encoding="utf-8")
    return re.findall(rf"^{key}=(.*)$", text, re.MULTILINE)


@pytest.mark.parametrize("unit", ["pacemaker", "pacemaker_remote"])
@pytest.mark.parametrize("key", ["Wants", "After"])
def test_network_mounts_outlast_pacemaker_at_a_shutdown(unit: str, key: str) -> None:
    assert "remote-fs.target" in value(f"{unit}.service.d/muster.conf", key)


@pytest.mark.parametrize("unit", ["corosync", "pacemaker"])
def test_node_that_was_fenced_while_it_ran_starts_no_cluster_before_its_reboot(unit):
    assert f"!{own_fence.MARK_FILE}" in value(f"{unit}.service.d/muster.conf", "AssertPathExists")


@pytest.mark.parametrize(
    ("socket", "path", "owner", "mode"),
    [
        ("musterd-status.socket", "/run/muster/status.sock", ("root", "muster"), "0660"),
        ("musterd-admin.socket", "/run/muster/admin.sock", ("root", "root"), "0600"),
        ("muster-helper.socket", "/run/muster/helper.sock", ("musterd", "musterd"), "0600"),
    ],
)
def test_socket_owners_and_modes(socket: str, path: str, owner: tuple[str, str], mode: str) -> None:
    assert value(socket, "ListenStream") == [path]
    assert (*value(socket, "SocketUser"), *value(socket, "SocketGroup")) == owner
    assert value(socket, "SocketMode") == [mode]


def test_the_client_knows_where_the_sockets_are() -> None:
    """The units, the client and the daemon name the same paths."""
    code = "".join(
        path.read_text(encoding="utf-8")
        for top in source_tree.FOLDERS
        for path in (ROOT / top).rglob("*.py")
    )
    for socket in UNITS.glob("*.socket"):
        (path,) = value(socket.name, "ListenStream")
        assert f'"{path}"' in code, path
    (written,) = re.findall(r"--output-to=(\S+)", (UNITS / "muster-watch.service").read_text())
    assert f'"{written}"' in code
    (output,) = re.findall(r"--output (\S+)", (UNITS / "muster-user-data.service").read_text())
    assert f'"{output}"' in code

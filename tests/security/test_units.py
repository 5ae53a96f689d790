"""The units' sandboxes: every exception is deliberate, and has a stated reason.

The scores are bounded in tests/packaging/test_units.py, and measured on a booted node in
tests/lab/life/test_2_hardening.py.
"""

import json
import re
import subprocess
from pathlib import Path

import pytest

UNITS = Path(__file__).parents[2] / "units"
SERVICES = sorted(path.name for path in UNITS.glob("*.service"))
NETWORKED = {
    "musterd.service",
    "muster-helper@.service",
    "muster-user-data.service",
    "muster-monitor.service",
    "muster-supervisor.service",
}
# Of all capabilities, who has which.
CAPABILITIES = {
    "muster-helper@.service": "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER",
    "muster-imds-guard.service": "CAP_NET_ADMIN CAP_DAC_READ_SEARCH",
    "muster-supervisor.service": "CAP_KILL CAP_DAC_OVERRIDE CAP_IPC_LOCK CAP_SYS_PTRACE",
    "muster-watchdog.service": "CAP_DAC_OVERRIDE CAP_IPC_LOCK CAP_SYS_NICE",
}
GUARD = "muster-imds-guard.service"
FEEDER = "muster-watchdog.service"
FEEDER_LACKS = {"PrivateDevices", "ProtectClock", "RestrictRealtime"}
EVERYWHERE = {
    "NoNewPrivileges": "yes",
    "ProtectSystem": "strict",
    "ReadOnlyPaths": "/run",
    "LimitCORE": "0",
    "CoredumpFilter": "0",
    "PrivateTmp": "yes",
    "PrivateDevices": "yes",
    "ProtectKernelTunables": "yes",
    "ProtectKernelLogs": "yes",
    "ProtectControlGroups": "yes",
    "ProtectClock": "yes",
    "RestrictNamespaces": "yes",
    "RestrictSUIDSGID": "yes",
    "RestrictRealtime": "yes",
    "LockPersonality": "yes",
    "SystemCallArchitectures": "native",
}


def values(unit: str, key: str) -> list[str]:
    text = (UNITS / unit).read_text(encoding="utf-8")
    return re.findall(rf"^{key}=(.*)$", text, re.MULTILINE)


def comments(text: str) -> str:
    return "\n".join(line for line in text.splitlines() if line.startswith("#"))


def exposed(path: Path) -> set[str]:
    """The directives that systemd-analyze finds open, by their names: `PrivateNetwork`."""
    told = subprocess.run(
        ["systemd-analyze", "security", "--offline=yes", "--json=short", str(path)],
        capture_output=True,
        check=True,
    )
    entries = json.loads(told.stdout)
    return {entry["name"].partition("=")[0] for entry in entries if entry["exposure"]}


def unexplained(path: Path) -> set[str]:
    said = comments(path.read_text(encoding="utf-8"))
    return {name for name in exposed(path) if not re.search(rf"\b{name}=", said)}


@pytest.mark.parametrize("unit", SERVICES)
@pytest.mark.system
def test_every_omitted_directive_has_a_reason(unit: str) -> None:
    assert unexplained(UNITS / unit) == set()


@pytest.mark.system
def test_an_unexplained_omission_would_be_found(tmp_path: Path) -> None:
    text = (UNITS / "musterd.service").read_text(encoding="utf-8")
    bare = tmp_path / "musterd.service"
    bare.write_text(text.replace("No PrivateUsers=", "").replace("ProtectHome=yes\n", ""))
    assert unexplained(bare) == {"PrivateUsers", "ProtectHome"}


@pytest.mark.parametrize(
    "name", ["muster-watch", "muster-watch-remote", "muster-supervisor", "muster-helper@"]
)
def test_units_that_load_the_cib_have_memory_for_the_largest(name):
    """The lab enforces no memory limit. crm_mon needs 335 MiB for 500 resources on 16 nodes."""
    [limit] = values(f"{name}.service", "MemoryMax")
    assert int(limit.removesuffix("M")) > 335


@pytest.mark.parametrize("unit", SERVICES)
@pytest.mark.parametrize("key", EVERYWHERE)
def test_every_service_has_the_common_directives(unit: str, key: str) -> None:
    lacks = unit == FEEDER and key in FEEDER_LACKS
    checks_disks = (unit, key) == ("muster-supervisor.service", "ProtectSystem")
    assert values(unit, key) == ([] if lacks else ["full" if checks_disks else EVERYWHERE[key]])


@pytest.mark.parametrize("unit", SERVICES)
def test_only_the_helper_sees_kernel_modules_and_no_unit_loads_one(unit: str) -> None:
    """It names what the kernel lacks for GFS2."""
    helper = "muster-helper@.service"
    assert values(unit, "ProtectKernelModules") == ([] if unit == helper else ["yes"])
    assert "CAP_SYS_MODULE" not in " ".join(values(unit, "CapabilityBoundingSet"))
    assert values(unit, "SystemCallFilter")[0] == "@system-service"


@pytest.mark.parametrize("unit", SERVICES)
def test_only_the_daemon_sees_a_new_host_name_and_no_unit_sets_one(unit: str) -> None:
    """It founds the cluster under the name that the host has then."""
    assert values(unit, "ProtectHostname") == ([] if unit == "musterd.service" else ["yes"])
    denied = "~@privileged" if unit == FEEDER else "~@privileged @resources"
    assert denied in values(unit, "SystemCallFilter")


@pytest.mark.parametrize("unit", SERVICES)
def test_writable_paths_are_not_executable(unit: str) -> None:
    """No `NoExecPaths=/` with exceptions: systemd 252 then leaves all the rest writable."""
    writable = {"/run", "/tmp", "/var/tmp", "/dev/shm"}
    for key, folder in (("StateDirectory", "/var/lib"), ("RuntimeDirectory", "/run")):
        writable |= {f"{folder}/{name}" for name in values(unit, key)}
    for key in ("ReadWritePaths", "BindPaths"):
        paths = {path.removeprefix("-") for line in values(unit, key) for path in line.split()}
        writable |= paths - {"/etc/hosts"}  # a file, and append-only by our own code
    if values(unit, "ProtectHome") == ["tmpfs"]:  # writable, and gone with the process
        writable |= {"/home", "/root", "/run/user"}
    closed = {
        path.removeprefix("-") for line in values(unit, "NoExecPaths") for path in line.split()
    }
    assert closed == writable
    assert values(unit, "ExecPaths") == []


@pytest.mark.parametrize("unit", SERVICES)
def test_capabilities_are_those_named_here(unit: str) -> None:
    assert values(unit, "CapabilityBoundingSet") == [CAPABILITIES.get(unit, "")]
    if unit not in CAPABILITIES:
        assert values(unit, "AmbientCapabilities") == [""]


@pytest.mark.parametrize("unit", SERVICES)
def test_only_the_named_services_have_the_internets_sockets(unit: str) -> None:
    families = values(unit, "RestrictAddressFamilies")[0]
    assert ("AF_INET" in families) == (unit in NETWORKED)


@pytest.mark.parametrize(
    "unit",
    [
        "musterd.service",
        "pacemaker.service.d/muster.conf",
        "pacemaker_remote.service.d/muster.conf",
    ],
)
def test_node_starts_the_guard_and_works_without_it(unit: str) -> None:
    assert GUARD in " ".join(values(unit, "Wants"))
    assert GUARD not in " ".join(values(unit, "(?:After|Requires|Requisite|BindsTo)"))


@pytest.mark.parametrize("key", ["ExecStartPost", "ExecReload", "ExecStopPost"])
def test_guard_outlasts_whatever_nftables_does(key: str) -> None:
    reload = f"-/bin/sh -c 'systemctl --no-block try-reload-or-restart {GUARD}'"
    assert reload in values("nftables.service.d/muster.conf", key)
    assert values(GUARD, "(?:PartOf|BindsTo|Requires)") == []

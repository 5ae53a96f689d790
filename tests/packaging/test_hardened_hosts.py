"""Every unit can start with SELinux enforcing, and on a host that follows the STIG."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
UNITS = sorted(
    path
    for folder in ("units", "packaging")
    for pattern in ("*.service", "*.socket", "*.service.d/*.conf")
    for path in (ROOT / folder).rglob(pattern)
)
# The types of fedora-selinux/selinux-policy, branches c9s (73a2d29ae) and c10s (e0e55ecfd), by all
# their *.fc files. Not every program in /usr/sbin is bin_t, so each one is looked up and listed.
TYPES = {
    r"/usr/libexec/muster/[\w-]+|/usr/local/sbin/[\w-]+": "bin_t",
    r"/usr/bin/(env|muster|rm)|/usr/sbin/(crm_mon|musterd)": "bin_t",
    r"/bin/sh": "shell_exec_t",
    r"/usr/sbin/nft": "iptables_exec_t",
    r"/usr/lib/muster/.*": "lib_t",
}


def denied(text):
    """Return the programs of a unit that systemd cannot execute, or whose type is not recorded."""
    programs = re.findall(r"^Exec(?:Condition|Start|Stop|Reload)\w*=[-+!@:]*(\S+)", text, re.M)
    # bin_t leads to unconfined_service_t, also under NoNewPrivileges=. A shell leads to initrc_t.
    allowed = {"bin_t"} if "NoNewPrivileges=yes" in text else {"bin_t", "shell_exec_t"}
    return [
        program
        for program in programs
        if not any(re.fullmatch(path, program) for path in TYPES if TYPES[path] in allowed)
    ]


@pytest.mark.parametrize("unit", UNITS, ids=lambda path: str(path.relative_to(ROOT)))
def test_systemd_can_execute_every_program_under_selinux(unit):
    assert denied(unit.read_text()) == []


@pytest.mark.parametrize(
    "line",
    [
        "ExecStart=/usr/sbin/nft --file -",
        "ExecStopPost=-/usr/lib/muster/tool",
        "ExecReload=/usr/sbin/not-looked-up",
        "ExecStartPre=nft",
    ],
)
def test_another_type_or_an_unknown_program_is_found(line):
    assert len(denied(f"[Service]\n{line}\n")) == 1


def test_no_unit_needs_a_user_namespace():
    """The STIG sets user.max_user_namespaces=0."""
    assert len(UNITS) > 10
    assert [
        unit.name for unit in UNITS if re.search("^PrivateUsers=", unit.read_text(), re.M)
    ] == []

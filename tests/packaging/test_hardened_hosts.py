"""Every unit can start with SELinux enforcing, and on a host that follows the STIG."""

import re
from pathlib import Path

import pytest

from muster.init import services
from muster_common.postgresql import options as postgresql_options

ROOT = Path(__file__).resolve().parents[2]
# What `make selinux` has seen.
GUEST = dict(re.findall(r"(?m)^(\w.*?): (.*)", (ROOT / "tests/selinux/c9s.txt").read_text()))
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


def test_the_enforcing_guest_was_denied_only_where_a_label_was_left_out():
    steps = {name for name in GUEST if name.startswith("denied")} - {"denied at boot"}  # systemd's
    assert steps == {
        "denied without restorecon",
        "denied in that directory",
        "denied for an unlabelled port",
    }
    assert (GUEST["enforcing"], GUEST.get("timed out")) == ("1", None)


def test_a_service_in_the_enforcing_guest_restored_the_database_and_undid_that():
    assert GUEST["domain of the restore's caller"] == "unconfined_service_t"
    assert GUEST["room for undo"] == "1"
    assert (GUEST["restore"], GUEST["rows after the restore"]) == ("exit 0", "1")
    assert (GUEST["undo"], GUEST["rows after undo"]) == ("exit 0", "2")


def test_a_confined_copy_served_the_rows_of_its_time():
    case = "beside the primary"
    assert GUEST[f"restore {case}"] == GUEST[f"cleanup {case}"] == "exit 0"
    assert (GUEST[f"domain of the copy {case}"], GUEST[f"rows {case}"]) == ("postgresql_t", "2")


def test_the_setup_for_rhel_labels_the_directory_as_the_guest_needed_it():
    script = services.postgresql("name").rhel.script.decode()
    [pattern] = re.findall(r"(?m)^directory='(.*)'$", script)
    control = f"{postgresql_options.default_directory('db')}/data/global/pg_control"
    assert re.fullmatch(pattern, control)
    assert f"fcontext --add --type {GUEST[f'label {control}']} " in script
    rule = f"(allow {GUEST['domain postgres']} {GUEST['domain pacemaker']} (unix_stream_socket"
    assert rule in script

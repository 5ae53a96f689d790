"""A destructive fix follows a harmless step or a condition, and states its risk.

A command that needs root begins with `sudo`. This covers the catalogue, and every `fix=` in the
source.
"""

import ast
import importlib
import pkgutil
import re
from functools import cache
from pathlib import Path

import pytest

import source_tree
from muster_common import messages
from muster_common.messages.message import Message

ROOT = Path(__file__).parents[1]
# What is destructive -> the words that state its risk.
RISKS = {
    r"\bterminate\b(?! *=|\")": r"\bdeletes\b",
    r"cluster destroy|seal --abandon": r"\bdeletes\b",
    r"stonith(?:_admin)? -*confirm": r"\btwice\b|\btwo nodes\b",
    r"quorum unblock": r"\btwo nodes\b|\bloses\b",
    r"reboot --force": r"\binterrupts\b",
    r"stop-instances --force": r"\bloses?\b|\berases\b",
    r"(?<!reboot )(?<!stop-instances )--force\b(?!-)": r"\bdeletes\b|\boverwrites\b",
    r"--force-delete|delete-secret|delete the secret": r"\bcannot be (?:undone|restored)\b",
    r"(?:^|`|sudo )rm ": r"\bcannot be (?:undone|restored)\b",
    r"resource delete": r"\bstops\b",
    r"detach-volume": r"\bunmount",
    r"disassociate-address": r"\bcuts\b",
    r"deregister-image|cleanup .*--image": r"\bcannot be (?:undone|restored)\b",
    r"restart (?:pacemaker|corosync)\b": r"\bmoves\b",
}
# A harmless step or a condition, earlier in the text.
FIRST = re.compile(r"\b(?:if|once|unless|or|otherwise|instead|make sure|check|then)\b|[;.] ", re.I)
# After a failed stop, a cleanup lets Pacemaker start a resource that may still run.
MAY_FOLLOW_A_FAILED_STOP = (
    *("resource-blocked", "work-resource-blocked", "resource-failed", "retry-after-failed-stop"),
)
# Commands that fail, or show nothing, for a user who is only in the group muster.
NEEDS_ROOT = (
    r"muster (?:adopt|backup|export|fence-test|join|leave|maintenance|move|reboot|restore"
    r"|(?:apply|logs)(?! --cluster)"
    r"|drill|seal|spec|standby|unstandby|token rotate|history --acknowledge)|pcs(?! --version)"
    r"|crm_\w+|cibadmin|stonith_admin|corosync-\w+tool|journalctl|hostnamectl set-hostname"
    r"|systemctl (?:daemon-reload|disable|edit|enable|mask|reboot|restart|start|stop|unmask)"
    r"|(?:apt|dnf) (?:re)?install|chown|chmod|ln|mv|rm|firewall-cmd|nft|drbdadm|chronyc makestep"
    r"|ip (?:addr|address|route) (?:add|del)"
)
# At the start of a fix or of a code span, or after another command.
WITHOUT_SUDO = re.compile(rf"(?:^|`|&& )((?:{NEEDS_ROOT})(?![\w-])(?![^`]*--help))")


@cache
def fixes():
    """Return (where, text) of every fix."""
    for module in pkgutil.walk_packages(messages.__path__, f"{messages.__name__}."):
        importlib.import_module(module.name)
    found = [(code, message.fix) for code, message in Message.catalogue.items()]
    for path in source_tree.sources():
        text = path.read_text("utf-8")
        if "fix=" in text and "messages" not in path.parts:
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.keyword) and node.arg == "fix":
                    found.append((f"{path.relative_to(ROOT)}:{node.lineno}", literal(node.value)))
    return found


def literal(node):
    if isinstance(node, ast.Constant):
        return str(node.value)
    return "".join(literal(child) for child in ast.iter_child_nodes(node))


def faults(fix):
    for command, risk in RISKS.items():
        if match := re.search(command, fix, re.I):
            if not FIRST.search(fix[: match.start()]):
                yield f"{match[0]} comes first"
            if not re.search(risk, fix, re.I):
                yield f"{match[0]} has no stated risk"


def test_destructive_fix_comes_second_and_states_its_risk():
    assert len(fixes()) > 900
    assert [(where, fault) for where, fix in fixes() for fault in faults(fix)] == []


def test_command_that_needs_root_has_sudo():
    assert [(where, found) for where, fix in fixes() for found in WITHOUT_SUDO.findall(fix)] == []


@pytest.mark.parametrize(
    ("fix", "found"),
    [
        ("run `muster join`", ["muster join"]),
        ("run `sudo chown root FILE && chmod 0640 FILE`", ["chmod"]),
        ("run `sudo pcs status`, `muster status` or `muster join --help`", []),
    ],
)
def test_missing_sudo_is_found(fix, found):
    assert WITHOUT_SUDO.findall(fix) == found


@pytest.mark.parametrize("code", MAY_FOLLOW_A_FAILED_STOP)
def test_cleanup_after_a_failed_stop_needs_a_stopped_resource(code):
    fix = dict(fixes())[code]
    assert "cleanup" not in fix or "make sure" in fix


@pytest.mark.parametrize(
    ("fix", "count"),
    [
        ("run `aws ec2 terminate-instances --instance-ids {instance}`", 2),
        ("start it, or terminate it", 1),
        ("start it, or terminate it, which deletes its root volume", 0),
        ("run `pcs stonith confirm {node}`", 2),
        ("if it is not needed, run `rm {path}`", 1),
        ("wait until EC2 reports it as terminated", 0),
    ],
)
def test_faults_are_found(fix, count):
    assert len(list(faults(fix))) == count

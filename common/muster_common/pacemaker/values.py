"""Pacemaker's booleans, roles and host maps ("Pacemaker Explained", pacemaker-fenced(7))."""

import re

TRUE = frozenset({"true", "on", "yes", "y", "1"})
FALSE = frozenset({"false", "off", "no", "n", "0"})

FORMER_ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}
"""Role names of promotable clones up to Pacemaker 2.0 -> their current names."""


def is_true(text: str) -> bool:
    """Return True for any spelling of true."""
    return text.lower() in TRUE


def is_false(text: str) -> bool:
    """Return True for any spelling of false. Text that is no boolean is not false either."""
    return text.lower() in FALSE


def parse_boolean(text: str) -> bool | None:
    """Return a boolean's value, None if the text is not one."""
    return is_true(text) if is_true(text) or is_false(text) else None


def normalize_role(role: str) -> str:
    """Return the current name of a role."""
    return FORMER_ROLES.get(role, role)


def normalize_agent(agent: str) -> str:
    """Return an agent's usual name: RHEL 8's tools print `ocf::heartbeat:Dummy` (compat-2.0)."""
    return agent.replace("ocf::", "ocf:", 1)


def parse_host_map(text: str) -> dict[str, str]:
    """Return node name -> port of a `pcmk_host_map`.

    As in the fencer, `=` may stand for `:`, malformed entries are skipped, and the last entry of a
    node applies.
    """
    pairs = (re.fullmatch(r"([^:=]+)[:=](.+)", entry) for entry in _entries(text))
    return {pair[1]: pair[2] for pair in pairs if pair}


def is_valid_host_map(text: str) -> bool:
    """Return True if a host map has entries, each well-formed and for a different node."""
    return 0 < len(parse_host_map(text)) == len(_entries(text))


def _entries(text: str) -> list[str]:
    return text.replace(";", " ").split()

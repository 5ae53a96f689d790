"""The cluster options that Pacemaker 3.0.2 has renamed (lib/common/options.c).

muster accepts both names and writes the former one, which every supported Pacemaker knows. Where a
cluster has both, Pacemaker 3.0.2 uses the new one.
"""

from muster_common.text.toml_text import folded

FORMER_NAMES = {
    "fencing-action": "stonith-action",
    "fencing-enabled": "stonith-enabled",
    "fencing-max-attempts": "stonith-max-attempts",
    "fencing-reaction": "fence-reaction",
    "fencing-timeout": "stonith-timeout",
    "fencing-watchdog-timeout": "stonith-watchdog-timeout",
    "cancel-removed-actions": "stop-orphan-actions",
    "stop-removed-resources": "stop-orphan-resources",
}
NEW_NAMES = {former: new for new, former in FORMER_NAMES.items()}


def former_name(name: str) -> str:
    """Return the name that muster writes for an option."""
    return FORMER_NAMES.get(folded(name), name)


def former_value(name: str, value: str) -> str:
    """Return the value that muster writes for an option."""
    return "suicide" if (name, value.lower()) == ("no-quorum-policy", "fence") else value

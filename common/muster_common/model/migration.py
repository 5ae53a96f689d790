"""How the members tell each other which migration of the CIB they understand (ADR 97).

Each supervisor stays in a process group of Corosync. Unlike a node attribute, that ends with the
process, so a downgrade leaves no stale claim.
"""

LEVEL = 6  # of the last step in `muster_helper.migration.configuration`
_PREFIX = "muster-migration:"
GROUP = f"{_PREFIX}{LEVEL}"


def is_ready(group: str) -> bool:
    """Return True for the group of a member that understands this level."""
    level = group.removeprefix(_PREFIX)
    return level != group and level.isdecimal() and int(level) >= LEVEL

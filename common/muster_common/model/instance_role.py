"""Who may use the nodes' role, in the default `ROLE_USERS`, and who tries, in `ROLE_ACCESS`."""

import re
from collections.abc import Iterable

CONTAINERS, DYNAMIC = "@containers", "@dynamic"  # what the node forwards; systemd's DynamicUser=
USER = r"^(?:@containers|@dynamic|[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63})$"  # or a uid
NOBODY = "@none"  # Pacemaker and pcs take an empty value for none at all

# The kinds of a node's reports. `USED` and `REFUSED` have a user as their `unit`.
OBSERVING, USED = "observing", "used"
REFUSED = "refused"
OFF = "off"


def format_users(users: Iterable[str]) -> str:
    """Return the value of `ROLE_USERS`."""
    return ",".join(sorted(set(users))) or NOBODY


def parse_users(value: str) -> list[str]:
    """Return the users in a value, which may have been set by hand."""
    return [each for each in value.replace(",", " ").split() if re.fullmatch(USER, each)]

"""Temporary states that administrators set. Status reports them; they are not configuration."""

from muster_common.model.address_watch import BAN_PREFIX
from muster_common.model.config_diff import Part, Place

OF_MOVES = ("cli-ban-", "cli-prefer-")  # ids of the constraints that `ban` and `move` leave
# DRBD's fence handler bans an outdated peer until it has resynchronized.
TEMPORARY_CONSTRAINTS = (*OF_MOVES, "drbd-fence-by-handler-", BAN_PREFIX)
STATES = frozenset({"target-role", "is-managed", "maintenance"})  # meta attributes


def is_state(place: Place) -> bool:
    """Return True for maintenance mode, a disabled or unmanaged resource, or a move."""
    if place.kind == "constraint":
        return place.owner.startswith(TEMPORARY_CONSTRAINTS)
    return place.name == "maintenance-mode" or (place.part == Part.META and place.name in STATES)

"""Temporary states that administrators set. Status reports them; they are not configuration."""

from muster_common.model.config_diff import Part, Place
from muster_common.pacemaker.attributes import MIGRATION
from muster_common.pacemaker.runtime import OF_MOVES, STATE_BANS

TEMPORARY_CONSTRAINTS = (*OF_MOVES, *STATE_BANS)
STATES = frozenset({"target-role", "is-managed", "maintenance"})  # meta attributes


def is_state(place: Place) -> bool:
    """Return True for maintenance mode, a disabled or unmanaged resource, a move, or a level."""
    if place.kind == "constraint":
        return place.owner.startswith(TEMPORARY_CONSTRAINTS)
    is_of_resource = place.part == Part.META and place.name in STATES
    return is_of_resource or place.name in {"maintenance-mode", MIGRATION}

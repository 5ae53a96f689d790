"""The kill matrix covers every fault point."""

import pytest

from muster_common.model.steps import Verb
from muster_kills.cells import CONDUCTED, FOUNDING, Role, Victim, cells

ALL = [point for points in FOUNDING.values() for point in points]


@pytest.mark.parametrize("point", ALL)
def test_the_helper_dies_at_every_point_in_every_role(point: str) -> None:
    roles = {c.role for c in cells() if c.point == point and c.victim is Victim.HELPER}
    verb = Verb(point.partition(":")[0])
    if verb in CONDUCTED:
        assert roles == {Role.CONDUCTOR}
    else:
        assert Role.EVERYBODY in roles or roles == {Role.CONDUCTOR, Role.FOLLOWER}
    if verb not in CONDUCTED | {Verb.PREPARE} and ":middle" in point:
        assert roles == {Role.CONDUCTOR, Role.FOLLOWER}


@pytest.mark.parametrize("victim", [Victim.DAEMON, Victim.NODE])
def test_daemon_and_node_die_in_each_verb_that_changes_something(victim: Victim) -> None:
    assert {c.verb for c in cells() if c.victim is victim} == set(FOUNDING) - {Verb.SURVEY}


def test_cells_are_distinct_and_at_existing_points() -> None:
    keys = [cell.key for cell in cells()]
    assert len(keys) == len(set(keys))
    assert {cell.point for cell in cells()} == set(ALL)

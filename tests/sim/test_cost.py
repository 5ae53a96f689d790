"""A founding takes a fixed number of rounds per node, each with one message per peer."""

import pytest

from muster_sim import cost

ROUNDS = 22  # of hellos: each piece of news, and one every five seconds, whatever the size


@pytest.mark.parametrize("nodes", [2, 3, 7, pytest.param(15, marks=pytest.mark.long)])
def test_messages_grow_with_the_number_of_nodes_only(nodes: int) -> None:
    found = cost.cost(nodes)
    print(found)
    assert found.rounds <= ROUNDS
    assert found.hellos <= ROUNDS * nodes * (nodes - 1)
    # The leader repeats itself each second, and asks and proposes once; others only answer it,
    # or stand once in vain.
    assert found.leader <= (found.formed + 6.0) * (nodes - 1)
    assert found.others <= 2 * nodes

"""The repair rules on whole daemons: they act in time, and each of their conditions is needed."""

import pytest

from muster_helper.repair import hung, memory, rules
from muster_sim.bad_days import NEEDS, REPAIRED
from muster_sim.hard_life import live
from muster_sim.watchers import ViolationError

RULES = dict.fromkeys(("LAST_OF_PAIR", "LOST_MAJORITY", "UNSTARTABLE", "RETIRED", "BRAKES"), rules)
RULES["HUNG_MAJORITY"] = hung


@pytest.mark.parametrize("name", REPAIRED)
def test_the_cluster_repairs_itself(name):
    day, message = REPAIRED[name]
    assert set(day.run()) == ({message.code} if message else set())


def test_every_condition_has_its_day():
    conditions = {(rule, each.__name__) for rule in RULES for each in getattr(RULES[rule], rule)}
    assert conditions <= NEEDS.keys()


@pytest.mark.parametrize(("where", "condition"), NEEDS)
def test_each_condition_holds_its_rule_back(where, condition):
    NEEDS[where, condition].run()  # raises ViolationError


@pytest.mark.long
@pytest.mark.parametrize(("where", "condition"), NEEDS)
def test_a_rule_without_a_condition_breaks_a_promise(monkeypatch, where, condition):
    """Proves that the test above fails without the condition."""
    day = NEEDS[where, condition]
    if where in RULES:
        rest = tuple(each for each in getattr(RULES[where], where) if each.__name__ != condition)
        monkeypatch.setattr(RULES[where], where, rest)
    else:
        monkeypatch.setattr({"memory": memory, "rules": rules}[where], condition, lambda *_: True)
    with pytest.raises(ViolationError, match=r"^(?!not within)"):
        day.run()


@pytest.mark.parametrize("seed", range(3))  # `make sim SCENARIO=hard` runs more
def test_a_hard_life_keeps_every_promise(seed):
    assert live(seed).problem == ""

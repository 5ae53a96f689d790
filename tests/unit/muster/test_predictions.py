"""`muster plan` predicts Pacemaker's actions."""

import json
from dataclasses import asdict

import pytest

from muster.commands import plan
from muster.display.layout import Screen
from muster_api.json_fields import decode
from muster_api.models import Plan, PlanAction, PlanCommand, PlanDifference

ACTIONS = (
    PlanAction("restart", "web", "a", why="resource definition change"),
    PlanAction("move", "vip", "a", "b"),
    PlanAction("fence", "", "c"),
)


@pytest.mark.parametrize(
    ("predicted", "lines"),
    [
        (
            {"effects": ACTIONS},
            ["restart web on a (resource definition change)", "move vip from a to b", "fence c"],
        ),
        ({}, ["no resource stops, starts or moves"]),
        ({"effects_unknown": "crm_simulate failed"}, ["unknown: crm_simulate failed"]),
    ],
)
def test_the_effects_follow_the_commands(predicted, lines):
    difference = PlanDifference("web", "1", "2", drift=False)
    found = Plan("ab", (PlanCommand("pcs resource update", ""),), (difference,), **predicted)
    drawn = plan.draw(decode(json.dumps(asdict(found)).encode()), Screen(0.0))
    assert drawn[2:-1] == [f"effect  {line}" for line in lines]

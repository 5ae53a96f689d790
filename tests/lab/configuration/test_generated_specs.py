"""Converts between Hypothesis-generated specs and back, with the real pcs and crm_verify.

No cluster runs: pcs changes a file on one node. The tests also compare `played_pcs`, which emulates
pcs in faster tests, with the real one.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache
from types import SimpleNamespace
from typing import cast
from xml.etree.ElementTree import Element, SubElement, tostring

import pytest
from hypothesis import HealthCheck, Phase, assume, given, seed, settings
from hypothesis import strategies as st

from by_commit import seeds
from generated_specs import (
    BY_HAND,
    SUBNET,
    canonical,
    commands,
    compared,
    exported_from,
    made,
    members,
    problems,
    specs,
)
from muster_common.model.config_diff import Difference, PcsCommand, Place, PlannedCommand
from muster_helper.bootstrap.build_cib import ONLY_WARNS
from muster_helper.cluster import agent_operations, cib
from muster_helper.system.node import Host
from muster_lab.client import CHECKOUT, Lab
from muster_spec.plan import read
from muster_spec.spec.digest import differing
from muster_spec.spec.loader import tables_of
from muster_spec.spec.schema import Spec
from muster_spec.tables import live
from muster_spec.tables.constraints import relations
from observe import own_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

ON_NODE = (CHECKOUT / "tests/stacks/on_node.py").read_text(encoding="utf-8")
# The others name resources that a spec may not have.
TYPED = [each for each in BY_HAND if not each.startswith("constraint")]
SEEDS = list(seeds(2))  # the first one seeds Hypothesis, whose first example is the simplest
few = settings(
    phases=(Phase.generate,),  # shrinking would run pcs for minutes
    max_examples=len(SEEDS),
    deadline=None,
    database=None,
    suppress_health_check=list(HealthCheck),
)


@dataclass(frozen=True)
class Pcs:
    """The pcs of a node."""

    lab: Lab
    node: str

    def founded(self, spec: Spec) -> Element:
        """Return the CIB of a cluster that is founded by this spec."""
        empty = cib.parse(self.lab.run(self.node, "cibadmin", "--empty").stdout)
        [settings] = empty.findall("configuration/crm_config")
        held = SubElement(settings, "cluster_property_set", id="cib-bootstrap-options")
        for name, value in cib.SEED_OPTIONS.items():
            SubElement(held, "nvpair", id=f"seed-{name}", name=name, value=value)
        [nodes] = empty.findall("configuration/nodes")
        for number, member in enumerate(members(spec), 1):
            SubElement(nodes, "node", id=str(number), uname=member.name)
        return self.changed(empty, commands(spec))

    def changed(self, root: Element, wanted: Iterable[PcsCommand | PlannedCommand]) -> Element:
        """Return the CIB after these commands; pcs takes each, and crm_verify the result."""
        asked = {
            "cib": tostring(root, encoding="unicode"),
            "on_file": [each.argv for each in wanted],
        }
        said = self.lab.run(
            self.node, "python3", "-c", ON_NODE, stdin=json.dumps(asked), timeout=300
        )
        answer = json.loads(said.stdout)
        assert [each for each in answer["said"] if each[1]] == []
        status, words = answer["verified"]
        assert status == 0 or ONLY_WARNS.search(words), words
        return cib.parse(answer["cib"])

    def recommended(self, agent: str) -> live.Recommended:
        """Return what an agent recommends for its operations, as the helper finds it."""

        def run(words: list[str], timeout: float) -> SimpleNamespace:
            return SimpleNamespace(
                code=0, out=self.lab.run(self.node, *words, timeout=timeout).stdout
            )

        return agent_operations.described(cast(Host, SimpleNamespace(run=run)), agent)[1]


@pytest.fixture(scope="module")
def pcs() -> Iterator[Pcs]:
    """A node that is in no cluster."""
    with own_lab("generated") as lab:
        [node] = lab.launch(1, tags={"Name": "none"})
        lab.wait_boot()
        yield Pcs(lab, node.instance_id)


def said_by(table: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield the dotted keys of a spec with their values."""
    for key, value in table.items():
        if isinstance(value, dict) and value:
            yield from said_by(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", repr(value)


@seed(SEEDS[0])
@few
@given(specs())
def test_export_returns_the_founding_spec(pcs: Pcs, spec: Spec) -> None:
    assume(not problems(spec, SUBNET))
    root = pcs.founded(spec)
    found = exported_from(root, spec, cache(pcs.recommended))
    assert in_order(found) == in_order(relations.shortened(spec))
    assert compared(found, root, pcs.founded(found)).differences == ()
    assert without_operations(root) == without_operations(made(spec))


def in_order(spec: Spec) -> dict[str, object]:
    """Return what a spec says; pcs puts what it clones behind the others, which means nothing."""

    def place(resource: dict[str, str]) -> str:
        return resource.get("group", resource["id"])

    tables = canonical(spec)
    return {**tables, "resource": sorted(tables["resource"], key=place)}


def without_operations(root: Element) -> dict[Place, str]:
    """Return the values of a CIB that come of commands alone, not from agents or the seed."""
    return {
        place: value
        for place, value in read.values(root).items()
        if place.operation is None and place.name not in cib.SEED_OPTIONS
    }


@seed(SEEDS[0])
@few
@given(specs(), specs(), st.sampled_from(TYPED))
def test_plan_contains_only_the_changes_of_the_spec(
    pcs: Pcs, before: Spec, after: Spec, by_hand: str
) -> None:
    # pcs then wants to know which of the sets is meant.
    assume(not (before.resource_defaults_set and by_hand.startswith("resource defaults")))
    after = replace(after, cluster=before.cluster)
    assume(not problems(before, SUBNET) and not problems(after, SUBNET))
    root = pcs.changed(pcs.founded(before), [PlannedCommand(tuple(by_hand.split()), "by hand")])
    # Pacemaker 3 refuses a constraint on a member of a cloned group, and a plan deletes none.
    cloned = {group.id for group in after.group if group.clone}
    constrained = {
        value
        for constraint in root.iterfind("configuration/constraints//*")
        for value in constraint.attrib.values()
    }
    assume(not any(one.group in cloned and one.id in constrained for one in after.resource))
    changed = differing(*(dict(said_by(tables_of(spec))) for spec in (before, after)))
    fresh = pcs.founded(after)
    planned = compared(after, root, fresh, *changed)
    applied = pcs.changed(root, planned.commands)
    left = compared(after, applied, fresh, *changed)
    assert left.commands == ()
    assert {*map(at_heart, left.differences)} <= {*map(at_heart, planned.differences)}


def at_heart(difference: Difference) -> tuple[object, ...]:
    """Return what others beside it do not change.

    The only operation of an action needs no interval to be named, and with one more set of defaults
    the advice for the first one needs another command.
    """
    place = difference.place
    if place and place.operation:
        place = replace(place, operation=replace(place.operation, interval=None))
    return place, difference.live, difference.wanted, difference.drift

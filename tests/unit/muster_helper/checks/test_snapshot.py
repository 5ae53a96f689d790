"""A request reads each part of the node once, and again only after it has changed something."""

from collections import Counter
from pathlib import Path

import pytest

from captured import honest
from fake_member import FakeMember
from formed import form, host
from muster_common.model.steps import Verb
from muster_helper.dispatcher import Request
from muster_helper.maintenance.diff_config import compare
from muster_spec.protocol.helper_protocol import ApplyParams

LOOKS = ("crm_mon", "cibadmin", "systemctl")


@pytest.fixture
def node(tmp_path: Path) -> FakeMember:
    """The DC of a running cluster that is configured as its spec says."""
    return form(tmp_path / "node")


def looks(node: FakeMember) -> Counter[tuple[str, ...]]:
    """Count how often each program was asked the same question."""
    return Counter(call for call in node.calls if call[0] in LOOKS)


@pytest.mark.parametrize(
    "verb", [Verb.SURVEY, Verb.CONFIGURE, Verb.COMPARE, Verb.PROBE_FENCING, Verb.FENCE]
)
def test_nothing_is_read_twice(node: FakeMember, verb: Verb) -> None:
    Request(verb, honest(node)[verb][0]).perform(host(node))
    assert looks(node)
    assert set(looks(node).values()) == {1}


def test_an_empty_plan_is_compared_once(node: FakeMember) -> None:
    asked = honest(node)[Verb.COMPARE][0]
    plan = compare(host(node), asked).digest
    node.calls.clear()
    Request(Verb.APPLY, ApplyParams(asked, plan, restart=False)).perform(host(node))
    # The holds and the mark need fresh reads of the status.
    assert {count for call, count in looks(node).items() if call[0] != "crm_mon"} == {1}


def test_new_member_costs_one_cib_read(node: FakeMember) -> None:
    Request(Verb.ADMIT, honest(node)[Verb.ADMIT][0]).perform(host(node))
    assert looks(node)["cibadmin", "--query"] == 1

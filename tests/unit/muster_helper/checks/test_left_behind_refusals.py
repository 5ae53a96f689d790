"""A node refuses a service whose files would stay behind, unless the cluster already has it."""

import pytest
from tests.unit.muster_helper.checks.test_runnable_services import add, before_founding
from tests.unit.muster_helper.maintenance.test_apply_plan import params, run_cluster

from fake_member import FakeMember
from fake_node import NO_TAGS
from muster_common.messages.check import SERVING_LOCAL_DATA
from muster_common.messages.stores.storage import DATA_UNDECLARED
from muster_helper.maintenance.diff_config import compare
from refused import refused

SERVICES = [("systemd:mariadb", SERVING_LOCAL_DATA), ("systemd:smbd", DATA_UNDECLARED)]
NATIVE = "native_agent = true"  # so the node is not asked for the unit


@pytest.fixture
def member(tmp_path):
    return FakeMember(tmp_path / "node")


@pytest.mark.parametrize(("agent", "message"), SERVICES)
def test_founder_refuses_it(member, agent, message):
    add(member, NATIVE, agent=agent)
    assert before_founding(member) == [message.code]


@pytest.mark.parametrize("agent", dict(SERVICES))
def test_founder_accepts_the_owners_answer(member, agent):
    add(member, f"{NATIVE}\ndata = false", agent=agent)
    assert before_founding(member) == []


@pytest.mark.parametrize(("agent", "message"), SERVICES)
def test_plan_refuses_to_add_it(member, agent, message):
    run_cluster(member)
    add(member, NATIVE, agent=agent)
    with refused(message):
        compare(member.host(), params(member, "resource"))


@pytest.mark.parametrize("agent", dict(SERVICES))
def test_cluster_that_has_it_loads_its_spec_and_applies_other_changes(member, agent):
    add(member, NATIVE, agent=agent)
    run_cluster(member)
    add(member, "", "other")
    assert member.host().settings(NO_TAGS).mistakes == ()
    [command] = compare(member.host(), params(member, "resource")).commands
    assert command.argv[:3] == ("resource", "create", "other")

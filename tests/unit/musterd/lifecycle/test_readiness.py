"""Conditions that block an election, beyond those covered in tests/unit/musterd/status."""

from dataclasses import replace
from ipaddress import IPv4Address

import pytest

import samples
from muster_common.messages.cluster.membership import (
    HOST_NAME_UNUSABLE,
    LINK_INTERFACE_MISSING,
    PACEMAKERS_DIFFER,
)
from muster_common.messages.phases import HOST_NAME_CHANGED, HOST_NAME_SHARED, READING_METADATA
from muster_common.messages.tables.addresses import INTERFACES_DIFFER
from muster_common.messages.values import VALUE_INVALID
from muster_spec.spec.sections.addresses import Address, AddressKind
from muster_spec.spec.sections.cluster_tables import Corosync
from muster_spec.spec.sections.fencing import Fencing
from musterd.actions.observe import IDENTITY
from musterd.election.messages import Durable
from musterd.events.node import SurveyDone
from musterd.events.requests import JoinAsked
from musterd.lifecycle import readiness
from musterd.state.node_state import FloatingIp


@pytest.mark.parametrize("name", ["ip-10-0-0-11", "IP-10-0-0-11"])
def test_founders_with_one_host_name_hold_no_election(name: str) -> None:
    state = samples.founder()
    assert state.node is not None
    state = replace(state, node=replace(state.node, name="ip-10-0-0-11"))
    assert HOST_NAME_SHARED.code not in samples.codes(readiness.disagreement(state))
    [shared] = readiness.disagreement(samples.heard(state, 2, name=name))
    assert shared.code == HOST_NAME_SHARED.code
    assert shared.params["instances"].count("i-") == 2


def test_an_overlay_address_needs_one_name_for_the_interface_of_every_founder() -> None:
    state = samples.founder()
    assert state.facts is not None
    state = replace(state, facts=replace(state.facts, interface="ens5"))
    alike = replace(samples.facts(2), interface="ens5")
    other = replace(samples.facts(2), interface="eth0")
    overlay = Address(IPv4Address("192.168.1.1"), kind=AddressKind.OVERLAY, route_tables=("rtb-1",))
    wanting = samples.wanting(state, address=(overlay,))
    known = replace(FloatingIp.of(overlay), holder=state.own_id)
    wanting = replace(
        wanting,
        floating_ips={"192.168.1.1": known},
        candidates=replace(
            state.candidates,
            instances=tuple(
                replace(one, source_dest_check=False) for one in state.candidates.instances
            ),
        ),
    )
    assert readiness.disagreement(samples.heard(wanting, 2, facts=alike)) == ()
    [differ] = readiness.disagreement(samples.heard(wanting, 2, facts=other))
    assert differ.code == INTERFACES_DIFFER.code
    assert differ.params["names"] == "ip-10-0-0-11 has ens5, ip-10-0-0-12 has eth0"
    assert readiness.disagreement(samples.heard(state, 2, facts=other)) == ()


def test_founders_with_different_releases_of_pacemaker_hold_no_election() -> None:
    state = samples.founder()
    assert state.facts is not None
    state = replace(state, facts=replace(state.facts, feature_set="3.16.1"))
    alike = replace(samples.facts(2), feature_set="3.16.2")
    other = replace(samples.facts(2), feature_set="3.20.0")
    assert readiness.disagreement(samples.heard(state, 2, facts=alike)) == ()
    [differ] = readiness.disagreement(samples.heard(state, 2, facts=other))
    assert differ.code == PACEMAKERS_DIFFER.code
    assert "ip-10-0-0-12 has 3.20.0" in differ.params["names"]


def test_founders_of_different_domains_hold_no_election() -> None:
    """Every node would refuse to write its files: the hosts file could name somebody else."""
    state = samples.heard(samples.founder(), 2, name="ip-10-0-0-12.example.com")
    [unusable] = readiness.disagreement(state)
    assert (unusable.code, unusable.params["instance"]) == (HOST_NAME_UNUSABLE.code, samples.IDS[1])


def test_identity_is_read_again_when_the_survey_finds_another_host_name() -> None:
    state = samples.founder()
    assert readiness.view(state) is not None
    renamed = SurveyDone(replace(samples.facts(), name="db1")).reduce(state, samples.NOW)
    assert readiness.view(renamed) is None
    assert [*IDENTITY.when_due(renamed)]


def test_join_reads_the_node_again_before_a_decision() -> None:
    asked = JoinAsked().reduce(samples.founder(), samples.NOW)
    assert [*IDENTITY.when_due(asked)]
    decided = JoinAsked().reduce(
        samples.founder(Durable(1, samples.IDS[0], None, samples.decision())), samples.NOW
    )
    assert not [*IDENTITY.when_due(decided)]


def test_founders_wait_until_each_has_an_interface_for_every_link() -> None:
    state = samples.wanting(samples.founder(), corosync=Corosync(links=2))
    lacking = {problem.code for problem in readiness.obstacle(state)}
    assert lacking == {LINK_INTERFACE_MISSING.code}
    two = tuple(replace(one, interfaces=2) for one in state.candidates.instances)
    ready = replace(state, candidates=replace(state.candidates, instances=two))
    assert LINK_INTERFACE_MISSING.code not in samples.codes(readiness.obstacle(ready))


def test_a_value_that_pcs_would_refuse_prevents_the_election() -> None:
    state = samples.founder()
    assert VALUE_INVALID.code not in samples.codes(readiness.disagreement(state))
    mistaken = samples.wanting(state, resource_op_defaults={"on-fail": "reboot"})
    assert [each.code for each in readiness.disagreement(mistaken)] == [VALUE_INVALID.code]
    assert readiness.view(mistaken) is None


def test_a_host_map_with_a_wrong_instance_prevents_the_election():
    state = samples.founder()
    members = readiness.view(state).members

    def mapped(pairs):
        text = ";".join(f"{one.name}:{other.instance_id}" for one, other in pairs)
        return samples.wanting(state, fencing=Fencing(options={"pcmk_host_map": text}))

    assert readiness.disagreement(mapped(zip(members, members, strict=True))) == ()
    swapped = mapped(zip(members, reversed(members), strict=True))
    assert samples.codes(readiness.disagreement(swapped)) == ("spec-host-map-wrong",)


@pytest.mark.parametrize(
    "fault",
    [{"holder": "i-stranger"}, {"allocation": ""}, {"missing_tables": ("rtb-1",)}],
    ids=["in use", "unknown Elastic IP", "missing route table"],
)
def test_address_that_ec2_rules_out_prevents_the_election(fault):
    address = Address(IPv4Address("10.0.0.100"), elastic_ip=IPv4Address("203.0.113.10"))
    state = samples.wanting(samples.founder(), address=(address,))
    free = replace(FloatingIp.of(address), holder="", allocation="eipalloc-1")

    def view(known):
        return readiness.view(replace(state, floating_ips={"10.0.0.100": known}))

    assert view(free) is not None
    assert view(replace(free, **fault)) is None


def test_only_a_new_host_name_is_reported_as_one():
    state = samples.founder()
    after_join = replace(state, node_stale=True)
    assert samples.codes(readiness.disagreement(after_join)) == (READING_METADATA.code,)
    renamed = replace(state, node=replace(state.node, name="other"))
    assert samples.codes(readiness.disagreement(renamed)) == (HOST_NAME_CHANGED.code,)

"""A node uses its cluster's agents; a new cluster gets muster's."""

from dataclasses import replace

import samples
from muster_common.messages.migration import FOUNDER_AGENTS_DIFFER
from muster_common.model.cluster import Phase
from muster_spec.protocol.helper_protocol import WireMember
from muster_spec.spec import agent_sets
from musterd.events.node import with_spec
from musterd.lifecycle import readiness
from musterd.operations import applied_spec

NEW = samples.settings()
OLD = NEW.for_cluster(agent_sets.DISTRIBUTION)


def read(state):
    return with_spec(state, state.tags, NEW, frozenset()).settings.spec.agent_set


def test_founder_takes_musters_agents():
    assert read(samples.founder()) == agent_sets.MUSTER


def test_member_keeps_the_agents_in_its_record():
    member = replace(samples.founder(), formed=True)
    assert read(replace(member, applied=OLD.keys)) == 1
    assert read(replace(member, applied={})) == 1
    assert read(replace(member, applied=NEW.keys)) == agent_sets.MUSTER


def test_the_cib_counts_before_the_record():
    facts = replace(samples.facts(laid=True), agent_set=1)
    assert read(replace(samples.founder(), formed=True, applied=NEW.keys, facts=facts)) == 1


def test_newcomer_takes_the_members_agents():
    members = tuple(map(WireMember.of, samples.decision().members))
    said = {"phase": Phase.FORMED, "uuid": samples.decision().uuid, "members": members}
    newcomer = replace(samples.founder(), settings=NEW)
    after = applied_spec.follow(samples.heard(newcomer, 2, spec_keys=OLD.keys, **said))
    assert after.settings.keys == OLD.keys
    assert after.facts_stale  # it needs other agents


def test_founders_with_different_agents_hold_no_election():
    state = replace(samples.founder(), settings=NEW)
    state = samples.heard(samples.heard(state, 2, spec_keys=NEW.keys), 3, spec_keys=OLD.keys)
    [problem] = readiness.disagreement(state)
    assert (problem.code, problem.params["node"]) == (
        FOUNDER_AGENTS_DIFFER.code,
        samples.NAMES[2],
    )

"""The conductor adds a quorum device only once pcs on every member knows the others."""

from dataclasses import replace

from tests.unit.musterd.operations.members import conductor, done, says

from muster_common.messages.cluster.quorum import PCS_AWAITED
from muster_common.model.steps import Verb
from muster_spec.spec.sections.cluster_tables import Quorum, QuorumDevice
from muster_spec.spec.sections.resources import Resource
from musterd.lifecycle import next_step
from samples import codes, wanting


def test_a_device_waits_until_pcs_knows_every_member() -> None:
    state = conductor()
    state = wanting(state, resource=(Resource("new", "systemd:nginx"),))
    assert state.facts is not None
    state = replace(state, facts=replace(state.facts, built=True))
    late = says(state, 2, facts=replace(done(2), trusted=False))
    assert next_step.of(late).step is not None
    device = Quorum(device=QuorumDevice("10.9.0.5"))
    waiting = next_step.of(wanting(late, quorum=device))
    assert codes(waiting.waiting_for) == (PCS_AWAITED.code,)
    step = next_step.of(wanting(says(state, 2), quorum=device)).step
    assert step is not None
    assert step.verb is Verb.CONFIGURE

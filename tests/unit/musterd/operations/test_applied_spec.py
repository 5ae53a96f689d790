"""The applied spec: the conductor announces it, and every member records it."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.unit.musterd.actions.test_plan_apply import formed, written
from tests.unit.musterd.engine.test_durable_record import Disk, member, restarted
from tests.unit.musterd.lifecycle.registers import CLUSTER, A, B, C, D, cluster

from muster_common.model.cluster import Phase
from muster_fuzz.daemon import hello_of
from muster_spec.protocol.members import Member
from muster_spec.spec import agent_sets
from muster_spec.spec.digest import differing
from muster_spec.spec.loader import Settings
from musterd.operations import applied_spec
from musterd.state.node_state import (
    RECENT,
    FencingProof,
    NodeState,
    ReceivedHello,
)
from samples import facts

SLOWER = "[corosync]\ntoken_ms = 20000"
OTHER_DC = replace(cluster(A, B, C), dc=B.name)


@pytest.fixture
def before(tmp_path: Path) -> Settings:
    return written(tmp_path)


@pytest.fixture
def after(tmp_path: Path, before: Settings) -> Settings:
    del before  # it is read first: both stand in one file
    return written(tmp_path, SLOWER)


def hears(
    state: NodeState, who: Member, spec: Settings, *, at: float = 0.0, **said: Any
) -> NodeState:
    """A member of the cluster says which spec it has read, and whatever else is given."""
    known = {
        "instance_id": who.instance_id,
        "phase": Phase.FORMED,
        "uuid": CLUSTER.uuid,
        "spec_digest": spec.digest,
        "spec_keys": dict(spec.keys),
        "spec_sources": spec.sources,
        **said,
    }
    received = ReceivedHello(replace(hello_of("i-00000000000000001"), **known), at)
    return replace(state, hellos={**state.hellos, who.instance_id: received})


def follower(settings: Settings) -> NodeState:
    """A member that is not Pacemaker's DC and has read its spec."""
    return replace(formed(settings), cluster=OTHER_DC, spec_stale=False)


def test_member_learns_the_applied_spec_from_the_conductor_and_reloads_its_own(
    before: Settings, after: Settings
) -> None:
    state = applied_spec.follow(hears(follower(before), B, after, conductor=True))
    assert state.applied == after.keys
    assert state.spec_stale
    # The conductor was started again and has read what is not applied yet.
    state = applied_spec.follow(hears(state, B, after, applied=dict(before.keys), conductor=True))
    assert state.applied == before.keys


def test_the_conductor_believes_no_other_member(before: Settings, after: Settings) -> None:
    state = applied_spec.follow(hears(formed(before), B, after, conductor=True))
    assert state.applied == before.keys


def test_a_member_that_only_claims_to_conduct_is_not_believed(
    before: Settings, after: Settings
) -> None:
    state = hears(follower(before), B, before, conductor=True)
    state = hears(state, C, after, conductor=True, name=B.name, at=1.0)
    assert applied_spec.follow(state).applied == before.keys
    state = replace(state, cluster=replace(OTHER_DC, dc=C.name))
    assert applied_spec.follow(state).applied == after.keys, "Pacemaker says that it conducts now"


def test_hello_of_another_cluster_is_ignored(before: Settings, after: Settings) -> None:
    state = hears(follower(before), B, after, conductor=True, uuid="cd" * 16)
    assert applied_spec.follow(state).applied == before.keys


def test_new_conductor_reloads_its_spec(before: Settings) -> None:
    state = applied_spec.follow(follower(before))
    assert not state.spec_stale
    state = applied_spec.follow(replace(state, cluster=cluster(A, B, C)))
    assert state.spec_stale
    assert not applied_spec.follow(replace(state, spec_stale=False)).spec_stale


def test_the_conductor_sees_that_the_cluster_follows_a_spec_that_needs_no_command(
    tmp_path: Path, before: Settings
) -> None:
    state = formed(before)
    manual = written(tmp_path, '[replace]\nmode = "manual"')
    state = applied_spec.compared(state, manual, ())
    assert state.applied == manual.keys


def test_key_that_causes_a_difference_stays_pending(tmp_path: Path, before: Settings) -> None:
    state = formed(before)
    both = written(tmp_path, f'[replace]\nmode = "manual"\n{SLOWER}')
    state = applied_spec.compared(state, both, ("corosync.token_ms",))
    assert state.applied.get("replace.mode") == both.keys["replace.mode"]
    assert state.applied.get("corosync.token_ms") == before.keys.get("corosync.token_ms")


def test_followers_comparison_does_not_change_the_applied_spec(
    before: Settings, after: Settings
) -> None:
    state = follower(before)
    state = applied_spec.compared(state, after, ())
    assert state.applied == before.keys


def test_conductor_doubts_its_spec_while_a_joining_node_has_another(
    before: Settings, after: Settings
) -> None:
    state = formed(before)
    assert not applied_spec.may_be_outdated(hears(state, D, after))
    state = hears(state, D, after, phase=Phase.JOINING)
    assert applied_spec.may_be_outdated(state)
    assert not applied_spec.may_be_outdated(state.at(RECENT + 2.0))
    assert not applied_spec.may_be_outdated(replace(state, settings=after))


@pytest.mark.parametrize(
    ("change", "proven"),
    [("[fencing.options]\npower_timeout = 99", False), (SLOWER, True)],
    ids=["another device", "something else"],
)
def test_of_another_fencing_device_nothing_is_proven(
    tmp_path: Path, before: Settings, change: str, proven: bool
) -> None:
    """Who was asked by the old one must be asked again, from every member."""
    proofs = {B.instance_id: FencingProof(rehearsed_at=1.0)}
    state = replace(follower(before), proofs=proofs)
    state = applied_spec.follow(hears(state, B, written(tmp_path, change), conductor=True))
    assert state.applied != before.keys
    assert state.proofs == (proofs if proven else {})


def test_applied_spec_survives_a_restart(before: Settings) -> None:
    disk = Disk()
    assert restarted(disk)[0].keep(replace(member(), applied=before.keys))
    assert restarted(disk)[1].applied == before.keys


PROOFS = {B.instance_id: FencingProof(rehearsed_at=1.0)}
OWN_FENCE = '[fencing]\nagent = "fence_muster"'
OTHER_FENCE = '[fencing]\nagent = "fence_aws"'


def with_mark(state: NodeState, mark: int) -> NodeState:
    """Return the state after a survey has found this mark in the CIB."""
    return applied_spec.follow(replace(state, facts=replace(facts(laid=True), agent_set=mark)))


def proven(settings: Settings, mark: int) -> NodeState:
    return with_mark(replace(formed(settings.for_cluster(mark)), proofs=PROOFS), mark)


def unapplied(state: NodeState) -> tuple[str, ...]:
    return differing(state.applied, state.settings.keys)


@pytest.mark.parametrize(
    ("text", "old", "new"),
    [
        *(("", old, new) for old, new in ((2, 6), (3, 6), (5, 6), (6, 4), (6, 2))),
        *((OWN_FENCE, old, new) for old, new in ((1, 6), (6, 1))),
        *((OTHER_FENCE, old, new) for old, new in ((3, 6), (6, 3), (6, 1))),
    ],
)
def test_mark_of_a_migration_or_a_backup_leaves_nothing_to_apply_or_prove(
    tmp_path: Path, text: str, old: int, new: int
) -> None:
    state = with_mark(proven(written(tmp_path, text), old), new)
    assert state.settings.spec.agent_set == new
    assert (unapplied(state), state.proofs) == ((), PROOFS)


def test_new_mark_does_not_count_another_edit_as_applied(before: Settings, after: Settings) -> None:
    state = replace(proven(before, 4), settings=after.for_cluster(4))
    assert unapplied(with_mark(state, 6)) == ("corosync.token_ms",)


def test_member_keeps_its_proofs_when_the_conductor_announces_a_new_mark(before: Settings) -> None:
    state = replace(follower(before.for_cluster(4)), proofs=PROOFS)
    state = applied_spec.follow(hears(state, B, before, conductor=True))
    assert (state.applied, state.proofs) == (before.keys, PROOFS)


@pytest.mark.parametrize(("old", "new"), [(1, 6), (6, 1)])
def test_mark_with_another_fence_agent_drops_the_proofs(
    before: Settings, old: int, new: int
) -> None:
    state = with_mark(proven(before, old), new)
    assert (unapplied(state), state.proofs) == ((), {})


@pytest.mark.parametrize(
    ("mark", "left"), [(1, (agent_sets.KEY,)), (2, (agent_sets.KEY,)), (4, ())]
)
def test_named_number_stays_unapplied_if_it_changes_agents(
    tmp_path: Path, before: Settings, mark: int, left: tuple[str, ...]
) -> None:
    named = written(tmp_path, "edition = 6")
    state = applied_spec.follow(replace(proven(before, mark), settings=named))
    assert (unapplied(state), state.proofs) == (left, PROOFS)
    state = applied_spec.compared(state, named, unfollowed=())
    assert (unapplied(state), state.proofs) == ((), {} if mark == 1 else PROOFS)

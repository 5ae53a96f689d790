"""Round trip: a spec builds a cluster, and is read back from that cluster."""

from dataclasses import replace

from hypothesis import assume, example, given, settings
from hypothesis import strategies as st

from generated_specs import (
    BY_HAND,
    SUBNET,
    canonical,
    compared,
    exported_from,
    made,
    problems,
    specs,
)
from muster_common.model.config_diff import Place
from muster_spec.plan import read
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import of_tables
from muster_spec.spec.schema import Spec
from muster_spec.tables.constraints import relations
from played_pcs import configure


def with_own_agents(spec: Spec) -> Spec:
    """Return a spec with the agents that the loader gives it, and without their number."""
    return replace(agent_sets.resolved(spec, set(), agent_sets.MUSTER), cluster=spec.cluster)


def with_fence_aws(**options):
    fencing = {"agent": "fence_aws", "options": options}
    return of_tables({"cluster": {"name": "web", "size": 2}, "fencing": fencing})


def without_default_options(spec):
    """Drop the fencing options that repeat a default: the CIB does not show that they were set."""

    def without(*names):
        options = {k: v for k, v in spec.fencing.options.items() if k not in names}
        return replace(spec, fencing=replace(spec.fencing, options=options))

    built = read.values(made(spec))
    return without(*(k for k in spec.fencing.options if read.values(made(without(k))) == built))


@settings(max_examples=150, deadline=None)
@given(specs() | specs().map(with_own_agents))
@example(with_fence_aws(power_timeout=80))
@example(with_fence_aws(power_timeout=120))
def test_export_returns_the_spec_that_built_the_cluster(spec: Spec) -> None:
    assume(not problems(spec, SUBNET))
    root = made(spec)
    found = exported_from(root, spec)
    # An export spells out the timeouts that follow from the `power_timeout` of fence_muster.
    is_own = spec.fencing.agent == agent_sets.FENCE_AGENT
    short = without_default_options(found) if is_own else found
    assert canonical(short) == canonical(relations.shortened(without_default_options(spec)))
    assert compared(found, root, made(found)).differences == ()


@settings(max_examples=100, deadline=None)
@given(specs(), st.sampled_from(BY_HAND))
def test_manual_change_survives_another_apply(spec: Spec, by_hand: str) -> None:
    assume(not problems(spec, SUBNET))
    root = made(spec)
    configure(root, by_hand.split())
    after = replace(spec, resource_op_defaults={"timeout": "99s"})
    planned = compared(after, root, made(after), "resource-op-defaults.timeout")
    for command in planned.commands:
        configure(root, command.argv)
    left = compared(after, root, made(after))
    assert left.commands == ()
    assert [each.drift for each in left.differences] == [True]
    wanted = read.values(made(after))
    assert read.values(root).items() - wanted.items()
    assert Place("operation default", name="timeout") in read.values(root)

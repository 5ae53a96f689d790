"""`compare`: diffs the running cluster against the root-owned spec. Read-only."""

from contextlib import suppress
from dataclasses import replace
from itertools import chain
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.messages.migration import MIGRATION_FIRST
from muster_common.model.config_diff import Comparison, Scope, Values
from muster_common.pacemaker.attributes import MARK
from muster_helper.bootstrap import node_attributes
from muster_helper.bootstrap.build_cib import built, facts_for, made_of, wanted
from muster_helper.checks import data, founding_keys, members, requirements, services
from muster_helper.checks.guards import refuse, unless_of_cluster, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_swap, cib, stonith_device
from muster_helper.maintenance import fresh_starts, grow_disks, pcs_dialect, prediction
from muster_helper.migration import expiry
from muster_helper.migration.configuration import is_outdated, migrated
from muster_helper.system import spec_history
from muster_helper.system.node import Host
from muster_spec.plan import build, diff, read
from muster_spec.protocol.helper_protocol import CompareParams
from muster_spec.spec import agent_sets, loader
from muster_spec.spec.schema import Spec


def compare(host: Host, params: CompareParams) -> Comparison:
    """Build the spec offline, and compare the cluster with the result."""
    found = Snapshot(host, params.configure.identity)
    plan, swapped = compared(found, params)
    if not plan.commands:
        return plan
    effects, unknown = prediction.effects(found, swapped, plan.commands)
    return replace(plan, effects=effects, effects_unknown=unknown)


def compared(found: Snapshot, params: CompareParams) -> tuple[Comparison, Element]:
    """Return the comparison for this snapshot, and its CIB after the plan has replaced agents."""
    host, inputs = found.host, params.configure
    unless_of_cluster(found, inputs.identity)
    unless_running(found)
    given = wanted(host, inputs)
    members.known(found, given, inputs.identity)
    _unless_migration_first(found.cib, given, params)
    _refuse_hidden_values(given, params)
    if {"resource", "address"}.intersection(params.changed):
        for problem in chain(
            services.introduced(host, given, found.cib),
            data.moved(given, found.cib),
            data.unattached(host, given, found.cib),
            requirements.for_data(host, given),
        ):
            refuse(problem)
    remotes = stonith_device.remote_targets(found.cib, given)
    spec, facts = facts_for(host, inputs, given, found.cib)
    settings = host.settings(inputs.tags)
    named = settings.origins.keys()
    facts = replace(facts, remotes=remotes, named=named)
    commands = build.commands(spec, facts, Scope.RUNNING)
    in_cib = [each for each in commands if each.scope is Scope.CIB]
    _, file = built(host, inputs, in_cib, resumes=True)
    host.reach("compare:middle")
    whole = cib.parse(file.read_text(encoding="utf-8"))
    for problem in data.mounted_twice(whole, found.cib) if params.changed else ():
        refuse(problem)
    swap = agent_swap.planned(found.cib, whole, spec, params.changed)
    facts = replace(facts, placements=node_attributes.placements(host, facts.members))
    ours, theirs = read.observed(spec, facts, found.cib, found.conf)

    def values_of(other: Spec) -> Values:
        other, its_facts = facts_for(host, inputs, other, found.cib)
        its_commands = build.commands(other, replace(its_facts, remotes=remotes))
        made = made_of(host, cib.seed(host), its_commands, resumes=True)
        outside, _ = read.observed(other, facts, found.cib, found.conf)
        return {**outside, **read.values(cib.parse(made.decode()))}

    change = diff.Change(params.changed)
    if host.proposed_spec is None:  # previews would displace the applied version
        spec_history.remember(host, settings)
    former, known = spec_history.former(host, given, dict(params.applied))
    for problem in chain(
        founding_keys.find_in_corosync(spec, params.changed, found.conf),
        founding_keys.find_in_cib(given, former, params.changed, facts, found.cib),
        founding_keys.find_in_disks(given, former),
    ):
        refuse(problem)
    is_known = grow_disks.KEY in known or grow_disks.KEY not in params.changed
    volumes = grow_disks.plan(host, spec, facts, former if is_known else None, params.changed)
    if known:
        with suppress(HelperError):  # it may need an agent or an Elastic IP that is gone
            change = replace(change, former=values_of(former), known=known)
    # What the migration is going to change is neither drift nor part of a plan.
    live = {**theirs, **read.values(migrated(swap.after, spec))}
    wanted_values = {**ours, **read.values(whole)}
    rest = diff.compare(spec, wanted_values, live, commands, change, found.cib)
    of_data = fresh_starts.Review()
    if fresh_starts.KEYS.intersection(params.changed):
        of_data = fresh_starts.review(found, spec, whole, rest.differences)
    of_cib = pcs_dialect.respell(host, (*of_data.commands, *swap.commands, *rest.commands))
    everything = (*volumes.commands, *of_cib)
    of_volumes = {grow_disks.KEY}.intersection(params.changed if volumes.commands else ())
    unfollowed = tuple(sorted({*swap.keys, *rest.unfollowed, *of_data.keys, *of_volumes}))
    differences = (*swap.differences, *rest.differences, *of_data.differences, *volumes.differences)
    plan = Comparison(diff.digest(everything), everything, differences, unfollowed)
    return plan, of_data.add_input(swap.after)


def _refuse_hidden_values(spec: Spec, params: CompareParams) -> None:
    """Refuse a changed key that has the placeholder of a hidden value."""
    changed = tuple(f"{key}." for key in params.changed)
    for problem in loader.find_hidden(spec) if changed else ():
        if f"{problem.params['key']}.".startswith(changed):
            refuse(problem)


def _unless_migration_first(live: Element, spec: Spec, params: CompareParams) -> None:
    """Refuse a change that is unsafe without the migration, or would make it skip a step."""
    if params.changed and expiry.is_in_the_way(live, spec):
        refuse(MIGRATION_FIRST())
    is_open = is_outdated(live) and params.changed and MARK not in spec.resource_defaults
    if is_open and agent_sets.of_cib(migrated(live, spec)) != agent_sets.mark(spec):
        refuse(MIGRATION_FIRST())

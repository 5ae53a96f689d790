"""`[property]`: Pacemaker's cluster options, together with those that muster sets by default.

pcs rejects an unknown property or an invalid value only while it builds the CIB, after the founders
are elected. So they are validated here first.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.messages.message import Problem
from muster_common.messages.tables import properties as messages
from muster_common.model.config_diff import Owner, PcsCommand, Place, Values
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.runtime import OF_PACEMAKER
from muster_common.pacemaker.values import FALSE, is_false, is_true
from muster_common.redaction import is_secret
from muster_spec.cib.pcs import assignments, pattern_of, scalar
from muster_spec.cib.states import STATES
from muster_spec.cib.tracked import Fragment, read_pairs
from muster_spec.spec.property_names import FORMER_NAMES, NEW_NAMES, former_name, former_value
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.stonith import CLUSTER_OPTIONS, UNSETTABLE
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import Table

_NUMBER = "a whole number"
_SCORE = "a whole number, INFINITY or -INFINITY"
_TIME = "a time, such as 30s, 5min or 2h"
_PERCENTAGE = "a percentage, such as 80%"
_BOOLEAN = "true or false"
_PATTERNS = {  # as pcs 0.11 and 0.12 check them
    _NUMBER: r"-?\d+",
    _SCORE: r"[+-]?(\d+|INFINITY)",
    _TIME: r"\d+\s*(s|sec|m|min|h|hr)?",
    _PERCENTAGE: r"\d+%",
    _BOOLEAN: r"true|on|yes|y|1|false|off|no|n|0",
}
_CHOICES = {
    "no-quorum-policy": ("stop", "freeze", "ignore", "demote", "fence", "suicide"),
    "node-health-strategy": ("none", "migrate-on-red", "only-green", "progressive", "custom"),
    "placement-strategy": ("default", "utilization", "minimal", "balanced"),
}
# The cluster options of Pacemaker 2.1 and 3.0: pacemaker-controld(7), pacemaker-schedulerd(7).
_KINDS = {
    _NUMBER: "cluster-ipc-limit node-action-limit pe-error-series-max pe-input-series-max"
    " pe-warn-series-max",
    _SCORE: "batch-limit migration-limit node-health-base node-health-green node-health-red"
    " node-health-yellow",
    _TIME: "cluster-delay cluster-recheck-interval dc-deadtime election-timeout"
    " join-finalization-timeout join-integration-timeout node-pending-timeout shutdown-escalation"
    " shutdown-lock-limit transition-delay",
    _PERCENTAGE: "load-threshold",
    _BOOLEAN: "enable-acl enable-startup-probes fence-remote-without-quorum shutdown-lock"
    " start-failure-is-fatal stop-orphan-actions stop-orphan-resources symmetric-cluster",
}
_KIND = {name: kind for kind, names in _KINDS.items() for name in names.split()}
FENCING_SWITCHES = ("stonith-enabled", "fencing-enabled")  # Pacemaker 3 has both names
_SHORT_DELAY = re.compile(r"transition-delay=\d+ms")  # pcs does not know this unit
_OPT_IN = "symmetric-cluster"
_OWNER = Owner("property")
_STARTUP_FENCING = Place("property", name="startup-fencing")


class Properties(Table):
    """All cluster options, including those that `[fencing.options]` sets."""

    keys = ("property",)
    kinds = ("property",)
    has_defaults = True
    export_turn = 1  # its defaults and its validation depend on resources and constraints

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        for name, value in spec.property.items():
            yield from at(f"property.{name}", *_validate(spec, name, scalar(value)))
        if is_false(scalar(spec.property.get(_OPT_IN, ""))) and (nowhere := _nowhere(spec)):
            problem = messages.PROPERTY_NOT_SETTABLE(
                name=f"{_OPT_IN} to false",
                why=f"then these could run on no node: {', '.join(nowhere)}",
                fix='add a [[constraint]] with type = "location" for each of them (resource ='
                f' "regexp%^fence-" matches the fence devices), or remove {_OPT_IN}',
            )
            yield from at(f"property.{_OPT_IN}", problem)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        settings = stonith.cluster_options(spec, len(facts.members))
        written = (replace(each, value=former_value(each.name, each.value)) for each in settings)
        by_word = dict(zip(stonith.words(written), settings, strict=True))
        for argv in _set(by_word):
            why = stonith.reasons(by_word[word] for word in argv if word in by_word)
            yield PcsCommand(argv, why, _OWNER)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        given = cib_reader.properties(cib)
        found = {name: value for name, value in given.items() if name not in FORMER_NAMES}
        found |= {former: given[new] for new, former in FORMER_NAMES.items() if new in given}
        if switches := [given[name].lower() for name in FENCING_SWITCHES if name in given]:
            # Which name counts depends on Pacemaker's release, so either one turns it off.
            found["stonith-enabled"] = "true" if FALSE.isdisjoint(switches) else "false"
        for name, value in found.items():
            yield Place("property", name=name), former_value(name, value)

    def observe(
        self, spec: Spec, facts: Facts, cib: Element, conf: Section
    ) -> tuple[Values, Values]:
        """The seed CIB sets stonith-enabled; without it Pacemaker assumes the same value."""
        return {}, {Place("property", name="stonith-enabled"): "true"}

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        ours, theirs = wanted.get(_OWNER, {}), live.get(_OWNER, {})
        kept = {p: value for p, value in theirs.items() if p in ours or p.name not in OF_PACEMAKER}
        if is_true(kept.get(_STARTUP_FENCING, "")):  # Pacemaker's default, and not exported
            del kept[_STARTUP_FENCING]
        return wanted, {**live, _OWNER: kept}

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        cause = "resource" if place.name == "transition-delay" else "fencing.agent"
        return (cause, f"fencing.options.{place.name}", f"property.{place.name}")

    def section(self, place: Place, sides: Sides) -> str:
        if is_secret(place.name) or place.name in {*UNSETTABLE, *STATES}:
            return ""
        return "[fencing.options]" if place.name in CLUSTER_OPTIONS else "[property]"

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        wanted, live = sides.of(owner)[0], cib_reader.properties(sides.cib)
        renamed = {place for place in places if NEW_NAMES.get(place.name) in live}
        # pcs refuses to remove an option that is not set.
        absent = {place for place in renamed if place not in wanted and place.name not in live}
        overriding = (f"{NEW_NAMES[place.name]}=" for place in sorted(renamed))
        words = (*assignments({*places} - absent, wanted), *overriding)
        yield from (PcsCommand(argv, "", owner) for argv in _set(words))

    def export(self, source: Source) -> Fragment:
        live = read_pairs(source.section("crm_config"), "cluster_property_set")
        for name in (*FENCING_SWITCHES, "startup-fencing"):  # muster keeps them on
            if name in live and is_true(scalar(live[name].value)):
                source.implied.imply(live.pop(name))
        for new, former in FORMER_NAMES.items():
            if new in live:
                source.implied.imply(*([live[former]] if former in live else ()))
                live[former] = live.pop(new)
        usual = stonith.cluster_options(source.spec, source.spec.cluster.size)
        found = stonith.overrides(live, usual, source.implied)
        return {
            "fencing": {"options": {k: v for k, v in found.items() if k in CLUSTER_OPTIONS}},
            "property": {k: v for k, v in found.items() if k not in CLUSTER_OPTIONS},
        }


def _set(words: Collection[str]) -> Iterator[tuple[str, ...]]:
    """Yield the arguments of pcs, which still validates each value that it can."""
    if usual := [word for word in words if not _SHORT_DELAY.fullmatch(word)]:
        yield ("property", "set", *usual)
    for word in filter(_SHORT_DELAY.fullmatch, words):
        yield ("property", "set", word, "--force")


def _nowhere(spec: Spec) -> tuple[str, ...]:
    """Return the resources that no location constraint allows to run in an opt-in cluster."""
    allowed = [
        each.resource
        for each in spec.constraint
        if isinstance(each, Location) and not scalar(each.score).startswith("-")
    ]
    patterns = [pattern for each in allowed if (pattern := pattern_of(each)) is not None]

    def may_run(name: str) -> bool:
        return name in allowed or any(each.search(name) for each in patterns)

    wanted = (*resource_ids.wanted_ids(spec), *(device.id for device in spec.stonith))
    together = resource_ids.members_of(spec).items()
    around = {name: {group, *held} for group, held in together for name in held}
    return tuple(n for n in wanted if not any(map(may_run, {n, *around.get(n, ())})))


def _validate(spec: Spec, name: str, value: str) -> Iterator[Problem]:
    if (unsettable := _unsettable(name)) is not None:
        yield unsettable
        return
    if name not in {*_KIND, *_CHOICES}:
        yield messages.PROPERTY_UNKNOWN(name=repr(name))
        return
    if value == "":  # removes muster's default
        return
    choices = _CHOICES.get(name, ())
    if name == "no-quorum-policy" and any(resource.mounts_gfs2 for resource in spec.resource):
        choices = ("freeze",)  # without quorum nothing on GFS2 can be stopped
    allowed = _KIND.get(name) or " or ".join(choices)
    fits = value in choices if choices else re.fullmatch(_PATTERNS[allowed], value)
    if not fits and not _SHORT_DELAY.fullmatch(f"{name}={value}"):
        yield messages.PROPERTY_VALUE_INVALID(name=name, value=repr(value), allowed=allowed)


def _unsettable(name: str) -> Problem | None:
    """Return why `[property]` cannot set a cluster option, or None if it can."""
    fix, former = f"remove {name} from [property]", former_name(name)
    if former in CLUSTER_OPTIONS:
        why, fix = "it is a fencing option", f"move {name} to [fencing.options]"
    elif name in OF_PACEMAKER:
        why = "Pacemaker sets it"
    elif former in {"stonith-enabled", "startup-fencing"}:
        why = "without fencing two nodes can write to one disk, so muster keeps it enabled"
    elif former == "stonith-watchdog-timeout":
        why = "it is for SBD, and EC2 has no watchdog"
    elif name in UNSETTABLE:
        why = "it is a temporary state, in which no cluster can form"
        fix = f"remove it, and run `sudo pcs property set {name}=true` once the cluster has formed"
    else:
        return None
    return messages.PROPERTY_NOT_SETTABLE(name=name, why=why, fix=fix)

"""`[resource-defaults]` and `[resource-op-defaults]`: defaults that apply without a rule."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.messages.cloud.fallback import SWITCH_NOT_SETTABLE
from muster_common.messages.instance_role import USERS_NOT_SETTABLE
from muster_common.messages.message import Problem
from muster_common.messages.tables.defaults import DEFAULT_NOT_SETTABLE
from muster_common.model.config_diff import Owner, PcsCommand, Place
from muster_common.model.instance_role import NOBODY, parse_users
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import FALLBACK, MARK, MIGRATION, ROLE_USERS
from muster_common.pacemaker.cib_reader import DEFAULT, DEFAULTS, OPERATION_DEFAULT
from muster_common.redaction import is_secret
from muster_spec.cib.pcs import assignments
from muster_spec.cib.states import STATES
from muster_spec.cib.tracked import Fragment, read_pairs
from muster_spec.spec import agent_sets
from muster_spec.spec.schema import ROLE_USERS_KEY, Spec
from muster_spec.spec.sections.fencing import FALLBACK_KEY
from muster_spec.tables.checks import at, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from muster_spec.tables.fencing.stonith import Setting
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import Table

_ROLE_USERS = Place(DEFAULT, name=ROLE_USERS)


class _Defaults(Table):
    """One unconditional set of defaults."""

    has_defaults = True
    tag = ""  # of its section in the CIB

    def _settings(self, spec: Spec, size: int) -> tuple[Setting, ...]:
        raise NotImplementedError

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        if settings := self._settings(spec, len(facts.members)):
            argv = (*DEFAULTS[self.kinds[0]], "update", *stonith.words(settings))
            yield PcsCommand(argv, stonith.reasons(settings), Owner(self.kinds[0]))

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for name, value in cib_reader.defaults(cib, self.kinds[0]).items():
            yield Place(self.kinds[0], name=name), value

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        return ("fencing.agent", f"fencing.options.{place.name}", f"{self.keys[0]}.{place.name}")

    def section(self, place: Place, sides: Sides) -> str:
        has_key = not is_secret(place.name) and place.name not in {*STATES, FALLBACK, ROLE_USERS}
        return f"[{self.keys[0]}]" if has_key else ""

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        command = cib_reader.changing_defaults(sides.cib, owner.kind)
        yield PcsCommand((*command, *assignments(places, sides.of(owner)[0])), "", owner)

    def export(self, source: Source) -> Fragment:
        live = read_pairs(source.section(self.tag), "meta_attributes")
        usual = self._settings(source.spec, source.spec.cluster.size)
        found = stonith.overrides(live, usual, source.implied)
        # These describe the cluster, and a spec that named them would freeze them.
        source.implied.imply(*(live[name] for name in (MARK, MIGRATION) if name in live))
        return {self.keys[0]: {k: v for k, v in found.items() if k not in {MARK, MIGRATION}}}


class ResourceDefaults(_Defaults):
    """The default meta attributes of all resources."""

    keys = ("resource-defaults", "instance-role")
    kinds = (DEFAULT,)
    tag = "rsc_defaults"

    def _settings(self, spec: Spec, size: int) -> tuple[Setting, ...]:
        return stonith.resource_defaults(spec, size)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        yield from validate_options("[resource-defaults]", self.keys[0], spec.resource_defaults)
        for name in spec.resource_defaults:
            if name in STATES:  # with these, no resource would start or be monitored
                yield from at(f"{self.keys[0]}.{name}", DEFAULT_NOT_SETTABLE(name=name))
            elif name == FALLBACK:  # that would bypass the fallback's refusals
                yield from at(f"{self.keys[0]}.{name}", SWITCH_NOT_SETTABLE(name=name))
            elif name == ROLE_USERS:
                yield from at(f"{self.keys[0]}.{name}", USERS_NOT_SETTABLE(name=name))

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """Without the role's users in the spec, a guarded cluster stays so, and an open one too."""
        owner = Owner(DEFAULT)
        if _ROLE_USERS not in live.get(owner, {}):
            return wanted, live
        return {**wanted, owner: {_ROLE_USERS: NOBODY, **wanted.get(owner, {})}}, live

    def export(self, source: Source) -> Fragment:
        found = super().export(source)
        if (read := found[self.keys[0]].pop(ROLE_USERS, None)) is None:
            return found
        if users := parse_users(str(read.value)):
            return {**found, "instance-role": {"users": replace(read, value=users)}}
        source.implied.imply(read)  # as in every new cluster
        return found

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        if place.name == FALLBACK:
            return (FALLBACK_KEY,)
        if place.name == ROLE_USERS:
            return (ROLE_USERS_KEY,)
        if place.name == MARK:  # the inputs of `agent_sets.mark`
            return (
                agent_sets.KEY,
                "resource",
                "address",
                "fencing.agent",
                f"{self.keys[0]}.{MARK}",
            )
        return super().sources(place, sides)


class OperationDefaults(_Defaults):
    """The default options of all operations."""

    keys = ("resource-op-defaults",)
    kinds = (OPERATION_DEFAULT,)
    tag = "op_defaults"

    def _settings(self, spec: Spec, size: int) -> tuple[Setting, ...]:
        return stonith.operation_defaults(spec)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_options("[resource-op-defaults]", self.keys[0], spec.resource_op_defaults)

"""`[[group]]`, and the `clone` key of resources and groups."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables import resources as messages
from muster_common.messages.tables.drift import DRIFT_CLONE_RENAMED, DRIFT_CLONED
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Stage
from muster_common.redaction import is_secret
from muster_spec.cib import resources
from muster_spec.cib.pcs import assignments, pairs
from muster_spec.cib.tracked import Fragment, Reading, nonempty
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Group, Resource
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.resource_ids import clone_id
from muster_spec.tables.resources.base import exported_clone, exported_meta, validate_clone
from muster_spec.tables.sides import Configuration, Sides
from muster_spec.tables.table import Table


class Groups(Table):
    """Groups and clones. pcs creates a group with its first member."""

    keys = ("group",)
    kinds = ("resource",)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        groups = {each.group: f"address.{i}.group" for i, each in enumerate(spec.address)}
        groups |= {r.group: f"resource.{i}.group" for i, r in enumerate(spec.resource) if r.group}
        yield from ((key, name) for name, key in groups.items())
        entries: dict[str, Sequence[Resource | Group]] = {
            "resource": spec.resource,
            "group": spec.group,
        }
        for key, listed in entries.items():
            for index, each in enumerate(listed):
                if each.clone is not False:
                    yield f"{key}.{index}.clone", clone_id(each)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        addresses: dict[str, object] = {name.group: name.name for name in spec.dns_names}
        addresses |= {each.group: each.label for each in spec.balancers}
        addresses |= {address.group: address.private_ip for address in spec.floating_ips}
        used, counts = resource_ids.groups(spec), Counter(group.id for group in spec.group)

        def check(group: Group) -> Iterator[Problem]:
            where, count = f"[[group]] {group.id}", counts.pop(group.id, 0)
            if count > 1:
                yield from at("id", messages.GROUP_TWICE(group=group.id, count=count))
            if count and group.id not in used:
                yield from at("id", messages.GROUP_EMPTY(group=group.id))
            yield from validate_options(f"{where} meta", "meta", group.meta)
            if group.clone is not False and group.id in addresses:
                address = addresses[group.id]
                problem = messages.GROUP_WITH_ADDRESS_CLONED(group=group.id, address=address)
                yield from at("clone", problem)
            yield from validate_clone(where, group)

        return validate_each("group", spec.group, check)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for group in spec.group:
            if group.meta:
                yield _meta(group.id, pairs(group.meta), f"[[group]] {group.id}")
        for each in resource_ids.cloned_entries(spec):
            name, options = clone_id(each), each.clone if isinstance(each.clone, dict) else {}
            argv = ("resource", "clone", each.id, *((name,) if "id" in options else ()))
            why = f"{each.id} runs on every node, as the spec says"
            yield PcsCommand(argv, why, Owner("resource", name), Stage.CLONE, (each.id,))
            # Releases of pcs differ in how `clone` itself takes meta attributes.
            if meta := {key: value for key, value in options.items() if key != "id"}:
                yield _meta(name, pairs(meta), why)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for each, _ in resources.walk(cib):
            if each.tag == "clone":
                inside = "".join(member.get("id", "") for member in resources.members(each))
                yield Place("resource", each.get("id", ""), Part.CLONED), inside
            if each.tag == "group":
                names = " ".join(member.get("id", "") for member in resources.members(each))
                yield Place("resource", each.get("id", ""), Part.MEMBERS), names
            if each.tag in {"clone", "group"}:
                yield from resources.attributes(each)

    def align(
        self, wanted: Configuration, live: Configuration
    ) -> tuple[Configuration, Configuration]:
        """Compare the order of the members that both sides have; the others differ themselves."""
        ours, theirs = _values(wanted, Part.MEMBERS), _values(live, Part.MEMBERS)
        return _with_common_members(wanted, ours, theirs), _with_common_members(live, theirs, ours)

    def sources(self, place: Place, sides: Sides) -> Iterable[str]:
        if place.part == Part.MEMBERS:
            return ("address", "resource")
        return ("group", "resource")

    def section(self, place: Place, sides: Sides) -> str:
        if is_secret(place.name):
            return ""
        if place.part == Part.MEMBERS:
            return "the order of [[resource]]"
        inside = sides.value(Place(place.kind, place.owner, Part.CLONED))
        if not inside:
            return f"[[group]] {place.owner}"
        is_primitive = sides.form(Owner(place.kind, inside)) == Part.AGENT
        return f"[[{'resource' if is_primitive else 'group'}]] {inside} clone"

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        wanted, order = sides.of(owner)[0], Place(*owner, Part.MEMBERS)
        if order in places:
            yield from _ordering(owner, wanted[order].split(), "")
        if meta := [place for place in places if place != order]:
            yield _meta(owner.id, assignments(meta, wanted), "")

    def conflict(self, owner: Owner, sides: Sides, command: str) -> Problem | None:
        inside = sides.value(Place(*owner, Part.CLONED))
        if inside not in sides.derived(_cloned)[1]:
            return None
        return DRIFT_CLONE_RENAMED(clone=owner.id, resource=inside, command=command)

    def surplus(self, owner: Owner, sides: Sides) -> Problem | None:
        inside = sides.value(Place(*owner, Part.CLONED))
        known = Owner("resource", inside) in sides.wanted
        if inside in sides.derived(_cloned)[0] or not known:
            return None  # reported with the clone's other id, or with the resource
        return DRIFT_CLONED(resource=inside)

    def arrange(self, commands: Sequence[PcsCommand], sides: Sides) -> Sequence[PcsCommand]:
        if not commands:
            return commands
        unmade = _unmade(sides, {each.owner for each in commands})
        blocked = {"constraint": unmade | _still_cloned(sides)}
        possible = [
            each
            for each in commands
            if blocked.get(each.owner.kind, unmade).isdisjoint((each.owner.id, *each.refers))
        ]
        return _in_position(possible, sides)

    def export(self, source: Source) -> Fragment:
        found = []
        for each, clone in resources.top_level(source.root):
            reading = Reading()
            keys = nonempty(meta=exported_meta(each), clone=exported_clone(clone, each, reading))
            if each.tag == "group" and keys and (each, "") in source.marks:
                found.append(reading.of(each, {"id": each.get("id", ""), **keys}))
        return {"group": found}


def _meta(name: str, words: Iterable[str], why: str) -> PcsCommand:
    return PcsCommand(("resource", "meta", name, *words), why, Owner("resource", name), Stage.META)


def _values(side: Configuration, part: Part) -> dict[Owner, str]:
    """Return the value of each owner that has this part."""
    found = ((owner, values.get(Place(*owner, part))) for owner, values in side.items())
    return {owner: value for owner, value in found if value is not None}


def _ordering(group: Owner, names: Iterable[str], why: str) -> Iterator[PcsCommand]:
    for before, name in pairwise(names):
        argv = ("resource", "group", "add", group.id, name, "--after", before)
        yield PcsCommand(argv, why, group, Stage.ORDER)


def _with_common_members(
    side: Configuration, own: Mapping[Owner, str], other: Mapping[Owner, str]
) -> Configuration:
    found = dict(side)
    for owner, names in own.items():
        shared, place = {*other.get(owner, "").split()}, Place(*owner, Part.MEMBERS)
        values = {**side[owner], place: " ".join(n for n in names.split() if n in shared)}
        if not values[place]:
            del values[place]
        found[owner] = values
    return found


def _in_position(commands: Sequence[PcsCommand], sides: Sides) -> list[PcsCommand]:
    """Create each new member of a group at its position in the spec; pcs would append it."""
    by_owner: dict[Owner, list[PcsCommand]] = {}
    for each in commands:
        by_owner.setdefault(each.owner, []).append(each)
    live = _values(sides.live, Part.GROUP)
    members: dict[str, list[Owner]] = {}
    for owner, group in _values(sides.wanted, Part.GROUP).items():  # in the order of the CIB
        members.setdefault(group, []).append(owner)
    for group, owners in members.items():
        present = {each for each in owners if live.get(each) == group}
        # Commands run in the order of their owners' ids.
        for new in sorted(one for one in owners if one in by_owner and one not in sides.live):
            later = (one for one in owners[owners.index(new) :] if one in present)
            if successor := next(later, None):
                creating, *rest = by_owner[new]
                argv = (*creating.argv, "--before", successor.id)
                by_owner[new] = [replace(creating, argv=argv), *rest]
            present.add(new)
        # Moving the existing members would displace the new ones, so these are moved too.
        whole = Owner("resource", group)
        if moves := [each for each in by_owner.get(whole, ()) if each.stage is Stage.ORDER]:
            names = [each.id for each in owners if each in present]
            others = [each for each in by_owner[whole] if each.stage is not Stage.ORDER]
            by_owner[whole] = [*_ordering(whole, names, moves[0].why), *others]
    return [each for own in by_owner.values() for each in own]


def _cloned(sides: Sides) -> tuple[set[str], set[str]]:
    """Return the ids of the resources that the spec clones, and of those that the cluster does."""
    return {*_values(sides.wanted, Part.CLONED).values()}, {
        *_values(sides.live, Part.CLONED).values()
    }


def _unmade(sides: Sides, planned: Collection[Owner]) -> set[str]:
    """Return the groups and clones that cannot exist until an administrator deletes something.

    pcs cannot rename a clone or move a group's last member to another group, and a resource must
    leave its group before it is cloned. A group does not exist before its first member.
    """
    wanted, live = (_values(side, Part.GROUP) for side in (sides.wanted, sides.live))
    created = (group for one, group in wanted.items() if one not in sides.live and one in planned)
    missing = {*wanted.values()} - {*live.values(), *created}
    waiting = missing | {owner.id for owner in live if owner not in wanted}
    ours, theirs = (_values(side, Part.CLONED) for side in (sides.wanted, sides.live))
    cloned = sides.derived(_cloned)[1]
    return missing | {
        owner.id
        for owner, inside in ours.items()
        if inside in waiting or (theirs.get(owner) != inside and inside in cloned)
    }


def _still_cloned(sides: Sides) -> set[str]:
    """Return the resources that an administrator must unclone, with the members of such groups.

    pcs rejects a new constraint on them: "web is a clone resource, you should use the clone id".
    """
    wanted, live = sides.derived(_cloned)
    cloned = live - wanted
    groups = _values(sides.wanted, Part.GROUP) | _values(sides.live, Part.GROUP)
    return cloned | {owner.id for owner, group in groups.items() if group in cloned}

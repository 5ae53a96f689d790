"""Turns the exported groups of stores back into `data`."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from muster_common import nvme
from muster_common.data_directories import AGENT
from muster_common.errors import SettingsError
from muster_spec.cib.pcs import scalar
from muster_spec.spec import loader
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.resources import Data, Resource
from muster_spec.spec.sections.values import Options
from muster_spec.tables.constraints import relations
from muster_spec.tables.data import stores
from muster_spec.tables.data.validation import validate
from muster_spec.tables.facts import Facts

_EFS = re.compile(r"(fs-[0-9a-f]+)\.efs\.([a-z0-9-]+)\.")


def collapsed(spec: Spec) -> Spec:
    """Return the spec with `data`; unchanged if that would not reproduce every primitive."""
    groups = {each.group or "" for each in spec.resource if each.agent == AGENT}
    members = [each for each in spec.resource if each.group in groups]
    if not members:
        return spec
    wanted: dict[str, tuple[Data, ...]] = {}
    for user, data in _directories(members):
        wanted[user] = (*wanted.get(user, ()), data)
    others = (each for each in spec.resource if each.group not in groups)
    entries = tuple(_with_data(each, wanted.get(each.id, ()), members) for each in others)
    found, facts = _with_stores(replace(spec, resource=entries), members)
    try:  # the options may have been changed to anything
        loader.of_tables(loader.tables_of(found))
    except SettingsError:
        return spec
    built = {each.id: each for each in stores.primitives(found, facts)}
    if any(validate(found)) or _order(built.values(), [*built]) != _order(members, [*built]):
        return spec
    if not all(_is_alike(built[each.id], each) for each in members):
        return spec
    bare = {each: replace(each, id=None) for each in spec.constraint}
    own = {*groups, *built}
    written = (each for each in bare if own.isdisjoint(dict(relations.roles_of(each))))
    implied = {*relations.of_data(replace(found, constraint=tuple(written)))}
    if not implied <= {*bare.values()}:
        return spec
    return replace(found, constraint=tuple(each for each in bare if bare[each] not in implied))


def _option(primitive: Resource, name: str) -> str:
    return scalar(primitive.options.get(name, ""))


def _name(member: Resource) -> str:
    return (member.group or "").removesuffix(stores.GROUP_SUFFIX)


def _directories(members: list[Resource]) -> Iterator[tuple[str, Data]]:
    for each in (each for each in members if each.agent == AGENT):
        path, may_be_empty = _option(each, "path") or None, _option(each, "may_be_empty") == "true"
        data = Data(_option(each, "directory"), _name(each), path, may_be_empty)
        yield from ((user, data) for user in _option(each, "users").split())


def _with_data(resource: Resource, entries: tuple[Data, ...], members: list[Resource]) -> Resource:
    requests = {
        _option(each, "directory"): label
        for each in members
        if (label := _option(each, "fresh_start")) and resource.id in _option(each, "users").split()
    }
    return replace(resource, data=_shortest(entries), fresh_start=requests)


def _shortest(entries: tuple[Data, ...]) -> Data | tuple[Data, ...] | None:
    return entries[0] if len(entries) == 1 else entries or None


def _with_stores(spec: Spec, members: list[Resource]) -> tuple[Spec, Facts]:
    """Name the volumes and file systems that these members mount."""
    disks, file_systems, region = {}, [], ""
    for each in (each for each in members if each.id == f"{_name(each)}-mount"):
        if host := _EFS.match(_option(each, "device")):
            context = _option(each, "options").partition(",context=")[2]
            file_systems.append(Efs(_name(each), host[1], context or None))
            region = host[2]
        else:
            disks[_name(each)] = _option(each, "device")
    names = {path.removeprefix(nvme.LINK_PREFIX): name for name, path in disks.items()}
    named = (
        replace(each, name=names.get(nvme.serial(each.volume or ""))) for each in spec.shared_disk
    )
    found = replace(spec, shared_disk=tuple(named), efs=tuple(file_systems))
    return found, Facts(region=region, disks=disks)


def _order(primitives: Iterable[Resource], like: list[str]) -> dict[str, list[str]]:
    """Return the members by group, in their order as far as that has a meaning."""
    groups: dict[str, list[str]] = {}
    for each in primitives:
        groups.setdefault(each.group or "", []).append(each.id)
    return {name: stores.sort_directories(members, like) for name, members in groups.items()}


def _is_alike(built: Resource, exported: Resource) -> bool:
    # An export omits a start or stop whose timeout the agent recommends.
    omitted = {name: each for name, each in built.operations.items() if name != "monitor"}
    options: Options = {name: scalar(value) for name, value in exported.options.items()}
    return built == replace(exported, options=options, operations=omitted | exported.operations)

"""`[[bundle]]`: containers, each of which can run one resource.

Names and rules are those of `pcs resource bundle create` (pcs, lib/cib/resource/bundle.py) and of
Pacemaker Explained, "Bundles".
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from ipaddress import IPv4Address
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables import bundles as messages
from muster_common.messages.tables.drift import DRIFT_PART_ADDED
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Stage
from muster_common.redaction import is_secret
from muster_spec.cib import resources
from muster_spec.cib.pcs import pairs, scalar
from muster_spec.cib.tracked import Fragment, Read, Reading, read_attribute, read_pairs
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Bundle
from muster_spec.spec.sections.values import Options
from muster_spec.tables.checks import at, ids_of, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Sides
from muster_spec.tables.table import Table

ENGINES = ("podman", "docker")
_TYPE = "type"
# Part of a bundle -> its options, each with the pattern of its values, and a description of them.
_TEXT, _POSITIVE, _COUNT = (r".+", "text"), (r"[1-9]\d*", "a number from 1"), (r"\d+", "a number")
_PORT = (r"[1-9]\d{0,4}", "a port")
OPTIONS: Mapping[str, Mapping[str, tuple[str, str]]] = {
    "container": {
        _TYPE: ("|".join(ENGINES), " or ".join(ENGINES)),
        "image": _TEXT,
        "network": _TEXT,
        "options": _TEXT,
        "run-command": _TEXT,
        "promoted-max": _COUNT,
        "replicas": _POSITIVE,
        "replicas-per-host": _POSITIVE,
    },
    "network": {
        "control-port": _PORT,
        "host-interface": _TEXT,
        "host-netmask": (r"[1-9]|[12]\d|3[0-2]", "a number from 1 to 32"),
        "ip-range-start": (r"\d+(\.\d+){3}", "an IPv4 address"),
    },
    "port-map": {
        "port": _PORT,
        "internal-port": _PORT,
        "range": (r"\d{1,5}-\d{1,5}", "such as 8000-8010"),
    },
    "storage-map": {
        "source-dir": _TEXT,
        "source-dir-root": _TEXT,
        "target-dir": _TEXT,
        "options": _TEXT,
    },
}
_MAPS = {Part.PORT_MAP: "network/port-mapping", Part.STORAGE_MAP: "storage/storage-mapping"}


class Bundles(Table):
    """Bundles, without the resources inside them."""

    keys = ("bundle",)
    kinds = ("resource",)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        yield from ids_of("bundle", spec.bundle)
        for index, each in enumerate(spec.bundle):  # Pacemaker's id for the first container
            yield f"bundle.{index}.id", f"{each.id}-{each.engine}-0"

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        yield from validate_each("bundle", spec.bundle, _validate)
        yield from _validate_members(spec)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in spec.bundle:
            yield PcsCommand(
                ("resource", "bundle", "create", each.id, "container", each.engine, *_words(each)),
                f"[[bundle]] {each.id} of the spec",
                Owner("resource", each.id),
                Stage.BUNDLE,
            )

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        for bundle in cib.iterfind("configuration/resources/bundle"):
            yield from _read(bundle)

    def owns(self, owner: Owner, sides: Sides) -> bool:
        return sides.form(owner) == Part.ENGINE

    def section(self, place: Place, sides: Sides) -> str:
        return "" if is_secret(place.name) else f"[[bundle]] {place.owner}"

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        """Reset the bundle to all of its wanted options; temporary states are kept."""
        bundle = next(each for each in sides.spec.bundle if each.id == owner.id)
        held = {place.name: value for place, value in sides.states.get(owner, {}).items()}
        words = _words(replace(bundle, meta={**bundle.meta, **held}))
        yield PcsCommand(("resource", "bundle", "reset", owner.id, "container", *words), "", owner)

    def surplus(self, owner: Owner, sides: Sides) -> Problem:
        delete = " ".join(("pcs", *self.delete(owner)))
        return DRIFT_PART_ADDED(kind=owner.kind, id=owner.id, delete=delete, table="a [[bundle]]")

    def export(self, source: Source) -> Fragment:
        found = source.find("resources/bundle")
        return {"bundle": [_exported(each, e) for each in found for e in each if e.tag in ENGINES]}


def _words(bundle: Bundle) -> Iterator[str]:
    """Yield the pcs arguments that follow the container engine."""
    yield from pairs({name: value for name, value in bundle.container.items() if name != _TYPE})
    parts = [("network", bundle.network), *(("port-map", one) for one in bundle.port_map)]
    parts += [("storage-map", one) for one in bundle.storage_map]
    for name, given in (*parts, ("meta", bundle.meta)):
        if given:
            yield from (name, *pairs(given))


def _read(bundle: Element) -> Iterator[tuple[Place, str]]:
    """Yield the values of a bundle. All maps of one kind are a single value."""
    owner = bundle.get("id", "")
    for engine in (each for each in bundle if each.get("image")):
        yield Place("resource", owner, Part.ENGINE), engine.tag
        for name, value in engine.items():
            yield Place("resource", owner, Part.CONTAINER, name), value
    for network in bundle.iterfind("network"):
        for name, value in network.items():
            yield Place("resource", owner, Part.NETWORK, name), value
    for part, path in _MAPS.items():
        maps = [
            " ".join(sorted(f"{name}={value}" for name, value in each.items() if name != "id"))
            for each in bundle.iterfind(path)
        ]
        if maps:
            yield Place("resource", owner, part), ", ".join(sorted(maps))
    yield from resources.attributes(bundle)


def _exported(bundle: Element, engine: Element) -> Read:
    reading, network = Reading(), bundle.find("network")
    container: Fragment = {_TYPE: engine.tag} if engine.tag != ENGINES[0] else {}
    entry = {
        "id": bundle.get("id", ""),
        "container": container | _options(engine) | {"image": reading.get(engine, "image")},
        "network": _options(network) if network is not None else {},
        **{
            part.value: [Reading().whole(one, _options(one)) for one in bundle.iterfind(path)]
            for part, path in _MAPS.items()
        },
        "meta": read_pairs(bundle, "meta_attributes"),
    }
    return reading.of(bundle, entry)


def _options(element: Element) -> Fragment:
    named = (name for name, value in element.items() if name != "id" and value)
    return {name: read_attribute(element, name) for name in named}


# --- validation -------------------------------------------------------------------------------


def _validate_members(spec: Spec) -> Iterator[Problem]:
    known = {bundle.id: bundle for bundle in spec.bundle}
    inside: dict[str, list[str]] = {}
    for index, resource in enumerate(spec.resource):
        if resource.bundle is not None:
            key = f"resource.{index}.bundle"
            inside.setdefault(resource.bundle, []).append(key)
            if resource.group is not None or resource.clone:
                problem = messages.BUNDLE_WITH_GROUP(resource=resource.id, bundle=resource.bundle)
                yield from at(key, problem)
    for name, keys in inside.items():
        if name not in known:
            yield from at(keys[0], messages.BUNDLE_UNKNOWN(bundle=name))
        elif not {"control-port", "ip-range-start"} & known[name].network.keys():
            yield from at(keys[0], messages.BUNDLE_UNREACHABLE(bundle=name))
        if len(keys) > 1:
            yield from at(keys[-1], messages.BUNDLE_FULL(bundle=name, count=len(keys)))


def _validate(bundle: Bundle) -> Iterator[Problem]:
    where = f"[[bundle]] {bundle.id}"
    yield from _invalid(f"{where} container", "container", "container", bundle.container)
    yield from _invalid(f"{where} network", "network", "network", bundle.network)
    yield from validate_options(f"{where} meta", "meta", bundle.meta)
    if "image" not in bundle.container:
        problem = messages.BUNDLE_OPTION_MISSING(where=f"{where} container", names="image")
        yield from at("container", problem)
    several = scalar(bundle.container.get("replicas-per-host", 1)) != "1"
    if several and "control-port" in bundle.network and "ip-range-start" not in bundle.network:
        yield from at("network.control-port", messages.BUNDLE_PORT_SHARED(bundle=bundle.id))
    ports, storage = f"{where} port-map", f"{where} storage-map"
    yield from at("port-map", *_repeated(ports, bundle.port_map, "port"))
    yield from at("storage-map", *_repeated(storage, bundle.storage_map, "target-dir"))
    for index, one in enumerate(bundle.port_map):
        key = f"port-map.{index}"
        yield from _invalid(ports, key, "port-map", one)
        yield from at(key, *_either(ports, one, "port", "range"))
        if "internal-port" in one and "port" not in one:
            yield from at(key, messages.BUNDLE_OPTION_MISSING(where=ports, names="port"))
    for index, one in enumerate(bundle.storage_map):
        key = f"storage-map.{index}"
        yield from _invalid(storage, key, "storage-map", one)
        yield from at(key, *_either(storage, one, "source-dir", "source-dir-root"))
        yield from at(key, *_either(storage, one, "target-dir"))


def _repeated(where: str, maps: tuple[Options, ...], name: str) -> Iterator[Problem]:
    """Yield a problem for each value that two maps share, and only one may have."""
    for value, count in Counter(scalar(one[name]) for one in maps if name in one).items():
        if count > 1:
            yield messages.BUNDLE_MAPPED_TWICE(where=where, name=name, value=value)


def _either(where: str, given: Options, *names: str) -> Iterator[Problem]:
    if len(given.keys() & {*names}) != 1:
        yield messages.BUNDLE_OPTION_MISSING(where=where, names=" or ".join(names))


def _invalid(where: str, key: str, part: str, given: Options) -> Iterator[Problem]:
    """Yield the unknown options and the invalid values of one part of a bundle."""
    known = OPTIONS[part]
    yield from validate_options(where, key, given)
    for name, value in given.items():
        text = scalar(value)
        if name not in known:
            names = ", ".join(sorted(known))
            problem = messages.BUNDLE_OPTION_UNKNOWN(where=where, name=repr(name), known=names)
        elif not re.fullmatch(known[name][0], text) or not _is_possible(name, text):
            problem = messages.BUNDLE_VALUE_INVALID(
                where=where, name=name, value=repr(text), allowed=known[name][1]
            )
        else:
            continue
        yield from at(f"{key}.{name}", problem)


def _is_possible(name: str, text: str) -> bool:
    """Return False for a port or an address that is out of range."""
    if name == "ip-range-start":
        try:
            IPv4Address(text)
        except ValueError:
            return False
    if name == "range":
        first, last = map(int, text.split("-"))
        return 0 < first <= last < 65_536
    return "port" not in name or int(text) < 65_536

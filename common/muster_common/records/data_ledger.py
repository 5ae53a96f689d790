"""What the cluster remembers about each directory of `data`, apart from any store (ADR 77).

The entries are in a property set that `plan`, `export` and `restore` leave alone.
"""

import hashlib
import json
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import PurePosixPath
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement

from muster_common.data_directories import AGENT, MOUNT_AGENT
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.attributes import DATA_LEDGER
from muster_common.pacemaker.cib_reader import PROPERTIES, pairs
from muster_common.pacemaker.values import is_true

_OPTIONAL = frozenset({"earlier_names", "source"})


@dataclass(frozen=True)
class Binding:
    """The options of the agent for one directory."""

    store: str  # its mount point
    directory: str
    path: str = ""
    cluster: str = ""
    users: tuple[str, ...] = ()
    fresh_start: str = ""
    may_be_empty: bool = False

    @classmethod
    def of_options(cls, options: Mapping[str, str]) -> "Binding":
        """Return the binding that a primitive's options describe."""
        return cls(
            options.get("store", ""),
            options.get("directory", ""),
            options.get("path", ""),
            options.get("cluster", ""),
            tuple(options.get("users", "").split()),
            options.get("fresh_start", ""),
            is_true(options.get("may_be_empty", "")),
        )

    @property
    def place(self) -> str:
        """Its path on the store."""
        return self.path or self.directory


class FreshStart(NamedTuple):
    """A request that has been used up."""

    label: str
    at: float  # seconds since 1970; 0 if the data was there after all
    where: str  # as `describe` returns it; "" for the nodes' own files


@dataclass(frozen=True)
class LedgerEntry:
    """Where a directory was mounted from last.

    Attributes:
        users: the ids of the resources that used it.
        units: their systemd units, by which a renamed resource is recognized.
        names: a sample of its entries, hashed; empty if it had none.
        has_data: False only with proof that it was never used, or after it was given up.
        is_given_up: it no longer follows its service, or is about to be pruned.
        earlier_names: the sample that `names` has replaced, by which a backup is recognized.
        source: the volume or file system of the store at its last start; "" if that is unknown.
    """

    directory: str
    store: str
    place: str
    users: tuple[str, ...] = ()
    units: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    has_data: bool = True
    requests: tuple[FreshStart, ...] = ()
    is_given_up: bool = False
    earlier_names: tuple[str, ...] = ()
    source: str = ""

    @property
    def where(self) -> str:
        """Its place, for the user."""
        return describe(self.store, self.place)

    def is_at(self, binding: Binding) -> bool:
        """Return True if a binding mounts this place."""
        return (self.store, self.place) == (binding.store, binding.place)

    def is_unspent(self, label: str) -> bool:
        """Return True for a request that this directory has not used."""
        return bool(label) and all(each.label != label for each in self.requests)

    def give_up(self, label: str, now: float) -> "LedgerEntry":
        """Return the entry of a directory that no longer follows; "" if it was never used."""
        spent = (FreshStart(label, round(now), ""),) if label else ()
        return replace(self, has_data=False, requests=(*self.requests, *spent), is_given_up=True)


class Abandoned(NamedTuple):
    """A directory with data, and its services for which nothing mounts it."""

    entry: LedgerEntry
    users: tuple[str, ...]


def describe(store: str, place: str) -> str:
    """Return a place on a store, for the user."""
    return f"{place} on {PurePosixPath(store).name}"


def read_bindings(cib: Element) -> dict[str, Binding]:
    """Return the configured directories by the id of the agent's primitive."""
    return {
        each.get("id", ""): Binding.of_options(options)
        for each in cib.iterfind("configuration/resources/group/primitive")
        if kill_request.agent_of(each) == AGENT
        if "directory" in (options := pairs(each, "instance_attributes"))
    }


def read_source(cib: Element, store: str) -> str:
    """Return the id in the device of a store's mount, "" if it has none."""
    for each in cib.iterfind("configuration/resources/group/primitive"):
        options = pairs(each, "instance_attributes")
        if kill_request.agent_of(each) == MOUNT_AGENT and options.get("directory") == store:
            found = re.search(r"(?:vol|fs-)[0-9a-f]+", options.get("device", ""))
            return found[0] if found else ""
    return ""


def read(cib: Element) -> dict[str, LedgerEntry]:
    """Return the entries by directory. A damaged one is left to the store's own record."""
    entries = {}
    for pair in cib.iterfind(f"{PROPERTIES}[@id='{DATA_LEDGER}']/nvpair"):
        with suppress(KeyError, TypeError, ValueError):
            values = json.loads(pair.get("value", ""))
            entries[values["directory"]] = LedgerEntry(
                values["directory"],
                values["store"],
                values["place"],
                tuple(values["users"]),
                tuple(values["units"]),
                tuple(values["names"]),
                values["has_data"],
                tuple(FreshStart(*each) for each in values["requests"]),
                values["is_given_up"],
                tuple(values.get("earlier_names", ())),
                values.get("source", ""),
            )
    return entries


def read_with_running(cib: Element) -> dict[str, LedgerEntry]:
    """Return the entries, and one for each directory that runs without an entry."""
    started = {
        resource.get("id")
        for resource in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
        for last in resource.iterfind(f"*[@id='{resource.get('id')}_last_0'][@rc-code='0']")
        if last.get("operation") != "stop"
    }
    running = (each for name, each in read_bindings(cib).items() if name in started)
    return {each.directory: create_entry(each, cib) for each in running} | read(cib)


def create_entry(binding: Binding, cib: Element) -> LedgerEntry:
    """Return the entry of a directory that is in use."""
    units = {unit for name, unit in _read_units(cib).items() if unit and name in binding.users}
    return LedgerEntry(
        binding.directory, binding.store, binding.place, binding.users, tuple(sorted(units))
    )


def find_abandoned(
    entries: Mapping[str, LedgerEntry], cib: Element, bindings: Collection[Binding] | None = None
) -> Iterator[Abandoned]:
    """Yield the directories that resources of a CIB would lose; by default by its own bindings."""
    units = _read_units(cib)
    bindings = read_bindings(cib).values() if bindings is None else bindings
    for entry in (each for each in entries.values() if each.has_data):
        served = {name for x in bindings if x.directory == entry.directory for name in x.users}
        users = (name for name in units if name in entry.users or units[name] in entry.units)
        if losers := tuple(name for name in users if name not in served):
            yield Abandoned(entry, losers)


def to_element(*entries: LedgerEntry) -> Element:
    """Return the property set with these entries, for `live.create_or_modify`."""
    properties = Element("cluster_property_set", id=DATA_LEDGER)
    for entry in entries:
        name = f"{DATA_LEDGER}-{hashlib.sha256(entry.directory.encode()).hexdigest()[:16]}"
        values = {key: x for key, x in asdict(entry).items() if x or key not in _OPTIONAL}
        value = json.dumps(values, separators=(",", ":"))
        SubElement(properties, "nvpair", id=name, name=name, value=value)
    return properties


def _read_units(cib: Element) -> dict[str, str]:
    primitives = cib.iterfind("configuration/resources//primitive")
    return {each.get("id", ""): kill_request.unit_of(each) for each in primitives}

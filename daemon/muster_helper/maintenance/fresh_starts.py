"""Keeps a plan and `--prune` from starting a service without its data, unasked (ADR 77)."""

import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, field, replace
from itertools import count
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.services import FRESH_START_NEGATIVE
from muster_common.messages.stores import data as messages
from muster_common.model.config_diff import DEFINING, Difference, PlannedCommand
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import DATA_LEDGER
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Abandoned, Binding, LedgerEntry
from muster_common.records.data_query import StoreQuery, StoreReply
from muster_helper.checks.guards import refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import store_query
from muster_spec.spec import service_mistakes
from muster_spec.spec.schema import Spec
from muster_spec.tables.data import stores

KEYS = frozenset({"resource", "shared_disk", "efs", "efs-ids"})  # of the spec; they place data
_RESTARTING = {"store", "directory", "path", "fresh_start"}  # options that lead to a new decision
_OWN_FILES = "each node's own files"
_TIMEOUT = 30.0  # seconds


@dataclass
class Review:
    """What a plan says about data.

    Attributes:
        differences: each request, and each change whose result cannot be foreseen.
        given_up: the new entries of the directories that are no longer mounted.
    """

    differences: list[Difference] = field(default_factory=list)
    given_up: list[LedgerEntry] = field(default_factory=list)

    @property
    def commands(self) -> tuple[PlannedCommand, ...]:
        """Return the command that stores those entries. They have a time, so they are its input."""
        program, *words = live.create_or_modify_from_input("crm_config")
        why = f"gives up {', '.join(each.directory for each in self.given_up)}"
        command = PlannedCommand(tuple(words), why, program=program, element=DATA_LEDGER)
        return (command,) if self.given_up else ()

    @property
    def keys(self) -> tuple[str, ...]:
        """Return the keys of the spec that do not count as applied until that command has run."""
        return ("resource",) if self.given_up else ()

    def add_input(self, cib: Element) -> Element:
        """Return a CIB in which `apply` finds that input."""
        if not self.given_up:
            return cib
        changed = deepcopy(cib)
        for section in changed.iterfind("configuration/crm_config"):
            others = (each for each in section if each.get("id") != DATA_LEDGER)
            section[:] = [*others, data_ledger.to_element(*self.given_up)]
        return changed


def review(
    found: Snapshot, spec: Spec, wanted: Element, differences: Iterable[Difference]
) -> Review:
    """Return what a plan does to the services' data.

    Args:
        found: the running cluster.
        spec: the wanted one.
        wanted: its CIB.
        differences: between both.

    Raises:
        HelperError: a service would start without its data, and the spec does not request that.
    """
    entries, bindings = data_ledger.read_with_running(found.cib), data_ledger.read_bindings(wanted)
    _reject_negative_labels(spec, entries)
    changes = [each.place for each in differences if each.place and not each.drift]
    restarted = {x.owner for x in changes if x.part in DEFINING or x.name in _RESTARTING}
    replaced = {each.owner for each in changes if each.name == "device"}
    result, starts = Review(), list[Binding]()
    for name, binding in bindings.items():
        entry = entries.get(binding.directory)
        is_replaced = stores.to_mount_id(binding.store) in replaced
        if name not in restarted and not is_replaced:
            continue
        if entry is not None and entry.is_unspent(binding.fresh_start):
            result.differences.append(_describe_request(entry, binding))
        elif not is_replaced and _find_holder(found, binding.store):
            starts += [binding] if entry is not None or not binding.fresh_start else []
            if entry is not None and entry.has_data and not entry.is_at(binding):
                result.differences.append(_describe_switch(entry, binding))
        elif entry is not None and entry.has_data:
            result.differences.append(_describe_doubt(entry, binding))
    leaves = [*_review_abandoned(found, spec, wanted, entries, result)]
    for query in _create_queries(found, starts, leaves):
        _require_safe(query, store_query.ask_unless_known(found.host, query), entries, leaves)
    return result


def _reject_negative_labels(spec: Spec, entries: Mapping[str, LedgerEntry]) -> None:
    """A label that has been used requests nothing, so it may stay."""
    for problem in service_mistakes.errors(spec):
        if problem.code == FRESH_START_NEGATIVE.code:
            entry = entries.get(problem.params["directory"].rstrip("/"))
            if entry is not None and entry.is_unspent(problem.params["label"]):
                refuse(problem)


def _review_abandoned(
    found: Snapshot, spec: Spec, wanted: Element, entries: Mapping[str, LedgerEntry], result: Review
) -> Iterator[Abandoned]:
    """Add the requested ones to the result, and yield those that may never have been used."""
    bindings, requests = data_ledger.read_bindings(wanted), stores.read_requests(spec)
    surplus = data_ledger.read_bindings(found.cib)
    surplus = {name: each for name, each in surplus.items() if name not in bindings}
    for each in data_ledger.find_abandoned(entries, wanted):
        entry, label = each.entry, requests.get(each.entry.directory, "")
        stays = any(x.directory == entry.directory for x in surplus.values())  # until `--prune`
        if entry.is_unspent(label):
            cure = "after `muster apply --prune`" if stays else ""
            wish = f'a fresh start on {_OWN_FILES} ("{label}")'
            result.differences.append(Difference(_name(*each), entry.where, wish, stays, cure))
            if not stays:
                result.given_up.append(_give_up(entry, label, bindings.values(), wanted))
        elif stays and _find_holder(found, entry.store):
            yield each
        else:
            refuse(_describe_loss(each))


def _give_up(
    entry: LedgerEntry, label: str, bindings: Iterable[Binding], wanted: Element
) -> LedgerEntry:
    ended = entry.give_up(label, time.time())
    for binding in (each for each in bindings if each.directory == entry.directory):
        rest = data_ledger.create_entry(binding, wanted)  # other services keep it
        return replace(entry, users=rest.users, units=rest.units, requests=ended.requests)
    return ended


def _create_queries(
    found: Snapshot, starts: Collection[Binding], leaves: Collection[Abandoned]
) -> Iterator[StoreQuery]:
    places = {each.store for each in starts} | {each.entry.store for each in leaves}
    holders = {store: _find_holder(found, store) for store in places}
    for node in sorted(set(holders.values()) - {""}):
        yield StoreQuery(
            node,
            tuple(each for each in starts if holders[each.store] == node),
            tuple(each.entry.directory for each in leaves if holders[each.entry.store] == node),
        )


def _require_safe(
    query: StoreQuery,
    reply: StoreReply | None,
    entries: Mapping[str, LedgerEntry],
    leaves: Iterable[Abandoned],
) -> None:
    if reply is None:  # the ledger alone then decides
        for each in query.starts:
            if (entry := entries.get(each.directory)) and entry.has_data and not entry.is_at(each):
                refuse(_describe_silence(entry, query.node))
        return
    for problem in reply.objections.values():
        refuse(problem)
    for left in leaves:
        if left.entry.directory in query.leaves and left.entry.directory not in reply.unused:
            refuse(_describe_loss(left))


def release(found: Snapshot, spec: Spec, deleted: Collection[str]) -> bool:
    """Give up the directories whose mounts `--prune` is about to delete; True if there are any.

    Raises:
        HelperError: a service that stays has data there, and the spec does not request its loss.
    """
    entries, requests = data_ledger.read_with_running(found.cib), stores.read_requests(spec)
    wanted = [
        Binding(store.mount_point, each.data.directory, users=each.users)
        for store in stores.of(spec)
        for each in store.directories
    ]
    leaves = [
        each
        for each in data_ledger.find_abandoned(entries, found.cib, wanted)
        if _is_affected(each, found.cib, deleted)
    ]
    labels = {
        each.entry.directory: label
        for each in leaves
        if each.entry.is_unspent(label := requests.get(each.entry.directory, ""))
    }
    unrequested, unused = [x for x in leaves if x.entry.directory not in labels], set[str]()
    for query in _create_queries(found, (), unrequested):
        if (reply := store_query.ask(found.host, query)) is None:
            refuse(_describe_silence(entries[query.leaves[0]], query.node))
        unused.update(reply.unused)
    for each in (each for each in unrequested if each.entry.directory not in unused):
        refuse(_describe_loss(each))
    for entry, _ in leaves:
        ended = entry.give_up(labels.get(entry.directory, ""), time.time())
        command = live.create_or_modify("crm_config", data_ledger.to_element(ended))
        live.Tools(found.host.run, _TIMEOUT).run(command)
    for order in _create_stop_orders(found.cib, deleted):
        live.Tools(found.host.run, _TIMEOUT).run(live.create_or_modify("constraints", order))
    return bool(leaves)


def _create_stop_orders(cib: Element, deleted: Collection[str]) -> Iterator[Element]:
    """Yield constraints that stop each service before its mount. pcs deletes them with that.

    The spec's own may be deleted first, and the unmount would then kill the service.
    """
    present = {each.get("id") for each in cib.iterfind("configuration/resources//primitive")}
    for copy, binding in data_ledger.read_bindings(cib).items():
        group, *_, mount = stores.list_needed_ids(binding.store, copy)
        if mount in present and not {group, mount}.isdisjoint(deleted):
            for user in filter(present.__contains__, binding.users):
                names = (f"muster-prune-{mount}-{user}-{number}" for number in count())
                name = next(each for each in names if each not in deleted)
                yield Element("rsc_order", id=name, first=mount, then=user)


def _is_affected(abandoned: Abandoned, cib: Element, deleted: Collection[str]) -> bool:
    """Return True if a service stays, and its mount or a constraint to it is deleted."""
    users = set[str | None]()
    for top in cib.iterfind("configuration/resources/*"):
        if top.get("id") not in deleted:
            names = {each.get("id") for each in top.iter("primitive")} - set(deleted)
            users |= {top.get("id"), *names} if names.intersection(abandoned.users) else set()
    mounts = {
        name
        for copy, each in data_ledger.read_bindings(cib).items()
        if each.directory == abandoned.entry.directory
        for name in stores.list_needed_ids(each.store, copy)
    }
    constraints = cib.iterfind("configuration/constraints/*")
    tied = (set(each.attrib.values()) for each in constraints if each.get("id") in deleted)
    is_untied = any(names & mounts and names & users for names in tied)
    return bool(users) and (is_untied or not mounts.isdisjoint(deleted))


def _find_holder(found: Snapshot, store: str) -> str:
    return store_query.find_holder(found.cluster, store)


def _name(entry: LedgerEntry, users: Iterable[str]) -> str:
    return f"data of {', '.join(users)} in {entry.directory}"


def _describe_request(entry: LedgerEntry, binding: Binding) -> Difference:
    where = data_ledger.describe(binding.store, binding.place)
    wish = f'a fresh start at {where} ("{binding.fresh_start}")'
    cure = "files that are there stay and are used; without any, the node's own are copied"
    return Difference(_name(entry, binding.users), entry.where, wish, drift=False, cure=cure)


def _describe_switch(entry: LedgerEntry, binding: Binding) -> Difference:
    """The files there look like the service's, but muster cannot tell how old they are."""
    wish = f"the files at {data_ledger.describe(binding.store, binding.place)}, which may be older"
    cure = f"what the service has written to {entry.where} stays there, and is no longer used"
    return Difference(_name(entry, binding.users), entry.where, wish, drift=False, cure=cure)


def _describe_doubt(entry: LedgerEntry, binding: Binding) -> Difference:
    wish = f"{data_ledger.describe(binding.store, binding.place)}, which cannot be examined yet"
    cure = "unless the service's files are there, it stays stopped until you undo the change"
    return Difference(_name(entry, binding.users), entry.where, wish, drift=False, cure=cure)


def _describe_loss(abandoned: Abandoned) -> Problem:
    entry, users = abandoned.entry, ", ".join(abandoned.users)
    return messages.DIRECTORY_ABANDONED(users=users, directory=entry.directory, former=entry.where)


def _describe_silence(entry: LedgerEntry, node: str) -> Problem:
    users, seconds = ", ".join(entry.users), store_query.PATIENCE
    return messages.STORE_SILENT(users=users, directory=entry.directory, node=node, seconds=seconds)

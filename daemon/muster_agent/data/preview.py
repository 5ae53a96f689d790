"""The agent's read-only actions: `preview` for a plan, `examine` for a restore, and `verify`."""

import json
import time
from collections.abc import Callable, Collection
from copy import deepcopy
from dataclasses import asdict, replace
from functools import partial
from xml.etree.ElementTree import Element

from muster_agent.data import continuity, history
from muster_agent.data.directory import Directory
from muster_common import process
from muster_common.messages.message import Problem
from muster_common.messages.stores.data import PREPARATION_FAILED
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import STORE_REPLY
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding, LedgerEntry
from muster_common.records.data_query import StoreQuery, StoreReply

_TIMEOUT = 10.0  # seconds


def answer(value: str) -> int:
    """Publish the reply to a query; return the exit status."""
    if (query := StoreQuery.parse(value, time.time())) is None:
        return 1
    reply = examine(query, history.cib()).format(value)
    return process.run(live.publish(STORE_REPLY, reply, private=True), timeout=_TIMEOUT).returncode


def examine(query: StoreQuery, cib: Element) -> StoreReply:
    """Return the reply. Nothing is written."""
    entries = data_ledger.read_with_running(cib)
    problems = {each.directory: _ask(Directory.preview, each, cib) for each in query.starts}
    return StoreReply(
        {directory: problem for directory, problem in problems.items() if problem is not None},
        tuple(name for name in query.leaves if name in entries and _is_unused(entries[name])),
    )


def print_objections(store: str, copy: str) -> int:
    """Print the result of `examine_copy` as JSON; return the exit status."""
    problems = examine_copy(store, copy, history.cib())
    print(json.dumps({"objections": [asdict(each) for each in problems]}))
    return 0


def examine_copy(store: str, copy: str, cib: Element) -> list[Problem]:
    """Return why the directories of a store would not start, were the copy mounted in its place."""
    entries = data_ledger.read_with_running(cib).values()
    moved = deepcopy(cib)
    for pair in moved.iterfind("configuration/resources//nvpair[@name='store']"):
        if pair.get("value") == store:
            pair.set("value", copy)
    ledger = (replace(each, store=copy) if each.store == store else each for each in entries)
    for section in moved.iterfind("configuration/crm_config"):
        section[:] = [data_ledger.to_element(*ledger)]
    bindings = (each for each in data_ledger.read_bindings(moved).values() if each.store == copy)
    # Nobody restores a snapshot for an empty directory: it was probably taken after the loss.
    question = partial(Directory.preview, needs_files=True)
    return [*filter(None, (_ask(question, each, moved) for each in bindings))]


def print_refusals(resources: Collection[str]) -> int:
    """Print why each of these running resources would not start again, as JSON."""
    bindings = data_ledger.read_bindings(cib := history.cib())
    problems = {x: _ask(Directory.verify, bindings[x], cib) for x in resources if x in bindings}
    print(json.dumps({name: asdict(each) for name, each in problems.items() if each is not None}))
    return 0


def _ask(
    question: Callable[[Directory], Problem | None], binding: Binding, cib: Element
) -> Problem | None:
    directory = Directory(
        binding,
        node="",
        last_node=lambda: history.last_node(cib, binding.users),
        before_long_work=lambda: None,
        read_cib=lambda: cib,
        write_entry=lambda _entry: None,
    )
    try:
        return question(directory)
    except OSError as error:
        return PREPARATION_FAILED(what=binding.directory, why=error)


def _is_unused(entry: LedgerEntry) -> bool:
    try:
        return continuity.is_entry_unused(entry)
    except OSError:
        return False

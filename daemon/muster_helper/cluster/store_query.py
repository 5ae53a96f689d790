"""Asks the node that has a store mounted what is on it (ADR 77)."""

import json
import time
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_common import atomic_files, polling
from muster_common.errors import HelperError
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import STORE_QUERY, STORE_REPLY
from muster_common.records.data_query import StoreQuery, StoreReply
from muster_helper.system.node import Host
from muster_spec.tables.data import stores

PATIENCE = 35  # seconds; a supervisor looks every ten
_TIMEOUT = 10.0  # seconds
_POLL = 0.5  # seconds
_NOTE = "store-answers.json"
_REMEMBERED = 120.0  # seconds


def find_holder(status: Element, store: str) -> str:
    """Return the node that has a store mounted at this path, "" if none has."""
    mount = stores.to_mount_id(store)
    running = (each for each in crm_mon.resources(status) if each.id == mount)
    return next((node for each in running if each.role == "Started" for node in each.nodes), "")


def ask(host: Host, query: StoreQuery) -> StoreReply | None:
    """Return the reply; None if there is none in time. Raises HelperError."""
    tools, value = live.Tools(host.run, _TIMEOUT), query.format(time.time())
    tools.run(live.publish(STORE_QUERY, value))
    try:
        for _ in polling.attempts(time.monotonic() + PATIENCE, _POLL):
            if reply := StoreReply.parse(tools.published(STORE_REPLY).get(query.node, ""), value):
                return reply
    finally:
        with suppress(HelperError):  # it expires
            tools.run(live.publish(STORE_QUERY, None))
    return None


def ask_unless_known(host: Host, query: StoreQuery) -> StoreReply | None:
    """Like `ask`, but a recent "all is well" counts: one `apply` makes its plan four times.

    That suits only a plan. The agent and `--prune` look again before they act.
    """
    now, questions = time.time(), {*map(repr, query.starts), *query.leaves}
    answered = {
        question: at
        for question, at in host.note(_NOTE).items()
        if at.isdecimal() and 0 <= now - int(at) < _REMEMBERED
    }
    if questions <= answered.keys():
        return StoreReply({}, query.leaves)
    if (reply := ask(host, query)) is not None:
        starts = (each for each in query.starts if each.directory not in reply.objections)
        answered |= dict.fromkeys((*map(repr, starts), *reply.unused), str(int(now)))
        with suppress(OSError):
            atomic_files.replace(host.paths.state / _NOTE, json.dumps(answered).encode(), 0o600)
    return reply

"""Keeps the failed start of one directory from disturbing the store's other services (ADR 83).

A store is one group. Pacemaker moves all of it after a member's ordinary failure, and starts none
of the members that follow a failed one.
"""

from contextlib import suppress
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_agent import cluster, ocf
from muster_agent.data import history, record
from muster_common import process
from muster_common.data_directories import COPY_SUFFIX
from muster_common.messages.message import Problem
from muster_common.messages.stores import data as messages
from muster_common.pacemaker import live, pcs_patch
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding

_TIMEOUT = 10.0  # seconds


def isolate(binding: Binding, problem: Problem, *, must_stay: bool) -> int:
    """Return the exit status of a failed start; with `must_stay`, no other node is tried."""
    try:
        cib = pcs_patch.parse(history.query())
    except (OSError, SyntaxError):
        return ocf.ERR_GENERIC
    tied = _list_tied(binding, cib)
    others = {name for each in tied.values() for name in each.users} - set(binding.users)
    if not others:
        return ocf.ERR_GENERIC
    if not must_stay:
        candidates = cluster.other_candidates({*tied, *others, *binding.users})
        if _could_move_help(
            binding, problem, candidates, have_others_run=bool(history.last_node(cib, others))
        ):
            return ocf.ERR_GENERIC
    with suppress(OSError):
        _move_to_end(cib, ocf.resource())
    return ocf.ERR_CONFIGURED  # stops it on all nodes, so the group has no reason to leave


def _list_tied(binding: Binding, cib: Element) -> dict[str, Binding]:
    """Return the directories that move with this one: a service ties its stores together."""
    bindings, tied = data_ledger.read_bindings(cib), {ocf.resource(): binding}
    while more := {
        name: each
        for name, each in bindings.items()
        if name not in tied
        if any(x.store == each.store or set(x.users) & set(each.users) for x in tied.values())
    }:
        tied |= more
    return tied


def _could_move_help(
    binding: Binding, problem: Problem, candidates: set[str], *, have_others_run: bool
) -> bool:
    if problem.code == messages.DIRECTORY_ELSEWHERE.code:
        return problem.params["node"] in candidates
    # A first copy reads the same image on every node, and writes to the same store.
    return bool(candidates) and (_is_on_store(binding) or not have_others_run)


def _is_on_store(binding: Binding) -> bool:
    try:
        known = record.read(record.file_of(Path(binding.store), binding.place))
    except OSError:
        return True  # another node may be able to read it
    return known is not None and known.is_complete


def _move_to_end(cib: Element, copy: str) -> None:
    """The members that it passes are stopped, so none restarts."""
    own = [copy, copy.removesuffix(COPY_SUFFIX)]
    for group in cib.iterfind("configuration/resources/group"):
        members = [each.get("id") for each in group.iterfind("primitive")]
        if set(own) <= set(members) and members[-2:] != own:
            tool, *arguments = live.move_to_end(group, own)
            process.run([f"{cluster.TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)

"""`apply`: run exactly the commands that `muster plan` has shown, or none of them."""

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from xml.etree import ElementTree

from muster_common import data_directories
from muster_common.errors import HelperError
from muster_common.health.checks import STOP_WAIT
from muster_common.host.runner import require_success
from muster_common.messages.cluster.fence_holds import WORK_WAITS
from muster_common.messages.cluster.running import (
    PLAN_COMMAND_FAILED,
    PLAN_INCOMPLETE,
    PLAN_OUTDATED,
    RESTART_NOT_ALLOWED,
)
from muster_common.model.config_diff import PlannedCommand
from muster_common.pacemaker import live, pcs_patch
from muster_common.records import data_ledger
from muster_common.redaction import command_line
from muster_common.safety import fence_holds, holds
from muster_common.safety.activity import Kind
from muster_common.safety.holds import Action
from muster_common.safety.marks import Mark
from muster_helper.bootstrap import full_restart, push_cib
from muster_helper.checks import data, preconditions
from muster_helper.checks.guards import own_spec, refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import agent_swap, offline, pcs_tokens
from muster_helper.maintenance import database_handover, grow_disks, prediction
from muster_helper.maintenance.diff_config import compared
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import ApplyParams, Done
from muster_spec.tables.data import stores

_TIMEOUT = 300.0  # seconds each; typically 1
_UPDATE = ("resource", "update")
# A device without its level could fence alone. Also, before Pacemaker 2.1.8, a fencer that reads a
# new agent's metadata misses the end of an action that an earlier command has caused.
_FENCING = {("stonith", "create"), ("stonith", "level")}
_MARK_TIMEOUT = 10.0  # seconds


def apply(host: Host, params: ApplyParams) -> Done:
    """Compare again, run the plan if it is still the same one, and check its result."""
    found = Snapshot(host, params.compare.configure.identity)
    preconditions.unless_dc(found)
    _require_no_hold(found)
    mark = Mark(live.Tools(host.run, _MARK_TIMEOUT), Kind.APPLY, host.name)

    def renew_mark() -> None:
        with suppress(HelperError):  # the plan may have stopped Pacemaker
            mark.renew(time.time())

    def say(line: str) -> None:
        renew_mark()
        host.say(line)

    try:
        renew_mark()
        return _apply(replace(found, host=replace(host, say=say)), params)
    finally:
        with suppress(HelperError):  # it expires
            mark.remove()


def _require_no_hold(found: Snapshot) -> None:
    if reason := holds.reason(Action.APPLY, preconditions.activities(found)):
        refuse(holds.refusal(Action.APPLY, reason))


def _apply(found: Snapshot, params: ApplyParams) -> Done:
    host = found.host
    plan, after = compared(found, params.compare)
    if plan.digest != params.plan:
        refuse(PLAN_OUTDATED(current=plan.digest[:12], given=params.plan[:12]))
    reasons = "; ".join(command.why for command in plan.commands if command.restart)
    if reasons and not params.restart:
        refuse(RESTART_NOT_ALLOWED(why=reasons))
    _require_no_hold(found.again())  # a drill that began at the same moment has not seen the mark
    _require_fence_holds_kept(found, plan.commands, after)
    if any(command.argv[:3] == ("quorum", "device", "add") for command in plan.commands):
        inputs = params.compare.configure
        device = own_spec(host, inputs.identity, inputs.tags, inputs.spec_digest).quorum.device
        if device is not None:
            pcs_tokens.authorize_device(host, device)
    commands = _modify_volumes(host, plan.commands)
    while_running = [command for command in commands if not command.restart]
    _run_while_running(found, while_running, after)
    while_stopped = commands[len(while_running) : -1]  # the last one starts it again
    if while_stopped:
        with full_restart.around(found.again()) as deaf:
            for command in while_stopped:
                _run(deaf, command, after)
    else:  # after a restart, the caller may be gone
        host.say("checking the result")
    result = found.again()
    again = compared(result, params.compare)[0].commands if commands else ()
    # EC2 has confirmed the volumes, but this process keeps its first answer about them.
    if left := [command for command in again if command.program != grow_disks.PROGRAM]:
        raise HelperError(PLAN_INCOMPLETE(why="; ".join(each.why for each in left)), refused=False)
    if commands and not while_stopped:
        with suppress(HelperError):  # the change is made, whatever becomes of this wait
            database_handover.await_agents(found.cib, result)
    return Done(tuple(command_line(command.line) for command in plan.commands))


def _require_fence_holds_kept(
    found: Snapshot, commands: Sequence[PlannedCommand], swapped: ElementTree.Element
) -> None:
    if commands and fence_holds.read(found.cib):
        changed = prediction.planned(found.host, swapped, commands, lambda _words: None)
        if hold := fence_holds.find_evaded(found.cib, changed):
            refuse(WORK_WAITS(action="add resources, or remove held ones,", node=hold.target))


def _modify_volumes(host: Host, commands: Sequence[PlannedCommand]) -> list[PlannedCommand]:
    """Run the commands for EC2, which is the most likely to refuse; return the others."""
    for command in commands:
        if command.program == grow_disks.PROGRAM:
            report = partial(host.say, command_line(command.line))  # it also renews the mark
            host.modify_volume(grow_disks.read_change(command), host.region(), report)
            host.reach("apply:middle")
    return [command for command in commands if command.program != grow_disks.PROGRAM]


def _run_while_running(
    found: Snapshot, commands: list[PlannedCommand], after: ElementTree.Element
) -> None:
    in_cib = [*filter(prediction.changes_cib, commands)]
    as_one: list[PlannedCommand] = []
    if _has_store(found, in_cib) or len(in_cib) == len(commands) > offline.MANY:
        as_one = in_cib
    elif any(command.argv[:2] in _FENCING for command in in_cib):
        # The change may rely on replaced agents, which begin a plan, or on a quorum device.
        first = max((n + 1 for n, each in enumerate(commands) if each.program != "pcs"), default=0)
        leading = [*commands[:first], *filterfalse(prediction.changes_cib, commands[first:])]
        for command in leading:
            _run(found.host, command, after)
        found = found.again() if leading else found
        commands = as_one = [*filter(prediction.changes_cib, commands[first:])]
    if as_one:
        _run_as_one(found, as_one)
    for command in commands:
        if command not in as_one:
            _run(found.host, command, after)


def _has_store(found: Snapshot, commands: Sequence[PlannedCommand]) -> bool:
    # A new store must not start before its constraints exist, nor a mount before its agent's check.
    mounts = {
        name
        for copy, each in data_ledger.read_bindings(found.cib).items()
        for name in stores.list_needed_ids(each.store, copy)
    }
    return any(
        data_directories.AGENT in words or (words[:2] == _UPDATE and words[2] in mounts)
        for words in (command.argv for command in commands)
    )


def _run_as_one(found: Snapshot, commands: list[PlannedCommand]) -> None:
    """Run the commands on a copy, and load the result."""
    host = found.host
    try:
        changed = prediction.applied(
            host, found.cib, commands, lambda words: host.say(command_line(("pcs", *words)))
        )
    except offline.PcsRefusedError as error:  # its advice is for a founding
        problem = PLAN_COMMAND_FAILED(command=error.command).because(error.output)
        raise HelperError(problem, refused=False) from error
    for problem in data.find_missing_volumes(host, changed, found.cib):
        refuse(problem)
    tools = live.Tools(host.run, _TIMEOUT)
    push_cib.push(host, *pcs_patch.restore_comments(tools, found.cib, changed))
    host.reach("apply:middle")


def _run(host: Host, command: PlannedCommand, after: ElementTree.Element) -> None:
    host.say(command_line(command.line))
    element = agent_swap.element(after, command.element) if command.element else None
    if element is not None and tuple(command.line) == live.replace_from_input():
        element = agent_swap.rebase(element, live.Tools(host.run, _TIMEOUT).cib())
    stdin = ElementTree.tostring(element) if element is not None else b""
    timeout = STOP_WAIT if command.argv[:2] == ("cluster", "stop") else _TIMEOUT
    require_success(
        host.run(list(command.line), timeout=timeout, stdin=stdin),
        PLAN_COMMAND_FAILED(command=command_line(command.line[:5])),
    )
    host.reach("apply:middle")

"""Fault points: named places in every verb where a test stops or kills the helper.

A file in `fault-points` in the helper's directory is named after a point and selects the action:
`kill` is SIGKILL; `stop` is SIGSTOP, so that a test can kill the helper, the daemon or the whole
node exactly there, or continue with SIGCONT. It triggers once: the file is removed first, so the
retried verb succeeds.

This grants no new privilege. Only root can access the directory (StateDirectoryMode=0700), and root
can send these signals anyway; no request, argument or environment variable names a point. Outside
tests, the cost per verb is one lookup of a missing directory.
"""

import os
import signal
import sys
from collections.abc import Callable, Mapping
from pathlib import Path

from muster_common.model.steps import Verb

FOLDER = "fault-points"
SIGNALS = {"kill": signal.SIGKILL, "stop": signal.SIGSTOP}

_MIDDLES: Mapping[Verb, tuple[str, ...]] = {
    Verb.SURVEY: ("middle",),  # node inspected, versions not yet read
    # Stub cluster stopped; its files removed except corosync.conf; that removed too.
    Verb.PREPARE: ("middle-stopped", "middle-files", "middle-cleared"),
    # One key written; both; the seed CIB; the hosts file, so that only corosync.conf is missing.
    Verb.LAY: ("middle-key", "middle-keys", "middle-cib", "middle-hosts"),
    Verb.VALIDATE: ("middle",),  # the commands are known, and none has run
    Verb.START: ("middle",),  # enabled, not started
    # CIB built and verified but not saved; saved, but its note not written.
    Verb.BUILD: ("middle-made", "middle-kept"),
    # The running CIB is compared and about to be changed; it is changed, and not verified.
    Verb.CONFIGURE: ("middle-compared", "middle-pushed"),
    Verb.TRUST: ("middle",),  # pcsd accepts the token, pcs does not know the members
    Verb.PROBE_FENCING: ("middle",),  # one member's state is known
    Verb.FENCE: ("middle",),  # the member is about to be fenced
    Verb.OFFER: ("middle",),  # an older offer has ended, pcsd does not accept this one yet
    # The new node can be fenced but is not added; added, but the size-dependent settings are still
    # the old ones.
    Verb.ADMIT: ("middle-mapped", "middle-added"),
    # Resources have moved, or the fence is confirmed; the node is removed.
    Verb.EXPEL: ("middle-confirmed", "middle-removed"),
    Verb.COMPARE: ("middle",),  # the spec's CIB is built, the cluster's not yet read
    Verb.APPLY: ("middle",),  # one command of several has run
    # Resources have moved, but the mark is not updated; the reboot is recorded but not started; the
    # node may run resources, but is still marked.
    Verb.DRAIN: ("middle",),
    Verb.REBOOT: ("middle",),
    Verb.RESUME: ("middle",),
    Verb.EXPORT: ("middle",),  # the CIB is read, agents not yet queried
    # The new fencing device runs beside the old one.
    Verb.ADOPT: ("middle",),
    Verb.TAKE_SPEC: ("middle",),  # every member can install it, this one has not yet
    Verb.SHARE_SPEC: ("middle",),  # the sources are read, and not signed
    Verb.INHERIT_SPEC: ("middle",),  # muster.toml is inherited, tags and user data not yet
    Verb.SHARE_FILES: ("middle",),  # the files are encrypted, and not signed
    Verb.RESTORE_FILES: ("middle",),  # one file of several is restored
    Verb.MIGRATE: ("middle",),  # the change is predicted, and not pushed
    Verb.AVOID: ("middle",),  # the event is known, and the node is not marked
    Verb.TAKE_OVER: ("middle",),  # the constraints exist, the resources have not arrived
    Verb.DEPART: ("middle",),  # the node is marked; as the DC it still runs
    Verb.REPAIR: ("middle",),  # absent members are confirmed to be off, and still counted
    Verb.WITHDRAW: ("middle",),  # corosync.conf is removed, the keys remain
    # The remote node can be fenced but is not added; added, but not reported to musterd.
    Verb.ADD_REMOTE: ("middle-mapped", "middle-added"),
    # As for a member.
    Verb.REMOVE_REMOTE: ("middle-confirmed", "middle-removed"),
}
POINTS: Mapping[Verb, tuple[str, ...]] = {
    verb: tuple(f"{verb}:{moment}" for moment in ("before", *middles, "after"))
    for verb, middles in _MIDDLES.items()
}
"""Every point of each verb, in the order in which it is reached."""


def armed(state: Path) -> Callable[[str], None]:
    """Return the callback that a verb invokes at each fault point.

    Args:
        state: the helper's state directory.
    """
    try:
        orders = {file.name: file for file in (state / FOLDER).iterdir()}
    except FileNotFoundError:
        return _pass_by

    def reach(name: str) -> None:
        if name in orders:
            _strike(orders[name])

    return reach


def _pass_by(_point: str) -> None:
    return


def _strike(order: Path) -> None:
    try:
        sent = SIGNALS.get(order.read_text(errors="replace").strip())
        if sent is None:
            return
        order.unlink()
    except FileNotFoundError:
        return  # already triggered in another thread or process
    told = f"fault point {order.name}: process {os.getpid()} gets {sent.name}"
    print(told, file=sys.stderr, flush=True)
    os.kill(os.getpid(), sent)

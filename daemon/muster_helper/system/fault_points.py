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
    Verb.SURVEY: ("middle",),  # the node is looked at, versions are not
    # The stub cluster's services have ended; its files are gone but corosync.conf; it is gone.
    Verb.PREPARE: ("middle-stopped", "middle-files", "middle-cleared"),
    # One key is written; both; the seed CIB; the hosts file, so that only corosync.conf lacks.
    Verb.LAY: ("middle-key", "middle-keys", "middle-cib", "middle-hosts"),
    Verb.VALIDATE: ("middle",),  # the commands are known, and none has run
    Verb.START: ("middle",),  # enabled, not started
    # The CIB is made and verified, and nowhere; it is kept, and not noted.
    Verb.BUILD: ("middle-made", "middle-kept"),
    # The running CIB is compared and about to be changed; it is changed, and not verified.
    Verb.CONFIGURE: ("middle-compared", "middle-pushed"),
    Verb.TRUST: ("middle",),  # pcsd accepts the token, pcs does not know the members
    Verb.PROBE_FENCING: ("middle",),  # one member's state is known
    Verb.FENCE: ("middle",),  # the member is about to be fenced
    Verb.OFFER: ("middle",),  # an older offer has ended, pcsd does not accept this one yet
    # The newcomer can be fenced and is no node; it is a node, and size's rules are the old ones.
    Verb.ADMIT: ("middle-mapped", "middle-added"),
    # Resources have left, or the fence is confirmed; it is no node any more.
    Verb.EXPEL: ("middle-confirmed", "middle-removed"),
    Verb.COMPARE: ("middle",),  # what the spec wants is built, the cluster is not read
    Verb.APPLY: ("middle",),  # one command of several has run
    # Resources have left, and the mark does not say so; the reboot is noted, and has not begun; the
    # node may run resources, and is still marked.
    Verb.DRAIN: ("middle",),
    Verb.REBOOT: ("middle",),
    Verb.RESUME: ("middle",),
    Verb.EXPORT: ("middle",),  # the CIB is read, agents are not asked
    # The new fencing device runs beside the old one.
    Verb.ADOPT: ("middle",),
    Verb.TAKE_SPEC: ("middle",),  # every member can take it, and this one has not
    Verb.SHARE_SPEC: ("middle",),  # the sources are read, and not signed
    Verb.INHERIT_SPEC: ("middle",),  # muster.toml is the members', tags and user data are not
    Verb.AVOID: ("middle",),  # the event is known, and the node is not marked
    Verb.REPAIR: ("middle",),  # absent members are confirmed to be off, and still counted
    Verb.WITHDRAW: ("middle",),  # corosync.conf is gone, keys are there
    # The remote node can be fenced and is none yet; it is one, and musterd has not heard of it.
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
        return  # it has struck already, in another thread or process
    told = f"fault point {order.name}: process {os.getpid()} gets {sent.name}"
    print(told, file=sys.stderr, flush=True)
    os.kill(os.getpid(), sent)

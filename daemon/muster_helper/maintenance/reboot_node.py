"""`drain`, `reboot`, `resume`: the three steps of a planned reboot.

`muster reboot` marks the node in the CIB, which only root can write. Every step requires that mark,
so musterd alone can neither move resources nor reboot a node. The mark records progress, so an
interrupted step is repeated. A mark set by `avoid` skips the second step: EC2 interrupts the node.
"""

import os
from pathlib import Path

from muster_common import root_paths
from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.host.runner import require_success
from muster_common.messages.cloud.aws import EVENT_NOT_OVER
from muster_common.messages.cluster.running import (
    NOT_ASKED_TO_REBOOT,
    REBOOT_NOT_BEGUN,
    REBOOT_PROGRAM_UNSAFE,
    REBOOT_UNSAFE,
    REBOOTS_ITSELF,
)
from muster_common.model.reboot_mark import Stage
from muster_common.pacemaker.attributes import REBOOTS
from muster_common.pacemaker.cluster_state import read
from muster_common.safety import pinned
from muster_common.safety.holds import Action
from muster_common.safety.last_copy import Request
from muster_helper.checks import last_copy, preconditions
from muster_helper.checks.guards import refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.maintenance.avoid_interruption import imminent
from muster_helper.membership.join_token import unless_part
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done, RebootParams

UNIT = "muster-reboot.service"
_TIMEOUT = 30.0  # seconds; typically 50 ms
# Runs outside the helper's sandbox, as root's own command would, and for as long as it takes. $1 is
# the node, $2 the attribute, $3 its value after a failure, $4 the program, $5 the file that records
# the boot ($6) in which it ended. Another member may be lost while the program runs.
# That file must not reach the disk before the program's own. A full sync could hang on NFS.
SCRIPT = """
"$4"
status=$?
sync --file-system / /boot /etc /usr /var
if [ $status -eq 0 ]; then
    printf %s "$6" > "$5" && sync "$5"
    status=$?
fi
if [ $status -eq 0 ]; then
    while crm_mon --one-shot --output-as=xml |
        grep --quiet '<node .* online="false" .* type="member"'; do sleep 5; done
    exec systemctl reboot
fi
crm_attribute --node "$1" --name "$2" --update "$3"
exit $status
"""


def drain(host: Host, params: RebootParams) -> Done:
    """Move the resources off a node that is to reboot. Idempotent; runs on the DC.

    Raises:
        HelperError: no reboot was requested, another member is offline, resources cannot move, or
            too few current copies of their data would remain.
    """
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    unless_running(found)
    preconditions.unless_dc(found)
    mark = cib.reboot_mark(found.cib, params.node)
    if mark is None or mark.stage is not Stage.ASKED:
        return Done()  # done, or cancelled since musterd saw the mark
    action = Action.DRAIN_FOR_EVENT if mark.event else Action.DRAIN
    _require_no_hold(found, action, params.node)
    if not mark.event:  # before an EC2 event, move whatever can move
        _unless_movable(found, params.node)
    last_copy.require_for_drain(found, params.node, mark)
    changed = tuple(pcs_cluster.standby(host, params.node))
    host.reach("drain:middle")
    try:  # another member may have been lost, or put on standby, meanwhile
        _require_no_hold(found.again(), action, params.node)
    except HelperError:
        pcs_cluster.unstandby(host, params.node)
        raise
    pcs_cluster.mark_reboot(host, params.node, mark.at(Stage.DRAINED))
    last_copy.withdraw_override(found, params.node, Request.REBOOT)
    return Done(changed)


def reboot(host: Host, params: RebootParams) -> Done:
    """Run the requested program, then start this node's reboot. Idempotent.

    Raises:
        HelperError: no reboot was requested, another member is offline, the node runs resources, or
            the program is writable by users other than root.
    """
    found = _own(host, params)
    mark = cib.reboot_mark(found.cib, host.name)
    if (
        mark is None
        or mark.event
        or (mark.stage, mark.boot_id)
        not in {
            (Stage.DRAINED, ""),
            (Stage.REBOOTING, found.boot_id),  # it was interrupted
        }
    ):
        refuse(NOT_ASKED_TO_REBOOT(node=host.name))
    if not systemd.units(host.run, (UNIT,))[UNIT].stopped:  # its program still runs
        return Done()
    _require_no_hold(found, Action.REBOOT, host.name)
    pcs_cluster.unless_empty(found.cluster, host.name)
    _unless_movable(found, host.name)
    _unless_roots(host, mark.program)
    begun = mark.at(Stage.REBOOTING, found.boot_id)
    pcs_cluster.mark_reboot(host, host.name, begun)
    host.reach("reboot:middle")
    unit = ["systemd-run", f"--unit={UNIT}", "--collect", "--no-block", "--quiet"]
    words = [host.name, REBOOTS, begun.at(Stage.FAILED).text, mark.program or "true"]
    words += [str(_ended(host)), begun.boot_id]
    require_success(
        host.run([*unit, "/bin/sh", "-c", SCRIPT, "muster-reboot", *words], timeout=_TIMEOUT),
        REBOOT_NOT_BEGUN(node=host.name),
    )
    return Done((f"{host.name} reboots",))


def resume(host: Host, params: RebootParams) -> Done:
    """Let this node run resources again after its reboot, or EC2's event. Idempotent.

    A program that did not finish before the boot counts as failed: only an administrator knows
    whether it is safe to run twice.

    Raises:
        HelperError: the event is not over.
    """
    found = _own(host, params)
    mark = cib.reboot_mark(found.cib, host.name)
    if mark is None:
        return Done()
    if mark.event:
        if imminent(host):
            raise HelperError(EVENT_NOT_OVER(node=host.name), refused=False)
    elif mark.stage is not Stage.REBOOTING or mark.boot_id == found.boot_id:
        return Done()
    elif mark.program and host.read(_ended(host)) != mark.boot_id:
        pcs_cluster.mark_reboot(host, host.name, mark.at(Stage.FAILED))
        return Done((f"{host.name} has rebooted before {mark.program} had ended",))
    pcs_cluster.unstandby(host, host.name)
    host.reach("resume:middle")
    pcs_cluster.mark_reboot(host, host.name, None)
    return Done((f"{host.name} may run resources again",))


def _own(host: Host, params: RebootParams) -> Snapshot:
    if params.node != host.name:
        refuse(REBOOTS_ITSELF(node=params.node))
    found = Snapshot(host, params.identity)
    unless_part(found, params.identity)
    return found


def _ended(host: Host) -> Path:
    """Return the file that records the boot in which the program finished."""
    return host.paths.state / "reboot-program-ended"


def _require_no_hold(found: Snapshot, action: Action, node: str) -> None:
    preconditions.require_no_hold(
        found, action, lambda missing: REBOOT_UNSAFE(node=node, missing=missing), node
    )


def _unless_movable(found: Snapshot, node: str) -> None:
    """Refuse in maintenance mode, and while the node has an unmanaged or blocked resource."""
    cluster = read(found.cluster)
    if cluster is not None and (problem := pinned.on_nodes(cluster, [node], f"reboot {node}")):
        raise HelperError(problem, refused=False)


def _unless_roots(host: Host, program: str) -> None:
    """Refuse a program that is missing, or that a non-root user can change."""
    if not program:
        return
    path = host.paths.below(program)
    try:
        usable = root_paths.open_step(path, host.paths.root, sticky=False) is None
    except OSError:
        usable = False
    if not (usable and path.is_file() and os.access(path, os.X_OK)):
        refuse(REBOOT_PROGRAM_UNSAFE(node=host.name, program=program))

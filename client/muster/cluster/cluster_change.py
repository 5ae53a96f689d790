"""Changes the running cluster as root, with the commands that an administrator would run.

musterd is unprivileged, and any holder of the cluster token can send it requests. It therefore only
validates and monitors a change; root starts the change here, with pcs or with a mark on a node. The
conductor removes and reboots only marked nodes. No argument comes from musterd: see
`muster.cluster.trusted`.
"""

import os
import pwd
import re
from collections.abc import Callable
from contextlib import suppress

from muster.cluster.programs import run_pcs_as_patch
from muster.cluster.trusted import NOTHING, Command, Trusted
from muster.errors import ClientError
from muster_api.constants import Work
from muster_common import process
from muster_common.health.checks import STOP_WAIT
from muster_common.pacemaker import live, pcs_patch
from muster_common.pacemaker.attributes import ACCEPTS_LOSS, ACKNOWLEDGED, LEAVES, REBOOTS
from muster_common.paths import HELPER_STATE, REMOTE_WITHDRAWN
from muster_common.redaction import command_line, redact

WITHDRAWN = f"{HELPER_STATE}/{REMOTE_WITHDRAWN}"
# Expiry of the constraint, in case `muster move` is killed before removing it (ISO 8601).
LIFETIME = "PT10M"
_DELETABLE = frozenset(
    {
        *("alert", "constraint", "resource", "stonith", "tag"),
        *("acl group", "acl role", "acl user", "stonith level"),
        *("resource defaults set", "resource op defaults set"),
    }
)
_TIMEOUT = 240.0  # seconds; typically 0.5, but pcs waits for a busy cluster
_AWAIT_RESOURCES = ("pcs cluster stop", "pcs resource delete", " ".join(live.wait_for_idle(0)[:2]))

Show = Callable[[str], object]


def run(words: Command, show: Show = lambda _line: None) -> None:
    """Print and run a command.

    Raises:
        ClientError: it failed or timed out.
    """
    line = command_line(words)  # the arguments may include a pushed spec
    show(f"+ {line}")
    timeout = STOP_WAIT if " ".join(words).startswith(_AWAIT_RESOURCES) else _TIMEOUT
    try:
        if pcs_patch.is_needed(words):
            ran = run_pcs_as_patch(words, timeout)
            code, why = ran.code, ran.words()
        else:
            done = process.run(words, timeout=timeout)
            code, why = done.returncode, process.describe_failure(done)
        if code == 0:
            return
    except OSError as error:
        why = str(error)
    raise ClientError(
        f"`{line}` failed",
        why=redact(why),
        fix="sudo pcs status, and the same command again on a member where Pacemaker runs",
    )


def allow_joining() -> None:
    """Allow a former remote node to rejoin; the helper refuses this if only musterd requests it."""
    with suppress(FileNotFoundError, PermissionError):  # the admin socket refuses other users
        os.remove(WITHDRAWN)


def mark_leaving(member: Trusted) -> None:
    """Mark a member as leaving. Idempotent. Raises ClientError."""
    run(_mark(member, LEAVES, "true"))


def accept_loss(member: Trusted, request: Trusted) -> Command:
    """Return the command that lets a request take away the last current copy on a node."""
    return _mark(member, ACCEPTS_LOSS, request)


def withdraw_loss(member: Trusted) -> Command:
    """Return the command that undoes `accept_loss`."""
    return _mark(member, ACCEPTS_LOSS, None)


def acknowledge(member: Trusted, moment: float) -> Command:
    """Return the command that acknowledges the history up to a given time."""
    return _mark(member, ACKNOWLEDGED, f"{moment:.0f}")


def commands(
    work: Work, target: Trusted, to: Trusted = NOTHING, *, promoted: bool = False
) -> list[Command]:
    """Return the commands that begin maintenance work; see `Work`. `reboot` has its own.

    Args:
        work: the operation.
        target: a member, a resource, or "" for the whole cluster.
        to: the destination member of a move.
        promoted: whether to move the promoted instance.
    """
    match work:
        case Work.STANDBY:
            return [Command(["pcs", "node", "standby", target])]
        case Work.UNSTANDBY:  # it also ends a planned reboot
            return [
                _mark(target, REBOOTS, None),
                Command(["pcs", "node", "unstandby", target]),
            ]
        case Work.MAINTENANCE_ON | Work.MAINTENANCE_OFF:
            on = work is Work.MAINTENANCE_ON
            if target:
                return [Command(["pcs", "node", "maintenance" if on else "unmaintenance", target])]
            return [Command(["pcs", "property", "set", f"maintenance-mode={str(on).lower()}"])]
        case Work.MOVE:
            return [Command([*live.move(target, to, promoted=promoted, lifetime=LIFETIME)])]
    raise AssertionError(f"no command known for {work}")


def deletion(kind: Trusted, name: Trusted) -> Command | None:
    """Return the command that deletes an object not in the spec, None for an unknown kind.

    Args:
        kind: its type in pcs, such as `resource` or `resource defaults set`.
        name: its id in the cluster.
    """
    named = r"\d target \S+" if kind == "stonith level" else r"[A-Za-z_][\w.-]*"
    if kind not in _DELETABLE or not re.fullmatch(named, name):
        return None
    if kind == "constraint" and name.startswith("drbd-fence-by-handler"):
        return None  # DRBD set it, so that an outdated copy is not promoted
    return Command(["pcs", *kind.split(), "delete", *name.split()])


def await_idle(seconds: float) -> Command:
    """Return the command that waits until Pacemaker has no actions left."""
    return Command([*live.wait_for_idle(min(max(seconds, 1), STOP_WAIT))])


def stop(member: Trusted) -> Command:
    """Return the command that stops the cluster on one member."""
    return Command(["pcs", "cluster", "stop", member])


def take_back_standby(member: Trusted) -> Command:
    """Return the command that ends a standby, without cancelling a planned reboot."""
    return Command(["pcs", "node", "unstandby", member])


def user() -> Trusted:
    """Return the requesting user as one word; under sudo, the invoking user."""
    name = os.environ.get("SUDO_USER") or pwd.getpwuid(os.getuid()).pw_name
    return Trusted(re.sub(r"[^A-Za-z0-9._-]", "_", name)[:32])


def clear_move(constraint: Trusted) -> Command:
    """Return the command that deletes the constraint of a move, if it exists."""
    return Command([*live.delete_location(constraint)])


def clear_failures(resource: Trusted, node: Trusted) -> Command:
    """Return the command that clears the failures of a resource's group or clone on one node."""
    return Command([*live.cleanup(resource, node)])


def ask_reboot(member: Trusted, by: Trusted, since: float, program: Trusted) -> Command:
    """Return the command that marks a member for a reboot.

    Args:
        member: its name.
        by: the requesting user; one word.
        since: seconds since 1970.
        program: an absolute path without spaces, run before the reboot; "" for none.
    """
    return _mark(member, REBOOTS, f"asked {since:.0f} {by} - {program or '-'}")


def cancel_reboot(member: Trusted) -> Command:
    """Return the command that removes the reboot mark."""
    return _mark(member, REBOOTS, None)


def _mark(member: Trusted, attribute: str, value: str | None) -> Command:
    return Command([*live.set_attribute(member, attribute, value)])

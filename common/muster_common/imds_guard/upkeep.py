"""Has the guard's unit follow the cluster, and reads what it has noted.

The callers are root, but lack CAP_NET_ADMIN, so systemd runs nft for them.
"""

from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner, require_success
from muster_common.host.systemd import IMDS_GUARD
from muster_common.imds_guard import policy, rules
from muster_common.imds_guard.policy import Policy
from muster_common.messages.platforms import GUARD_UNREAD, GUARD_WITHOUT_RULES
from muster_common.model.instance_role import OBSERVING, OFF, REFUSED, USED, parse_users
from muster_common.model.reports.unit_reports import Report, format_value
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import ROLE_ACCESS
from muster_common.paths import GUARD_STAMP, HELPER_STATE

_TIMEOUT = 15.0  # seconds; typically 0.1
_USED = f"{HELPER_STATE}/role-users-seen"
_MASK = f"/etc/systemd/system/{IMDS_GUARD}"
_AS_ADMINISTRATOR = (
    *("systemd-run", "--quiet", "--wait", "--collect"),
    "--description=muster: read the rules of muster-imds-guard",
    "--property=CapabilityBoundingSet=CAP_NET_ADMIN",
    "--property=NoNewPrivileges=yes",
    "--property=LogLevelMax=warning",
    *("/usr/bin/env", "sh", "-c"),
)


def follow(paths: Paths, run: Runner, wanted: Policy | None = None) -> None:
    """Store a new policy, and reload a running guard whose rules are outdated.

    They also become outdated when a user is created or deleted.

    Raises:
        HelperError, OSError: the former rules stay.
    """
    if wanted is not None:
        policy.store(paths, wanted)
    if _read_stamp(paths) not in {"", policy.read_access(paths).stamp}:
        _reload(run)


def read_noted(paths: Paths, run: Runner, reader: str) -> set[str] | None:
    """Return who has tried within a day without being admitted; None if no rules are loaded.

    Args:
        paths: the node's.
        run: runs systemd-run.
        reader: the calling program, which gets a file of its own.

    Raises:
        HelperError: the kernel's table cannot be read.
    """
    if not _read_stamp(paths):
        return None
    file = f"{GUARD_STAMP}.{reader}.json"
    # Through cat: SELinux lets nft write to no such file.
    script = f"/usr/sbin/nft --json list table {rules.TABLE} 2>/dev/null | cat >{file}"
    require_success(run((*_AS_ADMINISTRATOR, script), timeout=_TIMEOUT), GUARD_UNREAD(why=""))
    try:
        return rules.parse_noted(paths.below(file).read_text("utf-8"), policy.read_access(paths))
    except (OSError, ValueError, LookupError) as error:
        raise HelperError(GUARD_UNREAD(why=error), refused=False) from None


def look(paths: Paths, run: Runner, reader: str) -> list[Report]:
    """Return this node's reports, and restore flushed rules. Raises HelperError or OSError."""
    if paths.below(_MASK).is_symlink():
        return []
    noted = read_noted(paths, run, reader)
    if noted is None:
        if _read_stamp(paths):
            with suppress(HelperError):
                _reload(run)
                noted = read_noted(paths, run, reader)
        if noted is None:
            return [Report(OFF, "")]
    if policy.read_access(paths).is_enforced:
        atomic_files.remove(paths.below(_USED))
        return [Report(REFUSED, user) for user in sorted(noted)]
    return [Report(OBSERVING, ""), *(Report(USED, user) for user in _remember(paths, noted))]


def publish(tools: live.Tools, status: Element, node: str, reports: list[Report]) -> None:
    """Correct the node's attribute, which Pacemaker drops when the node leaves."""
    value = format_value(reports)
    if value != crm_mon.attribute_values(status, ROLE_ACCESS).get(node, ""):
        tools.run(live.publish(ROLE_ACCESS, value or None, node=node))


def _remember(paths: Paths, noted: set[str]) -> list[str]:
    """Return all users so far. A monthly job must be known after a reboot too."""
    file, known = paths.below(_USED), set[str]()
    with suppress(FileNotFoundError):
        known.update(parse_users(file.read_text("utf-8", "replace")))
    if not noted <= known:
        with suppress(OSError):  # a full disk must not hide them
            atomic_files.replace(file, "\n".join(sorted(known | noted)).encode(), 0o600)
    return sorted(known | noted)


def _reload(run: Runner) -> None:
    ran = run(("systemctl", "reload", IMDS_GUARD), timeout=_TIMEOUT)
    require_success(ran, GUARD_WITHOUT_RULES())


def _read_stamp(paths: Paths) -> str:
    try:
        return paths.below(GUARD_STAMP).read_text("utf-8")
    except FileNotFoundError:
        return ""

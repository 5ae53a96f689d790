"""A node that was fenced and still runs: how it finds out, and its reboot.

A storage fence or `stonith_admin --confirm` leaves the node running. Its controller logs the news
and exits, pacemakerd follows with status 100, and the resources stay active beside their successors
(controld_fencing.c).

The status alone says little: pacemakerd has it after any daemon's fatal error, such as a full
/dev/shm, and then names that daemon in the journal (pcmkd_subdaemons.c). That line comes after the
controller's news, so without the news it rules a fence out. A panic whose reboot has failed, and an
error of pacemakerd itself, end with 100 and no such line.
"""

import os
import pwd
from contextlib import suppress

from muster_common.host.paths import Paths

# corosync.service and pacemaker.service refuse to start while this file exists.
MARK_FILE = "/run/muster-supervisor/fenced"
# As abrupt as a fence: a shutdown or a sync would write to disks that the successor has mounted.
# systemd runs it, because the supervisor has no CAP_SYS_BOOT.
REBOOT = ("systemd-run", "--collect", "--no-block", "--quiet", "reboot", "--force", "--no-sync")
_NEWS = "We were allegedly just fenced"  # the same from Pacemaker 1.1 to 3.0
_CAUSE = "had fatal failure"  # the same from Pacemaker 2.1 to 3.0
_LINES = 200


def journal_command(paths: Paths) -> tuple[str, ...]:
    """Return the command that prints the evidence of this boot, for both functions below."""
    uid = 0
    with suppress(KeyError):
        uid = pwd.getpwnam(paths.cluster_user).pw_uid
    boot = f"_BOOT_ID={os.environ.get('MUSTER_BOOT_ID', '')}"  # the sandbox hides /proc/sys
    return (
        *("journalctl", "--no-pager", "--quiet", "--output=short-monotonic", f"--lines={_LINES}"),
        # Any user can log under a daemon's name.
        *(boot, f"_UID={uid}", "SYSLOG_IDENTIFIER=pacemaker-controld", "PRIORITY=2", "+"),
        *(boot, "_UID=0", "SYSLOG_IDENTIFIER=pacemakerd", "PRIORITY=4"),
    )


def is_logged(journal: str, since: float) -> bool:
    """Return True if the journal has the news, after a monotonic time."""
    return any(_NEWS in line for line in _select_lines(journal, since))


def is_ruled_out(journal: str, since: float) -> bool:
    """Return True if the pacemakerd that started at this time has ended for another reason."""
    lines = _select_lines(journal, since)
    has_cause = any(_CAUSE in line for line in lines)
    return has_cause and len(lines) < _LINES and not is_logged(journal, since)


def _select_lines(journal: str, since: float) -> list[str]:
    lines = []
    for line in journal.splitlines():
        with suppress(ValueError):
            if float(line.lstrip("[ ").partition("]")[0]) >= since:
                lines.append(line)
    return lines

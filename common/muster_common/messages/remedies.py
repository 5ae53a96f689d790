"""Chooses the fix of a message whose released code covers several causes."""

import re
from dataclasses import replace

from muster_common.messages.message import Problem
from muster_common.messages.stores import disk_space, postgresql

_USAGE = "`sudo du -xh -d 2 {mount} | sort -h` shows what uses it"
_SPACE = {
    r"^/(dev/shm|run)$": f"this file system is in memory. Free some of it on {{node}}; {_USAGE}."
    " `sudo mount -o remount,size=SIZE {mount}` enlarges it until the next boot",
    r"^/(etc|tmp|usr|var|var/lib|var/log(/.*)?|var/lib/(corosync|pacemaker|muster|musterd))?$": (
        f"free some space on {{node}}; {_USAGE}, and `sudo journalctl --vacuum-size=100M` shrinks"
        " the journal. For larger root volumes, raise the module's `root_volume_gib`, or the size"
        " in your launch template, and replace the nodes"
    ),
}
_COPY = {
    r"checksum|invalid page": "the primary has damaged pages, and a standby may have the only good"
    " ones, so delete no data. If a standby is current, promote it with `sudo muster move"
    " {resource}`; otherwise use `muster data restore {resource}`",
    r"No such file or directory: '[^']*/bin/|program \S+ is needed|loading shared libraries": (
        "install PostgreSQL's server and client packages on {node}, in the primary's major version,"
        " on RHEL also postgresql-contrib, and add them to the image"
    ),
    r"No space left|quota exceeded": postgresql.NO_ROOM.fix,
    r"certificate|unknown ca|decrypt error|authentication failed|pg_hba|role \S+ (does|is) not": (
        "check that /etc/pacemaker/authkey and the clock are the same on {node} and on the primary."
        " The primary restores the role muster_replication by itself; `sudo muster logs {resource}`"
        " shows why it refuses the login"
    ),
    r"max_wal_senders|too many clients|no free connection|slots are (in use|reserved)": (
        "close idle connections and drop unused replication slots on the primary, or raise the"
        " limit in `settings`"
    ),
    r"timeout expired|timed out|Connection refused|No route to host|is unreachable": (
        "check that the primary runs, and open the database's port between the nodes"
    ),
}
# code -> the parameter that shows the cause, and the fixes by pattern; the first match counts
_REMEDIES = {
    disk_space.DISK_FILLING.code: ("mount", _SPACE),
    disk_space.DISK_FULL.code: ("mount", _SPACE),
    postgresql.STEP_FAILED.code: ("detail", _COPY),
}


def with_remedy(problem: Problem) -> Problem:
    """Return the problem with the fix for its cause, if that is a known one."""
    name, fixes = _REMEDIES.get(problem.code, ("", {}))
    for pattern, fix in fixes.items():
        if re.search(pattern, problem.params[name]):
            return replace(problem, fix=fix.format_map(problem.params))
    return problem

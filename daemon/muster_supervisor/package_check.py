"""`muster-package-check`: finds broken packages, security updates and a needed reboot.

It changes no package and downloads nothing: the distribution's timers refresh the lists.
"""

import re
import sys
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner, Runner
from muster_common.model.reports.package_reports import (
    BROKEN,
    REBOOT,
    SECURITY,
    UNCHECKED,
    summarize,
)
from muster_common.model.reports.unit_reports import Report, format_value

RESULT_FILE = "/run/muster-supervisor/packages"
_DPKG_STATUS, _DPKG_JOURNAL = "/var/lib/dpkg/status", "/var/lib/dpkg/updates"
_APT_LISTS, _DNF_CACHE = "/var/lib/apt/lists", "/var/cache/dnf"
_REBOOT_FLAG = "/run/reboot-required"
# A change of these may change the result.
INPUTS = (
    *(_DPKG_STATUS, _DPKG_JOURNAL, _APT_LISTS, _REBOOT_FLAG, "/var/lib/rpm/Packages"),
    *("/var/lib/rpm/rpmdb.sqlite", "/usr/lib/sysimage/rpm/rpmdb.sqlite"),
)
_LOADED_AT_BOOT = ("kernel-core", "glibc", "systemd", "dbus-broker", "dbus-daemon")
_OUTDATED = 30 * 86_400.0  # seconds without a new list
_TIMEOUT = 300.0  # seconds, at the lowest priority
_HAS_UPDATES = 100  # dnf's exit code


def main() -> int:
    """Write the reports to `RESULT_FILE`."""
    if sys.argv[1:]:
        print(f"usage: {sys.argv[0]}", file=sys.stderr)
        return 2
    try:
        write_result(Paths(), HardenedRunner())
    except (HelperError, OSError) as error:
        print(f"cannot check the packages: {error}", file=sys.stderr)
        return 1
    return 0


def write_result(paths: Paths, run: Runner) -> None:
    """Query the node's package manager. Raises HelperError or OSError."""
    check = _check_apt if paths.below("/etc/debian_version").exists() else _check_dnf
    atomic_files.replace(paths.below(RESULT_FILE), format_value(check(paths, run)).encode(), 0o644)


def _check_apt(paths: Paths, run: Runner) -> Iterator[Report]:
    query = ("dpkg-query", "--show", "--showformat=${db:Status-Abbrev} ${Package}\n")
    states = run(query, timeout=_TIMEOUT)
    # What muster-patch would install, so that it always ends the warning.
    plan = run(("apt-get", "--simulate", "--with-new-pkgs", "upgrade"), timeout=_TIMEOUT)
    broken = re.findall(r"(?m)^(?:.[^nci].|..R) (\S+)$", states.out)
    broken += re.findall(r"(?m)^ (\S+) : ", plan.out)  # unmet dependencies
    if not broken and (states.code or any(paths.below(_DPKG_JOURNAL).glob("[0-9]*"))):
        broken = ["dpkg"]
    yield from summarize(BROKEN, broken)
    yield from summarize(
        SECURITY, re.findall(r"(?mi)^Inst (\S+) [^(\n]*\([^)]*-security", plan.out)
    )
    if paths.below(_REBOOT_FLAG).exists():
        yield Report(REBOOT, "")
    if not broken:
        lists = paths.below(_APT_LISTS).glob("*Release")
        yield from _check_lists(lists, plan.words() if plan.code else "")


def _check_dnf(paths: Paths, run: Runner) -> Iterator[Report]:
    dnf = ("dnf", "--quiet", "--cacheonly")
    check = run(
        (*dnf, "--disablerepo=*", "check", "--dependencies", "--duplicates"), timeout=_TIMEOUT
    )
    yield from summarize(BROKEN, re.findall(r"(?m)^(\S+)-\S+-\S+ (?:has|is) ", check.out))
    strict = "--setopt=*.skip_if_unavailable=False"
    updates = run((*dnf, strict, "check-update", "--security"), timeout=_TIMEOUT)
    yield from summarize(SECURITY, re.findall(r"(?m)^(\S+)\.\w+\s+\S+-\S+\s", updates.out))
    query = ("rpm", "--query", "--queryformat=%{INSTALLTIME}\n", *_LOADED_AT_BOOT)
    times = filter(str.isdecimal, run(query, timeout=_TIMEOUT).out.splitlines())
    if max(map(int, times), default=0) > time.time() - time.clock_gettime(time.CLOCK_BOOTTIME):
        yield Report(REBOOT, "")
    lists = paths.below(_DNF_CACHE).glob("*/repodata/*")
    yield from _check_lists(lists, "" if updates.code in {0, _HAS_UPDATES} else updates.words())


def _check_lists(lists: Iterable[Path], error: str) -> Iterator[Report]:
    if error or all(time.time() - each.stat().st_mtime > _OUTDATED for each in lists):
        print(error or "the package lists are missing, or older than 30 days", file=sys.stderr)
        yield Report(UNCHECKED, "")

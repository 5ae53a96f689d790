"""Checks of the operating system for `muster doctor`, and the state of muster-monitor."""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from muster_common.errors import HelperError
from muster_common.host import systemd, time_scale
from muster_common.host.systemd import Unit
from muster_common.messages import monitoring as messages
from muster_common.messages.message import Problem, Problems
from muster_common.model.reports.monitoring import REPORT_FILE, MonitorReport
from muster_common.paths import TIME_SCALE_FILE
from muster_helper.checks import packages
from muster_helper.system.node import Host
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec

_CHRONY = ("chronyd.service", "chrony.service")
_TIMESYNCD = "systemd-timesyncd.service"
_NTPD = ("ntpd.service", "ntpsec.service")
_KDUMP = ("kdump.service", "kdump-tools.service")
_MONITOR = "muster-monitor.service"
_UPGRADES = "apt-daily-upgrade.timer"
_LOGROTATE = "logrotate.timer"
_CRON = "crond.service"  # runs logrotate on RHEL 8
UNITS = (*_CHRONY, _TIMESYNCD, *_NTPD, *_KDUMP, _MONITOR, _UPGRADES, _LOGROTATE, _CRON)
_CONFIGURATION = ("usr/lib", "usr/local/lib", "run", "etc")  # later ones win


def examine(host: Host, spec: Spec | None) -> tuple[Problems, Problems, bool]:
    """Return the checks of the host, the monitor, and this node's alert delivery."""
    try:
        units = dict.fromkeys(UNITS, Unit()) | systemd.units(host.run, UNITS)
    except HelperError as error:
        return (messages.TIME_UNPROVEN(why=error.problem.sentence), _journal(host)), (), False
    checks = _time(host, units), _journal(host), _kdump(units, spec), *_upgrades(host, units)
    checks = *checks, *_log_rotation(host, units)
    if (factor := time_scale.read(host.paths.below("/"))) < 1:
        checks = *checks, messages.TIME_SCALED(path=TIME_SCALE_FILE, factor=f"{factor:g}")
    if spec is None or not (spec.monitoring.cloudwatch or spec.alert):
        return checks, (), False
    if units[_MONITOR].stopped:
        return checks, (messages.MONITOR_NOT_RUNNING(),), False
    report = MonitorReport()  # it has only just seen the spec
    with suppress(OSError, ValueError):
        report = adapter(MonitorReport).validate_json(host.paths.below(REPORT_FILE).read_bytes())
    return checks, tuple(_monitor(report)), report.alerts and not report.undelivered


def _monitor(report: MonitorReport) -> Iterator[Problem]:
    if report.unpublished:
        yield messages.METRICS_UNPUBLISHED(why=report.unpublished[:500])
    elif report.published:
        yield messages.METRICS_PUBLISHED()
    for alert, why in sorted(report.undelivered.items())[:8]:
        yield messages.ALERT_UNDELIVERED(alert=alert, why=why[:500])


def _time(host: Host, units: Mapping[str, Unit]) -> Problem:
    """Query the time service. The sandbox forbids adjtimex(2), and timedatectl starts a daemon."""
    if any(units[name].running for name in _CHRONY):
        return _chrony(host)
    if units[_TIMESYNCD].running:
        if host.paths.below("/run/systemd/timesync/synchronized").exists():
            return messages.TIME_SYNCHRONIZED(service="systemd-timesyncd", source="")
        return messages.TIME_UNSYNCHRONIZED(service="systemd-timesyncd")
    if any(units[name].running for name in _NTPD):
        return messages.TIME_UNPROVEN(why="ntpd is running; `ntpq -p` shows its state")
    if host.paths.below("/run/systemd/container").exists():
        return messages.TIME_UNPROVEN(why="this node is a container, and has its host's clock")
    return messages.TIME_SERVICE_MISSING()


def _chrony(host: Host) -> Problem:
    """Read `tracking` as CSV: the source is the second field, the leap status the last."""
    fields: list[str] = []
    with suppress(HelperError):
        fields = host.run(["chronyc", "-c", "-n", "tracking"], timeout=3.0).out.strip().split(",")
    if len(fields) < 14:
        return messages.TIME_UNPROVEN(why="chronyd does not answer; try `sudo chronyc tracking`")
    # 7F7F0101 is the directive `local`: chronyd follows no source.
    if fields[-1] == "Not synchronised" or fields[0] == "7F7F0101":
        return messages.TIME_UNSYNCHRONIZED(service="chronyd")
    return messages.TIME_SYNCHRONIZED(service="chronyd", source=f" with {fields[1][:64]}")


def _journal(host: Host) -> Problem:
    """Find journald's `Storage=`; with `auto` it is persistent if its directory exists."""
    folders = [host.paths.below(f"/{name}/systemd") for name in _CONFIGURATION]
    main = [path for folder in folders if (path := folder / "journald.conf").exists()][-1:]
    drop_ins = {p.name: p for folder in folders for p in folder.glob("journald.conf.d/*.conf")}
    storage = "auto"
    for path in (*main, *(drop_ins[name] for name in sorted(drop_ins))):
        with suppress(OSError):
            values = re.findall(r"^\s*Storage\s*=\s*(\w+)", host.read(path) or "", re.MULTILINE)
            storage = values[-1] if values else storage
    exists = host.paths.below("/var/log/journal").is_dir()
    persistent = exists and storage in {"auto", "persistent"}
    return messages.JOURNAL_PERSISTENT() if persistent else messages.JOURNAL_VOLATILE()


def _log_rotation(host: Host, units: Mapping[str, Unit]) -> Iterator[Problem]:
    """Warn if packages have rules for logrotate, and nothing runs them."""
    below, timer = host.paths.below, units[_LOGROTATE]
    # Masking the timer says that something else rotates the logs.
    if timer.masked or not any(below("/etc/logrotate.d").glob("*")):
        return
    if not below("/usr/sbin/logrotate").exists():
        command = packages.installing(host, packages.Package.called("logrotate"))
    elif timer.present:  # the cron job of such a package does nothing under systemd
        command = "" if timer.running else f"sudo systemctl enable --now {_LOGROTATE}"
    else:
        install = packages.installing(host, packages.Package.called("cronie"))
        command = "" if units[_CRON].running else f"{install} && sudo systemctl enable --now crond"
    if command:
        yield messages.LOGS_UNROTATED(command=command)


def _upgrades(host: Host, units: Mapping[str, Unit]) -> Iterator[Problem]:
    """Warn if Debian's unattended upgrades are on, and may upgrade Corosync or Pacemaker."""
    if not (units[_UPGRADES].enabled and host.paths.below("/usr/bin/unattended-upgrade").exists()):
        return

    def values(key: str) -> list[str]:
        return host.run(["apt-config", "dump", "--format=%v%n", key], timeout=3.0).out.split()

    with suppress(HelperError, re.error):
        if values("APT::Periodic::Unattended-Upgrade") in ([], ["0"]):
            return
        excluded = values("Unattended-Upgrade::Package-Blacklist")
        stack = ("corosync", "pacemaker")
        if not all(any(re.match(each, name) for each in excluded) for name in stack):
            yield messages.UPGRADES_UNATTENDED()


def _kdump(units: Mapping[str, Unit], spec: Spec | None) -> Problem:
    unit = next((name for name in _KDUMP if units[name].enabled or units[name].running), "")
    if not unit:
        return messages.KDUMP_OFF()
    if spec is not None and any(device.agent == "fence_kdump" for device in spec.stonith):
        return messages.KDUMP_FENCED()
    return messages.KDUMP_ON(unit=unit)

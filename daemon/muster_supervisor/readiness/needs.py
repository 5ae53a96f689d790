"""Finds what this node lacks to start each resource. It reports only what is certain."""

import os
import pwd
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import NamedTuple
from urllib.parse import quote
from xml.etree.ElementTree import Element

from muster_common import data_directories
from muster_common.health import checks as health_checks
from muster_common.host import agent_programs, cluster_files, mount_points, programs, systemd
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner
from muster_common.host.unit_state import State
from muster_common.messages.stores.data import DIRECTORY_IS_FILE, DIRECTORY_IS_MOUNTED
from muster_common.messages.tables.data import DIRECTORY_OF_NODE
from muster_common.model.reports.readiness import SWITCH, ClusterFile, Lack
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import cib_reader, kill_request
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.values import is_false
from muster_common.postgresql import options as postgresql_options

_COMMANDS = ("ExecStartPre", "ExecStart")
_REQUIRES = ("Requires", "BindsTo")
# The first argument of these is the service's real program.
_SCRIPT = r"argv\[\]=(?:\S*/)?(?:python[\d.]*|(?:ba)?sh|perl|ruby|node|php|java -jar) (/[^\s$%]+) "
# With one of these, a unit sees other files than the node, or systemd creates its directory.
_OWN_FILES = ("RootDirectory", "RootImage", "BindPaths", "BindReadOnlyPaths", "ExecSearchPath")
_OWN_DIRECTORIES = ("StateDirectory", "CacheDirectory", "LogsDirectory", "ConfigurationDirectory")
_PROPERTIES = (
    *("LoadState", "ActiveState", "SubState", "Job", "MainPID", "FragmentPath"),
    *("WorkingDirectory", "User", "DynamicUser", *_REQUIRES),
    *("EnvironmentFiles", "RequiresMountsFor", *_COMMANDS, *_OWN_FILES, *_OWN_DIRECTORIES),
)
# A reload changes the first, a new or masked unit the second.
_SYSTEMD = ("/run/systemd", "/etc/systemd/system")
_META = "meta_attributes"
_TABLES = ("/etc/fstab", "/etc/passwd")
_RUNNING = "/run/systemd/units/invocation:{unit}"  # a link that exists while a unit is active
_DATA_VOLUME = "x-muster.data-volume"
_DETAIL = 200  # characters
# The data agent's refusals that depend on the node, each with the parameter that names the cause.
_OF_DIRECTORY = {
    DIRECTORY_IS_FILE.code: (Lack.NO_DIRECTORY, "file"),
    DIRECTORY_IS_MOUNTED.code: (Lack.OTHER_MOUNT, "point"),
    DIRECTORY_OF_NODE.code: (Lack.SYSTEM_DIRECTORY, "directory"),
}


class Need(NamedTuple):
    """A primitive that runs on the node itself."""

    resource: str
    agent: str
    unit: str
    options: Mapping[str, str]
    is_checked: bool


def read_needs(cib: Element) -> list[Need]:
    """Return the primitives of a CIB, without others' fence devices and the contents of bundles."""
    defaults = cib_reader.defaults(cib)
    return [
        Need(
            each.get("id", ""),
            kill_request.agent_of(each),
            kill_request.unit_of(each),
            pairs(each, "instance_attributes"),
            not is_false((defaults | pairs(top, _META) | pairs(each, _META)).get(SWITCH, "")),
        )
        for top in cib.iterfind("configuration/resources/*")
        if top.tag != "bundle"
        for each in top.iter("primitive")
        if each.get("class") != "stonith" or kill_request.agent_of(each) in agent_programs.DECLARED
    ]


def read_mounted(paths: Paths) -> frozenset[str]:
    """Return the node's mount points. This process's own list includes those of its sandbox."""
    lines = paths.below("/proc/1/mounts").read_text("utf-8", "replace").splitlines()
    return frozenset(words[1] for words in map(str.split, lines) if len(words) > 1)


class Survey:
    """One examination of the node. Raises HelperError or OSError.

    Attributes:
        lacks: the result.
        watched: the files whose change may change the result.
        pcsd: the process id of pcsd, 0 for none.
    """

    def __init__(self, paths: Paths, run: Runner, needs: list[Need]) -> None:
        self._paths = paths
        self.watched = {paths.below(each) for each in (*_SYSTEMD, *_TABLES, *ClusterFile)}
        pcsd = (systemd.PCSD, systemd.PCSD_RUBY)
        self.watched |= {paths.below(_RUNNING.format(unit=unit)) for unit in pcsd}
        self.watched.add(cluster_files.spec_copy(paths))
        self.watched.update(agent_programs.list_directories(paths.root))
        self._units = _show(run, {*pcsd, *(each.unit for each in needs if each.unit)})
        required = {name for each in needs if each.unit for name in self._required(each.unit)}
        self._units |= _show(run, required - self._units.keys())
        self.pcsd = int(self._units[systemd.PCSD]["MainPID"] or 0)
        self._mounted_later = [
            point
            for each in needs
            for point in programs.mount_points(each.unit or each.agent, each.options)
        ]
        needs = [each for each in needs if each.is_checked]
        self._unmounted = self._read_unmounted()
        self.lacks = [*self._of_mounts(needs)]
        self._mounted_later += self._unmounted  # its files are not reported one by one
        self.lacks += [
            _report(kind, each.resource, name)
            for each in needs
            for kind, name in dict.fromkeys(self._of_resource(each))
        ]
        self.lacks += [_report(Lack.CLUSTER_FILE, "", one) for one in cluster_files.damaged(paths)]
        self.lacks += self._of_pcsd()

    def _of_resource(self, need: Need) -> Iterator[tuple[Lack, str]]:
        standard, _, name = need.agent.partition(":")
        script = f"/etc/init.d/{name}"
        if standard in {"ocf", "lsb"}:
            ocf = f"/usr/lib/ocf/resource.d/{name.replace(':', '/')}"
            if self._lacks_program(ocf if standard == "ocf" else script):
                yield Lack.AGENT, need.agent
        for program in agent_programs.find_missing(self._paths.root, need.agent, need.options):
            yield Lack.AGENT_PROGRAM, program
        if need.unit and not (standard == "service" and self._paths.below(script).exists()):
            for unit in (need.unit, *self._required(need.unit)):
                yield from self._of_unit(unit, self._units[unit])
        if need.agent in {health_checks.SERVICE_AGENT, health_checks.CHECK_AGENT}:
            for program in _check_programs(need.options.get("health", "")):
                if self._lacks_program(program):
                    yield Lack.CHECK, program
        if need.agent == data_directories.AGENT:
            yield from self._of_directory(need)

    def _of_directory(self, need: Need) -> Iterator[tuple[Lack, str]]:
        directory, mounted = need.options.get("directory"), read_mounted(self._paths)
        if not directory:
            return
        points, fstab = sorted(map(Path, mounted)), self._paths.below("/etc/fstab")
        if os.path.realpath(need.options.get("store", "")) in mounted:
            yield from ((Lack.OTHER_MOUNT, x) for x in data_directories.in_fstab(fstab, directory))
            return  # do not touch a disk that the cluster moves
        self.watched.add(Path(directory))
        with suppress(PermissionError):  # the sandbox hides it
            if problem := mount_points.find_obstacle(need.resource, directory, points, fstab):
                kind, parameter = _OF_DIRECTORY[problem.code]
                yield kind, problem.params[parameter]

    def _required(self, unit: str) -> list[str]:
        names = self._units[unit].words(*_REQUIRES)
        return [name for name in names if name.endswith((".service", ".socket"))]

    def _of_unit(self, unit: str, state: State) -> Iterator[tuple[Lack, str]]:
        # systemd keeps a unit that is in use until a reload, but not beyond a reboot.
        file = self._paths.below(state["FragmentPath"]) if state["FragmentPath"] else None
        is_visible = file is not None and not state["FragmentPath"].startswith("/run/")
        if file is not None and is_visible:
            self.watched.add(file)
        is_gone = file is not None and is_visible and _is_blank(file)
        if state["LoadState"] == "not-found" or is_gone:
            yield Lack.UNIT, unit
        elif state["LoadState"] == "masked":
            yield Lack.MASKED, unit
        elif state["LoadState"] in {"bad-setting", "error"}:
            yield Lack.INVALID, unit
        elif not any(state[name] for name in _OWN_FILES):
            yield from self._of_commands(state)

    def _of_commands(self, state: State) -> Iterator[tuple[Lack, str]]:
        commands = "\n".join(state[name] for name in _COMMANDS)
        for program, optional in re.findall(r"path=(.*?) ; .*? ignore_errors=(\w+)", commands):
            if optional == "no" and self._lacks_program(program):
                yield Lack.PROGRAM, program
        if any(name.endswith(".service") for name in state.words(*_REQUIRES)):
            return  # that service may create the rest
        for path in _required_files(state):
            if not _is_below(path, self._mounted_later):
                self.watched.add(self._paths.below(path))
                if programs.is_absent(self._paths, path, self._mounted_later):
                    yield Lack.FILE, path
        user = state["User"]
        if user and not user.isdecimal() and state["DynamicUser"] != "yes":
            try:
                pwd.getpwnam(user)
            except KeyError:
                yield Lack.USER, user

    def _lacks_program(self, name: str) -> bool:
        if name.startswith("/") and _is_below(name, self._mounted_later):
            return False  # do not touch a disk that the cluster moves
        files = programs.candidates(self._paths, name)
        present = [each for each in files if os.path.isfile(each)]
        # Links too: a package may remove the link, or only its target.
        self.watched.update(present[:1], [self._paths.below(name)] if "/" in name else [])
        is_empty = bool(present) and present[0].stat().st_size == 0
        return is_empty or programs.is_missing(self._paths, name, self._mounted_later)

    def _read_unmounted(self) -> dict[str, bool]:
        """Return fstab's mount points that are not mounted -> whether it is a data volume."""
        mounted, fstab = (
            read_mounted(self._paths),
            cluster_files.read(self._paths.below("/etc/fstab")),
        )
        found = {}
        for words in map(str.split, (fstab or b"").decode(errors="replace").splitlines()):
            if len(words) < 4 or words[0].startswith("#") or not words[1].startswith("/"):
                continue
            point, options = os.path.normpath(words[1]), words[3].split(",")
            is_expected = "noauto" not in options and not _is_below(point, self._mounted_later)
            if is_expected and point not in mounted and not self._paths.below(point).is_symlink():
                found[point] = _DATA_VOLUME in options
        return found

    def _of_mounts(self, needs: list[Need]) -> Iterator[Report]:
        """Yield the resources that name a path on such a mount.

        A data volume that no resource names is presumably there for the units.
        """
        for point, is_data_volume in self._unmounted.items():
            users = [
                each for each in needs if any(_is_below(p, [point]) for p in self._named(each))
            ]
            if not users and is_data_volume:
                users = [each for each in needs if each.unit]
            yield from (_report(Lack.MOUNT, each.resource, point) for each in users)

    def _named(self, need: Need) -> list[str]:
        texts = list(need.options.values())
        if need.agent == postgresql_options.AGENT and not need.options.get("directory"):
            texts.append(postgresql_options.DATA_ROOT)
        if need.unit:
            names = ("RequiresMountsFor", "WorkingDirectory", *_COMMANDS)
            texts += [self._units[need.unit][name] for name in names]
        return re.findall(r"(?<![\w/:.])/[^\s;,:\"']+", " ".join(texts))

    def _of_pcsd(self) -> list[Report]:
        """A pcsd that is still starting, as it is long after a boot, is not missed."""
        for name in (systemd.PCSD, systemd.PCSD_RUBY):
            state = self._units[name]
            is_down = state.is_stopped or state["SubState"].startswith("auto-restart")
            is_needed = name == systemd.PCSD or state["LoadState"] != "not-found"
            if (is_down and is_needed) or is_suspended(self._paths, self.pcsd):
                return [_report(Lack.PCSD, "", name)]
        return []


def _show(run: Runner, units: set[str]) -> dict[str, State]:
    blocks = systemd.show(run, _PROPERTIES, sorted(units)) if units else {}
    return {name: State(blocks.get(name, "")) for name in units}


def is_suspended(paths: Paths, pid: int) -> bool:
    """Return True if a signal has stopped a process."""
    try:
        return paths.below(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][:1] == b"T"
    except OSError:
        return False


def _check_programs(check: str) -> list[str]:
    try:
        if health_checks.is_off(check) or health_checks.Target(check).kind != health_checks.COMMAND:
            return []
    except ValueError:
        return []
    from muster_common.health import (
        commands as health_commands,  # lazy import: most checks are URLs
    )

    return list(health_commands.programs(check))


def _required_files(state: State) -> Iterator[str]:
    files = re.findall(r"^(/.*) \(ignore_errors=no\)$", state["EnvironmentFiles"], re.MULTILINE)
    yield from (each for each in files if not re.search(r"[*?\[]", each))
    if not state["ExecStartPre"]:  # which might fetch it
        yield from re.findall(_SCRIPT, state["ExecStart"])
    # An optional directory is shown with "!", and a command may create it.
    is_created = state["ExecStartPre"] or any(state[name] for name in _OWN_DIRECTORIES)
    if state["WorkingDirectory"].startswith("/") and not is_created:
        yield state["WorkingDirectory"]


def _is_blank(file: Path) -> bool:
    """A masked unit is a link to /dev/null."""
    return os.path.realpath(file) != os.devnull and not (cluster_files.read(file) or b"").strip(
        b"\0"
    )


def _is_below(path: str, folders: list[str]) -> bool:
    return any(PurePosixPath(path).is_relative_to(each) for each in folders)


def _report(kind: Lack, resource: str, name: str) -> Report:
    return Report(kind, resource, quote(name[:_DETAIL], safe="/:@"))

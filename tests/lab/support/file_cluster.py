"""A cluster that is only a CIB file, run by the Pacemaker tools of the lab's image.

crm_simulate is its scheduler, and reports the actions that it executes. No daemon runs, so the two
commands that need one, `crmadmin` and `crm_resource --cleanup`, are played with other tools.
"""

import itertools
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

from generated_specs import made, members
from muster_common.host.runner import RunResult
from muster_lab.client import Lab
from muster_spec.spec.loader import of_tables

MONITOR = "monitor_10000"
_EXECUTED = re.compile(r"Resource action: +(\S+) +(\w+) on (\S+)|(Fencing) (\S+)")
_TRANSITIONS = 40  # after which the cluster counts as never settling


@cache
def _layers(suite: str | None) -> tuple[Path, Path]:
    """Return the layers of the image that have Pacemaker and the C library."""
    built = Lab("files", suite).prepare(package=None)
    return next(each for each in built.layers if (each / "usr/sbin/cibadmin").exists()), built.base


@dataclass(frozen=True)
class Executed:
    """An action of the scheduler other than a monitor; `resource` is "" for a fence."""

    resource: str
    action: str
    node: str


@dataclass
class FileCluster:
    """The cluster; it is also the `Runner` of the code under test.

    Attributes:
        faults: (resource, operation such as "start_0", node) -> the exit code that it has.
        roles: (resource, node) -> "Started" or "Promoted", from the executed actions alone.
        commands: that were run through the `Runner`.
    """

    folder: Path
    nodes: list[str] = field(default_factory=list)
    faults: dict[tuple[str, str, str], int] = field(default_factory=dict)
    roles: dict[tuple[str, str], str] = field(default_factory=dict)
    commands: list[Sequence[str]] = field(default_factory=list)
    idle: bool = True
    suite: str | None = None  # the release of Debian whose tools run

    @property
    def file(self) -> Path:
        """Return the path of the CIB."""
        return self.folder / "cib.xml"

    def found(self, tables: Mapping[str, object]) -> None:
        """Configure the cluster from the tables of a spec, and start its resources."""
        spec = of_tables({"cluster": {"name": "web", "size": 3}, **tables})
        self.nodes = [each.name for each in members(spec)]
        root = made(spec)
        root.attrib |= {"validate-with": "none", "crm_feature_set": "3.16.1"}
        root.attrib |= {"admin_epoch": "0", "epoch": "1", "num_updates": "0"}
        for number, each in enumerate(root.iterfind("configuration/*//*")):
            if each.tag != "operations":
                each.attrib.setdefault("id", f"id{number}")
        for number, name in enumerate(self.nodes, 1):
            SubElement(root.find("configuration/nodes"), "node", id=str(number), uname=name)
        self.start(root)

    def start(self, root: Element) -> None:
        """Bring the nodes of a CIB online, and start its resources."""
        root.attrib |= {"have-quorum": "1", "dc-uuid": "1"}
        root[:] = [root.find("configuration"), status := Element("status")]
        self.nodes = [each.get("uname") for each in root.iterfind("configuration/nodes/node")]
        for number, name in enumerate(self.nodes, 1):
            node = {"id": str(number), "uname": name}
            up = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
            state = SubElement(status, "node_state", node | up)
            attributes = SubElement(state, "transient_attributes", id=str(number))
            SubElement(attributes, "instance_attributes", id=f"status-{number}")
        self.file.write_bytes(ElementTree.tostring(root))
        self.settle()

    def crash(self, resource: str) -> list[Executed]:
        """Fail a running resource's monitor, and return the actions of the recovery."""
        places = [node for name, node in sorted(self.roles) if name == resource][:1]
        return self.settle(*(f"--op-inject={resource}_{MONITOR}@{node}=7" for node in places))

    def settle(self, *first: str) -> list[Executed]:
        """Run transitions until there is nothing to do, and return their actions."""
        executed, previous = [], ""
        faults = [
            f"--op-fail={r}_{op}@{node}={code}" for (r, op, node), code in self.faults.items()
        ]
        simulate = ("crm_simulate", "--simulate", f"--xml-file={self.file}")
        for given in itertools.chain([first], [()] * _TRANSITIONS):
            ran = self.tool(*simulate, f"--save-output={self.file}", *faults, *given)
            out = ran.out
            assert "Revised Cluster Status" in out, ran.err
            actions = list(self._follow(out))
            executed += actions
            self._update_attributes(actions)
            # crm_simulate records no effect of some actions, and would repeat them for ever.
            if not actions and ("Resource action:" not in out or out == previous):
                return executed
            previous = out
        raise AssertionError(f"the cluster does not settle: {executed}")

    def _follow(self, out: str) -> Iterator[Executed]:
        for resource, action, node, fencing, target in _EXECUTED.findall(out):
            key = resource.partition(":")[0], node
            if fencing:
                self.roles = {key: role for key, role in self.roles.items() if key[1] != target}
                yield Executed("", "fence", target)
            elif action in {"start", "stop", "promote", "demote", "migrate_to", "migrate_from"}:
                if action in {"stop", "migrate_to"}:
                    self.roles.pop(key, None)
                else:
                    self.roles[key] = "Promoted" if action == "promote" else "Started"
                yield Executed(key[0], action, node)

    def _update_attributes(self, actions: list[Executed]) -> None:
        """Ban after a failed start as the controller does, and set scores as Stateful does."""
        root = ElementTree.parse(self.file).getroot()
        promotable = {
            each.get("id")
            for clone in root.iterfind("configuration/resources/clone")
            if clone.find("meta_attributes/nvpair[@name='promotable']") is not None
            for each in clone.iter("primitive")
        }
        for each in actions:
            path = f"status/node_state[@uname='{each.node}']/*/instance_attributes"
            if each.resource in promotable and (pairs := root.find(path)) is not None:
                name = f"master-{each.resource}"
                pairs[:] = [pair for pair in pairs if pair.get("name") != name]
                if role := self.roles.get((each.resource, each.node)):
                    score = "10" if role == "Promoted" else "5"
                    SubElement(pairs, "nvpair", id=f"{each.node}-{name}", name=name, value=score)
        for pair in root.iterfind("status//nvpair"):
            if re.fullmatch(r"fail-count-.*#(start|stop)_0", pair.get("name")):
                pair.set("value", "INFINITY")
        self.file.write_bytes(ElementTree.tostring(root))

    def status(self) -> Element:
        """Return crm_mon's XML."""
        return ElementTree.fromstring(self.tool("crm_mon", "--output-as=xml").out)

    def failures(self) -> set[tuple[str, str]]:
        """Return the resources and nodes with a fail count."""
        return {
            (history.get("id"), node.get("name"))
            for node in self.status().iterfind("node_history/node")
            for history in node.iterfind("resource_history[@fail-count]")
        }

    def __call__(self, argv, *, stdin=b"", environment=None, **_timeout) -> RunResult:
        """Run a command of the code under test."""
        self.commands.append(argv)
        if argv[0] == "crmadmin":
            state = "S_IDLE" if self.idle else "S_TRANSITION_ENGINE"
            return RunResult(0, f'<pacemaker-result><crmd state="{state}"/></pacemaker-result>', "")
        if argv[0] == "crm_resource":
            given = dict(word.partition("=")[::2] for word in argv[1:])
            assert {"--cleanup", "--force"} <= given.keys()
            return self._clean_up(given["--resource"], given["--node"])
        return self.tool(*argv, stdin=stdin, environment=environment)

    def _clean_up(self, resource: str, node: str) -> RunResult:
        """Erase the fail counts and the history, as cli_resource_delete has the daemons do."""
        names = (
            f"starts-with(@name, '{each}-{resource}#')" for each in ("fail-count", "last-failure")
        )
        for path in (f"nvpair[{' or '.join(names)}]", f"lrm_resource[@id='{resource}']"):
            xpath = f"--xpath=//node_state[@uname='{node}']//{path}"
            ran = self.tool("cibadmin", "--delete-all", "--force", xpath)
        return ran

    def tool(self, program: str, *words: str, stdin: bytes = b"", environment=None) -> RunResult:
        """Run one of the image's programs, with the image's libraries, on the CIB file."""
        image, base = _layers(self.suite)
        [loader] = base.glob("usr/lib/*-linux-gnu/ld-linux*")
        libraries = f"{image}/usr/lib/{loader.parent.name}:{loader.parent}:{loader.parent.parent}"
        done = subprocess.run(
            [loader, "--library-path", libraries, image / "usr/sbin" / program, *words],
            input=stdin,
            capture_output=True,
            check=False,
            env={
                "CIB_file": str(self.file),
                "CIB_shadow_dir": str(self.folder),
                "PCMK_schema_directory": str(image / "usr/share/pacemaker"),
                **(environment or {}),
            },
        )
        return RunResult(done.returncode, done.stdout.decode(), done.stderr.decode())

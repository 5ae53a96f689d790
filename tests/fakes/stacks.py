"""muster's pcs commands for the specs in tests/stacks, and each pcs release's recorded output."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from generated_specs import agents
from muster_common.model.config_diff import Comparison, PcsCommand
from muster_helper.cluster import cib
from muster_spec.cib import pcs
from muster_spec.plan import build, diff, read
from muster_spec.protocol.members import Member
from muster_spec.spec.agent_sets import DISTRIBUTION
from muster_spec.spec.digest import differing
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.cluster_tables import QuorumDevice
from muster_spec.spec.sections.values import Options
from muster_spec.tables import corosync, quorum
from muster_spec.tables.facts import Facts

STACKS = Path(__file__).resolve().parents[1] / "stacks"
RECORDED = STACKS / "pcs"
FENCE_AGENT = "/usr/sbin/fence_aws"
OCF = "/usr/lib/ocf/resource.d/heartbeat"
NODES = tuple(
    Member(f"i-0000000000000000{number}", f"ip-10-0-0-1{number}", f"10.0.0.1{number}")
    for number in (1, 2, 3)
)
# The same on a file: they change the CIB alone.
ON_MEMBERS = (
    ("node", "attribute", "ip-10-0-0-11", "zone=eu-west-1a", "standby=on"),
    ("node", "utilization", "ip-10-0-0-11", "memory=64"),
    ("node", "unstandby", "ip-10-0-0-11"),
    ("node", "standby", "ip-10-0-0-11"),
)


def on_node() -> tuple[tuple[str, ...], ...]:
    """Return the commands that need a cluster or other nodes; only their syntax is checked."""
    spec = settings("spec").spec
    watched = replace(spec, quorum=replace(spec.quorum, device=QuorumDevice("qnetd.example.com")))
    names = (word for node in NODES for word in (node.name, f"addr={node.address}"))
    links: Options = {"ping_interval": 500, "ping_timeout": 2500}
    output = ("--corosync_conf", "FOLDER/corosync.conf")
    return (
        ("cluster", "setup", "web", *names, *corosync.setup(spec, links), *output),
        ("pcsd", "accept_token", "/dev/stdin"),
        ("host", "auth", "ip-10-0-0-11", "addr=10.0.0.11:2224", "--token", "/dev/stdin"),
        ("cluster", "node", "add", "ip-10-0-0-14", "addr=10.0.0.14"),
        ("cluster", "node", "remove", "ip-10-0-0-14"),
        ("cluster", "node", "remove", "ip-10-0-0-14", "--skip-offline", "--force"),
        ("cluster", "sync"),
        ("cluster", "reload", "corosync"),
        ("cluster", "stop", "ip-10-0-0-11", "--force"),
        ("cluster", "start", "ip-10-0-0-11"),
        ("cluster", "start", "--wait=60"),
        pcs.STOP_ALL,
        ("cluster", "config", "update", "totem", "token=5000"),
        ("quorum", "update", "wait_for_all=1"),
        pcs.START_ALL,
        *(command.argv for command in quorum.device_commands(watched)),
    )


def settings(name: str) -> Settings:
    """Return one of the two specs: `spec` or `changed`, with the distribution's agents."""
    return load(Tags(), STACKS / "none", STACKS / f"{name}.toml").for_cluster(DISTRIBUTION)


def commands(spec: Settings, parameters: Mapping[str, list[str]]) -> tuple[PcsCommand, ...]:
    """Return every command that builds a configuration, for agents with these parameters."""
    known = agents({Path(path).name: names for path, names in parameters.items()})
    facts = Facts(
        NODES,
        region="eu-west-1",
        subnet=IPv4Network("10.0.0.0/24"),
        interface="ens5",
        agents=known,
        elastics={IPv4Address("10.0.0.68"): ("192.0.2.10", "eipalloc-0123456789abcdef0")},
    )
    return build.commands(spec.spec, facts)


def compared(
    wanted: ElementTree.Element, live: ElementTree.Element, parameters: Mapping[str, list[str]]
) -> Comparison:
    """Return the result of `muster plan` for the changed spec, with the old CIB still live."""
    before, after = settings("spec"), settings("changed")
    return diff.compare(
        after.spec,
        read.values(wanted),
        read.values(live),
        commands(after, parameters),
        # A list counts as a whole, as in musterd/operations/applied_spec.py.
        diff.Change(differing(before.keys, after.keys)),
    )


@dataclass(frozen=True)
class Recording:
    """The recorded output of one pcs release."""

    folder: Path

    @cached_property
    def answers(self) -> dict[str, Any]:
        """Return all recorded data except the XML."""
        found: dict[str, Any] = json.loads((self.folder / "said.json").read_text(encoding="utf-8"))
        return found

    @property
    def parameters(self) -> dict[str, list[str]]:
        """Return the path of each agent of this system -> its parameters."""
        found: dict[str, list[str]] = self.answers["parameters"]
        return found

    def said(self, part: str) -> dict[tuple[str, ...], tuple[int, str]]:
        """Return each command of a part -> its exit status and its output."""
        return {tuple(argv): (status, words) for argv, status, words in self.answers[part]}

    def cib(self, name: str) -> ElementTree.Element:
        """Return the CIB that a spec's commands produced."""
        return cib.parse((self.folder / f"{name}.xml").read_text(encoding="utf-8"))

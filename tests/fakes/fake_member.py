"""A fake node of a running cluster: emulates membership changes by pcs and Pacemaker's tools."""

import json
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Address
from pathlib import Path
from xml.etree import ElementTree

from fake_node import EMPTY_CIB, MEMBERS, FakeNode
from fake_quorumtool import quorumtool_output
from muster_common.host.runner import RunResult
from muster_helper.system.ec2_instance import Described
from muster_spec.protocol.helper_protocol import WireMember
from played_pcs import configure

DEVICE = "fence-web"
THIRD = WireMember("i-00000000000000003", "ip-10-0-0-13", IPv4Address("10.0.0.13"))
MAP = ";".join(f"{m.name}:{m.instance_id}" for m in MEMBERS)
LIVE = EMPTY_CIB.format(epoch=9, nodes="").replace(
    "<resources/>",
    f'<resources><primitive id="{DEVICE}"><instance_attributes>'
    f'<nvpair name="pcmk_host_map" value="{MAP}"/><nvpair name="pcmk_delay_max" value="5"/>'
    "</instance_attributes></primitive></resources>",
)
# EC2's description of the third node, when it may join.
CALLED_FOR = Described("running", frozenset({str(THIRD.address)}), {"muster:cluster": "web"})


@dataclass
class FakeMember(FakeNode):
    """Emulates the day-two verbs; `nodes` is crm_mon's view: name -> attributes."""

    nodes: dict[str, dict[str, str]] = field(default_factory=dict)
    known_at_removal: list[str] = field(default_factory=list)  # to whom pcs could have talked
    remembered: list[str] = field(default_factory=list)  # by the controller, listed or not
    deaf: int = 0  # how often the controller cannot be reached
    fences: dict[str, str] = field(default_factory=dict)  # target -> status, as crm_mon shows it
    fences_ended: str = ""  # as crm_mon shows a time
    dc: str = MEMBERS[0].name
    quorate: bool = False
    ring: int = 9
    flags: str = "2Node WaitForAll"
    loaded: list[str] | None = None  # the names that Corosync has loaded, if not those of its file
    tagged: dict[str, Described] = field(default_factory=dict)  # what EC2 lists with the tag
    blank: set[str] = field(default_factory=set)  # addresses whose pcsd has no cluster files
    started: list[str] = field(default_factory=list)  # instances that root has tried to start
    has_capacity: bool = True

    def __getattr__(self, name):
        """Find the methods that play programs with a hyphen in their name."""
        return object.__getattribute__(self, name.replace("-", "_"))

    def host(self):
        """The node as the verbs see it, with the EC2 and pcsd that the repair rules use."""
        return replace(
            super().host(),
            tagged=lambda _key, _value, _region: self.tagged,
            start_instance=lambda one, _region: self.started.append(one) or self.has_capacity,
            is_blank=lambda address, _token: address in self.blank,
        )

    def _attrd_updater(self, *_):
        """Accept the marks of planned work; `calls` has them."""

    def _corosync_quorumtool(self, *_):
        online = {
            number: name
            for number, name in enumerate(self.loaded or self.listed(), 1)
            if self.nodes.get(name, {}).get("online") == "true"
        }
        output = quorumtool_output(online, ring=self.ring, quorate=self.quorate, flags=self.flags)
        return RunResult(0 if self.quorate else 2, output, "")

    def _corosync_cmapctl(self, words, _):
        if words[0] == "-s":
            self.quorate = True
        keys = (
            f"nodelist.node.{place}.name (str) = {name}\n"
            f"nodelist.node.{place}.nodeid (u32) = {place + 1}\n"
            for place, name in enumerate(self.loaded or self.listed())
        )
        return RunResult(0, "".join(keys), "")

    @property
    def device(self) -> dict[str, str]:
        """The fencing device's options in the live CIB."""
        path = f".//primitive[@id='{DEVICE}']/instance_attributes/nvpair"
        root = ElementTree.fromstring(self.live)
        return {p.get("name", ""): p.get("value", "") for p in root.iterfind(path)}

    def mark(self, name: str) -> None:
        """Set root's mark that a node is to leave, as crm_attribute does."""
        self._attribute(name, "muster-leaves", "true")

    def listed(self) -> list[str]:
        """The names in corosync.conf."""
        text = (self.root / "etc/corosync/corosync.conf").read_text()
        return [line.split(":")[1].strip() for line in text.splitlines() if "name: ip-" in line]

    def _pcs(self, words: list[str], stdin: bytes) -> None:
        conf = self.root / "etc/corosync/corosync.conf"
        match words:
            case ["cluster", "node", "add", name, address, *_]:
                node = f"    node {{\n ring0_addr: {address[5:]}\n name: {name}\n nodeid: 9\n }}\n"
                conf.write_text(conf.read_text().replace("nodelist {\n", f"nodelist {{\n{node}"))
            case ["cluster", "node", "remove", name, *_]:
                known = json.loads((self.root / "var/lib/pcsd/known-hosts").read_text())
                self.known_at_removal = sorted(known["known_hosts"])
                before, _, after = conf.read_text().partition(f"name: {name}")
                conf.write_text(before.rpartition("    node {")[0] + after.partition("}\n")[2])
                self.nodes.pop(name, None)
            case ["cluster", "node", "add-remote", name, address, *_]:
                self._add_remote(name, address)
            case ["cluster", "sync" | "reload" | "stop" | "start", *_] | ["status", "pcsd", _]:
                pass
            case ["node", "standby" | "unstandby" as wanted, name]:
                if name in self.nodes:
                    self.nodes[name]["standby"] = str(wanted == "standby").lower()
            case ["-f", file, "stonith", "update", *rest]:
                live, self.live = self.live, Path(file).read_text()
                self._pcs(["stonith", "update", *rest], stdin)
                Path(file).write_text(self.live)
                self.live = live
            case ["stonith", "update", device, *pairs]:
                assert device == DEVICE
                self._update_device(dict(pair.split("=", 1) for pair in pairs))
            case ["property", "set", *_] | ["resource", "defaults", "update", *_]:
                root = ElementTree.fromstring(self.live)
                configure(root, words)
                self.live = ElementTree.tostring(root, encoding="unicode")
            case _:
                super()._pcs(words, stdin)

    def _add_remote(self, name: str, address: str) -> None:
        """Make the resource of a remote node, which Pacemaker reaches at once."""
        kind = 'class="ocf" provider="pacemaker" type="remote"'
        server = f'<instance_attributes><nvpair name="server" value="{address}"/>'
        made = f'<primitive id="{name}" {kind}>{server}</instance_attributes></primitive>'
        self.live = self.live.replace("</resources>", f"{made}</resources>")
        self.nodes[name] = {"online": "true", "unclean": "false", "type": "remote"}

    def _update_device(self, options: dict[str, str]) -> None:
        values = {**self.device, **options}
        pairs = "".join(f'<nvpair name="{n}" value="{v}"/>' for n, v in values.items() if v)
        root = ElementTree.fromstring(self.live)
        holder = root.find(f".//primitive[@id='{DEVICE}']/instance_attributes")
        assert holder is not None
        holder[:] = list(ElementTree.fromstring(f"<x>{pairs}</x>"))
        self.live = ElementTree.tostring(root, encoding="unicode")

    def _crm_mon(self, *_: object) -> str:
        nodes = "".join(
            f'<node name="{name}" {" ".join(f"{k}={v!r}" for k, v in told.items())}/>'
            for name, told in self.nodes.items()
        ).replace("'", '"')
        fences = "".join(
            f'<fence_event action="reboot" target="{target}" status="{status}"'
            f' completed="{self.fences_ended}"/>'
            for target, status in self.fences.items()
        )
        dc = f'<current_dc name="{self.dc}" with_quorum="{str(self.quorate).lower()}"/>'
        shown = (
            f"<summary>{dc}</summary><nodes>{nodes}</nodes><fence_history>{fences}</fence_history>"
        )
        return f"<pacemaker-result>{shown}</pacemaker-result>"

    def _crm_node(self, words: list[str], _: bytes) -> str:
        if words[0] == "--list":
            return "".join(f"{number} {name} lost\n" for number, name in enumerate(self.remembered))
        assert words[:2] == ["--force", "--remove"]  # a busy controller does not read it
        if self.nodes.get(words[2], {}).get("type") == "remote":
            assert f'<primitive id="{words[2]}"' not in self.live, "Pacemaker would fence it"
            self._without("nodes", words[2])
            del self.nodes[words[2]]
        return ""

    def _forget_peer(self, words: list[str], _: bytes) -> None:
        if self.deaf:
            self.deaf -= 1
        else:
            self.remembered.remove(words[0])

    def _stonith_admin(self, words: list[str], _: bytes) -> None:
        if words[0] == "--reboot":
            super()._stonith_admin(words, b"")
            return
        if words[0] == "--history":
            assert words[2:] == ["--cleanup"]
            del self.fences[words[1]]
            return
        assert words[0] == "--confirm"
        self.nodes[words[1]]["unclean"] = "false"

    def _crm_attribute(self, words: list[str], _: bytes) -> None:
        """Set or delete an attribute of a node."""
        match words:
            case ["--node", node, "--name", name, "--update", value]:
                self._attribute(node, name, value)
            case ["--node", node, "--name", name, "--delete"]:
                self._attribute(node, name, "")
            case _:
                raise AssertionError(f"crm_attribute {words}")

    def _attribute(self, node: str, name: str, value: str) -> None:
        root = ElementTree.fromstring(self.live)
        nodes = root.find("configuration/nodes")
        assert nodes is not None
        found = nodes.find(f"node[@uname='{node}']")
        remote = self.nodes.get(node, {}).get("type") == "remote"
        known = {"type": "remote", "id": node} if remote else {}
        entry = ElementTree.SubElement(nodes, "node", known, uname=node) if found is None else found
        held = entry.find("instance_attributes")
        holder = ElementTree.SubElement(entry, "instance_attributes") if held is None else held
        for old in holder.findall(f"nvpair[@name='{name}']"):
            holder.remove(old)
        if value:
            ElementTree.SubElement(holder, "nvpair", name=name, value=value)
        self.live = ElementTree.tostring(root, encoding="unicode")

    def _crm_resource(self, words: list[str], _: bytes) -> None:
        """Wait, or stop the resource of a remote node: the cluster disconnects from it."""
        if words[0] != "--wait":
            assert words[0] == "--resource"
            assert words[-1] == "Stopped"
            self.nodes[words[1]]["online"] = "false"

    def _cibadmin(self, words: list[str], stdin: bytes) -> str:
        """Delete a constraint, or the resource of a remote node."""
        if words[0] != "--delete":
            return super()._cibadmin(words, stdin)
        section, name = words[-1].split("/")[3], words[-1].split("'")[1]
        if section == "resources":
            assert self.nodes[name]["online"] == "false", "Pacemaker still needs the resource"
            assert f'rsc="{name}"' not in self.live, "no resource is left for a constraint"
        self._without(section, name)
        return ""

    def without_resource(self, name: str) -> None:
        """Remove only the resource, as an interrupted removal would."""
        self._without("resources", name)

    def _without(self, section: str, name: str) -> None:
        root = ElementTree.fromstring(self.live)
        held = root.find(f"configuration/{section}")
        assert held is not None
        held[:] = [each for each in held if each.get("id") != name]
        self.live = ElementTree.tostring(root, encoding="unicode")

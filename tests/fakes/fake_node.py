"""A fake node as seen by muster-helper: real files under a directory, and emulated programs.

`fake_host` is the same node as seen by musterd.
"""

import grp
import json
import os
import pwd
import sys
from base64 import b64encode
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

from identities import REGION, member
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_helper.system.ec2_instance import Described, Owned
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import ConfigureParams, Identity, LayParams, WireMember
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from played_pcs import configure, set_pairs

STUB = """# Debian's example
totem {
	version: 2
	cluster_name: debian
	crypto_cipher: none
	crypto_hash: none
}
quorum {
	provider: corosync_votequorum
}
nodelist {
	node {
		name: node1
		nodeid: 1
		ring0_addr: 127.0.0.1
	}
}
"""
EMPTY_CIB = """<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="{epoch}">
  <configuration>
    <crm_config/>
    <nodes>{nodes}</nodes>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"""
METADATA = """<?xml version="1.0"?>
<resource-agent name="awsvip"><parameters>{parameters}</parameters></resource-agent>
"""
FENCE_METADATA = """<?xml version="1.0" ?>
<resource-agent name="fence_aws"><parameters>
  <parameter name="region" required="0"/><parameter name="filter" required="0"/>
  <parameter name="power_timeout" required="0"/><parameter name="plug" required="0"/>
</parameters><actions><action name="reboot"/><action name="status"/></actions></resource-agent>
"""
FIB_TRIE = """Local:
  +-- 0.0.0.0/0 3 0 5
           |-- 10.0.0.11
              /32 host LOCAL
           |-- 10.0.0.255
              /32 link BROADCAST
"""
# proc_net(5): numbers in the byte order of a little-endian machine.
ROUTE = """Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
ens5 00000000 0100000A 0003 0 0 100 00000000 0 0 0
ens5 0000000A 00000000 0001 0 0 100 00FFFFFF 0 0 0
ens5 0100000A 00000000 0005 0 0 100 FFFFFFFF 0 0 0
ens5 0000FEA9 00000000 0001 0 0 100 0000FFFF 0 0 0
"""
SPEC = """
[cluster]
name = "web"
size = 2
[[address]]
private_ip = "10.0.0.68"
"""
MEMBERS = (WireMember.of(member(1)), WireMember.of(member(2)))
IDENTITY = Identity("web", "ab" * 16, MEMBERS, 3_000)
LAY = LayParams(IDENTITY, "1a" * 256, "2b" * 256)
NO_TAGS = Tags()
PROGRAMS = (
    *("pcs", "corosync", "pacemakerd", "cibadmin", "crm_diff", "crm_mon", "crm_verify"),
    *("fence_aws", "fence_muster", "aws", "curl"),
)


@dataclass
class FakeNode:
    """Emulates systemd, pcs and Pacemaker's tools on files under `root`."""

    root: Path
    units: dict[str, list[str]] = field(default_factory=dict)  # name -> [load, active, file]
    variables: str = ""  # of Pacemaker's unit, as systemctl shows them
    links: dict[str, str] = field(default_factory=dict)  # name -> file, what PID 1 has yet to read
    live: str = ""  # the running cluster's CIB
    calls: list[tuple[str, ...]] = field(default_factory=list)
    stdins: list[bytes] = field(default_factory=list)
    environments: list[Mapping[str, str]] = field(default_factory=list)  # beside the common one
    said: list[str] = field(default_factory=list)
    # program -> its replacement output
    answers: dict[str, RunResult | Callable[[Sequence[str]], RunResult]] = field(
        default_factory=dict
    )
    owned: list[Owned] = field(default_factory=list)  # what EC2 has in the region
    asked: list[dict[str, bool]] = field(default_factory=list)  # of EC2
    announcements: dict[str, str] = field(default_factory=dict)  # of the metadata service

    def __post_init__(self) -> None:
        for folder in (
            *("etc/corosync", "etc/pacemaker", "etc/muster", "root", "usr/sbin", "proc/net"),
            *("var/lib/pacemaker/cib", "var/lib/corosync", "var/lib/pcsd"),
            *("var/lib/muster-helper", "usr/lib/ocf/resource.d/heartbeat"),
        ):
            (self.root / folder).mkdir(parents=True)
        for program in PROGRAMS:
            (self.root / "usr/sbin" / program).touch()
        for agent in ("awsvip", "awseip", "IPaddr2"):
            (self.root / "usr/lib/ocf/resource.d/heartbeat" / agent).touch()
        (self.root / "proc/net/fib_trie").write_text(FIB_TRIE)
        (self.root / "proc/net/route").write_text(ROUTE)
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (self.root / "etc/muster/muster.toml").write_text(SPEC)
        for name in ("corosync", "pacemaker"):
            self.units[f"{name}.service"] = ["loaded", "inactive", "disabled"]
        self.units["pcsd.service"] = ["loaded", "active", "enabled"]

    @property
    def paths(self) -> Paths:
        """Paths of a node whose Pacemaker runs as the user of the test."""
        return Paths(
            self.root, pwd.getpwuid(os.getuid()).pw_name, grp.getgrgid(os.getgid()).gr_name
        )

    def host(self) -> Host:
        """The node as the verbs see it."""
        return Host(
            self.paths,
            self,
            self.said.append,
            MEMBERS[0].name,
            region=lambda: REGION,
            tags=lambda: NO_TAGS,
            certificate=lambda _address: "",  # no pcsd has signed anything
            announcements=lambda: self.announcements,
            owned=self._owned,
            instances=self._instances,
        )

    def _owned(self, region: str, **kinds: bool) -> tuple[Owned, ...]:
        """Play EC2: an elastic address has one, a volume has none."""
        assert region == REGION
        self.asked.append(kinds)
        return tuple(o for o in self.owned if kinds["addresses" if o.address else "volumes"])

    def _instances(self, instance_ids: Iterable[str], region: str) -> dict[str, Described]:
        """Play EC2: the members are in zones of their own."""
        assert region == REGION
        zones = {member.instance_id: f"{REGION}{'ab'[i]}" for i, member in enumerate(MEMBERS)}
        return {each: Described("running", zone=zones[each]) for each in instance_ids}

    def configure_params(self, tags: Tags = NO_TAGS) -> ConfigureParams:
        """Return the parameters that this node's daemon passes to `build` and `configure`."""
        paths = self.paths
        return ConfigureParams(
            IDENTITY,
            tags,
            load(tags, paths.user_data, paths.spec).digest,
        )

    def snapshot(self) -> dict[str, bytes]:
        """Return the content of every file, to check that nothing changed."""
        return {
            str(path.relative_to(self.root)): path.read_bytes()
            for path in sorted(self.root.rglob("*"))
            if path.is_file()
        }

    def ran(self, *words: str) -> list[tuple[str, ...]]:
        """Return the calls that begin with these words."""
        return [call for call in self.calls if call[: len(words)] == words]

    def __call__(
        self,
        argv: Sequence[str],
        *,
        timeout: float,
        stdin: bytes = b"",
        environment: Mapping[str, str] | None = None,
    ) -> RunResult:
        """Play one child."""
        assert timeout > 0
        self.calls.append(tuple(argv))
        self.stdins.append(stdin)
        self.environments.append(environment or {})
        program = Path(argv[0]).name
        if argv[0] == sys.executable:  # a program of the helper's own
            program, argv = Path(argv[2]).stem, argv[2:]
        if stdin == b"action=metadata\n":
            return RunResult(0, FENCE_METADATA, "")
        if program in self.answers:
            answer = self.answers[program]
            return answer if isinstance(answer, RunResult) else answer(argv[1:])
        played = getattr(self, f"_{program}")(list(argv[1:]), stdin)
        return played if isinstance(played, RunResult) else RunResult(0, played or "", "")

    def _crm_simulate(self, *_: object) -> str:
        return '<pacemaker-result><status code="0"/></pacemaker-result>'

    def _systemctl(self, words: list[str], _: bytes) -> str:
        verb, names = words[0], [word for word in words[1:] if not word.startswith("-")]
        if verb == "daemon-reload":
            for name, file in self.links.items():
                self.units[name][2] = file
            self.links.clear()
            return ""
        if "--property=Environment,EnvironmentFiles" in words:
            files = "/etc/default/pacemaker (ignore_errors=yes)"
            return f"Environment={self.variables}\nEnvironmentFiles={files}\n"
        if verb == "show":
            return "\n".join(self._unit(name) for name in names)
        if verb == "reset-failed":
            return ""
        after = {"start": "active", "stop": "inactive", "kill": "failed"}[verb]
        for name in names:
            self.units[name][1] = "deactivating" if "--no-block" in words else after
        return ""

    def _unit(self, name: str) -> str:
        load_state, active, file = self.units.get(name, ["not-found", "inactive", ""])
        return f"Id={name}\nLoadState={load_state}\nActiveState={active}\nUnitFileState={file}\n"

    def _busctl(self, words: list[str], _: bytes) -> None:
        state = "enabled" if "EnableUnitFiles" in words else "disabled"
        for name in words:
            if name.endswith((".service", ".timer")):
                self.links[name] = state

    def _cibadmin(self, words: list[str], stdin: bytes) -> str:
        if words == ["--empty"]:
            return EMPTY_CIB.format(epoch=1, nodes="")
        if words in (["--query"], ["--query", "--local"]):
            return self.live
        assert words == ["--patch", "--sync-call", "--xml-pipe"]
        self.live = stdin.decode()
        return ""

    def _crm_diff(self, words: list[str], _: bytes) -> RunResult:
        """Say the new file as the difference; `cibadmin --patch` then makes it the live one."""
        return RunResult(1, Path(words[-1]).read_text(), "")

    def _crm_verify(self, words: list[str], _: bytes) -> None:
        assert Path(words[-1]).read_text().startswith("<cib")

    def _stonith_admin(self, words: list[str], _: bytes) -> None:
        assert words[:2] == ["--reboot", MEMBERS[1].name]

    def _corosync(self, *_: object) -> str:
        return "Corosync Cluster Engine, version '3.1.7'\nCopyright (c) 2006-2021 Red Hat, Inc.\n"

    def _pacemakerd(self, *_: object) -> str:
        return "Pacemaker 2.1.5 (Build: a3f44794f94)\n Supporting v3.16.1: corosync-ge-2 systemd\n"

    def _awsvip(self, *_: object) -> str:
        return METADATA.format(parameters='<parameter name="secondary_private_ip"/>')

    _awseip = _pgsql = _Dummy = _awsvip

    def _pcs(self, words: list[str], stdin: bytes) -> None:
        if words[:2] == ["cluster", "setup"]:
            Path(words[-1]).write_text(corosync_conf_of_pcs(words[2:]))
        elif words[0] == "-f":
            self._edit(Path(words[1]), words[2:])
        elif words[:2] == ["pcsd", "accept_token"]:
            users = self.root / "var/lib/pcsd/pcs_users.conf"
            entries = json.loads(users.read_text()) if users.exists() else []
            entries.append({"token": b64encode(stdin).decode(), "username": "hacluster"})
            users.write_text(json.dumps(entries))
        elif words[:2] == ["host", "auth"]:
            self._host_auth(words[2:-2], b64encode(stdin).decode())
        elif words[:3] == ["quorum", "device", "add"]:
            conf = self.root / "etc/corosync/corosync.conf"
            options = "".join(f"   {word.replace('=', ': ')}\n" for word in words[5:])
            section = f"quorum {{\n device {{\n  model: net\n  net {{\n{options}  }}\n }}\n}}\n"
            conf.write_text(conf.read_text() + section)
        elif words[:2] == ["node", "attribute"]:
            self._node_attributes(words[2], words[3:])
        else:
            raise AssertionError(f"pcs {words}")

    def _node_attributes(self, name: str, pairs: list[str]) -> None:
        root = ElementTree.fromstring(self.live)
        [node] = root.findall(f"configuration/nodes/node[@uname='{name}']")
        set_pairs(ElementTree.SubElement(node, "instance_attributes", id=f"nodes-{name}"), pairs)
        self.live = ElementTree.tostring(root, encoding="unicode")

    def _host_auth(self, words: list[str], token: str) -> None:
        file = self.root / "var/lib/pcsd/known-hosts"
        known = json.loads(file.read_text())["known_hosts"] if file.exists() else {}
        for name, address in zip(words[::2], words[1::2], strict=True):
            addr, port = address.removeprefix("addr=").split(":")
            known[name] = {"dest_list": [{"addr": addr, "port": int(port)}], "token": token}
        content = {"format_version": 1, "data_version": 1, "known_hosts": known}
        file.write_text(json.dumps(content))

    def _edit(self, file: Path, words: list[str]) -> None:
        root = ElementTree.parse(file).getroot()
        configure(root, words)
        file.write_text(ElementTree.tostring(root, encoding="unicode"))


def corosync_conf_of_pcs(words: Sequence[str]) -> str:
    """Return what pcs 0.11.5 writes for these arguments of `pcs cluster setup`."""
    names = list(words[1 : words.index("transport")])
    after = words[words.index("totem") + 1 :] if "totem" in words else ()
    given = (word.partition("=") for word in after if "=" in word)
    totem = "".join(f"    {name}: {value}\n" for name, _, value in given)
    listed: list[tuple[str, list[str]]] = []
    for word in names:
        if word.startswith("addr="):
            listed[-1][1].append(word.removeprefix("addr="))
        else:
            listed.append((word, []))
    nodes = "".join(
        "    node {\n"
        + "".join(f"        ring{link}_addr: {at}\n" for link, at in enumerate(addresses))
        + f"        name: {name}\n        nodeid: {number}\n    }}\n\n"
        for number, (name, addresses) in enumerate(listed, 1)
    )
    return (
        f"totem {{\n    version: 2\n    cluster_name: {words[0]}\n    transport: knet\n"
        f"{totem}    crypto_cipher: aes256\n    crypto_hash: sha256\n"
        f"    cluster_uuid: {'0f' * 16}\n}}\n\nnodelist {{\n{nodes}}}\n\n"
        "quorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n"
    )

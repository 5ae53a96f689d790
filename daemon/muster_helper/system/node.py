"""The node as the verbs see it: its paths, programs, name and caller."""

import grp
import json
import os
import pwd
import re
import socket
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.host.runner import Runner
from muster_common.messages.cluster.running import STATE_NOT_SHOWN
from muster_common.messages.host import CLUSTER_USER_MISSING, SUBNET_UNKNOWN
from muster_common.model.cloud import GroupRule
from muster_common.pacemaker import live
from muster_helper.repair.facts import StatusCheck
from muster_helper.system import ec2_instance, imds, pcsd, pcsd_key
from muster_helper.system.ec2_instance import Described, Owned
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags

_SCRATCH = "scratch-"
_NONE = "00000000"  # no address: the default route's destination, a direct one's gateway


@dataclass(frozen=True)
class Host:
    """A verb's interface to the node; tests build one on a temporary directory."""

    paths: Paths
    run: Runner
    say: Callable[[str], None] = field(default=lambda _: None)
    """Report the next step to the caller; called between two steps, never inside one."""
    name: str = field(default_factory=lambda: os.uname().nodename)
    reach: Callable[[str], None] = field(default=lambda _: None)
    """Called at each of `fault_points.POINTS`."""
    region: Callable[[], str] = field(default_factory=lambda: cache(imds.region))
    """Return this instance's region, from the metadata service."""
    tags: Callable[[], Tags] = field(default=imds.tags)
    """Return this instance's tags, from the metadata service."""
    certificate: Callable[[str], str] = field(default=pcsd_key.certificate)
    """Return the certificate of the pcsd at an address."""
    announcements: Callable[[], Mapping[str, str]] = field(default=imds.announcements)
    """Return the metadata service's interruption notices, by the keys of its `PATHS`."""
    instance: Callable[[str, str], Described] = field(default=ec2_instance.describe_instance)
    """Return EC2's description of an instance id in a region."""
    instances: Callable[[Iterable[str], str], Mapping[str, Described]] = field(
        default=ec2_instance.describe_instances
    )
    """Return EC2's descriptions of several instance ids in a region."""
    tagged: Callable[[str, str, str], Mapping[str, Described]] = field(default=ec2_instance.tagged)
    """Return the instances that have a tag with a value in a region, by id."""
    status_checks: Callable[[Iterable[str], str], Mapping[str, StatusCheck]] = field(
        default=ec2_instance.status_checks
    )
    """Return EC2's status checks of several instance ids in a region."""
    group_rules: Callable[[Iterable[str], str], Mapping[str, Sequence[GroupRule]]] = field(
        default=ec2_instance.read_group_rules
    )
    """Return the rules of the security groups of several instance ids in a region."""
    is_forwarded_to: Callable[[str, str], bool] = field(default=ec2_instance.is_forwarded_to)
    """Return True if a load balancer uses the target group of this name in a region."""
    ebs_only: Callable[[Iterable[str], str], frozenset[str]] = field(default=ec2_instance.ebs_only)
    """Return those of several instance types in a region that have no instance store."""
    start_instance: Callable[[str, str], bool] = field(default=ec2_instance.start)
    """Start an instance id in a region; return False if EC2 declines."""
    is_blank: Callable[[str, bytes], bool] = field(default=pcsd.is_blank)
    """Return True if the pcsd at an address, queried with a token, reports no cluster files."""
    owned: Callable[..., tuple[Owned, ...]] = field(
        default_factory=lambda: cache(ec2_instance.owned)
    )
    """Return a region's elastic addresses and volumes: see `ec2_instance.owned`."""
    modify_volume: Callable[..., None] = field(default=ec2_instance.modify_volume)
    """Change a volume's size or IOPS: see `ec2_instance.modify_volume`."""

    resolve: Callable[[str], str] = field(default_factory=lambda: _resolved)
    """Resolve a host name to an IPv4 address; an address is returned unchanged."""
    proposed_spec: Path | None = None
    """A file that a preview reads instead of `muster.toml`."""

    def read(self, path: Path) -> str | None:
        """Return a text file's content, None if missing; invalid bytes are replaced."""
        try:
            return path.read_text(encoding="utf-8", errors="replace")
        except FileNotFoundError:
            return None

    def note(self, name: str) -> dict[str, str]:
        """Return a JSON object stored in the helper's directory, empty if there is none."""
        try:
            note = json.loads(self.read(self.paths.state / name) or "{}")
        except ValueError:
            return {}
        return note if isinstance(note, dict) else {}

    def addresses(self) -> frozenset[str]:
        """Return the IPv4 addresses the kernel has, from its routing tables (no socket needed)."""
        text = self.read(self.paths.below("/proc/net/fib_trie")) or ""
        return frozenset(re.findall(r"\|-- (\S+)\n\s+/32 host LOCAL", text))

    def interface(self) -> str:
        """Return the interface that the default route leaves by (proc_net(5), route).

        With several interfaces each has a default route; the one with the lowest metric is used.
        """
        default = [row for row in self._routes() if (row[1], row[7]) == (_NONE, _NONE)]
        return min(default, key=lambda row: int(row[6]))[0] if default else "eth0"

    def subnet(self) -> IPv4Network:
        """Return the network this node's own address is in (proc_net(5), route).

        Raises:
            HelperError: the kernel has none on that interface.
        """
        interface, own = self.interface(), [IPv4Address(each) for each in self.addresses()]
        direct = [
            _network(row[1], row[7])
            for row in self._routes()
            if (row[0], row[2]) == (interface, _NONE)
        ]
        near = [each for each in direct if each.prefixlen and any(one in each for one in own)]
        if not near:
            raise HelperError(SUBNET_UNKNOWN(interface=interface), refused=False)
        return max(near, key=lambda network: network.prefixlen)

    def _routes(self) -> list[list[str]]:
        text = self.read(self.paths.below("/proc/net/route")) or ""
        return [line.split() for line in text.splitlines()[1:]]

    def settings(self, tags: Tags, spec: Path | None = None) -> Settings:
        """Return the effective spec, from the root-owned files. Raises SettingsError.

        Its agents are those of this node's CIB, and muster's where there is none yet.

        Args:
            tags: the tags from the request.
            spec: a file to read instead of `muster.toml`.
        """
        file = spec or self.proposed_spec or self.paths.spec
        written = load(tags, self.paths.user_data, file, self.paths.inherited)
        return written.for_cluster(self.agent_set() or agent_sets.MUSTER)

    def agent_set(self) -> int:
        """Return the agents of the CIB on disk, 0 if it is unreadable or has no resources."""
        try:
            root = ElementTree.fromstring(self.read(self.paths.cib) or "")  # noqa: S314 - Pacemaker's
        except ElementTree.ParseError:
            return 0
        return agent_sets.of_cib(root) if root.find("configuration/resources/*") is not None else 0

    def cluster_owner(self) -> tuple[int, int]:
        """Return the ids that Pacemaker's files belong to.

        Raises:
            HelperError: the accounts do not exist.
        """
        try:
            user = pwd.getpwnam(self.paths.cluster_user).pw_uid
            return user, grp.getgrnam(self.paths.cluster_group).gr_gid
        except KeyError:
            problem = CLUSTER_USER_MISSING(user=self.paths.cluster_user)
            raise HelperError(problem, refused=False) from None

    def cluster_status(self) -> Element:
        """Return crm_mon's XML. Raises HelperError."""
        return live.Tools(self.run, 30.0, live.failing_with(STATE_NOT_SHOWN())).status()

    @contextmanager
    def scratch(self) -> Iterator[Path]:
        """Yield a private temporary directory; also remove any left by a killed run."""
        for old in self.paths.state.glob(f"{_SCRATCH}*"):
            rmtree(old)
        folder = Path(mkdtemp(prefix=_SCRATCH, dir=self.paths.state))
        try:
            yield folder
        finally:
            rmtree(folder)


def _resolved(name: str) -> str:
    """Return the address of a name; an unknown one stays a name."""
    with suppress(OSError):
        return socket.gethostbyname(name)
    return name


def _network(to: str, mask: str) -> IPv4Network:
    """Return the network of a route: the kernel prints both numbers in its own byte order."""
    network, netmask = (
        IPv4Address(int(each, 16).to_bytes(4, sys.byteorder)) for each in (to, mask)
    )
    return IPv4Network((network, str(netmask)))


class CallerGone(Exception):  # noqa: N818 - an ending, not an error
    """The caller has disconnected; raised between two steps, so that the verb ends there."""

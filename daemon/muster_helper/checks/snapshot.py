"""What one request sees of the node: each part is read when it is first needed, and once."""

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from xml.etree import ElementTree

from muster_common.cib import corosync_conf
from muster_common.errors import HelperError
from muster_common.messages.cluster.files import COROSYNC_CONF_BROKEN
from muster_common.model.cluster import NO_DEVICE, DeviceVote
from muster_common.model.helper_protocol import Identity
from muster_common.model.node_facts import CorosyncConfig
from muster_helper.cluster import cib, crm_mon, pcs_tokens
from muster_helper.system import systemd
from muster_helper.system.node import Host

_ASK = 15.0  # seconds; corosync-quorumtool answers in some milliseconds
# Its node id is 0, and it has no votes while it is silent (corosync-quorumtool(8)).
_DEVICE_VOTES = re.compile(r"^\s*0\s+[1-9]\d*\s+Qdevice\b", re.MULTILINE)
SHORTEST_KEY = 128  # bytes that Corosync takes (KNET_MIN_KEY_LEN, libknet.h); pcs makes 256


@dataclass(frozen=True)
class Verdict:
    """What a corosync.conf is, and for FOREIGN and BROKEN what was found, in words."""

    kind: CorosyncConfig
    detail: str = ""
    name: str = ""  # of the cluster, for OURS


def judge(text: str | None, identity: Identity | None) -> Verdict:
    """Return what the file is to a cluster of this identity (None: none is decided yet).

    The uuid alone says whose it is: its members change in the life of a cluster.

    Args:
        text: the file's content, None when there is no file.
        identity: the cluster this node should belong to.
    """
    if text is None:
        return Verdict(CorosyncConfig.ABSENT)
    try:
        conf = corosync_conf.parse(text)
    except corosync_conf.BrokenConfigError as broken:
        return Verdict(CorosyncConfig.BROKEN, str(broken))
    if corosync_conf.is_stub(conf):
        return Verdict(CorosyncConfig.STUB)
    name, uuid = conf.get("totem", "cluster_name"), conf.get("totem", "cluster_uuid")
    told = f"cluster {name!r} with {len(corosync_conf.nodes(conf))} nodes, " + (
        f"uuid {uuid}" if uuid else "without a uuid"
    )
    if identity is None or uuid != identity.uuid:
        return Verdict(CorosyncConfig.FOREIGN, told)
    return Verdict(CorosyncConfig.OURS, name=name)


@dataclass(frozen=True)
class Snapshot:
    """The node as it was; a verb that has changed it goes on with `again`.

    Attributes:
        host: the node.
        identity: the cluster that the request is about, None where it names none.
        local: whether this node's copy of the CIB will do, which waits for no other member.
    """

    host: Host
    identity: Identity | None = None
    local: bool = False

    def again(self) -> "Snapshot":
        """Return a new snapshot, because something has changed."""
        return Snapshot(self.host, self.identity, self.local)

    @cached_property
    def _text(self) -> str | None:
        return self.host.read(self.host.paths.corosync_conf)

    @cached_property
    def verdict(self) -> Verdict:
        """Whose corosync.conf it is."""
        return judge(self._text, self.identity)

    @property
    def kind(self) -> CorosyncConfig:
        """What corosync.conf is."""
        return self.verdict.kind

    @cached_property
    def conf(self) -> corosync_conf.Section:
        """The parsed corosync.conf. Raises HelperError if it is missing or broken."""
        try:
            return corosync_conf.parse(self._text or "")
        except corosync_conf.BrokenConfigError as broken:
            raise HelperError(COROSYNC_CONF_BROKEN(why=broken), refused=True) from None

    @cached_property
    def nodes(self) -> Mapping[str, str]:
        """Node name -> address, as corosync.conf lists them. Raises HelperError.

        Where somebody gave pcs no addresses, names stand in their place.
        """
        return {name: self.host.resolve(at) for name, at in corosync_conf.nodes(self.conf)}

    @cached_property
    def device(self) -> DeviceVote:
        """The quorum device, and whether it votes now. Raises HelperError."""
        _, algorithm = corosync_conf.device(self.conf)
        if not algorithm:
            return NO_DEVICE
        shown = self.host.run(["corosync-quorumtool", "-s"], timeout=_ASK).out
        return DeviceVote(algorithm, _DEVICE_VOTES.search(shown) is not None)

    @property
    def corosync_digest(self) -> str:
        """The sha256 of corosync.conf, "" when it is absent."""
        return "" if self._text is None else hashlib.sha256(self._text.encode()).hexdigest()

    @cached_property
    def keys_digest(self) -> str:
        """The sha256 over both authkeys, "" unless both are complete."""
        paths, digest = self.host.paths, hashlib.sha256()
        for path, least in ((paths.corosync_key, SHORTEST_KEY), (paths.pacemaker_key, 1)):
            key = path.read_bytes() if path.exists() else b""
            if len(key) < least:
                return ""
            digest.update(hashlib.sha256(key).digest())
        return digest.hexdigest()

    @cached_property
    def on_disk(self) -> cib.OnDisk:
        """What CIB the node would start with."""
        return cib.on_disk(self.host)

    @property
    def foreign_cib(self) -> bool:
        """Whether a CIB is on disk that is neither the stub's nor the seed."""
        if self.on_disk is cib.OnDisk.BARE:
            return self.kind is not CorosyncConfig.STUB
        return self.on_disk is cib.OnDisk.OTHER

    @cached_property
    def accepted_tokens(self) -> frozenset[str]:
        """The tokens (base64) that this node's pcsd accepts."""
        return pcs_tokens.accepted(self.host)

    @cached_property
    def units(self) -> Mapping[str, systemd.Unit]:
        """The services that matter to the cluster. Raises HelperError."""
        return systemd.units(self.host.run)

    @property
    def active(self) -> bool:
        """Whether any part of a cluster runs, starts or stops."""
        return any(not self.units[name].stopped for name in systemd.CLUSTER)

    @property
    def running(self) -> bool:
        """Whether corosync and pacemaker are both up."""
        return all(self.units[name].running for name in systemd.CLUSTER)

    @property
    def enabled(self) -> bool:
        """Whether both start at boot."""
        return all(self.units[name].enabled for name in systemd.CLUSTER)

    @cached_property
    def boot_id(self) -> str:
        """What names this boot: the kernel's word (random(4)), and when systemd started.

        Containers share one kernel, and so may share its word.
        """
        word = self.host.read(self.host.paths.below("/proc/sys/kernel/random/boot_id")) or ""
        return f"{word.strip()}/{systemd.started(self.host.run)}"

    @cached_property
    def cib(self) -> ElementTree.Element:
        """The running cluster's configuration. Raises HelperError."""
        return cib.live(self.host, local=self.local)

    @cached_property
    def cluster(self) -> ElementTree.Element:
        """The running cluster's state: crm_mon's XML. Raises HelperError."""
        return crm_mon.shown(self.host)

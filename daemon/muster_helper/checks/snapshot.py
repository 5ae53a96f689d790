"""Per-request view of the node; each part is read lazily and cached."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from xml.etree import ElementTree

from muster_common.corosync import corosync_conf, quorumtool
from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.messages.cluster.files import COROSYNC_CONF_BROKEN
from muster_helper.cluster import cib, pcs_tokens
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Identity
from muster_spec.protocol.members import NO_DEVICE, DeviceVote
from muster_spec.protocol.node_facts import CorosyncConfig

_TIMEOUT = 15.0  # seconds; corosync-quorumtool typically takes a few milliseconds
SHORTEST_KEY = 128  # Corosync's minimum bytes (KNET_MIN_KEY_LEN, libknet.h); pcs writes 256


@dataclass(frozen=True)
class Verdict:
    """The classification of a corosync.conf, with a description for FOREIGN and BROKEN."""

    kind: CorosyncConfig
    detail: str = ""
    name: str = ""  # of the cluster, for OURS


def judge(text: str | None, identity: Identity | None) -> Verdict:
    """Classify the file relative to a cluster identity (None if not yet decided).

    Only the uuid determines ownership, because members change over a cluster's lifetime.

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
    summary = f"cluster {name!r} with {len(corosync_conf.nodes(conf))} nodes, " + (
        f"uuid {uuid}" if uuid else "without a uuid"
    )
    if identity is None or uuid != identity.uuid:
        return Verdict(CorosyncConfig.FOREIGN, summary)
    return Verdict(CorosyncConfig.OURS, name=name)


@dataclass(frozen=True)
class Snapshot:
    """A cached view of the node; a verb that changes the node continues with `again`.

    Attributes:
        host: the node.
        identity: the cluster named in the request, or None.
        local: whether to read the local copy of the CIB, which does not wait for other members.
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
        """The classification of corosync.conf, with details."""
        return judge(self._text, self.identity)

    @property
    def kind(self) -> CorosyncConfig:
        """The kind of corosync.conf."""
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

        Names replace addresses if the cluster was set up without any.
        """
        return {name: self.host.resolve(at) for name, at in corosync_conf.nodes(self.conf)}

    @cached_property
    def device(self) -> DeviceVote:
        """The quorum device, and whether it votes now. Raises HelperError."""
        _, algorithm = corosync_conf.device(self.conf)
        if not algorithm:
            return NO_DEVICE
        found = quorumtool.parse(self.host.run(quorumtool.COMMAND, timeout=_TIMEOUT).out)
        return DeviceVote(algorithm, found is not None and found.device_votes > 0)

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
        """The kind of CIB that the node would start with."""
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
        """An id of this boot: the kernel's boot id (random(4)) and systemd's start time.

        Containers share one kernel, and so may share its boot id.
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
        return self.host.cluster_status()

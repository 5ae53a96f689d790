"""`share-files` and `restore-files`: a member gets damaged cluster files from a peer (ADR 68).

The daemons relay them encrypted and signed with the keys of both nodes' pcsd. As in a join, root on
each side verifies the other instance in EC2. Root's mark names the only cluster whose files this
node accepts.
"""

import json
import time
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from muster_common import atomic_files
from muster_common.corosync import corosync_conf, quorumtool
from muster_common.errors import HelperError
from muster_common.host import cluster_files, cluster_mark, systemd
from muster_common.messages.cluster import restoring as messages
from muster_common.messages.cluster.spreading import SPEC_TOO_LARGE
from muster_common.model.reports.readiness import FOR_COROSYNC, OF_PCSD, ClusterFile
from muster_common.model.spec_offer import digest
from muster_common.pacemaker import crm_mon
from muster_helper.checks import members
from muster_helper.checks.guards import refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.membership import join_token
from muster_helper.migration.spec_file import converted
from muster_helper.system import pcsd_key, spec_file
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import (
    SHARED_SPEC_LIMIT,
    Done,
    RestoreFilesParams,
    SharedSpec,
    ShareFilesParams,
    WireMember,
)

_ADMITTED = (ClusterFile.COROSYNC_CONF, ClusterFile.COROSYNC_KEY, ClusterFile.PACEMAKER_KEY)
# corosync.conf comes last: the supervisor may start Corosync as soon as it is there.
_SHARED = (ClusterFile.SPEC, ClusterFile.KNOWN_HOSTS, *reversed(_ADMITTED))
_PCSD_PAIR = (ClusterFile.PCSD_KEY, ClusterFile.PCSD_CERTIFICATE)
_WRITING = 30.0  # seconds for which pcs may still be sending a newcomer its files
_UNITS = 120.0  # seconds to start or stop units
_ASK = 15.0  # seconds


@dataclass(frozen=True)
class _Offer:
    """A member's intact files, and whether it has quorum."""

    files: Mapping[str, bytes]
    is_quorate: bool


def survey(found: Snapshot) -> tuple[ClusterFile, ...]:
    """Return the damaged files, and record the intact ones."""
    with suppress(OSError):  # a full disk; the next survey tries again
        cluster_files.record(found.host.paths)
    return cluster_files.damaged(found.host.paths) or _torn_admission(found)


def challenge(found: Snapshot) -> str:
    """Return a value that changes with the boot and with corosync.conf, against replays."""
    conf = found.host.paths.corosync_conf
    times = [path.stat().st_mtime_ns for path in (conf, conf.parent) if path.exists()]
    return digest(f"{found.boot_id} {times}".encode())


def share_files(host: Host, params: ShareFilesParams) -> SharedSpec:
    """Return this node's intact files for another member. Raises MusterError."""
    found, member = Snapshot(host), params.member

    def decline(why: str) -> NoReturn:
        refuse(messages.FILES_NOT_SHARED(node=host.name, member=member.name, why=why))

    damaged = cluster_files.damaged(host.paths)
    if not cluster_mark.is_valid(host.paths) or ClusterFile.COROSYNC_CONF in damaged:
        decline("it has no intact corosync.conf of a cluster that muster manages")
    if member.name == host.name or found.nodes.get(member.name) != str(member.address):
        decline("its corosync.conf lists no such peer")
    _require_instance(host, member)
    contents = {file: cluster_files.read(host.paths.below(file)) for file in _SHARED}
    files = {
        file: (content or b"").decode("latin-1")
        for file, content in contents.items()
        if file not in damaged or (file is ClusterFile.SPEC and content is None)
    }
    plain = zlib.compress(json.dumps({"files": files, "quorate": _is_quorate(found)}).encode())
    try:
        packed = b64encode(pcsd_key.encrypt(host.certificate(str(member.address)), plain)).decode()
    except ValueError as error:
        decline(str(error))
    if len(packed) > SHARED_SPEC_LIMIT:
        refuse(SPEC_TOO_LARGE(size=len(packed), most=SHARED_SPEC_LIMIT))
    host.reach("share-files:middle")
    signature = pcsd_key.sign(host.paths.pcsd_key, _signed(params.challenge, packed))
    return SharedSpec(packed, b64encode(signature).decode())


def restore_files(host: Host, params: RestoreFilesParams) -> Done:
    """Replace the damaged files, and start what they have kept from running. Idempotent."""
    found, damaged = Snapshot(host), cluster_files.damaged(host.paths)
    if not damaged and spec_file.restore(host):  # `take-spec` needs a file that loads
        return Done((f"{host.paths.spec} is restored",))
    if not damaged:
        return Done(tuple(_undo_admission(found)))
    if params.member is None or params.files is None:
        return Done((*_restore_spec(host, damaged, None), *_renew_pcsd(found, damaged)))
    offer = _verified(found, params.member, params.files)
    _require_own_cluster(host, params.member, offer)
    wanted = [file for file in _SHARED[1:] if file in damaged]
    for file in wanted:
        if not offer.files.get(file):
            _reject(params.member, f"it has no intact {file} either")
        content = cluster_files.read(host.paths.below(file)) or b""
        if file in _ADMITTED and not cluster_files.is_torn(content, offer.files[file]):
            refuse(messages.FILE_EDITED(path=file, member=params.member.name))
    done = list(_restore_spec(host, damaged, offer.files.get(ClusterFile.SPEC)))
    for file in wanted:
        _replace(host, file, offer.files[file])
        host.reach("restore-files:middle")
        done.append(f"{file} is the one of {params.member.name}")
    if FOR_COROSYNC & set(wanted):
        done += _rejoin(found.again(), has_new_key=ClusterFile.COROSYNC_KEY in wanted)
    return Done(tuple(done))


def _require_instance(host: Host, member: WireMember) -> None:
    """Refuse an instance that could not join either."""
    copy = cluster_files.spec_copy(host.paths)
    use_copy = ClusterFile.SPEC in cluster_files.damaged(host.paths)
    members.unless_instance(
        host, host.settings(host.tags(), copy if use_copy else None).spec, member
    )


def _signed(challenged: str, packed: str) -> bytes:
    return f"files\n{challenged}\n{packed}".encode()  # `share-spec` signs a digest first


def _reject(member: WireMember, why: str) -> NoReturn:
    raise HelperError(messages.FILES_NOT_ACCEPTED(member=member.name, why=why), refused=False)


def _verified(found: Snapshot, member: WireMember, shared: SharedSpec) -> _Offer:
    host = found.host
    if str(member.address) in host.addresses():
        _reject(member, "that is this node")
    _require_instance(host, member)
    message = _signed(challenge(found), shared.packed)
    certificate = host.certificate(str(member.address))
    with suppress(ValueError, KeyError, zlib.error):  # not base64, or another release's format
        if pcsd_key.has_signed(certificate, message, b64decode(shared.signature)):
            plain = pcsd_key.decrypt(host.paths.pcsd_key, b64decode(shared.packed))
            sent = json.loads(zlib.decompress(plain))
            files = {path: text.encode("latin-1") for path, text in sent["files"].items()}
            return _Offer(files, sent["quorate"] is True)
    _reject(member, "root on that node has not signed and encrypted them for this request")


def _require_own_cluster(host: Host, member: WireMember, offer: _Offer) -> None:
    text = offer.files.get(ClusterFile.COROSYNC_CONF, b"").decode(errors="replace")
    conf = corosync_conf.parse_partial(text)
    nodes = {name: host.resolve(address) for name, address in corosync_conf.nodes(conf)}
    if conf.get("totem", "cluster_uuid") != cluster_mark.read(host.paths):
        _reject(member, "they belong to another cluster")
    if nodes.get(host.name) not in host.addresses() or str(member.address) not in nodes.values():
        _reject(member, "its corosync.conf does not list both nodes")
    if not offer.is_quorate and ClusterFile.COROSYNC_CONF in cluster_files.damaged(host.paths):
        # With an outdated, shorter list, the two nodes could form a second majority.
        known = _last_members(host)
        if not known or not known <= nodes.keys():
            _reject(member, "it has no quorum, and this node's CIB does not confirm its members")


def _last_members(host: Host) -> set[str]:
    """Return the members in the latest readable CIB."""
    backups = sorted(host.paths.cib_folder.glob("cib-*.raw"), key=lambda one: -one.stat().st_mtime)
    for file in (host.paths.cib, *backups):
        with suppress(HelperError):
            nodes = cib.parse(host.read(file) or "").iterfind("configuration/nodes/node")
            names = {one.get("uname", "") for one in nodes if one.get("type", "member") == "member"}
            if names:
                return names
    return set()


def _is_quorate(found: Snapshot) -> bool:
    votes = quorumtool.parse(found.host.run(quorumtool.COMMAND, timeout=_ASK).out)
    return votes is not None and votes.quorate


def _replace(host: Host, file: ClusterFile, content: bytes) -> None:
    path = host.paths.below(file)
    _keep_remains(path)
    mode = {ClusterFile.COROSYNC_CONF: 0o644, ClusterFile.KNOWN_HOSTS: 0o600}.get(file, 0o400)
    owner = host.cluster_owner() if file is ClusterFile.PACEMAKER_KEY else None
    atomic_files.replace(path, content, mode, owner)


def _keep_remains(path: Path) -> None:
    if (content := cluster_files.read(path) or b"").strip(b"\0"):
        atomic_files.replace(path.with_name(f"{path.name}.damaged"), content, 0o600)


def _restore_spec(
    host: Host, damaged: tuple[ClusterFile, ...], theirs: bytes | None
) -> Iterator[str]:
    """Prefer root's own copy: the peer's file may hold an edit that is not pushed yet."""
    if ClusterFile.SPEC not in damaged:
        return
    path, copy = host.paths.spec, cluster_files.spec_copy(host.paths)
    if theirs == b"" and not spec_file.read(host):
        atomic_files.replace(path.with_suffix(".toml.replaced"), copy.read_bytes(), 0o600)
        atomic_files.remove(copy)
        yield f"{path} stays deleted, as on the other members"
    elif content := cluster_files.read(copy) or theirs:
        _keep_remains(path)
        spec_file.write_for_daemon(host, path, converted(content))
        yield f"{path} is restored"


def _renew_pcsd(found: Snapshot, damaged: tuple[ClusterFile, ...]) -> Iterator[str]:
    """Have pcsd generate a new key; `trust` writes its tokens. Peers need a running pcsd here."""
    host, tokens = found.host, found.host.paths.pcs_users
    if ClusterFile.PCSD_TOKENS in damaged and atomic_files.remove(tokens):
        yield f"{tokens} is reset"
    if found.units[systemd.PCSD].active == "activating":  # it may be generating a key already
        with suppress(HelperError):
            systemd.start(host.run, [systemd.PCSD], _UNITS)
        found, damaged = found.again(), cluster_files.damaged(host.paths)
    pcsd, is_keyless = found.units[systemd.PCSD], not set(_PCSD_PAIR).isdisjoint(damaged)
    needs_peer = set(damaged) - OF_PCSD - {ClusterFile.SPEC}
    if not pcsd.enabled or not (is_keyless or (needs_peer and not pcsd.running)):
        return
    if is_keyless:
        systemd.stop(host.run, [systemd.PCSD], _UNITS)
        for path in map(host.paths.below, _PCSD_PAIR):
            _keep_remains(path)
            atomic_files.remove(path)
    host.run(["systemctl", "reset-failed", systemd.PCSD], timeout=_ASK)
    systemd.start(host.run, [systemd.PCSD], _UNITS)
    yield "pcsd runs with a new key" if is_keyless else "pcsd runs"


def _rejoin(found: Snapshot, *, has_new_key: bool) -> Iterator[str]:
    """Start the cluster where the damage has prevented that; a requested stop stays in force."""
    host = found.host
    if not found.enabled:
        return
    if found.units[systemd.COROSYNC].running:
        if not (has_new_key and _is_isolated(found)):
            return
        systemd.stop(host.run, systemd.CLUSTER, _UNITS)  # Corosync has loaded the damaged key
    elif found.units[systemd.COROSYNC].active != "failed" and _has_run(host):
        return
    host.run(["systemctl", "reset-failed", *systemd.CLUSTER], timeout=_ASK)
    systemd.start(host.run, systemd.CLUSTER, _UNITS)
    yield "corosync and pacemaker run"


def _has_run(host: Host) -> bool:
    """Return True if Corosync has been active in this boot."""
    key = "ActiveEnterTimestampMonotonic"
    return f"{key}=0" not in systemd.show(host.run, [key], [systemd.COROSYNC])[systemd.COROSYNC]


def _is_isolated(found: Snapshot) -> bool:
    """Return True if this node has no quorum, and a restart would stop no resource."""
    if _is_quorate(found):
        return False
    resources = crm_mon.resources(found.cluster) if found.running else ()
    return not any(found.host.name in each.nodes for each in resources if not each.is_fence_device)


def _torn_admission(found: Snapshot) -> tuple[ClusterFile, ...]:
    """Return the empty or zeroed files of a newcomer that lost power before its first start."""
    paths = found.host.paths
    conf = cluster_files.read(paths.corosync_conf)
    if conf is None or cluster_mark.read(paths) or found.active or found.foreign_cib:
        return ()
    uuid = corosync_conf.parse_partial(conf.decode(errors="replace")).get("totem", "cluster_uuid")
    is_blank = not conf.strip(b"\0")
    if not join_token.has_offered(found, "" if is_blank else uuid or "none"):
        return ()
    return tuple(file for file in _ADMITTED if cluster_files.is_damaged(paths, file, {}))


def _undo_admission(found: Snapshot) -> Iterator[str]:
    """Make such a newcomer blank again, so that the conductor repeats its admission."""
    conf = found.host.paths.corosync_conf
    if _torn_admission(found) and abs(time.time() - conf.stat().st_mtime) > _WRITING:
        for path in map(found.host.paths.below, _ADMITTED):
            atomic_files.remove(path)
        yield "the incomplete files of an admission are removed"

"""`share-spec` and `inherit-spec`: a node that joins gets the spec from root on the DC (ADR 41).

The two daemons only relay it. Root on the DC signs its own sources with pcsd's key. Root on the
newcomer verifies in EC2 that the instance has the cluster's tag, and fetches the certificate from
its pcsd. The signature also covers the newcomer's boot and the time of signing, so that no older
spec can be replayed.
"""

import time
import zlib
from base64 import b64decode, b64encode
from contextlib import suppress
from dataclasses import dataclass, replace

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.messages.cluster import spreading as messages
from muster_common.messages.cluster.running import NOT_DC
from muster_common.model.spec_offer import challenge
from muster_common.pacemaker.crm_mon import is_quorate
from muster_common.text import saved_text
from muster_helper.checks import members, preconditions
from muster_helper.checks.guards import own_spec, refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.migration.spec_file import converted
from muster_helper.system import pcsd_key, spec_file
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import (
    SHARED_SPEC_LIMIT,
    Done,
    InheritSpecParams,
    SharedSpec,
    ShareSpecParams,
)
from muster_spec.shapes import adapter
from muster_spec.spec import loader
from muster_spec.spec.inherited import Inherited
from muster_spec.spec.schema import Spec, Tags


@dataclass(frozen=True)
class _Sources:
    """All sources of a member's spec."""

    launch: Inherited
    file: str  # muster.toml, "" for none
    signed_at: int  # nanoseconds since the epoch


@dataclass(frozen=True)
class _Accepted:
    """The latest signature that this node has accepted in one boot."""

    boot_id: str
    signed_at: int = 0


def share(host: Host, params: ShareSpecParams) -> SharedSpec:
    """Return this node's spec, signed for one boot of a newcomer.

    Raises:
        HelperError: this node does not act for the cluster, or has yet to catch up with a push.
        SettingsError: its spec cannot be read.
    """
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    unless_running(found)
    preconditions.unless_dc(found)
    if not is_quorate(found.cluster):
        raise HelperError(NOT_DC(dc="without quorum"), refused=False)
    if cib.missed_spec(found.cib, host.name) is not None:
        raise HelperError(messages.SPEC_BEHIND(node=host.name), refused=False)
    spec_file.restore(host)
    name, tags = params.identity.name, host.tags()
    # Tags may have been changed since the founding; the name is the one in corosync.conf.
    tags = replace(tags, cluster=name) if tags.cluster else tags
    own_spec(host, params.identity, tags)
    sources = _Sources(_launch(host, name, tags), _text(spec_file.read(host)), time.time_ns())
    packed = b64encode(zlib.compress(adapter(_Sources).dump_json(sources))).decode()
    if len(packed) > SHARED_SPEC_LIMIT:
        refuse(messages.SPEC_TOO_LARGE(size=len(packed), most=SHARED_SPEC_LIMIT))
    host.reach("share-spec:middle")
    signature = pcsd_key.sign(host.paths.pcsd_key, _signed(params.challenge, packed))
    return SharedSpec(packed, b64encode(signature).decode())


def inherit(host: Host, params: InheritSpecParams) -> Done:
    """Install a spec signed by root on a member. Idempotent.

    Raises:
        HelperError: the signature is outdated or not a member's, or name, discovery or secret
            differ.
        SettingsError: this release cannot read the members' spec.
    """
    tags = host.tags()
    own, member = host.settings(tags), params.member
    if str(member.address) in host.addresses():
        refuse(messages.SPEC_NOT_SIGNED(member=member.name))
    members.unless_instance(host, own.spec, member)
    signed = _verified(host, params)
    sources = replace(signed, file=converted(signed.file.encode()).decode())
    with host.scratch() as folder:
        file, launch = folder / "muster.toml", folder / "inherited.json"
        file.write_bytes(sources.file.encode())
        launch.write_bytes(sources.launch.content)
        theirs = loader.load(Tags(), folder / "none", file, launch)
    if keys := _disagreement(own.spec, theirs.spec):
        refuse(messages.SPEC_NOT_INHERITED(member=member.name, keys=", ".join(keys)))
    is_latest = _accept(host, sources.signed_at)
    if theirs.sources == own.sources:
        if sources != signed:  # musterd would ask until its `sources` equal the member's
            refuse(messages.SPEC_CONVERTED(member=member.name))
        return Done()
    if not is_latest:
        refuse(messages.SPEC_OUTDATED(member=member.name))
    _write(host, tags, sources)
    return Done((f"the spec is the one of {member.name}",))


def _accept(host: Host, signed_at: int) -> bool:
    """Record a verified spec as the latest of this boot; return False if a later one is known."""
    path, last = host.paths.state / "inherited-signature.json", _Accepted(Snapshot(host).boot_id)
    with suppress(ValueError):  # there is none yet
        stored = adapter(_Accepted).validate_json(host.read(path) or "")
        last = stored if stored.boot_id == last.boot_id else last
    if signed_at < last.signed_at:
        return False
    if signed_at > last.signed_at:
        latest = _Accepted(last.boot_id, signed_at)
        atomic_files.replace(path, adapter(_Accepted).dump_json(latest), 0o600)
    return True


def _text(content: bytes) -> str:
    """Return muster.toml as text; UTF-8 stays byte for byte, as members compare their files."""
    return saved_text.UNDECODED.sub("?", content.decode(errors="surrogateescape"))


def _launch(host: Host, name: str, tags: Tags) -> Inherited:
    """Return the sources below muster.toml, which this node may have inherited itself."""
    inherited = loader.read_inherited(host.paths.inherited)
    if inherited is not None and inherited.cluster == name:
        return inherited
    return Inherited(name, tags, host.read(host.paths.user_data) or "")


def _signed(boot: str, packed: str) -> bytes:
    return f"{boot}\n{packed}".encode()


def _verified(host: Host, params: InheritSpecParams) -> _Sources:
    """Return the sources if the member's root has signed them for this boot. Raises HelperError."""
    shared, member = params.spec, params.member
    message = _signed(challenge(Snapshot(host).boot_id), shared.packed)
    certificate = host.certificate(str(member.address))
    try:
        if pcsd_key.has_signed(certificate, message, b64decode(shared.signature)):
            return adapter(_Sources).validate_json(zlib.decompress(b64decode(shared.packed)))
    except (ValueError, zlib.error):
        pass  # not base64, or another release's format
    raise HelperError(messages.SPEC_NOT_SIGNED(member=member.name), refused=True)


def _disagreement(own: Spec, theirs: Spec) -> list[str]:
    """Return the keys that differ among those that identify a node's cluster.

    An inline token changes with a rotation; the TLS handshake has shown that it is the cluster's.
    """
    pairs = {
        "cluster.name": (own.cluster.name, theirs.cluster.name),
        "discovery": (own.discovery, theirs.discovery),
        "secret": (replace(own.secret, token=""), replace(theirs.secret, token="")),
    }
    return [key for key, (one, other) in pairs.items() if one != other]


def _write(host: Host, tags: Tags, sources: _Sources) -> None:
    """Write both files. In between the spec still names the cluster, so a crash is retried."""
    path, launch = host.paths.inherited, sources.launch
    user_data = host.read(host.paths.user_data) or ""
    launched_alike = (launch.tags, launch.user_data) == (tags, user_data)
    if sources.file:
        spec_file.write(host, sources.file.encode(), backup=True)
    host.reach("inherit-spec:middle")
    if launched_alike and sources.file:
        atomic_files.remove(path)  # later changes of tags and user data count, as on the members
    else:
        spec_file.write_for_daemon(host, path, launch.content)
    if not sources.file:
        spec_file.write(host, b"", backup=True)

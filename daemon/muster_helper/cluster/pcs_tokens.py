"""The tokens that pcs presents to other nodes, and those that the local pcsd accepts.

hacluster has no password. Both pcs commands change only local files; neither is idempotent
(accept_token adds an entry each time), so the files are read first. Formats: pcs's known-hosts
(format_version 1) and pcs_users.conf, both JSON, with tokens in base64.
"""

import json
import os
import stat
from base64 import b64decode, b64encode
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.quorum import QUORUM_DEVICE_TOKEN
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import WireMember
from muster_spec.protocol.members import Member
from muster_spec.spec.sections.cluster_tables import QuorumDevice

_PCSD_PORT = 2224
_TIMEOUT = 60.0  # seconds; typically 1: pcs starts a Ruby helper for `host auth`


def accept(host: Host, token: bytes) -> bool:
    """Make pcsd accept a token; return True if it did not before."""
    if b64encode(token).decode() in accepted(host):
        return False
    host.say("giving pcsd a token")
    require_success(
        host.run(["pcs", "pcsd", "accept_token", "/dev/stdin"], timeout=_TIMEOUT, stdin=token),
        COMMAND_FAILED(command="pcs pcsd accept_token"),
    )
    return True


def revoke(host: Host, tokens: Collection[str]) -> None:
    """Revoke these tokens (base64) in pcsd.

    Edits the file directly: `pcs pcsd deauth` takes the token as an argument, visible to all users.
    """
    entries = _json(host, host.paths.pcs_users)
    if tokens and isinstance(entries, list):
        kept = [e for e in entries if not (isinstance(e, dict) and e.get("token") in tokens)]
        atomic_files.replace(host.paths.pcs_users, json.dumps(kept, indent=2).encode(), 0o600)


def authorize(host: Host, members: Iterable[WireMember], token: bytes) -> None:
    """Configure root's pcs to present a token to these nodes.

    The initial list is written directly, and is identical on all members. pcs would send it to
    every other member, merge and resend it: hundreds of requests per node with 16 founders.
    """
    host.say("giving pcs the list of members")
    if not _parse_known_hosts(_json(host, host.paths.known_hosts)):
        note(host, members, token)
        return
    words = [word for m in members for word in (m.name, f"addr={m.address}:{_PCSD_PORT}")]
    require_success(
        host.run(
            ["pcs", "host", "auth", *words, "--token", "/dev/stdin"], timeout=_TIMEOUT, stdin=token
        ),
        COMMAND_FAILED(command="pcs host auth"),
    )


def note(host: Host, nodes: Iterable[Member | WireMember], token: bytes) -> None:
    """Make root's pcs present a token to these nodes, without contacting any other member."""
    content = _json(host, host.paths.known_hosts)
    known = _parse_known_hosts(content) | {
        node.name: {
            "dest_list": [{"addr": str(node.address), "port": _PCSD_PORT}],
            "token": b64encode(token).decode(),
        }
        for node in sorted(nodes, key=lambda node: node.name)
    }
    version = int(content.get("data_version", 0)) if _parse_known_hosts(content) else 0
    content = {"format_version": 1, "data_version": version + 1, "known_hosts": known}
    atomic_files.replace(host.paths.known_hosts, json.dumps(content, indent=2).encode(), 0o600)


def authorize_device(host: Host, device: QuorumDevice) -> None:
    """Configure the quorum device's pcs token, if an administrator has provided one.

    Without the file, pcs keeps its existing token.

    Raises:
        HelperError: the file is missing, or readable or writable by users other than root.
    """
    path = host.paths.below(device.token_file)
    known = _parse_known_hosts(_json(host, host.paths.known_hosts)).get(device.host, {})
    if known.get("token") and not path.exists():
        return
    why = _unusable(path)
    if why:
        problem = QUORUM_DEVICE_TOKEN(device=device.host, why=why, path=path)
        raise HelperError(problem, refused=True)
    words = ["pcs", "host", "auth", device.host, f"addr={device.host}:{_PCSD_PORT}"]
    require_success(
        host.run([*words, "--token", "/dev/stdin"], timeout=_TIMEOUT, stdin=path.read_bytes()),
        COMMAND_FAILED(command="pcs host auth"),
    )


def _unusable(path: Path) -> str:
    """Return why a file cannot hold a secret, "" if it can."""
    try:
        found = path.lstat()
    except OSError as missing:
        return f"{path}: {missing.strerror}"
    if not stat.S_ISREG(found.st_mode) or found.st_size == 0:
        return f"{path} is no plain file, or it is empty"
    closed = found.st_uid == os.geteuid() and not found.st_mode & 0o077
    return "" if closed else f"others than root can read {path}, or it is not root's"


def forget(host: Host, names: Collection[str]) -> bool:
    """Remove nodes from root's pcs host list; return True if any was listed.

    Edits the file directly; pcsd replicates the higher `data_version` to the other members. `pcs
    host deauth` would contact every known node, including the one being removed.
    """
    content = _json(host, host.paths.known_hosts)
    known = _parse_known_hosts(content)
    if not known.keys() & set(names):
        return False
    content["known_hosts"] = {name: entry for name, entry in known.items() if name not in names}
    content["data_version"] = int(content.get("data_version", 0)) + 1
    atomic_files.replace(host.paths.known_hosts, json.dumps(content, indent=2).encode(), 0o600)
    return True


def accepted(host: Host) -> frozenset[str]:
    """Return the tokens (base64) that pcsd accepts; a broken file has none, as pcsd reads it."""
    entries = _json(host, host.paths.pcs_users)
    entries = entries if isinstance(entries, list) else []
    tokens = (entry.get("token") for entry in entries if isinstance(entry, dict))
    return frozenset(token for token in tokens if isinstance(token, str))


def presented(host: Host, members: Iterable[WireMember]) -> dict[str, str]:
    """Return member name -> token (base64) that root's pcs presents to it, if it has one."""
    known, found = _parse_known_hosts(_json(host, host.paths.known_hosts)), {}
    for member in members:
        entry = known.get(member.name, {})
        token, destinations = entry.get("token"), entry.get("dest_list")
        wanted = {"addr": str(member.address), "port": _PCSD_PORT}
        # pcs uses the first only
        if isinstance(destinations, list) and destinations[:1] == [wanted] and token:
            found[member.name] = str(token)
    return found


def by_name(host: Host) -> dict[str, str]:
    """Return name -> token (base64) of every host that root's pcs knows, at whatever address."""
    known = _parse_known_hosts(_json(host, host.paths.known_hosts))
    return {name: str(entry.get("token") or "") for name, entry in known.items()}


def is_from_file(token: str) -> bool:
    """Return True if pcs can be given the token, as base64 of a file's bytes.

    Those that `pcs host auth` got for a password are UUIDs (get_unique_uuid, pcs 0.11).
    """
    try:
        return bool(b64decode(token, validate=True))
    except ValueError:
        return False


def _parse_known_hosts(content: Any) -> dict[str, dict[str, Any]]:
    known = content.get("known_hosts") if isinstance(content, dict) else None
    entries = known.items() if isinstance(known, dict) else ()
    return {name: entry for name, entry in entries if isinstance(entry, dict)}


def _json(host: Host, path: Path) -> Any:
    text = host.read(path)
    if text is None:
        return None
    try:
        return json.loads(text)
    except ValueError:
        return None

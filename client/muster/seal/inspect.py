"""Finds traces in an image. Changes nothing."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath

from muster.seal.traces import (
    AWS_CONFIG,
    BY_HAND,
    CLUSTER_ACCOUNT,
    CLUSTER_UNITS,
    FILES,
    GENERATORS,
    HOST_KEYS,
    INITIATOR,
    SHADOWS,
    TOKEN_PREFIX,
    Find,
    Removal,
    Trace,
)
from muster.seal.tree import Tree
from muster_api.json_fields import decode, part, rows, text
from muster_common.corosync import corosync_conf
from muster_common.paths import COROSYNC_CONF, HOSTS_FILE, RECORD_FILE, SPEC_FILE
from muster_common.text import toml_text

MARKER = "# muster: members of cluster "  # the line above those that muster-helper adds


@dataclass(frozen=True)
class Membership:
    """The cluster that the disk belongs to.

    Attributes:
        name: name of the cluster, "" if no file contains it.
        members: (address, name) of each node.
        stub: it is the one-node example configuration of Debian's packages.
    """

    name: str
    members: frozenset[tuple[str, str]] = frozenset()
    stub: bool = False


def finds(tree: Tree, *, host_keys: bool) -> list[Find]:
    """Return every trace, in the order of removal.

    Args:
        tree: the files of the image, or of `/` on a running node.
        host_keys: include the host keys of sshd.
    """
    wanted = (*FILES, HOST_KEYS) if host_keys else FILES
    ours = [found for trace in wanted for found in _files(tree, trace)]
    known = {found.path for found in ours}
    theirs = [found for trace in BY_HAND for found in _files(tree, trace)]
    files = [*(found for found in theirs if found.path not in known), *ours]
    known |= {found.path for found in theirs}
    return [
        *_enabled(tree),
        *_listed(tree),
        *_password(tree),
        *_profile(tree),
        *_initiator(tree),
        *(found for found in _tokens(tree) if known.isdisjoint(_upwards(found.path))),
        *files,
    ]


def membership(tree: Tree) -> Membership | None:
    """Return the cluster that the files of the image belong to, None if there is none."""
    content = tree.text(COROSYNC_CONF)
    decided = _decided(tree.text(RECORD_FILE))
    if not content.strip() and decided is None:
        return None
    conf = corosync_conf.parse_partial(content)
    listed = {(address, name) for name, address in corosync_conf.nodes(conf) if name and address}
    return Membership(
        conf.get("totem", "cluster_name"),
        frozenset({*listed, *(decided or ())}),
        stub=corosync_conf.is_stub(conf) and decided is None,
    )


def ours(tree: Tree) -> list[int]:
    """Return the numbers (from 0) of the lines that muster-helper added to the hosts file.

    These are the marker line and the lines below it that name a known member: lines that an
    administrator added stay.
    """
    lines = tree.text(HOSTS_FILE).splitlines()
    cluster = membership(tree)
    known = cluster.members if cluster is not None else frozenset()
    found, inside = [], False
    for number, line in enumerate(lines):
        words = line.split()
        inside = line.startswith(MARKER) or (inside and len(words) == 2)
        if line.startswith(MARKER) or (inside and (words[0], words[1]) in known):
            found.append(number)
    return found


def without_password(line: str) -> str:
    """Return a line of shadow(5) without the password of the cluster account."""
    account, _, rest = line.partition(":")
    password, colon, others = rest.partition(":")
    # An empty password, not a locked one, which would keep the hash.
    return f"{account}:!{colon}{others}" if account == CLUSTER_ACCOUNT and "$" in password else line


def _decided(record: str) -> list[tuple[str, str]] | None:
    """Return the members in musterd's record, None if there are none."""
    durable = part(part(decode(record) or {}, "record"), "durable")
    members = rows(part(durable, "decided"), "members")
    return [(text(member, "address"), text(member, "name")) for member in members] or None


def _files(tree: Tree, trace: Trace) -> Iterator[Find]:
    for named in tree.matches(trace.pattern):
        if not trace.lines or any(
            re.match(trace.lines, line) for line in tree.text(named).splitlines()
        ):
            cure = trace.next.format(path=named)
            yield Find(named, trace.what, cure, trace.removal, trace.lines)


def _initiator(tree: Tree) -> Iterator[Find]:
    if re.search(r"^\s*InitiatorName\s*=", tree.text(INITIATOR), re.MULTILINE):
        debian = any(tree.real(script) for script in GENERATORS)
        removal = Removal.RENEW if debian else Removal.DELETE
        yield Find(INITIATOR, "this host's iSCSI initiator name", removal=removal)


def _enabled(tree: Tree) -> Iterator[Find]:
    for unit in CLUSTER_UNITS:
        for link in tree.matches(f"/etc/systemd/system/*.wants/{unit}"):
            yield Find(link, f"{unit} would start at boot, in the wrong cluster or in none")


def _listed(tree: Tree) -> Iterator[Find]:
    if ours(tree):
        yield Find(HOSTS_FILE, "names and addresses of cluster members", removal=Removal.UNLIST)


def _password(tree: Tree) -> Iterator[Find]:
    for path in SHADOWS:
        lines = tree.text(path).splitlines()
        if any(without_password(line) != line for line in lines):
            what = f"the password of {CLUSTER_ACCOUNT}, which every clone would share"
            yield Find(path, what, removal=Removal.LOCK)


def _profile(tree: Tree) -> Iterator[Find]:
    """Yield the AWS profile that muster wrote; one with other content belongs to the user."""
    lines = tree.text(AWS_CONFIG).split("\n")
    if len(lines) == 3 and lines[0] == "[default]" and lines[1].startswith("region = "):
        yield Find(AWS_CONFIG, "the region of an instance")


def _tokens(tree: Tree) -> Iterator[Find]:
    """Yield the tokens that the spec contains or refers to."""
    try:
        tables = toml_text.loads(tree.text(SPEC_FILE).encode("utf-8", "surrogateescape"))
    except toml_text.TomlError:
        what = "not valid TOML; it may contain a token or the path of one"
        yield Find(SPEC_FILE, what, f"sudoedit {SPEC_FILE}", Removal.BY_HAND)
        return
    secret = toml_text.section(tables, "secret")
    if secret.get("token"):
        what = "a cluster token, readable by anyone who can launch or copy the image"
        yield Find(SPEC_FILE, what, f"sudoedit {SPEC_FILE}", Removal.BY_HAND)
    path = secret.get("path")
    if isinstance(path, str) and path.startswith("/") and (real := tree.real(path)):
        yield _token_file(tree, real)


def _token_file(tree: Tree, path: str) -> Find:
    """Return the file that the spec refers to; it is removed only if it contains a token."""
    if TOKEN_PREFIX in tree.text(path, follow=False):
        return Find(path, "a cluster token")
    what = "secret.path in the spec refers to it, but it is not a file with a cluster token"
    fix = f"ls -l {path}, and remove it or correct the path: sudoedit {SPEC_FILE}"
    return Find(path, what, fix, Removal.BY_HAND)


def _upwards(path: str) -> set[str]:
    """Return the path and all of its parent directories."""
    return {path, *map(str, PurePosixPath(path).parents)}

"""Keeps files with their owner's name, although its id differs from node to node.

Packages allocate ids in the order of their installation, so a newer image may have other ones.
"""

import grp
import os
import pwd
import re
import stat
import struct
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count
from pathlib import Path

from muster_agent.data import files
from muster_agent.data.record import Record

_ACCOUNTS = {"user": Path("/etc/passwd"), "group": Path("/etc/group")}
_ACCOUNT = re.compile(r"^([^#:\n]+):[^:\n]*:([0-9]+):", re.MULTILINE)  # name and id
_SPARE = 2_000_000_000  # no account has such an id
_ACLS = ("system.posix_acl_access", "system.posix_acl_default")
_ENTRY = struct.Struct("<HHI")  # tag, permissions and id, after a header (posix_acl_xattr.h)
_HEADER = 4
_TAGS = {2: "user", 8: "group"}
_CAPABILITY = "security.capability"
_NAMELESS = "#"  # with its id, the name of an owner that has no account


def of_tree(top: Path) -> dict[str, int]:
    """Return the owners of a tree's files as in `Record`, without root and nameless ids."""
    return _named({each for path in files.walk(top) for each in _ids(path)})


def in_common(one: Path, other: Path) -> dict[str, int]:
    """Return the owners that two files have in common."""
    return _named({*_ids(one)} & {*_ids(other)})


def _named(ids: set[tuple[str, int]]) -> dict[str, int]:
    found: dict[str, int] = {}
    for kind, number in sorted(ids):
        with suppress(KeyError):
            name = pwd.getpwuid(number).pw_name if kind == "user" else grp.getgrgid(number).gr_name
            found |= {f"{kind}:{name}": number} if number else {}
    return found


def _ids(path: Path) -> Iterator[tuple[str, int]]:
    status = path.lstat()
    yield from (("user", status.st_uid), ("group", status.st_gid))
    for name in _ACLS:
        entries = _ENTRY.iter_unpack(_attribute(path, name)[_HEADER:])
        yield from ((_TAGS[tag], number) for tag, _, number in entries if tag in _TAGS)


def local_id(key: str) -> int | None:
    """Return an owner's id on this node, None if it has no such account."""
    kind, _, name = key.partition(":")
    try:
        return pwd.getpwnam(name).pw_uid if kind == "user" else grp.getgrnam(name).gr_gid
    except KeyError:
        return None


def read_accounts() -> dict[str, int]:
    """Return this node's own users and groups as in `Record`, without root. Raises OSError.

    Not through NSS: a directory server can hang, and its ids are the same on every node.
    """
    accounts: dict[str, int] = {}
    for kind, file in _ACCOUNTS.items():
        for name, number in _ACCOUNT.findall(file.read_text("utf-8", "replace")):
            accounts.setdefault(f"{kind}:{name}", int(number))
    return {key: number for key, number in accounts.items() if number}


def merge_accounts(record: Record) -> dict[str, int]:
    """Return this node's accounts, and the recorded ones whose name and id it does not use."""
    accounts = read_accounts()
    used = {(key.partition(":")[0], number) for key, number in accounts.items()}
    unused = {
        key: n for key, n in record.accounts.items() if (key.partition(":")[0], n) not in used
    }
    return unused | accounts


def align(
    top: Path, record: Record, save: Callable[[], None], before_long_work: Callable[[], object]
) -> None:
    """Give the files this node's ids. Any node can resume after a power cut.

    One id changes at a time, and never to one that another owner's files still have. So repeating
    an interrupted change is harmless, even where two owners swap their ids. It saves the record
    only around such a change.
    """
    accounts = merge_accounts(record)
    has_other_ids = any(accounts.get(key) != number for key, number in record.accounts.items())
    if record.moving is None and (has_other_ids or _next_move(record.owners)):
        before_long_work()
        record.owners |= _find_unrecorded(top, record)
        record.accounts = {}  # they no longer describe the files once one id has changed
    while move := record.moving or _next_move(record.owners):
        record.moving = key, new = move
        save()
        before_long_work()
        kind = key.partition(":")[0]
        for path in files.walk(top):
            with suppress(FileNotFoundError):
                _change(path, kind, record.owners[key], new)
        files.flush(top)
        # Two names with one id on this node cannot be told apart any more.
        kept = {name: old for name, old in record.owners.items() if not _is(name, old, kind, new)}
        record.owners, record.moving = kept | {key: new}, None
        save()
    record.accounts = merge_accounts(record)


def _find_unrecorded(top: Path, record: Record) -> dict[str, int]:
    """Return the owners that got their first file after the copy, named as on the last node."""
    names = {(key.partition(":")[0], n): key for key, n in reversed(record.accounts.items())}
    recorded = {(key.partition(":")[0], number) for key, number in record.owners.items()}
    present: set[tuple[str, int]] = set()
    for path in files.walk(top):
        with suppress(FileNotFoundError):
            present.update(each for each in _ids(path) if each[1])
    unrecorded: dict[str, int] = {}
    for kind, number in sorted(present - recorded):
        key = names.get((kind, number), f"{kind}:{_NAMELESS}{number}")
        while key in record.owners:  # that owner has other files, under another id
            key = f"{key}{_NAMELESS}"
        unrecorded[key] = number
    return unrecorded


def _is(key: str, number: int, kind: str, wanted: int) -> bool:
    return key.startswith(f"{kind}:") and number == wanted


def _next_move(owners: dict[str, int]) -> tuple[str, int] | None:
    for key, old in owners.items():
        if (new := local_id(key)) is None or new in {old, 0}:
            continue
        for other, number in owners.items():
            if _is(other, number, key.partition(":")[0], new) and local_id(other) != new:
                return other, next(each for each in count(_SPARE) if each not in owners.values())
        return key, new
    return None


def _change(path: Path, kind: str, old: int, new: int) -> None:
    status = path.lstat()
    if (status.st_uid if kind == "user" else status.st_gid) == old:
        capability = _attribute(path, _CAPABILITY)
        os.lchown(path, *((new, -1) if kind == "user" else (-1, new)))
        if stat.S_ISREG(status.st_mode) and status.st_mode & (stat.S_ISUID | stat.S_ISGID):
            path.chmod(stat.S_IMODE(status.st_mode))  # chown(2) clears these, and the capability
        if capability:
            os.setxattr(path, _CAPABILITY, capability, follow_symlinks=False)
    for name in _ACLS:
        acl = _attribute(path, name)
        entries = sorted(
            (tag, new if (_TAGS.get(tag), number) == (kind, old) else number, permissions)
            for tag, permissions, number in _ENTRY.iter_unpack(acl[_HEADER:])
        )
        changed = acl[:_HEADER] + b"".join(_ENTRY.pack(tag, may, n) for tag, n, may in entries)
        if changed != acl:
            os.setxattr(path, name, changed, follow_symlinks=False)


def _attribute(path: Path, name: str) -> bytes:
    try:
        return os.getxattr(path, name, follow_symlinks=False)
    except OSError:  # it has none, or its file system has no attributes
        return b""

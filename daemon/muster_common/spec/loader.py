"""Merges and validates the spec's sources; every error names file, key and fix.

Later sources win: defaults, instance tags, user data (`/run/muster/user-data.toml`, written by a
root unit before musterd starts), `/etc/muster/muster.toml`. Daemon and root helper both call
`load`: the helper does not trust what the daemon read. On a node that has inherited the members'
tags and user data, those replace its own.
"""

import hashlib
import json
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, cast

from pydantic import ValidationError

from muster_common import redaction
from muster_common.errors import NoClusterError, SettingsError
from muster_common.messages import host
from muster_common.messages import spec as messages
from muster_common.messages.message import Message
from muster_common.shapes import adapter
from muster_common.spec import editions, mistakes
from muster_common.spec.digest import beyond_defaults
from muster_common.spec.inherited import FILE_NAME, Inherited
from muster_common.spec.schema import ALLOCATE, Address, DiscoverySource, SecretSource, Spec, Tags

USER_DATA_FILE = Path("/run/muster/user-data.toml")
SPEC_FILE = Path("/etc/muster/muster.toml")
CLUSTER_TAG = "muster:cluster"
SIZE_TAG = "muster:size"
DEFAULT_SIZE = 3

_SPEC, _TAGS = adapter(Spec), adapter(Tags)  # at once: every fork of the helper needs them
_UNSHOWN = {"secret.token"}  # neither printed nor compared by value
DEFAULT = "default"  # the origin of a value that no source gives
_SHOWN = 200  # characters of a wrong value
_ANY_NUMBER = {None, ALLOCATE}  # of addresses can have these for an Elastic IP


@dataclass(frozen=True)
class Settings:
    """The effective spec, where each given value came from, and its fingerprints."""

    spec: Spec
    origins: dict[str, str]  # dotted key -> source, in words
    digest: str  # sha256 of what the spec says beyond the defaults
    keys: dict[str, str]  # dotted key of that -> short hash, to name what differs between two nodes
    sources: str = ""  # sha256 of what tags and user data say, and of muster.toml byte for byte

    def in_edition(self, stored: int) -> "Settings":
        """Return the settings for a cluster of this edition; the digest stays the same."""
        if editions.KEY in self.origins or self.spec.edition == stored:
            return self
        return self._resolved(stored)

    def _resolved(self, edition: int) -> "Settings":
        spec = editions.resolved(self.spec, self.origins.keys(), edition)
        keys = {key: value for key, value in self.keys.items() if key != editions.KEY}
        if mark := editions.fingerprint(spec):
            keys[editions.KEY] = mark
        return replace(self, spec=spec, keys=keys)


def load(
    tags: Tags,
    user_data: Path = USER_DATA_FILE,
    spec_file: Path = SPEC_FILE,
    inherited: Path | None = None,
) -> Settings:
    """Read, merge and validate the sources. `Settings.in_edition` adds the cluster's edition.

    Raises:
        SettingsError: a file is unreadable or not TOML, a key unknown, a value out of bounds.
        NoClusterError: no source names a cluster, or user data is still being read.
    """
    values: dict[str, Any] = {"cluster": {"size": DEFAULT_SIZE}}
    origins = {"cluster.size": DEFAULT}
    inherited, text = inherited or spec_file.with_name(FILE_NAME), _text(spec_file)
    own = _parsed(text, spec_file)
    launch = _inherited(inherited, tags, user_data, own) or {
        "instance tags": _from_tags(tags),
        f"user data ({user_data})": _of_user_data(_read(user_data), spec_file),
    }
    sources = _hash([*launch.values(), text])
    for source, table in (*launch.items(), (str(spec_file), own)):
        _merge(values, table)
        origins.update({key: source for key, _ in _flatten(table)})
    cluster = values["cluster"]
    if isinstance(cluster, dict) and "name" not in cluster:
        raise NoClusterError(messages.NO_CLUSTER_NAME(file=spec_file))
    try:
        spec = _SPEC.validate_python(values)
    except ValidationError as invalid:
        raise _explain(invalid, origins, spec_file) from None
    _check(spec, origins)
    said = dict(_flatten(cast("dict[str, Any]", beyond_defaults(spec))))
    keys = {key: _hash(said[key])[:12] for key in said}
    origins |= dict(_origins_of_entries(values, origins))
    settings = Settings(spec, origins, _hash(said), keys, sources)
    return settings._resolved(spec.edition) if editions.KEY in origins else settings


def read_inherited(path: Path) -> Inherited | None:
    """Return the members' tags and user data, if this node has them. Raises SettingsError."""
    text = _text(path)
    try:
        return Inherited.parse(text.encode()) if text else None
    except ValueError:
        why = "it is not as muster wrote it"
        raise SettingsError(messages.FILE_UNREADABLE(file=path, why=why)) from None


def _inherited(
    path: Path, tags: Tags, user_data: Path, own: Mapping[str, Any]
) -> dict[str, dict[str, Any]]:
    """Return the inherited sources by origin; none if this node is given another cluster."""
    members = read_inherited(path)
    if members is None:
        return {}
    for table in (own, _read(user_data), _from_tags(tags)):
        cluster = table.get("cluster")
        if isinstance(cluster, dict) and "name" in cluster:
            if cluster["name"] != members.cluster:
                return {}
            break
    mapping = _parsed(members.user_data, path)
    mapping.pop("awaited", None)
    return {
        f"the members' tags ({path})": _from_tags(members.tags),
        f"the members' user data ({path})": mapping,
    }


def of_tables(tables: Mapping[str, Any]) -> Spec:
    """Return the spec that these tables are; they come from a running cluster.

    Raises:
        SettingsError: a value is out of the spec's bounds.
    """
    try:
        return _SPEC.validate_python(tables)
    except ValidationError as invalid:
        raise _explain(invalid, {}, Path("the running cluster")) from None


def tables_of(spec: Spec) -> dict[str, Any]:
    """Return the tables of a file that says this spec, without values that are the defaults."""
    found = _SPEC.dump_python(spec, mode="json", by_alias=True, exclude_defaults=True)
    if spec.edition != editions.FIRST:  # there the distribution's agents must be named
        found.setdefault("fencing", {})["agent"] = spec.fencing.agent
        for table, address in zip(found.get("address", ()), spec.address, strict=True):
            table |= {"agent": address.agent.value} if isinstance(address, Address) else {}
    return cast("dict[str, Any]", found)


def public(spec: Spec) -> dict[str, Any]:
    """Return the spec as nested plain values without what must not be shown."""
    table = cast("dict[str, Any]", _SPEC.dump_python(spec, mode="json", by_alias=True))
    table["secret"].pop("token")
    table["cluster"]["edition"] = spec.edition
    return cast("dict[str, Any]", redaction.tree(table))


def tags_of(tags: Mapping[str, str]) -> Tags:
    """Return the two tags muster reads, validated.

    Raises:
        SettingsError: a tag has a value that cannot be used.
    """
    try:
        return _TAGS.validate_python(
            {
                "cluster": tags.get(CLUSTER_TAG),
                "size": tags.get(SIZE_TAG),
            }
        )
    except ValidationError as invalid:
        error = invalid.errors()[0]
        tag = CLUSTER_TAG if error["loc"][0] == "cluster" else SIZE_TAG
        why = f"{error['msg']} (got {str(error['input'])!r})"
        raise SettingsError(messages.TAG_UNUSABLE(tag=tag, why=why)) from None


def _from_tags(tags: Tags) -> dict[str, Any]:
    cluster: dict[str, Any] = {}
    if tags.cluster is not None:
        cluster["name"] = tags.cluster
    if tags.size is not None:
        cluster["size"] = tags.size
    return {"cluster": cluster} if cluster else {}


def _read(path: Path) -> dict[str, Any]:
    return _parsed(_text(path), path)


def _parsed(text: str, path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as broken:
        raise SettingsError(messages.FILE_NOT_TOML(file=path, why=broken)) from None


def _text(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8")
    except FileNotFoundError:
        return ""
    except UnicodeDecodeError as broken:
        raise SettingsError(messages.FILE_NOT_TOML(file=path, why=broken)) from None
    except OSError as unreadable:
        why = unreadable.strerror or unreadable
        raise SettingsError(messages.FILE_UNREADABLE(file=path, why=why)) from None


def _of_user_data(table: dict[str, Any], spec_file: Path) -> dict[str, Any]:
    """Return the table, unless user data could not be read, or its spec file is not there yet."""
    awaited = table.pop("awaited", None)
    if awaited is not None and not spec_file.exists():
        raise NoClusterError(host.USER_DATA_AWAITED())
    match table.get("unreadable"):
        case {"code": str(code), **params} if code in Message.catalogue:
            problem = Message.catalogue[code](**cast(dict[str, str], params))
            passing = code in host.USER_DATA_PASSING
            raise (NoClusterError if passing else SettingsError)(problem)
    return table


def _merge(into: dict[str, Any], table: Mapping[str, Any]) -> None:
    """Overlay tables key by key; lists and values are replaced whole."""
    for key, value in table.items():
        if isinstance(value, dict) and isinstance(into.get(key), dict):
            _merge(into[key], value)
        else:
            into[key] = value


def _flatten(table: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    for key, value in table.items():
        dotted = f"{prefix}{key}"
        if dotted in _UNSHOWN:
            continue
        if isinstance(value, dict) and value:
            yield from _flatten(value, f"{dotted}.")
        else:
            yield dotted, value


def _origins_of_entries(
    values: Mapping[str, Any], origins: Mapping[str, str]
) -> Iterator[tuple[str, str]]:
    """Yield the source of each key that an entry of a list sets, such as `address.0.agent`."""
    for name, entries in values.items():
        for index, entry in enumerate(entries if isinstance(entries, list) else ()):
            yield from ((key, origins[name]) for key, _ in _flatten(entry, f"{name}.{index}."))


def _hash(value: object) -> str:
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), default=str)
    return hashlib.sha256(text.encode()).hexdigest()


def _explain(invalid: ValidationError, origins: Mapping[str, str], file: Path) -> SettingsError:
    """Return the first mistake as ours, with the source of the value."""
    error, parts, meant = mistakes.first(invalid)
    key = ".".join(str(part) for part in parts)
    named = [part for part in parts if isinstance(part, str)]
    candidates = (".".join(named[:length]) for length in range(len(named), 0, -1))
    source = next((origins[name] for name in candidates if name in origins), str(file))
    if error["type"] in {"unexpected_keyword_argument", "extra_forbidden"}:
        return SettingsError(messages.KEY_UNKNOWN(source=source, key=key))
    # Nothing of [secret], and no whole table: it may contain a token that was misplaced.
    hidden = any(map(redaction.is_secret, named)) or isinstance(error["input"], dict | list)
    shown = "" if hidden else f" (got {redaction.redact(str(error['input']))[:_SHOWN]!r})"
    return SettingsError(messages.KEY_UNUSABLE(source=source, key=key, why=f"{meant}{shown}"))


def _check(spec: Spec, origins: Mapping[str, str]) -> None:
    """Refuse what is well-formed but contradicts itself."""

    def source(key: str) -> str:
        return origins.get(key, str(SPEC_FILE))

    size, peers = spec.cluster.size, spec.discovery.peers
    if spec.discovery.source is DiscoverySource.STATIC and len(peers) < size:
        file = source("discovery.source")
        raise SettingsError(messages.PEERS_TOO_FEW(source=file, count=len(peers), size=size))
    if spec.secret.source is SecretSource.INLINE and not spec.secret.token:
        raise SettingsError(messages.TOKEN_MISSING(source=source("secret.source")))
    identities = (value for one in peers for value in (one.instance_id, one.address, one.name))
    if twice := _repeated(identities):
        raise SettingsError(messages.PEERS_TWICE(source=source("discovery.peers"), values=twice))
    private = (one.private_ip for one in spec.floating_ips)
    elastic = (one.elastic_ip for one in spec.floating_ips)
    names = (one.name for one in spec.dns_names)
    if twice := _repeated(each for each in (*private, *elastic, *names) if each not in _ANY_NUMBER):
        raise SettingsError(messages.ADDRESS_TWICE(source=source("address"), addresses=twice))


def _repeated(values: Iterable[object]) -> str:
    """Return what is there more than once; host names have no capitals of their own."""
    counted = Counter(str(value).lower() for value in values)
    return ", ".join(sorted(value for value, count in counted.items() if count > 1))

"""Merges and validates the spec's sources; every error names file, key and fix.

Later sources take precedence: defaults, instance tags, user data (`/run/muster/user-data.toml`,
written by a root unit before musterd starts), `/etc/muster/muster.toml`. Daemon and root helper
both call `load`: the helper does not trust what the daemon read. On a node that has inherited the
members' tags and user data, those replace its own.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any, cast

from pydantic import ValidationError

from muster_common import paths, redaction
from muster_common.errors import NoClusterError, SettingsError
from muster_common.messages import spec as messages
from muster_common.messages import user_data as of_user_data
from muster_common.messages.message import Message, Problem, Problems
from muster_common.messages.values import (
    BOOLEAN_AS_TEXT,
    KEY_TWICE,
    NUMBER_ROUNDED,
    SPEC_OVER_LIMIT,
)
from muster_common.text import saved_text, toml_text
from muster_spec.shapes import adapter
from muster_spec.spec import agent_sets, database_options, mistakes, option_values, service_mistakes
from muster_spec.spec.digest import beyond_defaults
from muster_spec.spec.inherited import FILE_NAME, Inherited
from muster_spec.spec.mistakes import Sources
from muster_spec.spec.schema import DiscoverySource, SecretSource, Spec, Tags
from muster_spec.spec.sections.addresses import ALLOCATE, Address
from muster_spec.spec.spelling import Respelling
from muster_spec.spec.tags import table_of

USER_DATA_FILE = Path(paths.USER_DATA_FILE)
SPEC_FILE = Path(paths.SPEC_FILE)
DEFAULT_SIZE = 3

_SPEC = adapter(Spec)  # built at import: every fork of the helper needs it
_UNSHOWN = {"secret.token"}  # neither printed nor compared by value
DEFAULT = "default"  # the origin of a value that no source gives
_TAGS = "instance tags"
_ANY_NUMBER = {None, ALLOCATE}  # Elastic IP values that several addresses may share


@dataclass(frozen=True)
class Settings:
    """The effective spec, the source of each value, and the spec's fingerprints."""

    spec: Spec
    origins: dict[str, str]  # dotted key -> name of its source
    digest: str  # sha256 of the values that differ from the defaults, as written
    keys: dict[str, str]  # dotted key of those -> short hash, to name what differs between nodes
    sources: str = ""  # sha256 of the values in tags and user data, and of muster.toml's text
    written: Spec | None = None  # before it was normalized; None if that changed nothing
    misread: Problems = ()  # input in the sources that did not reach the spec as intended

    @cached_property
    def mistakes(self) -> Problems:
        """Problems of a spec that loads. Errors prevent a founding, but stop no running cluster."""
        spec = self.spec
        found = (*option_values.problems(spec), *service_mistakes.errors(spec))
        return (*self.misread, *found, *find_hidden(spec))

    def for_cluster(self, stored: int) -> "Settings":
        """Return the settings for a cluster with this set of agents; the digest stays the same."""
        if agent_sets.KEY in self.origins or self.spec.agent_set == stored:
            return self
        return self._with_agents(stored)

    def _with_agents(self, number: int) -> "Settings":
        spec = agent_sets.resolved(self.spec, self.origins.keys(), number)
        keys = {key: value for key, value in self.keys.items() if key != agent_sets.KEY}
        if fingerprint := agent_sets.fingerprint(spec):
            keys[agent_sets.KEY] = fingerprint
        return replace(self, spec=spec, keys=keys)


def load(
    tags: Tags,
    user_data: Path = USER_DATA_FILE,
    spec_file: Path = SPEC_FILE,
    inherited: Path | None = None,
) -> Settings:
    """Read, merge and validate the sources, for a new cluster; see `Settings.for_cluster`.

    Raises:
        SettingsError: a file is unreadable or not TOML, a key unknown, a value out of bounds.
        NoClusterError: no source names a cluster, or user data is still being read.
    """
    inherited, content = inherited or spec_file.with_name(FILE_NAME), _content(spec_file)
    own, misread = parse(content, spec_file), Problems()
    launch = _inherited(inherited, tags, user_data, own)
    if not launch:
        given = _content(user_data)
        launch = {
            _TAGS: table_of(tags),
            f"user data ({user_data})": _of_user_data(parse(given, user_data), spec_file),
        }
        # A muster.toml is the administrator's explicit definition of the cluster.
        kept = of_user_data.USER_DATA_KEPT.code
        misread = tuple(each for each in _noted(given) if not own or each.code == kept)
    settings, problems = _examined([*launch.items(), (str(spec_file), own)])
    if settings is None:
        if problems[0].code != messages.NO_CLUSTER_NAME.code:
            raise SettingsError(problems[0])
        raise SettingsError(misread[0]) if misread else NoClusterError(problems[0])
    sources = _hash([*launch.values(), saved_text.decode(content)])
    return replace(settings, sources=sources, misread=(*misread, *settings.misread))


def examine(tags: Tags, sources: Sources) -> tuple[Settings | None, Problems]:
    """Return the settings of a new cluster, if the spec loads, and all of its problems. Pure."""
    settings, problems = _examined([(_TAGS, table_of(tags)), *sources])
    if settings is None:
        return None, problems
    return settings, settings.mistakes


def parse(content: bytes, name: object) -> dict[str, Any]:
    """Return the tables of a TOML source. Raises SettingsError."""
    try:
        return toml_text.loads(content)
    except toml_text.TomlError as invalid:
        large = isinstance(invalid, toml_text.LimitError)
        problem = (SPEC_OVER_LIMIT if large else messages.FILE_NOT_TOML)(file=name, why=invalid)
        located = {**problem.params, "line": str(invalid.line or "")}
        raise SettingsError(replace(problem, params=located)) from None


def _examined(written: Sources) -> tuple[Settings | None, Problems]:
    """Return the settings, or else why the spec does not load."""
    values: dict[str, Any] = {"cluster": {"size": DEFAULT_SIZE}}
    origins = {"cluster.size": DEFAULT}
    respelled = [(source, Respelling(table)) for source, table in written]
    sources = [(source, each.table) for source, each in respelled]
    for source, table in sources:
        _merge(values, deepcopy(table))
        origins.update({key: source for key, _ in _flatten(table)})
    problems = [
        KEY_TWICE(source=source, key=mistakes.dotted(path))
        for source, each in respelled
        for path in each.duplicates
    ]
    cluster = values["cluster"]
    if isinstance(cluster, dict) and "name" not in cluster:
        cluster["name"] = DEFAULT  # to validate the rest; a misspelled key is the more useful error
        nameless = [messages.NO_CLUSTER_NAME(file=sources[-1][0])]
    else:
        nameless = []
    try:
        spec = _SPEC.validate_python(values)
    except ValidationError as invalid:
        problems += mistakes.explained(invalid, values, sources)
        return None, (*problems, *nameless, *_of_valid_part(invalid, values))
    if problems := [*problems, *nameless, *_inconsistencies(spec, origins)]:
        return None, (*problems, *_of_values(spec))
    said = dict(_flatten(cast("dict[str, Any]", beyond_defaults(spec))))
    keys = {key: _hash(said[key])[:12] for key in said}
    origins |= dict(_origins_of_entries(values, origins))
    misread = tuple(
        message(source=source, key=mistakes.dotted(path), written=text)
        for source, each in respelled
        for message, found in ((NUMBER_ROUNDED, each.rounded), (BOOLEAN_AS_TEXT, each.booleans))
        for path, text in found
    )
    normal = normalized(spec)
    as_written = None if normal == spec else spec
    settings = Settings(normal, origins, _hash(said), keys, written=as_written, misread=misread)
    return settings._with_agents(spec.agent_set), ()


def normalized(spec: Spec) -> Spec:
    """Return the spec with canonical options."""
    return database_options.normalized(option_values.normalized(spec))


def _of_valid_part(invalid: ValidationError, values: dict[str, Any]) -> Problems:
    """Return the problems of option values in what remains without the invalid keys."""
    for depth in (None, 1):  # first the keys alone, then the whole tables that lack them
        mistakes.remove(invalid, values, depth)
        values.setdefault("cluster", {"name": DEFAULT, "size": DEFAULT_SIZE})
        try:
            return _of_values(_SPEC.validate_python(values))
        except ValidationError as remaining:
            invalid = remaining
    return ()


def _of_values(spec: Spec) -> Problems:
    return option_values.problems(option_values.normalized(spec))


def read_inherited(path: Path) -> Inherited | None:
    """Return the members' tags and user data, if this node has them. Raises SettingsError."""
    content = _content(path, 4 * saved_text.MAX_BYTES)  # JSON escapes the TOML in it
    try:
        return Inherited.parse(content) if content else None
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
    for table in (own, parse(_content(user_data), user_data), table_of(tags)):
        cluster = Respelling(table).table.get("cluster")
        if isinstance(cluster, dict) and "name" in cluster:
            if cluster["name"] != members.cluster:
                return {}
            break
    mapping = parse(members.user_data.encode(), path)
    mapping.pop("awaited", None)
    return {
        f"the members' tags ({path})": table_of(members.tags),
        f"the members' user data ({path})": mapping,
    }


def of_tables(tables: Mapping[str, Any]) -> Spec:
    """Return the spec for tables that were exported from a running cluster.

    Raises:
        SettingsError: a value is out of the spec's bounds.
    """
    try:
        return _SPEC.validate_python(tables)
    except ValidationError as invalid:
        problems = mistakes.explained(invalid, tables, [("the running cluster", tables)])
        raise SettingsError(next(problems)) from None


def tables_of(spec: Spec) -> dict[str, Any]:
    """Return the tables of a file that produces this spec, without default values."""
    found = _SPEC.dump_python(spec, mode="json", by_alias=True, exclude_defaults=True)
    # An unnamed agent would depend on the cluster.
    found.setdefault("fencing", {})["agent"] = spec.fencing.agent
    for table, address in zip(found.get("address", ()), spec.address, strict=True):
        table |= {"agent": address.agent.value} if isinstance(address, Address) else {}
    return cast("dict[str, Any]", found)


def find_hidden(spec: Spec) -> Iterator[Problem]:
    """Yield an error for each value that was copied from redacted output."""
    return (messages.VALUE_HIDDEN(key=key) for key in redaction.hidden_keys(tables_of(spec)))


def public(spec: Spec) -> dict[str, Any]:
    """Return the spec as nested plain values with secrets redacted."""
    table = cast("dict[str, Any]", _SPEC.dump_python(spec, mode="json", by_alias=True))
    table["secret"].pop("token")
    for entry, resource in zip(table["resource"], spec.resource, strict=True):
        if resource.health is not None and resource.health_check is None:
            entry["health"] = False
    return cast("dict[str, Any]", redaction.tree(table))


def _content(path: Path, limit: int = saved_text.MAX_BYTES) -> bytes:
    """Return a file, b"" if there is none; of a large one only enough to refuse it."""
    try:
        with path.open("rb") as file:
            return file.read(limit + 1)
    except FileNotFoundError:
        return b""
    except OSError as unreadable:
        why = unreadable.strerror or unreadable
        raise SettingsError(messages.FILE_UNREADABLE(file=path, why=why)) from None


def _noted(user_data: bytes) -> Iterator[Problem]:
    """Yield the mistakes that muster-user-data noted in comments above the mapping."""
    for line in saved_text.decode(user_data).split("\n"):
        if not line.startswith(toml_text.NOTE):
            return
        code, _, where = line.removeprefix(toml_text.NOTE).partition(";")
        with suppress(KeyError):  # written by a later release
            yield Message.catalogue[code](where=where)


def _of_user_data(table: dict[str, Any], spec_file: Path) -> dict[str, Any]:
    """Return the table, unless user data could not be read, or its spec file is not there yet."""
    awaited = table.pop("awaited", None)
    if awaited is not None and not spec_file.exists():
        raise NoClusterError(of_user_data.USER_DATA_AWAITED())
    match table.get("unreadable"):
        case {"code": str(code), **params} if code in Message.catalogue:
            problem = Message.catalogue[code](**cast(dict[str, str], params))
            passing = code in of_user_data.USER_DATA_PASSING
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


def _inconsistencies(spec: Spec, origins: Mapping[str, str]) -> Iterator[Problem]:
    """Yield the contradictions between keys that are each valid."""

    def source(key: str) -> str:
        return origins.get(key, str(SPEC_FILE))

    size, peers = spec.cluster.size, spec.discovery.peers
    if spec.discovery.source is DiscoverySource.STATIC and len(peers) < size:
        file = source("discovery.source")
        few = messages.PEERS_TOO_FEW(source=file, count=len(peers), size=size)
        yield _at("discovery.peers", few)
    if spec.secret.source is SecretSource.INLINE and not spec.secret.token:
        yield _at("secret.source", messages.TOKEN_MISSING(source=source("secret.source")))
    identities = (value for one in peers for value in (one.instance_id, one.address, one.name))
    if twice := _repeated(identities):
        file = source("discovery.peers")
        yield _at("discovery.peers", messages.PEERS_TWICE(source=file, values=twice))
    private = (one.private_ip for one in spec.floating_ips)
    elastic = (one.elastic_ip for one in spec.floating_ips)
    names = (*(one.name for one in spec.dns_names), *(one.label for one in spec.balancers))
    if twice := _repeated(each for each in (*private, *elastic, *names) if each not in _ANY_NUMBER):
        yield _at("address", messages.ADDRESS_TWICE(source=source("address"), addresses=twice))


def _at(key: str, problem: Problem) -> Problem:
    return replace(problem, params={**problem.params, "key": key})


def _repeated(values: Iterable[object]) -> str:
    """Return the duplicates; host names ignore letter case."""
    counted = Counter(str(value).lower() for value in values)
    return ", ".join(sorted(value for value, count in counted.items() if count > 1))

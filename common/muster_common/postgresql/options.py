"""The options of ocf:muster:postgresql. The agent and the validation of the spec share this."""

import re
import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from ipaddress import ip_network

from muster_common.aws import s3_locations
from muster_common.pacemaker.values import is_false, is_true
from muster_common.postgresql import settings as postgresql_settings

AGENT = "ocf:muster:postgresql"
DATA_ROOT = "/var/lib/muster-data"
RUN_ROOT = "/run/muster-postgresql"  # has a folder for each resource, with files such as these
PROMOTED, ELECTED, STARTED = "promoted", "elected", "started.json"
ROLE, SOCKETS = "muster_replication", "/var/run/postgresql"
NO_SECRET = "none"  # noqa: S105 - turns the secret off
NO_ARCHIVE = "none"  # declines an archive
COPIES_TOPIC = "copies"  # of the report on a node's restored copies
DAMAGE_TOPIC = "backup-damage"
# Of the report with the newest backup's time and name, or only the time since which one is awaited.
BACKUP_TOPIC = BACKUP_CODE = "backup"
PORT, MIN_COPIES, RETENTION = 5432, 2, 4
_FOLDER = re.compile(r"(?!\.+$)[A-Za-z0-9_.+=@-]+")
_PATH = r"(?:/[A-Za-z0-9_][A-Za-z0-9_.+-]*)+/?"


class OptionError(ValueError):
    """An option is invalid."""

    def __init__(self, option: str, why: str) -> None:
        super().__init__(why)
        self.option, self.why = option, why


@dataclass(frozen=True)
class Options:
    """The resource's options; docs/reference/postgresql.md explains them. "" means the default."""

    directory: str
    port: int = PORT
    clients: tuple[str, ...] = ()
    settings: tuple[tuple[str, str], ...] = ()
    min_copies: int = MIN_COPIES
    secret_id: str = ""
    archive: str = ""
    archive_retention: int = RETENTION
    extensions: tuple[str, ...] = ()
    create_roles: bool | None = None  # None: only an owner that the agent creates gets the right
    require_tls: bool | None = None  # None: only if the database was created with that rule


NAMES = tuple(Options.__dataclass_fields__)


def digest(given: Mapping[str, str]) -> str:
    """Return a short name for the options as text. Every monitor would pay for hashlib's import."""
    values = [given.get(name, "").strip() for name in NAMES]  # as the agent reads them
    values = values if values[-1] else values[:-1]  # as members without `require_tls` compute it
    return f"{zlib.crc32(ascii(values).encode()):08x}"


def default_directory(resource: str) -> str:
    """Return the directory of a resource that names none."""
    return f"{DATA_ROOT}/{resource}"


def has_archive(given: Mapping[str, object]) -> bool:
    """Return True if a resource's options, in the spec or the CIB, name an archive."""
    return (given.get("archive") or NO_ARCHIVE) != NO_ARCHIVE


def secret_name(option: str, cluster: str, resource: str) -> str:
    """Return the name of the resource's secret, "" if it has none."""
    return "" if option == NO_SECRET else option or f"muster/{cluster}/{resource}"


def parse(option: Callable[[str], str], resource: str) -> Options:
    """Return the options; `option` gives a value by name, or "". Raises OptionError."""

    def number(name: str, default: int, most: int) -> int:
        text = option(name) or str(default)
        if not re.fullmatch("[0-9]{1,5}", text) or not 1 <= int(text) <= most:
            raise OptionError(name, f"it should be a number from 1 to {most}")
        return int(text)

    def matching(name: str, pattern: str, form: str) -> str:
        if option(name) and not re.fullmatch(pattern, option(name)):
            raise OptionError(name, f"it should be {form}")
        return option(name)

    directory = matching("directory", _PATH, "an absolute path without spaces").rstrip("/")
    return Options(
        directory or default_directory(resource),
        number("port", PORT, 65_535),
        _networks(option("clients")),
        tuple(_settings(option("settings")).items()),
        number("min_copies", MIN_COPIES, 2),
        matching(
            "secret_id", r"[A-Za-z0-9/_+=.@:-]{1,2048}", f"the name of a secret, or {NO_SECRET}"
        ),
        _archive(option("archive")),
        number("archive_retention", RETENTION, 9_999),
        _extensions(option("extensions")),
        _switch("create_roles", option("create_roles")),
        _switch("require_tls", option("require_tls")),
    )


def parse_archive(url: str) -> tuple[str, str]:
    """Return the bucket and the prefix, without outer slashes. Raises ValueError."""
    if not url.startswith(s3_locations.SCHEME):
        raise ValueError("it is not of the form s3://BUCKET/PREFIX")
    bucket, _, prefix = url.removeprefix(s3_locations.SCHEME).removesuffix("/").partition("/")
    if not re.fullmatch(s3_locations.BUCKET, bucket):
        raise ValueError(f"{bucket!r} is not a valid bucket name")
    if "." in bucket:
        raise ValueError("pgBackRest does not support a bucket name with dots")
    if prefix and not all(_FOLDER.fullmatch(each) for each in prefix.split("/")):
        raise ValueError("its prefix must be names of letters, digits and _.+=@- between slashes")
    return bucket, prefix


def _archive(url: str) -> str:
    if url in {"", NO_ARCHIVE}:
        return ""
    try:
        parse_archive(url)
    except ValueError as invalid:
        raise OptionError("archive", str(invalid)) from None
    return url


def _networks(text: str) -> tuple[str, ...]:
    try:
        return tuple(str(ip_network(each)) for each in text.replace(",", " ").split())
    except ValueError as invalid:
        raise OptionError("clients", f"{invalid}; write networks such as 10.0.0.0/16") from None


def _settings(text: str) -> Mapping[str, str]:
    try:
        return postgresql_settings.parse(text)
    except ValueError as invalid:
        raise OptionError("settings", str(invalid)) from None


def _extensions(text: str) -> tuple[str, ...]:
    names = tuple(dict.fromkeys(text.replace(",", " ").split()))
    for name in names:
        if not re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_-]{0,62}", name):
            raise OptionError("extensions", f"{name!r} is not the name of an extension")
    return names


def _switch(name: str, text: str) -> bool | None:
    if text and not (is_true(text) or is_false(text)):
        raise OptionError(name, "it should be true or false")
    return is_true(text) if text else None

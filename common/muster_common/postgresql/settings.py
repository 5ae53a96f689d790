"""Reads PostgreSQL's settings as people write them, and writes them as the agent's option.

The option's stored form is NAME=VALUE words with the shell's quoting. The spec's loader rewrites
every other form to it.
"""

import re
import shlex
from collections.abc import Iterator, Mapping
from contextlib import suppress

Settings = dict[str, str]

# Settings on which replication and the election depend.
RESERVED = frozenset(
    {
        *("archive_command", "archive_library", "archive_mode", "config_file", "data_directory"),
        *("fsync", "hba_file", "hot_standby", "include", "include_dir", "include_if_exists"),
        *("port", "primary_conninfo", "primary_slot_name", "restore_command", "ssl"),
        *("ssl_ca_file", "ssl_cert_file", "ssl_key_file", "synchronous_standby_names"),
        *("unix_socket_directories", "wal_log_hints"),
    }
)
_ALLOWED = {"synchronous_commit": ("on", "remote_apply"), "wal_level": ("replica", "logical")}
# Settings that can lose or corrupt data -> the safe value. A running cluster may have another.
SAFE = {
    "data_sync_retry": "off",
    "full_page_writes": "on",
    "ignore_checksum_failure": "off",
    "ignore_invalid_pages": "off",
    "zero_damaged_pages": "off",
}
# PostgreSQL takes any unambiguous beginning of these words.
_SPELLINGS = {"on": "on|1|t|tr|tru|true|y|ye|yes", "off": "off?|0|f|fa|fal|fals|false|no?"}
_HIDES_DAMAGE = "damaged data would be served, copied and archived"
# Name -> the values that are safe, and the risk of any other.
_RISKS = {
    "allow_alter_system": (_SPELLINGS["off"], "ALTER SYSTEM could turn off any guarantee"),
    "archive_cleanup_command": ("", "it could delete WAL that a restore needs"),
    "archive_timeout": (r".*[1-9].*", "commits could stay outside the archive for any time"),
    "data_sync_retry": (_SPELLINGS["off"], "Linux may drop the data after a failed write"),
    "full_page_writes": (_SPELLINGS["on"], "a power cut could corrupt pages, and pg_rewind fails"),
    "ignore_checksum_failure": (_SPELLINGS["off"], _HIDES_DAMAGE),
    "ignore_invalid_pages": (_SPELLINGS["off"], _HIDES_DAMAGE),
    "promote_trigger_file": ("", "a standby could become a second primary"),
    "zero_damaged_pages": (_SPELLINGS["off"], "the rows of a damaged page would be erased"),
}
_SYNONYMS = {
    **dict.fromkeys(("true", "yes", "1"), "on"),
    **dict.fromkeys(("hot_standby", "archive"), "replica"),
}
# Gone before PostgreSQL 13, the oldest that the agent runs -> what has replaced it.
_REMOVED = {
    "checkpoint_segments": "max_wal_size",
    "min_parallel_relation_size": "min_parallel_table_scan_size",
    "wal_keep_segments": "wal_keep_size",
}
_NAME = r"[A-Za-z_][A-Za-z0-9_.]*"
_QUOTED = r"'(?:[^'\\]|\\.|'')*'"
_NEXT = rf"(?:\s*[,;]\s*|\s+)(?={_NAME}\s*=)"
# One setting of a line. An unquoted value ends before the next setting or a comment.
_SETTING = re.compile(
    rf"""\s*(?P<name>{_NAME})(?:\s*=\s*|\s+)"""
    rf"""(?P<value>{_QUOTED}|(?:"[^"]*"|[^'"#=\s])(?:"[^"]*"|[^'"#])*?)"""
    rf"""(?:{_NEXT}|\s*[,;]?\s*(?:#.*)?$)"""
)
_WORD = re.compile(r"""(?:'[^']*'|"(?:[^"\\]|\\.)*"|\\.|[^\s'"\\])+""")
_IDENTIFIERS = r"""(?:"[^"]*"|[\w$]+)(?:,(?:"[^"]*"|[\w$]+))*"""
_LISTS_OF_IDENTIFIERS = ("search_path", "temp_tablespaces")
_QUANTITY = re.compile(r"[a-z_]+_(?:buffers|mem|size|timeout|delay|naptime|interval|after)")
_UNITS = ("B", "kB", "MB", "GB", "TB", "us", "ms", "s", "min", "h", "d")
_ESCAPES = {"b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t"}


def parse(text: str) -> Settings:
    """Return the settings of the option, in the stored form or as in postgresql.conf.

    Raises:
        ValueError: with the setting that is malformed, or that the agent does not allow.
    """
    return _allowed(_words(text) if is_stored(text) else _meant(text))


def is_stored(text: str) -> bool:
    """Return True if the text has the stored form, and only settings that are allowed."""
    with suppress(ValueError):
        _allowed(_words(text))
        return True
    return False


def rewritten(text: str) -> str:
    """Return the option in its stored form; the text itself if it has that form, or is invalid."""
    try:
        meant = _meant(text)
    except ValueError:
        return text
    return text if is_stored(text) and meant == _words(text) else dumps(meant)


def dumps(settings: Mapping[str, str]) -> str:
    """Return the stored form."""
    return " ".join(f"{name}={_quoted(value)}" for name, value in settings.items())


def changed(old: Mapping[str, str], new: Mapping[str, str]) -> list[str]:
    """Return the names whose text differs, sorted."""
    return sorted(name for name in {*old, *new} if old.get(name) != new.get(name))


def mistakes(settings: Mapping[str, str]) -> Iterator[str]:
    """Yield why no server would accept a setting, or no standby could work with it."""
    for name, value in settings.items():
        quantity = re.fullmatch(r"([0-9.]+) *([A-Za-z]+)", value)
        if name in _REMOVED:
            yield f"{name} no longer exists; use {_REMOVED[name]}"
        elif quantity and quantity[2] not in _UNITS and _QUANTITY.fullmatch(name):
            yield f"{name} has the unit {quantity[2]}; PostgreSQL knows only {', '.join(_UNITS)}"
        elif name == "listen_addresses" and not re.search(r"(^|,) *(\*|0\.0\.0\.0) *(,|$)", value):
            yield f"{name} must be *, or no standby can connect; the option clients limits logins"


def find_risk(name: str, value: str) -> str:
    """Return how a setting that the option can hold endangers the data; "" if it does not."""
    safe, risk = _RISKS.get(name, (".*", ""))
    return "" if re.fullmatch(safe, value.lower()) else risk


def defeats_guarantee(name: str, value: str) -> bool:
    """Return True for a setting that the agent owns, or that endangers the data."""
    is_allowed = name not in _ALLOWED or _canonical(name, value) in _ALLOWED[name]
    return _is_reserved(name) or not is_allowed or bool(find_risk(name, value))


def _is_reserved(name: str) -> bool:
    return name in RESERVED or name.startswith("recovery_target")


def _canonical(name: str, value: str) -> str:
    return _SYNONYMS.get(value.lower(), value.lower()) if name in _ALLOWED else value


def _meant(text: str) -> Settings:
    try:
        _words(text)
        settings = _words(" ".join(_mended(text)))
    except ValueError:
        settings = of_file(text)
    return {name: _canonical(name, value) for name, value in settings.items()}


def _words(text: str) -> Settings:
    if not text.isprintable():
        raise ValueError("it has several lines")
    found = {}
    for word in shlex.split(text):
        name, equals, value = word.partition("=")
        if not (equals and re.fullmatch(_NAME, name)):
            raise ValueError(f"{word!r} is not NAME=VALUE")
        found[name.lower()] = value
    return found


def _mended(text: str) -> Iterator[str]:
    """Yield the words of a stored form, each as it would be read in postgresql.conf."""
    for word in _WORD.findall(text):
        name, _, value = word.partition("=")
        bare = value.rstrip(",;")
        if re.fullmatch(r"'(?:[^']|'')*'", bare):
            yield dumps({name: bare[1:-1].replace("''", "'")})
        elif re.fullmatch(r'"[^"]*"', bare) or re.fullmatch(_IDENTIFIERS, bare):
            yield dumps({name: _without_double_quotes(name.lower(), bare)})
        elif re.search(r"""['"\\]""", word):
            yield word
        else:
            yield from re.split(rf"[,;](?={_NAME}=)", word.rstrip(",;"))


def of_file(text: str) -> Settings:
    """Return the settings in the lines of a postgresql.conf. Raises ValueError."""
    found = {}
    for line in text.replace("\N{NO-BREAK SPACE}", " ").splitlines():
        rest = line.strip()
        while rest and not rest.startswith("#"):
            setting = _SETTING.match(rest)
            if setting is None:
                raise ValueError(f"{rest[:80]!r} is not NAME = VALUE")
            name = setting["name"].lower()
            found[name], rest = _value(name, setting["value"]), rest[setting.end() :]
    return found


def _value(name: str, written: str) -> str:
    if not written.startswith("'"):
        return _without_double_quotes(name, written)

    def character(escape: re.Match[str]) -> str:
        if escape["octal"]:
            return chr(int(escape["octal"], 8))
        return _ESCAPES.get(escape[0][1], escape[0][1])

    return re.sub(r"''|\\(?P<octal>[0-7]{1,3})|\\.", character, written[1:-1])


def _without_double_quotes(name: str, value: str) -> str:
    """Remove double quotes around a whole value, unless they are those of an identifier."""
    is_identifier = name in _LISTS_OF_IDENTIFIERS and "," not in value and value != '""'
    return value[1:-1] if re.fullmatch(r'"[^"]*"', value) and not is_identifier else value


def _allowed(settings: Settings) -> Settings:
    if own := [*filter(_is_reserved, settings)]:
        raise ValueError(f"the agent sets {', '.join(own)} itself")
    for name, value in settings.items():
        if value not in _ALLOWED.get(name, (value,)):
            raise ValueError(f"{name} must be {' or '.join(_ALLOWED[name])}")
        if not value.isprintable():
            raise ValueError(f"{name} has a control character")
    return settings


def _quoted(value: str) -> str:
    if re.fullmatch(r"[\w@%+:./-]+", value, re.ASCII):
        return value
    return "'{}'".format(value.replace("'", "'\"'\"'"))

"""Keeps passwords from the server, which gets only verifiers, and finds those that it has kept."""

import base64
import hashlib
import hmac
import re
import secrets
import stringprep
import unicodedata

from muster_agent.postgresql.pacemaker import report
from muster_agent.postgresql.programs import as_postgres
from muster_agent.postgresql.server import Server
from muster_common.messages.stores import postgresql_settings as messages

TOPIC = "passwords"
_ITERATIONS, _SALT_BYTES = 4096, 16  # PostgreSQL's own
_VERIFIER = re.compile(r"SCRAM-SHA-256\$\d+:[\w+/=]+\$[\w+/]{43}=:[\w+/]{43}=", re.ASCII)
_PROHIBITED = (  # RFC 4013, 2.3 and 2.5
    *(stringprep.in_table_a1, stringprep.in_table_c12, stringprep.in_table_c21_c22),
    *(stringprep.in_table_c3, stringprep.in_table_c4, stringprep.in_table_c5),
    *(stringprep.in_table_c6, stringprep.in_table_c7, stringprep.in_table_c8),
    stringprep.in_table_c9,
)
_STATEMENTS = "pg_stat_tmp/pgss_query_texts.stat"  # of pg_stat_statements, separated by NUL
_IN_CLEAR_TEXT = re.compile(
    r"""(?i)\b(?:CREATE|ALTER)\s+(?:ROLE|USER)\s+(?!MAPPING\b)("[^"\0]+"|\w+)[^'\0]*?"""
    r"\bPASSWORD\s+E?'(?!SCRAM-SHA-256\$|')"
)


def to_verifier(password: str) -> str:
    """Return what PostgreSQL would store for a password (RFC 5802). A verifier stays as it is."""
    if _VERIFIER.fullmatch(password):
        return password
    salt = secrets.token_bytes(_SALT_BYTES)
    salted = hashlib.pbkdf2_hmac("sha256", _prepare(password).encode(), salt, _ITERATIONS)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = (salt, stored_key, hmac.digest(salted, b"Server Key", "sha256"))
    return "SCRAM-SHA-256${}:{}${}:{}".format(
        _ITERATIONS, *(base64.b64encode(each).decode() for each in parts)
    )


def _prepare(password: str) -> str:
    """Apply SASLprep as libpq does: it checks before it normalizes, and keeps what it rejects."""
    spaced = (" " if stringprep.in_table_c12(each) else each for each in password)
    mapped = "".join(each for each in spaced if not stringprep.in_table_b1(each))
    if not mapped or any(is_in(each) for each in mapped for is_in in _PROHIBITED):
        return password
    if any(map(stringprep.in_table_d1, mapped)):  # right-to-left text must be nothing else
        is_enclosed = stringprep.in_table_d1(mapped[0]) and stringprep.in_table_d1(mapped[-1])
        if not is_enclosed or any(map(stringprep.in_table_d2, mapped)):
            return password
    return unicodedata.normalize("NFKC", mapped)


def describe_exposed(server: Server) -> str | None:
    """Return the report on the roles whose passwords pg_stat_statements has recorded."""
    if not (path := server.data / _STATEMENTS).exists():
        return None
    found = as_postgres(["grep", "--text", "--null-data", "--ignore-case", "password", path], 30)
    roles = ", ".join(sorted({*_IN_CLEAR_TEXT.findall(found.stdout)}))
    return report("current", messages.PASSWORDS_EXPOSED, roles) if roles else None

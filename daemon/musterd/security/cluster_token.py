"""The cluster token: its text forms, and the keys and identities derived from it.

Every node derives the same certificate authority from the 256-bit token and issues itself a leaf
with its instance id. So it can prove its membership, and no certificate is ever handed out. The
token is random, never a pass-phrase: a TLS server shows its certificate before it knows the client,
so anybody who reaches the port could test guesses offline.

Pure: time, keys and randomness come in as arguments.
"""

import hmac
import json
import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterable
from dataclasses import dataclass, field
from hashlib import sha256

from muster_common.errors import PeerError, SecretError
from muster_common.messages.cloud.aws import TOKEN_MALFORMED, TOKENS_MALFORMED
from muster_common.messages.peers import CALLER_CERTIFICATE_WRONG
from muster_common.text import saved_text
from muster_spec.spec.schema import INSTANCE_ID

TOKEN_BYTES = 32
# OpenSSL's verify codes when no trusted authority signed a certificate: another token's, or
# another cluster's (x509_vfy.h: X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT and the three after it).
UNKNOWN_AUTHORITY = frozenset({18, 19, 20, 21})
# And when a certificate is not valid yet, or not any more (X509_V_ERR_CERT_NOT_YET_VALID and the
# one after it).
OUT_OF_DATE = frozenset({9, 10})
_TOKEN = re.compile(r"mst1_([A-Za-z0-9_-]{43})_([A-Za-z0-9_-]{6})", re.ASCII)
_SALT = b"musterd/v1"


@dataclass(frozen=True)
class Token:
    """The cluster's root secret: 32 random bytes. Its repr hides them."""

    value: bytes = field(repr=False)

    def text(self) -> str:
        """Return the one text form: `mst1_<base64url>_<check>`."""
        return f"mst1_{_base64url(self.value)}_{_check(self.value)}"


@dataclass(frozen=True)
class Tokens:
    """The source's tokens: the one that issues leaves, and all whose leaves are accepted.

    Two are trusted only during a rotation. `trust` always contains `issue`.
    """

    issue: Token
    trust: tuple[Token, ...]


def make_token(random: bytes) -> Token:
    """Create a token from `random`: 32 bytes from the system's secure random generator."""
    if len(random) != TOKEN_BYTES:
        raise ValueError(f"a token is made of {TOKEN_BYTES} bytes, not {len(random)}")
    return Token(random)


def parse_token(text: str) -> Token:
    """Parse a token's text form strictly, with no surrounding text.

    Raises:
        SecretError: it is anything else. The error never repeats the text.
    """
    match = _TOKEN.fullmatch(text)
    if match is None:
        why = f"{len(text)} characters that are not mst1_<43 characters>_<6 characters>"
        raise SecretError(TOKEN_MALFORMED(why=why))
    value = urlsafe_b64decode(match[1] + "=")
    if _base64url(value) != match[1] or _check(value) != match[2]:
        why = "its check characters do not fit: it was cut or mistyped"
        raise SecretError(TOKEN_MALFORMED(why=why))
    return Token(value)


def parse_secret(text: str) -> Tokens:
    """Read a secret's value: a bare token, or `{"v": 1, "issue": TOKEN, "trust": [TOKEN, ...]}`.

    Raises:
        SecretError: it is neither. The error never repeats the text.
    """
    text = saved_text.unwrapped(text)
    if not text.startswith("{"):
        token = parse_token(text)
        return Tokens(token, (token,))
    malformed = SecretError(TOKENS_MALFORMED())
    try:
        value = json.loads(text)
    except (ValueError, RecursionError):
        # Without the cause: json's error carries the whole document.
        raise malformed from None
    if set(value) != {"v", "issue", "trust"} or value["v"] != 1:
        raise malformed
    issue, trust = value["issue"], value["trust"]
    if not isinstance(issue, str) or not isinstance(trust, list):
        raise malformed
    if not 1 <= len(trust) <= 2 or not all(isinstance(entry, str) for entry in trust):
        raise malformed
    if issue not in trust:
        raise malformed
    return Tokens(parse_token(issue), tuple(parse_token(entry) for entry in trust))


def secret_text(token: Token) -> str:
    """Return the value under which a first node stores a new token."""
    return json.dumps({"v": 1, "issue": token.text(), "trust": [token.text()]})


def peer_id(alternative_names: Iterable[tuple[str, str]], cluster: str) -> str:
    """Return the instance id that a verified peer certificate names.

    Args:
        alternative_names: `subjectAltName` of `ssl.SSLSocket.getpeercert()`, (kind, name) pairs.
        cluster: the name of our cluster.

    Raises:
        PeerError: it does not name exactly one node of our cluster.
    """
    names = sorted(alternative_names)
    pattern = rf"musterd://{re.escape(cluster)}/({INSTANCE_ID.strip('^$')})"
    for kind, name in names:
        match = re.fullmatch(pattern, name, re.ASCII) if kind == "URI" else None
        if match is not None and names == [("DNS", match[1]), ("URI", name)]:
            return match[1]
    raise PeerError(CALLER_CERTIFICATE_WRONG(count=len(names)), rejected=True)


def derive(token: Token, info: bytes, length: int) -> bytes:
    """Derive `length` bytes for the purpose `info`: HKDF with SHA-256 (RFC 5869).

    Implemented here because all of `cryptography` would stay loaded for these few lines; tests
    compare it with that library's.
    """
    secret = hmac.digest(_SALT, token.value, "sha256")
    block = made = b""
    for count in range(1, -(-length // sha256().digest_size) + 1):
        block = hmac.digest(secret, block + info + bytes([count]), "sha256")
        made += block
    return made[:length]


def token_name(token: Token) -> str:
    """Return a token's public name, which is derived from it but reveals nothing about it."""
    return derive(token, b"name", 6).hex()


def _base64url(value: bytes) -> str:
    return urlsafe_b64encode(value).rstrip(b"=").decode("ascii")


def _check(value: bytes) -> str:
    return _base64url(sha256(value).digest())[:6]

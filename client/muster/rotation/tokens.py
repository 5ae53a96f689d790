"""The value of the secret: which token is in use, and which ones are accepted.

This duplicates `musterd.security.cluster_token`, which explains the design; this package imports no
module of the daemon.
"""

import hmac
import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from dataclasses import dataclass, field
from hashlib import sha256

from muster.errors import ClientError
from muster_api.json_fields import decode
from muster_common.text import saved_text


@dataclass(frozen=True)
class Tokens:
    """The content of the secret; each token in its text form."""

    issue: str = field(repr=False)
    trust: tuple[str, ...] = field(repr=False)

    @property
    def text(self) -> str:
        """The value of the secret."""
        return json.dumps({"v": 1, "issue": self.issue, "trust": list(self.trust)})


def written(value: bytes) -> str:
    """Return the text form of a token: `mst1_<value>_<check>`, both base64url.

    The check (the first 6 characters of the value's SHA-256) detects a truncated or mistyped token.
    """
    return f"mst1_{_base64url(value)}_{_base64url(sha256(value).digest())[:6]}"


def parse(text: str) -> Tokens:
    """Read a secret's value: a token alone, or the JSON with one or two.

    Raises:
        ClientError: it is neither. The error never repeats the text.
    """
    text = saved_text.unwrapped(text)
    document = decode(text) if text.startswith("{") else {"issue": text, "trust": [text]}
    issue, trust = (document or {}).get("issue"), (document or {}).get("trust")
    if isinstance(issue, str) and isinstance(trust, list) and issue in trust:
        found = Tokens(issue, tuple(dict.fromkeys(map(str, trust))))
        if all(written(_value(token)) == token for token in found.trust):
            return found
    raise ClientError(
        "the secret has no cluster token",
        why="it is neither a token nor the JSON that muster writes",
        fix="sudo muster doctor",
    )


def successor(token: str, key: bytes) -> str:
    """Return the successor of a token that is stored in files.

    Every member derives the same token without communication, from the Corosync key. Root has that
    key on each member, and it cannot be guessed from the old token.
    """
    return written(hmac.digest(key, b"muster token after " + _value(token), "sha256"))


def _value(token: str) -> bytes:
    try:
        return urlsafe_b64decode(token.removeprefix("mst1_")[:43] + "=")
    except ValueError:
        return b""


def _base64url(value: bytes) -> str:
    return urlsafe_b64encode(value).rstrip(b"=").decode("ascii")

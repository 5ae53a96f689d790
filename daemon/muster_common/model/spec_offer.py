"""One spec for every member: root offers its file in Pacemaker's configuration.

The offer is a lasting attribute of the node where `muster spec push` was typed. Only root can write
it. Its value has three words: the digest that every member's file must have, the new file's digest,
and the new file, packed. Beside it each node's root says which file that node has. So a node takes
the new one only when it knows that all others can.
"""

import hashlib
import zlib
from base64 import b64decode, b64encode
from binascii import Error
from dataclasses import dataclass

OFFER = "muster-spec"
"""The node attribute with the offer; `muster.spec.spread` writes it."""
HELD = "muster-spec-held"
"""The attribute of each node that has its own file's digest; it ends when the node stops."""
MISSED = "muster-spec-missed"
"""The lasting attribute of a node that was away: the offer, until that node has taken it."""

ABSENT = "-"  # the digest of a file that does not exist
ANY = "?"  # in the place of a digest: the members only say which file they have
_WORDS = 3


def digest(content: bytes | None) -> str:
    """Return what names a file's content."""
    return ABSENT if content is None else hashlib.sha256(content).hexdigest()


def challenge(boot_id: str) -> str:
    """Return what names one boot of a newcomer in the spec that is signed for it."""
    return digest(boot_id.encode())


@dataclass(frozen=True)
class SpecOffer:
    """One offer.

    Attributes:
        seen: digest of the file that is to be replaced, or `ANY`.
        new: digest of the new one.
        content: the new file.
    """

    seen: str
    new: str
    content: bytes

    @classmethod
    def parse(cls, value: str) -> "SpecOffer | None":
        """Return the offer that an attribute's value stands for, None if it is none or torn."""
        words = value.split(" ")
        if len(words) != _WORDS:
            return None
        try:
            content = zlib.decompress(b64decode(words[2], validate=True))
        except (Error, zlib.error):
            return None
        return cls(words[0], words[1], content) if digest(content) == words[1] else None

    @property
    def value(self) -> str:
        """Return the attribute's value."""
        return f"{self.seen} {self.new} {b64encode(zlib.compress(self.content)).decode()}"

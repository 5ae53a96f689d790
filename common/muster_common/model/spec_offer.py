"""Distributes one spec to all members: root offers its file through the CIB.

The offer is a permanent attribute of the node where `muster spec push` was run. Only root can write
it. Its value has three words: the digest that every member's file must have, the new file's digest,
and the packed new file. Root on each node also publishes the digest of its own file, so a node
installs the new one only when it knows that all others can.
"""

import hashlib
import zlib
from base64 import b64decode, b64encode
from binascii import Error
from dataclasses import dataclass

ABSENT = "-"  # the digest of a file that does not exist
ANY = "?"  # instead of a digest: members only report which file they have
_WORDS = 3


def digest(content: bytes | None) -> str:
    """Return the digest of a file's content."""
    return ABSENT if content is None else hashlib.sha256(content).hexdigest()


def challenge(boot_id: str) -> str:
    """Return the value that binds a signed spec to one boot of a newcomer."""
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
        """Parse an attribute's value; return None if it is not an offer or is incomplete."""
        words = value.split(" ")
        if len(words) != _WORDS:
            return None
        try:
            content = zlib.decompress(b64decode(words[2], validate=True))
        except (Error, zlib.error):
            return None
        return cls(words[0], words[1], content) if digest(content) == words[1] else None

    @property
    def packed(self) -> str:
        """Return the new file, compressed and encoded as one word."""
        return b64encode(zlib.compress(self.content)).decode()

    @property
    def value(self) -> str:
        """Return the attribute's value."""
        return f"{self.seen} {self.new} {self.packed}"

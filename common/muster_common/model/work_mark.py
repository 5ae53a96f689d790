"""The mark of a drill, an apply, a restore or a roll: a transient attribute of its node."""

from dataclasses import dataclass

WORKS = ("apply", "drill", "restore", "roll")
LIFETIME = 90.0  # seconds for which a mark outlives a program that was killed


@dataclass(frozen=True)
class WorkMark:
    """One mark; `work` is one of `WORKS`, and `expires` is in seconds since 1970."""

    work: str
    node: str
    expires: float

    @classmethod
    def parse(cls, work: str, node: str, text: str) -> "WorkMark | None":
        """Parse an attribute's value; return None if it is not a mark."""
        expires = text.partition(" ")[0]  # a later release may add words
        is_valid = expires.isascii() and expires.isdecimal()
        return cls(work, node, float(expires)) if is_valid else None

    def is_valid(self, now: float) -> bool:
        """Return False once it has expired, or if a wrong clock has dated it far ahead."""
        return 0 < self.expires - now <= 2 * LIFETIME

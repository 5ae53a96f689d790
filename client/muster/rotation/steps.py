"""The three steps of a rotation, and when every member has followed one. Pure."""

from collections.abc import Callable, Sequence

from muster.rotation.tokens import Tokens, name
from muster_api.json_fields import Document, flag, rows, text

TRUST = "every member accepts both the new token and the old one"
ISSUE = "every member uses the new token"
DROP = "the old token is no longer accepted"


def following(tokens: Tokens, make: Callable[[str], str]) -> tuple[Tokens, str]:
    """Return the next value of the secret, and what holds once every member has read it.

    The value itself says how far a rotation is, so one that was cut off goes on.

    Args:
        tokens: the present value.
        make: makes the new token, given the old one.
    """
    new = tokens.trust[-1]
    if len(tokens.trust) == 1:
        return Tokens(tokens.issue, (tokens.issue, make(tokens.issue))), TRUST
    if tokens.issue != new:
        return Tokens(new, tokens.trust), ISSUE
    return Tokens(new, (new,)), DROP


def awaited(status: Document, tokens: Tokens) -> list[str]:
    """Return the members that have not come as far as this value yet, by name.

    Some may be further: with files, each member takes the steps by itself.
    """
    new = name(tokens.trust[-1])

    def there(names: tuple[str, ...]) -> bool:
        if len(tokens.trust) == 1:
            return names == (new,)
        return new in (names[:1] if tokens.issue == tokens.trust[-1] else names)

    return [text(one, "name") for one in _members(status) if not there(_names(one))]


def away(status: Document) -> list[str]:
    """Return the members that cannot follow now: offline, silent, or of an older version."""
    return [
        text(one, "name") or text(one, "instance_id")
        for one in _members(status)
        if not (flag(one, "online") and text(one, "phase") == "formed" and _names(one))
    ]


def _members(status: Document) -> Sequence[Document]:
    """Return the nodes that Pacemaker knows; others with the tag read the secret when they join."""
    return [one for one in rows(status, "nodes") if text(one, "state")]


def _names(node: Document) -> tuple[str, ...]:
    found = node.get("tokens")
    return tuple(map(str, found)) if isinstance(found, list | tuple) else ()

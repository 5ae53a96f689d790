"""The three steps of a rotation, and the conditions for completing each on all members. Pure."""

from collections.abc import Callable, Sequence

from muster.rotation.tokens import Tokens, name
from muster_api.json_fields import Document, flag, rows, text

TRUST = "every member accepts both the new token and the old one"
ISSUE = "every member uses the new token"
DROP = "the old token is no longer accepted"


def following(tokens: Tokens, make: Callable[[str], str]) -> tuple[Tokens, str]:
    """Return the next value of the secret, and the state reached once every member has read it.

    The value itself records the progress of a rotation, so an interrupted one resumes.

    Args:
        tokens: the current value.
        make: generates the new token from the old one.
    """
    new = tokens.trust[-1]
    if len(tokens.trust) == 1:
        return Tokens(tokens.issue, (tokens.issue, make(tokens.issue))), TRUST
    if tokens.issue != new:
        return Tokens(new, tokens.trust), ISSUE
    return Tokens(new, (new,)), DROP


def awaited(status: Document, tokens: Tokens) -> list[str]:
    """Return the names of the members that have not reached this value yet.

    Some may be ahead: with files, each member performs the steps independently.
    """
    new = name(tokens.trust[-1])

    def there(names: tuple[str, ...]) -> bool:
        if len(tokens.trust) == 1:
            return names == (new,)
        return new in (names[:1] if tokens.issue == tokens.trust[-1] else names)

    return [text(one, "name") for one in _members(status) if not there(_names(one))]


def remotes(status: Document) -> set[str]:
    """Return the names of the remote nodes."""
    return {text(one, "name") for one in _members(status) if text(one, "role") == "remote"}


def away(status: Document) -> list[str]:
    """Return the members that cannot take part: offline, unresponsive, or on an older version."""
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

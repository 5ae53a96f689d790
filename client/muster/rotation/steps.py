"""The three steps of a rotation, and the proof that a node has completed one. Pure."""

from collections.abc import Callable
from dataclasses import dataclass

from muster.rotation.tokens import Tokens

TRUST = "every member accepts both the new token and the old one"
ISSUE = "every member uses the new token"
DROP = "the old token is no longer accepted"
ACCEPTED, REFUSED = "accepted", "refused"  # results of `musterd --probe-tokens`


@dataclass(frozen=True)
class Handshake:
    """A call to a node by a caller that has these tokens, and its expected result."""

    caller: Tokens
    result: str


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


def proof(tokens: Tokens, previous: Tokens) -> tuple[Handshake, ...]:
    """Return the handshakes, in order, that show that a node has reached this value.

    They also succeed with a node that is ahead: with files, each takes the steps by itself.

    Args:
        tokens: the value.
        previous: the value before it; `tokens` itself where that is not known.
    """
    new = tokens.trust[-1]
    if tokens.issue != new:
        return (Handshake(Tokens(new, tokens.trust), ACCEPTED),)
    dropped = (old for old in previous.trust if old not in tokens.trust)
    refusals = (Handshake(Tokens(old, (old, new)), REFUSED) for old in dropped)
    # This one is last: a daemon that is stopping also closes a connection without an answer.
    return (*refusals, Handshake(Tokens(new, (new,)), ACCEPTED))

"""Distributes muster.toml to the members through the Pacemaker configuration.

Root publishes the file there as an offer, and root on every member installs it from there. The
format is defined in `muster_common.model.spec_offer`.
"""

import time
from collections.abc import Mapping
from dataclasses import replace

from muster.cluster import cluster_change
from muster.cluster.programs import pacemaker
from muster.cluster.trusted import Command
from muster.errors import ClientError, SpecConflictError, TimedOutError
from muster_common import polling
from muster_common.model.spec_offer import ANY, SpecOffer, digest
from muster_common.pacemaker import cib_reader, crm_mon, live
from muster_common.pacemaker.attributes import HELD, MISSED, OFFER
from muster_common.text import toml_text

PATIENCE = 60.0  # seconds; typically a few
REMOTE_PATIENCE = 30.0  # seconds more for remote nodes; those added by hand never answer
OTHER_PUSH = 15.0  # seconds for a push from another node to finish
_FORGOTTEN = 5.0  # seconds for a deleted attribute to leave the CIB
_POLL = 0.2  # seconds; crm_mon takes 20 ms
_LARGEST = 90_000  # characters: the kernel takes 128 KiB for one argument


def push(content: bytes, show: cluster_change.Show, seen: str = "") -> list[str]:
    """Replace the file on every online member.

    The offer remains for each node that has not installed it: root installs it when the node
    returns.

    Args:
        content: the new file, which this member may already have.
        show: prints progress.
        seen: digest of the file that every other member must have now; "" accepts any file that is
            identical on all of them.

    Returns:
        The offline members, and the remote nodes that have not installed it.

    Raises:
        ClientError: an online member has a different file, or does not install this one in time.
    """
    require_distributable(content)
    here, nodes = _nodes()
    for earlier in finish_interrupted(show, unless=content):
        seen = earlier.new if seen == earlier.seen else seen
    stuck = _read_offers()  # members read only the first one
    for node in stuck:
        show(f"withdrawing the unfinished push from {node}")
        _set(node, OFFER, None)
    _forget_reports(nodes)
    try:
        offer = _resolve(here, SpecOffer(seen or ANY, digest(content), content))
        return _distribute(here, offer, show)
    except SpecConflictError:  # no node installed it; after other errors, a late one may
        _set(here, OFFER, None)
        for node, value in stuck.items():  # it explains a difference that remains
            _set(node, OFFER, value)
        raise


def finish_interrupted(show: cluster_change.Show, unless: bytes | None = None) -> list[SpecOffer]:
    """Complete and return the pushes that were left behind, unless they have this content.

    Some members may have such a file already, which a later push would take for a local edit.
    """
    here, _ = _nodes()
    deadline = time.monotonic() + OTHER_PUSH
    while (offers := _read_offers()).keys() - {here} and polling.pause(_POLL, deadline):
        pass
    finished = []
    for node, value in offers.items():
        if (left := SpecOffer.parse(value)) is None or left.content == unless:
            break
        show(f"finishing the interrupted push from {node}")
        try:
            offer = _resolve(node, left)
            # Its author has not seen the members' files, so a unique one may be a later edit.
            if left.seen == ANY and [*_held(_nodes()[1]).values()].count(offer.seen) == 1:
                break
            _distribute(node, offer, show)
        except (SpecConflictError, TimedOutError):
            break
        finished.append(offer)
    return finished


def _resolve(owner: str, offer: SpecOffer) -> SpecOffer:
    """Return the offer with the digest of the file that it replaces."""
    if offer.seen != ANY:
        return offer
    _set(owner, OFFER, offer.value)
    return replace(offer, seen=_common(_nodes()[1], offer.new))


def _distribute(owner: str, offer: SpecOffer, show: cluster_change.Show) -> list[str]:
    """Offer a file until the online members have it; return the nodes that get it later."""
    _set(owner, OFFER, offer.value)
    _, nodes = _nodes()
    _wait(nodes, offer.seen, offer.new)
    taken, missed = _remotes(offer.new)
    missed |= {node.name for node in crm_mon.members(pacemaker().status())} - nodes
    _leave_for(missed, replace(offer, seen=ANY).value)
    _set(owner, OFFER, None)
    show(f"muster.toml is the same on {', '.join(sorted(nodes | taken))}")
    return sorted(missed)


def require_distributable(content: bytes) -> None:
    """Raise ClientError for a file that cannot pass through Pacemaker's configuration."""
    _unless_secret(content)
    size = len(SpecOffer(ANY, "", content).packed)
    if size > _LARGEST:
        raise ClientError(
            "muster.toml is too large to be distributed",
            why=f"packed it has {size} characters, and {_LARGEST} are possible",
            fix="copy it to every member yourself, then run: muster plan",
        )


def _read_offers() -> Mapping[str, str]:
    return cib_reader.attribute_values(pacemaker().cib(), OFFER)


def _forget_reports(nodes: set[str]) -> None:
    """Have the members report their files again: one may have been edited since the last push."""
    for node in _held(nodes):
        cluster_change.run(Command([*live.set_attribute(node, HELD, None, transient=True)]))
    deadline = time.monotonic() + _FORGOTTEN
    while _held(nodes) and polling.pause(_POLL, deadline):
        pass


def _leave_for(nodes: set[str], offer: str) -> None:
    """Leave an offer for these nodes, and withdraw earlier ones from all others."""
    earlier = set(crm_mon.attribute_values(pacemaker().status(), MISSED))
    for name in sorted(nodes | earlier):
        _set(name, MISSED, offer if name in nodes else None)


def _set(node: str, name: str, value: str | None) -> None:
    cluster_change.run(Command([*live.set_attribute(node, name, value)]))


def _remotes(new: str) -> tuple[set[str], set[str]]:
    """Wait for the remote nodes that are online; return those with the new file, and the others."""
    deadline = time.monotonic() + REMOTE_PATIENCE
    while True:
        status = pacemaker().status()
        online = {node.name: node.online for node in crm_mon.remotes(status)}
        held = crm_mon.attribute_values(status, HELD)
        taken = {name for name in online if held.get(name) == new}
        missed = online.keys() - taken
        if not any(online[name] for name in missed) or not polling.pause(_POLL, deadline):
            return taken, missed


def _unless_secret(content: bytes) -> None:
    """Refuse a file with the cluster's token: group haclient reads Pacemaker's configuration."""
    try:
        tables = toml_text.loads(content)
    except toml_text.TomlError as broken:
        raise SpecConflictError(
            "muster.toml is not valid TOML", why=str(broken), fix="correct it"
        ) from None
    if "token" in toml_text.section(tables, "secret"):
        raise ClientError(
            "muster.toml has the cluster's token in it",
            why="it would be stored in Pacemaker's configuration, which group haclient can read",
            fix='move the token into a file: [secret] source = "file"',
        )


def _common(nodes: set[str], new: str) -> str:
    """Return the digest of the file on the members that lack the new one.

    Raises:
        ClientError: their files differ, or a member does not respond.
    """
    deadline = time.monotonic() + PATIENCE
    while (held := _held(nodes)).keys() != nodes:
        _wait_for(sorted(nodes - held.keys()), deadline)
    others = {value for value in held.values() if value != new}
    if len(others) > 1:
        told = ", ".join(f"{name}: {value[:8]}" for name, value in sorted(held.items()))
        raise SpecConflictError(
            "the members have different muster.toml files",
            why=told,
            fix="make them identical on all members but this one, then run this command again",
        )
    return next(iter(others), new)


def _wait(nodes: set[str], seen: str, new: str) -> None:
    """Return when every node has the new file."""
    deadline = time.monotonic() + PATIENCE
    while True:
        held = _held(nodes)
        others = sorted(name for name, value in held.items() if value not in {seen, new})
        if others:
            raise SpecConflictError(
                f"the muster.toml of {', '.join(others)} differs from this node's previous one",
                why="it was changed there concurrently; no member has loaded the new one",
                fix=f"undo that change, or keep it with `sudo muster spec push` on {others[0]};"
                " then run this command again",
            )
        late = sorted(name for name in nodes if held.get(name) != new)
        if not late:
            return
        _wait_for(late, deadline)


def _wait_for(late: list[str], deadline: float) -> None:
    """Wait a moment for these nodes. Raises TimedOutError after the deadline."""
    if not polling.pause(_POLL, deadline):
        raise TimedOutError(
            f"{', '.join(late)} has not taken the new muster.toml",
            why="musterd there does not respond, or rejects the file; it may still install it",
            fix=f"run `muster status` on {late[0]}, then this command again here",
        )


def _held(nodes: set[str]) -> dict[str, str]:
    """Return the members that have reported their file, with its digest."""
    held = crm_mon.attribute_values(pacemaker().status(), HELD)
    return {name: value for name, value in held.items() if name in nodes}


def _nodes() -> tuple[str, set[str]]:
    """Return this node's name and those of the online members. Raises ClientError."""
    status, here = pacemaker().status(), pacemaker().node_name()
    nodes = {node.name for node in crm_mon.members(status) if node.online}
    if here not in nodes:
        raise ClientError(
            f"{here} is not an online member",
            why="only such a node can offer the others a new muster.toml",
            fix="muster status, and this command again on a member that is online",
        )
    return here, nodes

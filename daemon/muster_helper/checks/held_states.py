"""Temporary cluster states, with their start time and the user who set them.

The CIB records only its last writer. Pacemaker also keeps the last hundred configurations, each
with its writer (cib_file_backup); the oldest one that has the state identifies who set it.
"""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from xml.etree.ElementTree import Element, ParseError, fromstring

from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.runtime import OF_MOVES
from muster_common.pacemaker.values import is_true
from muster_spec.protocol.node_facts import HeldState
from muster_spec.spec.bounds import MANY

_WRITTEN = "%a %b %d %H:%M:%S %Y"  # of `cib-last-written`, in the node's time zone

State = tuple[str, str]  # kind and subject, as in `HeldState`


def states(root: Element) -> frozenset[State]:
    """Return the temporary states in a configuration."""
    return frozenset((*_cluster(root), *_nodes(root), *_resources(root)))


def _cluster(root: Element) -> Iterator[State]:
    if cib_reader.is_in_maintenance(root):
        yield "maintenance", ""
    for constraint in root.iterfind("configuration/constraints/rsc_location"):
        if constraint.get("id", "").startswith(OF_MOVES):
            yield "move", constraint.get("id", "")


def _nodes(root: Element) -> Iterator[State]:
    for node in root.iterfind("configuration/nodes/node"):
        given = cib_reader.pairs(node, "instance_attributes")
        for kind in ("standby", "maintenance"):
            if is_true(given.get(kind, "")):
                yield kind, node.get("uname", "")


def _resources(root: Element) -> Iterator[State]:
    for each in root.iterfind("configuration/resources//*[meta_attributes]"):
        given, name = cib_reader.pairs(each, "meta_attributes"), each.get("id", "")
        if given.get("target-role", "").lower() == "stopped":
            yield "disabled", name
        managed = is_true(given.get("is-managed", "true"))
        if not managed or is_true(given.get("maintenance", "")):
            yield "unmanaged", name


def begun(folder: Path, live: Element) -> tuple[HeldState, ...]:
    """Return the running cluster's temporary states, with their authors where known.

    Args:
        folder: the directory of this node's CIB backups.
        live: the current configuration.
    """
    first = dict.fromkeys(states(live), live)
    unsure, found = set(first), []
    kept = folder.glob("cib-*.raw")
    for file in sorted(kept, key=lambda each: each.stat().st_mtime, reverse=True):
        if not unsure:
            break
        try:
            older = fromstring(file.read_text(encoding="utf-8"))  # noqa: S314 - Pacemaker's own
        except (OSError, ParseError):
            break  # it is being replaced, so older versions prove nothing
        there = states(older)
        first |= dict.fromkeys(unsure & there, older)
        unsure &= there
    for state in sorted(first.keys() - unsure)[:MANY]:
        by = first[state]
        user, node = by.get("update-user", ""), by.get("update-origin", "")
        found.append(HeldState(*state, _moment(by.get("cib-last-written", "")), user, node))
    return tuple(found)


def _moment(text: str) -> str:
    """Convert a Pacemaker time to RFC 3339, "" if it cannot be parsed."""
    try:
        local = datetime.strptime(text, _WRITTEN).astimezone()
    except ValueError:
        return ""
    return local.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

"""Reads the actions that crm_simulate predicts.

Format: crm_simulate-*.rng in Pacemaker's API schemas.
"""

from dataclasses import dataclass
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.pacemaker.values import normalize_role

_NAMES = {"re-promote": "restart", "recover": "restart"}


@dataclass(frozen=True)
class Action:
    """One action of Pacemaker.

    Attributes:
        action: start, stop, restart, reload, move, migrate, promote, demote, or fence.
        resource: its id, without the number of a clone instance; "" for a fence.
        node: where it happens; the origin of a move.
        to: the destination of a move.
        why: Pacemaker's reason, if it gives one.
    """

    action: str
    resource: str
    node: str
    to: str = ""
    why: str = ""


def actions(output: str) -> tuple[Action, ...]:
    """Return the actions in crm_simulate's XML, without those that Pacemaker cannot run.

    Raises:
        ValueError: it is not a result of crm_simulate.
    """
    try:
        root = ElementTree.fromstring(output)  # noqa: S314 - Pacemaker's own output
    except ElementTree.ParseError as error:
        raise ValueError(f"crm_simulate printed no XML: {error}") from None
    if root.find("status[@code='0']") is None:
        raise ValueError("crm_simulate reported no result")
    fences = (
        Action("fence", "", each.get("node", ""), why=each.get("reason", ""))
        for each in root.iterfind("actions/node_action")
        if each.get("task", "").startswith("fence")
    )
    found = (each for each in root.iterfind("actions/rsc_action") if each.get("blocked") != "true")
    return (*fences, *map(_action, found))


def _action(element: Element) -> Action:
    name = element.get("action", "")
    node = element.get("source") or element.get("node") or element.get("dest") or ""
    role = element.get("next-role", "")
    if name == "start" and normalize_role(role) == "Promoted":
        name = "promote"
    return Action(
        _NAMES.get(name, name),
        element.get("resource", "").partition(":")[0],
        node,
        element.get("dest", "") if element.get("dest") != node else "",
        element.get("reason", ""),
    )

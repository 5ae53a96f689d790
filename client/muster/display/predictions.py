"""Renders Pacemaker's predicted actions after `muster apply` or `muster restore`."""

from collections.abc import Iterable

from muster.display.layout import ODD, STRONG, Screen
from muster_api.json_fields import Document, text

_HARMLESS = frozenset({"start", "reload", "migrate"})


def draw(actions: Iterable[Document], unknown: str, screen: Screen) -> list[str]:
    """Return one line for each action, or a line reporting that there are none.

    Args:
        actions: each a `PlanAction` of muster_api.
        unknown: why nothing could be predicted; "" if it could.
        screen: for the colours.
    """
    if unknown:
        return [f"{screen.paint('effect', ODD)}  unknown: {unknown}"]
    lines = [
        f"{screen.paint('effect', STRONG if text(one, 'action') in _HARMLESS else ODD)}"
        f"  {_sentence(one)}"
        for one in actions
    ]
    return lines or [f"{screen.paint('effect', STRONG)}  no resource stops, starts or moves"]


def _sentence(action: Document) -> str:
    verb, resource, node, to, why = (
        text(action, key) for key in ("action", "resource", "node", "to", "why")
    )
    where = f"from {node} to {to}" if to else f"on {node}"
    what = f"{verb} {resource} {where}" if resource else f"{verb} {node}"
    return f"{what} ({why})" if why else what

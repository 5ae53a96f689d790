"""No document causes a traceback when any of its values is replaced with an unexpected one."""

import copy
import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from tests.unit.muster import nights, stories
from tests.unit.muster.conftest import NOW
from tests.unit.muster.pictures import wire
from tests.unit.muster.states import fenced

from muster.commands import config, doctor, plan
from muster.display import status_view
from muster.display.layout import Screen
from muster.display.node_activity import History
from muster.history import sources
from muster.history import text as history_text
from muster.history.incidents import incidents
from muster.report import index
from muster.timeline import lanes, svg, text
from muster_api.json_fields import decode

ODD: list[object] = [
    None,
    True,
    float("nan"),
    float("inf"),
    1e14,
    10**400,
    "",
    "x\x1b[2J\ud800",
    [],
    [[], None],
    {},
]
PLAN = {
    "plan": "8f14e45f",
    "commands": [{"command": "pcs resource move x", "why": "", "restart": True}],
    "differences": [{"what": "x", "live": "1", "wanted": "2", "drift": True, "cure": "y"}],
}
CHECKS = {
    "checks": [{"check": "ports", "outcome": "error", "what": "x", "cure": "y"}],
    "seconds": 1,
}
CONFIG = {
    "spec": {"cluster": {"name": "web"}, "address": [{"private_ip": "10.0.0.68"}]},
    "origins": {"cluster.name": "user data"},
    "digest": "ab",
}


def timeline(document: Any, screen: Screen) -> list[str]:
    """Draw events as text and as a picture."""
    history = History()
    for event in document["events"] if isinstance(document.get("events"), list) else []:
        history.add(event if isinstance(event, dict) else {})
    picture = lanes.build([("a", history)], boot=3.0, now=history.last)
    return [*text.draw(picture, screen), svg.draw(picture, "a")]


def history(document: Any, screen: Screen) -> list[str]:
    """Draw events as a history."""
    told = document["events"] if isinstance(document.get("events"), list) else []
    found = incidents(sources.of_documents(one for one in told if isinstance(one, dict)))
    return history_text.draw(sources.History(found, None, []), screen)


def report(document: Any, _: Screen) -> list[str]:
    """Draw the page of a report."""
    return [index.page(index.Report(document, "", (), (), "", 0.0))]


SCREENS: dict[str, tuple[Any, Callable[[Any, Screen], list[str]]]] = {
    "status": (wire(fenced()), status_view.status),
    "plan": (PLAN, plan.draw),
    "doctor": (CHECKS, lambda document, screen: doctor.draw(document, screen, every=True)),
    "config": (CONFIG, config.draw),
    "history": (
        {
            "events": [
                {"at": "2026-01-01T00:00:00Z", "seconds": one.at, "kind": one.kind}
                | {"fields": one.fields}
                for one in nights.failover(-NOW)
            ]
        },
        history,
    ),
    "report": (wire(fenced()), report),
    "timeline": ({"events": stories.until(1.0)}, timeline),
}


def altered(document: Any, part: Any) -> Iterator[Any]:
    """Yield the document with one value below `part` replaced, for each value."""
    for key in part if isinstance(part, dict) else range(len(part)):
        value = part[key]
        for odd in ODD:
            part[key] = odd
            yield copy.deepcopy(document)
        part[key] = value
        if isinstance(value, dict | list):
            yield from altered(document, value)


@pytest.mark.parametrize("name", SCREENS)
def test_unexpected_value_anywhere_is_still_rendered(name: str) -> None:
    document, draw = SCREENS[name]
    own = copy.deepcopy(document)
    for odd in altered(own, own):
        read = decode(json.dumps(odd))
        lines = draw({} if read is None else read, Screen(0.0, width=80, height=24))
        assert "".join(lines).encode()

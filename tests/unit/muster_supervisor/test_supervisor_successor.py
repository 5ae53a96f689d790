"""How a simulation is read. tests/lab/scheduler/test_successor.py runs the real scheduler."""

import pytest

from muster_common.host.runner import RunResult
from muster_supervisor import readers, successor
from muster_supervisor.takeover import Takeover

HISTORY = "<lrm><lrm_resources><lrm_resource/></lrm_resources></lrm>"
KNOWN = readers.xml(f'<cib><status><node_state uname="a">{HISTORY}</node_state></status></cib>')
UNKNOWN = readers.xml("<cib><status/></cib>")


def resource(name, node="", more=""):
    where = f'<node name="{node}"/>' if node else ""
    return f'<resource id="{name}" {more}>{where}</resource>'


def database(*roles):
    instances = (resource("db", node, f'role="{role}"') for node, role in roles)
    return f'<clone id="c" multi_state="true">{"".join(instances)}</clone>'


def clone(*nodes, more=""):
    return f"<clone id='c'>{''.join(resource('ping', node, more) for node in nodes)}</clone>"


def verdict(before, after, cib=KNOWN):
    both = (readers.xml(f"<s><resources>{found}</resources></s>") for found in (before, after))
    return successor.verdict(cib, *both, "a")


ON_A, ON_B, STOPPED = (resource("web", node) for node in ("a", "b", ""))


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (ON_A, ON_B, True),
        (ON_A, STOPPED, False),
        (ON_A + resource("log", "a"), ON_B + resource("log"), False),
        (ON_A + resource("log"), ON_B + resource("log"), True),  # it ran nowhere
        (resource("web", "a", 'failed="true"'), STOPPED, True),
        (resource("f", "a", 'resource_agent="stonith:fence_muster"'), resource("f"), True),
        (database(("a", "Promoted")), database(("b", "Promoted")), True),
        (database(("a", "Promoted")), database(("b", "Unpromoted")), False),
        (database(("a", "Unpromoted")), database(), True),
        (clone("a", "b"), clone("b"), True),
        (clone("a"), clone(""), False),
        (clone("a") + STOPPED, clone("") + STOPPED, True),  # it supports a service that is down
        (ON_B + clone("a", more='managed="false"'), ON_B, False),
    ],
)
def test_every_service_of_the_node_needs_a_successor(before, after, expected):
    assert verdict(before, after) is expected


def test_node_without_history_may_run_anything():
    assert verdict(STOPPED, STOPPED, UNKNOWN) is None
    assert verdict(STOPPED, ON_B, UNKNOWN) is True
    disabled = resource("old", more='target_role="Stopped"')
    assert verdict(STOPPED + disabled, ON_B + disabled, UNKNOWN) is True


@pytest.mark.parametrize("output", ["", "<r><status code='1'/></r>", "Revised Cluster Status"])
def test_failed_simulation_gives_no_verdict(output):
    takeover = Takeover(lambda *_, **__: RunResult(1, output, ""))
    assert takeover.is_possible(b"<cib/>", "a", down=(), up=()) is None

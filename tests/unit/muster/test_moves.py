"""A move is refused if it would fail, not persist, or delete an existing constraint."""

import re
from xml.etree.ElementTree import fromstring

import pytest

from muster.cluster import moves
from muster.errors import ClientError
from muster_common.pacemaker.live import Tools
from muster_common.pacemaker.transition import Action

NOW = 1_767_225_600  # 2026-01-01
SHOWN = '<x><resources><resource id="app"><node name="a"/></resource></resources></x>'
THERE, BACK = (Action("move", "app", "a", "b"),), (Action("move", "app", "b", "a"),)


def location(name, node, score, resource="app"):
    return f'<rsc_location id="{name}" rsc="{resource}" node="{node}" score="{score}"/>'


@pytest.fixture
def prepare(monkeypatch):
    """Prepare a move of `app` in a cluster with these constraints and simulated transitions."""

    def run(constraints, *transitions, to="b", status=""):
        resources = '<resources><group id="g"><primitive id="app"/></group></resources>'
        parts = f"{resources}<constraints>{constraints}</constraints>"
        cib = fromstring(
            f"<cib><configuration>{parts}</configuration><status>{status}</status></cib>"
        )
        ahead = iter(transitions)
        monkeypatch.setattr(Tools, "cib", lambda _: cib)
        monkeypatch.setattr(Tools, "status", lambda _: fromstring(SHOWN))
        monkeypatch.setattr(Tools, "step", lambda _, given: (next(ahead), given))
        monkeypatch.setattr(Tools, "pending", lambda *_: next(ahead))
        return moves.prepare("app", to, NOW, pytest.fail)

    return run


def test_only_the_constraint_of_the_move_is_its_own(prepare):
    ban = location("cli-ban-app-on-c", "c", "-INFINITY")
    assert prepare(ban, THERE, ()).constraint == "cli-prefer-app"
    assert prepare(ban, THERE, (), to="").constraint == "cli-ban-app-on-a"


@pytest.mark.parametrize(
    ("constraint", "transitions", "said"),
    [
        (location("cli-ban-app-on-b", "b", "-INFINITY"), (), "delete the constraint cli-ban-app"),
        (location("cli-prefer-app", "a", "INFINITY"), (), "delete the constraint cli-prefer-app"),
        (location("home", "a", "500", "g"), (THERE, BACK), "back to a .* constraint home$"),
        (location("never", "b", "-INFINITY"), ((),), "not run it on b, .* constraint never$"),
        ("", (THERE, BACK), "resource-stickiness"),
    ],
)
def test_a_pointless_or_destructive_move_is_refused(prepare, constraint, transitions, said):
    with pytest.raises(ClientError) as refusal:
        prepare(location("unrelated", "c", "-5") + constraint, *transitions)
    assert re.search(said, refusal.value.why)


def colocation(score):
    return f'<rsc_colocation id="link" rsc="address" with-rsc="app" score="{score}"/>'


def failure(resource, node):
    pair = f'<nvpair name="fail-count-{resource}#start_0" value="INFINITY"/>'
    attributes = f"<instance_attributes>{pair}</instance_attributes>"
    transient = f"<transient_attributes>{attributes}</transient_attributes>"
    return f'<node_state uname="{node}">{transient}</node_state>'


@pytest.mark.parametrize("to", ["b", ""])
def test_failure_of_a_colocated_resource_is_named_with_its_cleanup(prepare, to):
    status = failure("address", "b") + failure("app", "a") + failure("unrelated", "c")
    with pytest.raises(ClientError) as refusal:
        prepare(colocation("INFINITY"), (), to=to, status=status)
    assert re.findall("sudo [^;]*", refusal.value.fix) == [
        "sudo pcs resource cleanup address node=b"
    ]


@pytest.mark.parametrize("transitions", [((),), (THERE, BACK)])
@pytest.mark.parametrize("score", ["INFINITY", "-INFINITY"])
def test_only_a_negative_colocation_is_blamed(prepare, score, transitions):
    with pytest.raises(ClientError) as refusal:
        prepare(colocation(score), *transitions, status=failure("address", "c"))
    assert ("constraint delete link" in refusal.value.fix) == score.startswith("-")


def test_the_expired_constraint_of_a_killed_move_is_replaced(prepare):
    rule = '<rule><date_expression operation="lt" end="2025-12-31 23:00:00 +01:00"/></rule>'
    assert prepare(f'<rsc_location id="cli-prefer-app">{rule}</rsc_location>', THERE, ()).to == "b"


def test_move_names_the_replica_that_a_colocation_would_promote(prepare):
    demotion, promotion = (Action("demote", "db", "a"),), (Action("promote", "db", "b"),)
    assert prepare("", THERE, ()).promotions == ()
    assert prepare("", THERE + demotion, promotion, ()).promotions == (("db", "b"),)

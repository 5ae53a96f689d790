"""`apply` ends only once the status can show what PostgreSQL's agents make of new options."""

from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from muster_common.host.runner import RunResult
from muster_common.postgresql import options as postgresql_options
from muster_helper.maintenance import database_handover

OLD, NEW = {"extensions": "citext"}, {"extensions": "citext hstore"}


def cib(options):
    pairs = "".join(f'<nvpair name="{name}" value="{value}"/>' for name, value in options.items())
    return XML(
        '<cib><configuration><resources><clone id="db-clone">'
        '<primitive id="db" class="ocf" provider="muster" type="postgresql">'
        f"<instance_attributes>{pairs}</instance_attributes>"
        "</primitive></clone></resources></configuration></cib>"
    )


def status(**instances):
    entries = "".join(
        f'<resource id="db" resource_agent="ocf:muster:postgresql" role="Unpromoted" {flags}>'
        + (f'<node name="{node}" id="1"/>' if 'active="true"' in flags else "")
        + "</resource>"
        for node, flags in instances.items()
    )
    return XML(
        '<pacemaker-result><summary><current_dc present="true" name="a" with_quorum="true"/>'
        f'</summary><nodes/><resources><clone id="db-clone" multi_state="true">{entries}</clone>'
        "</resources></pacemaker-result>"
    )


RUNNING = 'active="true" managed="true"'


@pytest.fixture
def hand_over(monkeypatch):
    """Return a function that waits through these polls, and returns how many it has used."""

    def wait(*polls, options=NEW, b=RUNNING):
        left, said = [*polls], []

        def run(*_, **__):
            lines = (
                f'host="{node}" value="{postgresql_options.digest(seen)}"'
                for node, seen in left.pop(0).items()
            )
            return RunResult(0, "\n".join(lines), "")

        monkeypatch.setattr(database_handover.polling, "attempts", lambda *_: range(len(polls)))
        after = SimpleNamespace(
            host=SimpleNamespace(run=run, say=said.append),
            cib=cib(options),
            cluster=status(a=RUNNING, b=b),
        )
        after.again = lambda: after
        database_handover.await_agents(cib(OLD), after)
        return len(polls) - len(left), said

    return wait


def test_every_running_instance_is_awaited(hand_over):
    polls = {"a": OLD, "b": OLD}, {"a": NEW, "b": OLD}, {"a": NEW, "b": NEW}, {}
    assert hand_over(*polls) == (3, ["waiting for the agents of db"])


def test_unchanged_options_need_no_wait(hand_over):
    assert hand_over({"a": NEW}, options=OLD) == (0, [])


def test_agent_that_has_published_nothing_yet_is_awaited(hand_over):
    assert hand_over({"a": NEW}, {"a": NEW, "b": NEW}, {})[0] == 2


@pytest.mark.parametrize("b", ['active="false" managed="true"', 'active="true" managed="false"'])
def test_instance_without_a_monitor_is_not_awaited(hand_over, b):
    assert hand_over({"a": NEW, "b": OLD}, {}, b=b)[0] == 1


def test_silent_agent_is_named_and_fails_nothing(hand_over):
    count, said = hand_over(*[{"a": NEW, "b": OLD}] * 3)
    assert (count, said[-1]) == (3, "db has not read its new options yet on b")


def test_outer_spaces_are_ignored_as_by_the_agent(hand_over):
    padded = {"extensions": " citext hstore "}
    assert hand_over({"a": NEW, "b": NEW}, {}, options=padded)[0] == 1

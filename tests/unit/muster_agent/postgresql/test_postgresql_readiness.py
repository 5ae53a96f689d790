"""A member that would not answer in an election is reported beforehand, with its error."""

import pytest

from muster_agent.postgresql.election import readiness
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.server import Server
from muster_common.messages.stores import postgresql as messages

RECORD = Record("7", "aa", "b", Voters.of("ac"))
DENIED = 'psql: error: connection to server at "c" failed: FATAL: permission denied for database'
STOPPED = 'psql: error: connection to server at "c" failed: Connection refused'
REFUSES = messages.MEMBER_REFUSES.code


@pytest.fixture
def cluster(monkeypatch):
    """Return a function that makes members fail with a list of errors, and returns the view."""

    def make(errors, offline=""):
        def state(_server, name):
            if errors.get(name):
                raise StepError(errors[name].pop())

        told = {"master-db": "1000", "muster-holding-db": "7"}
        members = {name: Member(name, name not in offline, True, told) for name in "abc"}
        view = View("postgres", members, RECORD)
        monkeypatch.setattr(readiness, "_CONFIRM", 0)
        monkeypatch.setattr(Server, "state", state)
        monkeypatch.setattr(Pacemaker, "read", lambda _: view)
        monkeypatch.setattr(View, "is_settled", lambda _: True)
        return view

    return make


@pytest.mark.parametrize(
    ("errors", "offline", "expected"),
    [
        ({}, "", None),
        ({"c": [DENIED]}, "", None),
        ({"c": [DENIED] * 2}, "c", None),
        ({"c": [DENIED] * 2}, "", f"waiting;{REFUSES};c: FATAL: permission denied for database"),
        ({"b": [DENIED] * 2}, "", f"current;{REFUSES};b: FATAL: permission denied for database"),
    ],
)
def test_lasting_refusal_is_reported(node, cluster, errors, offline, expected):
    assert readiness.check(node, Pacemaker("db", "a"), cluster(errors, offline)) == expected


@pytest.mark.parametrize(
    ("error", "offline", "message"),
    [
        (DENIED, "b", messages.MEMBER_REFUSES),
        ("timeout expired", "b", messages.MEMBER_REFUSES),
        (STOPPED, "b", messages.MAY_BE_BEHIND),
        (DENIED, "bc", messages.MAY_BE_BEHIND),
    ],
)
def test_override_is_not_offered_while_a_server_has_the_data(
    node, cluster, error, offline, message
):
    view = cluster({"c": [error]}, offline)
    report = readiness.obstacle(node, Pacemaker("db", "a"), view, RECORD, "bc")
    assert report.startswith(f"waiting;{message.code};")

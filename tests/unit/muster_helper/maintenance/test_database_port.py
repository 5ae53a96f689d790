"""A new port of PostgreSQL is refused while a member or a client could not reach it."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.host import EC2_NOT_ANSWERING
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.model.cloud import Contact, GroupRule
from muster_common.model.config_diff import Comparison
from muster_common.postgresql.options import AGENT
from muster_helper.maintenance import database_changes, database_port
from muster_spec.protocol.members import Member
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.addresses import Balancer
from muster_spec.spec.sections.resources import Resource

CIB = """<cib><configuration><resources><group><primitive id="balancer-5432"><instance_attributes>
<nvpair name="target_port" value="15432"/></instance_attributes></primitive></group></resources>
</configuration></cib>"""
MEMBERS = [Member(f"i-{name}", name, f"127.0.0.{n}") for n, name in enumerate("ab", 1)]
TRIED = {"reload": [], "restart": [], "lowers": False, "fingerprint": "f1"}


def rule(first, last=None, **sources):
    return GroupRule(False, "tcp", (first, last or first), **sources)


NODES = rule(5432, 5544, groups=("sg-nodes",))
CLIENTS = rule(5432, ranges=("10.0.0.0/23",))
BALANCER = rule(15432, groups=("sg-balancer",))


@pytest.fixture
def plan(monkeypatch):
    """Return a function that plans the move from port 5432, and returns the plan or the refusal."""
    instances = database_changes._Instances(["a"], ["b"])
    monkeypatch.setattr(database_changes, "_instances", lambda *_: instances)
    monkeypatch.setattr(
        database_port.export_cluster, "read", lambda _: SimpleNamespace(members=MEMBERS)
    )

    def run(rules=(), balancers=(), contacts=(), port=5544, answer=None):
        def read_rules(*_):
            if isinstance(rules, Exception):
                raise rules
            return {"i-a": [NODES], "i-b": [NODES, *rules]}

        def probe(targets, _timeout):
            return dict.fromkeys(targets, Contact.REFUSED) | dict(contacts)

        if contacts is not None:
            monkeypatch.setattr(database_port.tcp_probe, "probe_all", probe)
        answer = answer or TRIED | {"ports": [5432, port]}
        host = SimpleNamespace(
            name="a",
            paths=SimpleNamespace(below=Path),
            run=lambda *_, **__: RunResult(0, json.dumps(answer), ""),
            region=lambda: "eu-west-1",
            resolve=str,
            group_rules=read_rules,
            is_forwarded_to=lambda name, _: name == "present",
        )
        spec = Spec(Cluster("shop", 2), address=balancers, resource=(Resource("db", AGENT),))
        command = SimpleNamespace(argv=("resource", "update", "db", f"port={port}"))
        found = SimpleNamespace(host=host, cib=XML(CIB), cluster=None)
        try:
            with ThreadPoolExecutor(1) as pool:
                planned, trials = (
                    Comparison("", (command,), ()),
                    database_changes.Trials(host, pool),
                )
                return database_changes.with_trials(found, spec, planned, trials)[0]
        except HelperError as refusal:
            return refusal.problem

    return run


def behind(*arguments):
    return {"balancers": (Balancer("balancer", *arguments),), "rules": [BALANCER]}


@pytest.mark.parametrize(
    ("message", "situation"),
    [
        (messages.PLAN_GROUP_SHUTS_OUT, {"rules": [CLIENTS]}),
        (messages.PLAN_GROUP_SHUTS_OUT, {"rules": [CLIENTS, rule(5544, ranges=("10.0.0.0/24",))]}),
        (messages.PLAN_GROUP_SHUTS_OUT, {"rules": [rule(5432, lists=("pl-1",))]}),
        (
            messages.PLAN_GROUP_SHUTS_OUT,
            {"rules": [CLIENTS, GroupRule(True, "-1", (0, 65535), ranges=("0.0.0.0/0",))]},
        ),
        (messages.PLAN_GROUP_SHUTS_OUT, {"port": 6000}),
        (messages.PLAN_GROUP_SHUTS_OUT, behind(5544, None, "present")),
        (messages.PLAN_BALANCER_KEEPS_PORT, behind(5432)),
        (messages.PLAN_NO_TARGET_GROUP, behind(5544, 15432)),
        (messages.PLAN_PORT_BLOCKED, {"contacts": {("127.0.0.2", 5544): Contact.SILENT}}),
        (messages.PLAN_PORT_UNLABELLED, {"answer": {"port_refused": "semanage"}}),
    ],
)
def test_port_that_somebody_could_not_reach_is_refused(plan, message, situation):
    assert plan(**situation).code == message.code


@pytest.mark.parametrize(
    "situation",
    [
        {},
        {"rules": [CLIENTS, rule(5544, ranges=("10.0.0.0/24", "10.0.1.0/24"))]},
        {"rules": [rule(5432, groups=("sg-app",)), rule(5544, ranges=("0.0.0.0/0",))]},
        behind(5544, 15432, "present"),
        {"contacts": {("127.0.0.2", port): Contact.SILENT for port in (5432, 5544)}},  # it is off
    ],
)
def test_port_that_everybody_reaches_is_planned(plan, situation):
    assert plan(**situation).effects_unknown == ""


def test_port_of_another_program_is_refused(plan):
    with socket.create_server(("127.0.0.2", 0)) as other:
        problem = plan(contacts=None, port=other.getsockname()[1])
    assert (problem.code, problem.params["node"]) == (messages.PLAN_PORT_IN_USE.code, "b")


def test_silence_of_ec2_shows_in_the_plan(plan):
    silence = HelperError(EC2_NOT_ANSWERING(what="groups", why="timed out"), refused=False)
    assert "groups" in plan(silence).effects_unknown

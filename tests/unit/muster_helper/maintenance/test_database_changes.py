"""A plan says what PostgreSQL's agent will do, and refuses what a member could not run."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest

from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.model.config_diff import Comparison
from muster_common.pacemaker.transition import Action
from muster_common.postgresql.options import AGENT
from muster_helper.maintenance import database_changes
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.resources import Resource

RESTART = {"reload": [], "restart": ["shared_buffers"], "lowers": False, "fingerprint": "f1"}


@pytest.fixture
def planned(monkeypatch):
    """Return a function that plans new settings for a primary `a` and its standbys."""

    def plan(result, standbys="bc", *, restarted=""):
        instances = database_changes._Instances(["a"], [*standbys])
        monkeypatch.setattr(database_changes, "_instances", lambda *_: instances)
        host = SimpleNamespace(
            paths=SimpleNamespace(below=Path),
            run=lambda *_, **__: RunResult(0, json.dumps(result), ""),
        )
        command = SimpleNamespace(argv=("resource", "update", "db", "settings=a=1"))
        predicted = tuple(
            Action("restart" if node in restarted else "reload", "db", node)
            for node in f"a{standbys}"
        )
        comparison, consents = database_changes.with_trials(
            SimpleNamespace(host=host, cib=XML("<cib/>"), cluster=None),
            Spec(Cluster("shop", 3), resource=(Resource("db", AGENT),)),
            Comparison("", (command,), (), effects=predicted),
            database_changes.Trials(host, ThreadPoolExecutor(1)),
        )
        return [f"{each.action} {each.node}" for each in comparison.effects], consents

    return plan


def test_only_the_plan_of_a_pair_allows_a_pause(planned):
    assert planned(RESTART) == (["restart b", "restart c", "demote a"], {})
    assert planned(RESTART, "b") == (["restart b", "demote a"], {"muster-allow-pause-db": "f1"})
    assert planned(RESTART | {"restart": [], "reload": ["a"]}, "b") == (
        ["reload a", "reload b"],
        {},
    )


def test_restart_by_pacemaker_stays_in_the_plan(planned):
    reload = RESTART | {"restart": [], "reload": ["a"]}
    assert planned(reload, restarted="c")[0] == ["restart c", "reload a", "reload b"]


def test_refusal_of_the_server_ends_the_plan(planned):
    with pytest.raises(HelperError) as raised:
        planned({"refused": "shared_bufers: unrecognized"})
    assert "shared_bufers" in raised.value.problem.why


@pytest.mark.parametrize(("planned", "count"), [("a=2", 1), ("a=3", 2)])
def test_anticipated_trial_counts_only_for_exactly_the_planned_options(planned, count):
    tried = []

    def run(*_, stdin, **__):
        tried.append(json.loads(stdin)["wanted"])
        return RunResult(0, json.dumps(tried[-1]), "")

    cib = XML(
        '<cib><configuration><resources><primitive id="db"><instance_attributes>'
        '<nvpair name="settings" value="a=1"/></instance_attributes></primitive></resources>'
        "</configuration></cib>"
    )
    spec = Spec(Cluster("shop", 3), resource=(Resource("db", AGENT, options={"settings": "a=2"}),))
    with ThreadPoolExecutor(1) as pool:
        host = SimpleNamespace(paths=SimpleNamespace(below=Path), run=run)
        trials = database_changes.Trials(host, pool)
        trials.anticipate(cib, spec)
        result = trials.begin("db", {"settings": "a=1"}, {"settings": planned}).result()
    assert (result, len(tried)) == ({"settings": planned}, count)

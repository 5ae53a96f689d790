"""The survey keeps the guard of a node without a supervisor up to date, and checks its rules."""

from dataclasses import replace

import pytest

from fake_node import IDENTITY, LAY
from muster_common.host import systemd
from muster_common.host.runner import RunResult
from muster_common.messages import instance_role, platforms
from muster_common.model.instance_role import NOBODY
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import SurveyParams
from played_guard import PlayedGuard, cib

DATABASE = """
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
options = { archive = "s3://bucket/db" }
"""


@pytest.fixture
def guard(node, monkeypatch):
    node.units[systemd.IMDS_GUARD] = ["loaded", "active", "disabled"]
    host, played = node.host(), PlayedGuard(node.paths, monkeypatch)
    guarded = replace(host, run=lambda words, **how: played.run(words) or node(words, **how))
    played.survey = lambda *identity: survey(guarded, SurveyParams(*identity)).guard
    return played


def extend_spec(node, text):
    node.paths.spec.write_text(node.paths.spec.read_text() + text)


def become_remote(node):
    node.paths.pacemaker_key.touch()
    node.units[systemd.REMOTE] = ["loaded", "active", "enabled"]
    node.answers["crm_mon"] = RunResult(0, "<r><summary/><nodes/></r>", "")
    node.answers["attrd_updater"] = RunResult(0, "", "")


def test_node_without_a_cluster_follows_its_spec(node, guard):
    guard.load()
    extend_spec(node, f'{DATABASE}[instance-role]\nusers = ["app"]\n')
    guard.survey(None)
    assert [guard.answers(each) for each in ("app", "postgres", "www-data")] == [True, True, False]


def test_founder_stays_guarded_until_it_has_a_cib(node, guard, monkeypatch):
    guard.load()
    guard.survey(None)
    with monkeypatch.context() as patch:
        patch.setattr(type(node.host()), "cluster_owner", lambda _: None)
        lay(node.host(), LAY)
    guard.survey(IDENTITY)
    guard.load()
    assert not guard.answers("www-data")


def test_member_that_has_lost_corosync_conf_is_no_new_node(node, guard):
    node.paths.cib.write_text(cib())
    guard.load()
    guard.survey(None)
    assert guard.answers("app")


def test_upgraded_remote_node_is_observed_and_then_follows_the_cluster(node, guard):
    become_remote(node)
    guard.load()
    assert guard.answers("app")
    node.live = cib()
    assert guard.survey(None) == ()
    assert node.ran("attrd_updater")[-1][-1] == "--update=observing,, used,app,"
    node.live = cib(NOBODY)
    guard.survey(None)
    node.answers["cibadmin"] = RunResult(102, "", "not connected")
    guard.load()  # a boot
    guard.survey(None)
    assert not guard.answers("app")


def test_doctor_names_the_admitted_and_the_refused(guard):
    guard.load()
    assert not guard.answers("www-data")
    loaded, refused = guard.survey(None)
    assert loaded.what.startswith("only root, musterd, hacluster reach")
    assert (refused.code, refused.params["users"]) == (instance_role.REFUSED_USERS.code, "www-data")


def test_rules_are_read_from_the_kernel(guard):
    guard.load()
    guard.has_rules = False
    assert [each.code for each in guard.survey(None)] == [platforms.GUARD_WITHOUT_RULES.code]
    guard.run = lambda words: RunResult(1, "", "no bus") if words[0] == "systemd-run" else None
    [problem] = guard.survey(None)
    assert (problem.code, problem.why) == (platforms.GUARD_UNREAD.code, "no bus")


@pytest.mark.parametrize(
    ("unit", "codes"),
    [
        (["loaded", "failed", "disabled"], [platforms.GUARD_WITHOUT_RULES.code]),
        (["loaded", "inactive", "disabled"], [platforms.GUARD_WITHOUT_RULES.code]),
        (["masked", "inactive", "masked"], []),
    ],
)
def test_guard_that_is_off_is_an_error_unless_it_is_masked(node, guard, unit, codes):
    node.units[systemd.IMDS_GUARD] = unit
    assert [each.code for each in guard.survey(None)] == codes

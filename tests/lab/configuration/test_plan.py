"""A plan is read-only, `apply` runs exactly that plan, and manual changes stay."""

import json

import pytest

from kinds.web import PAIR, spec
from muster_cli import DRIFT, PENDING, SAME, attempt, plan, refusal
from muster_common.messages.cluster.running import NOT_DC, PLAN_OUTDATED
from muster_kills.points import POINTS_FOLDER
from observe import status, until
from spec_changes import push

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(PAIR)]

DUMMY = '[[resource]]\nid = "{}"\nagent = "ocf:pacemaker:Dummy"\ngroup = "g"\noptions.fake = "{}"\n'
TOKEN = "awk '$1 == \"token:\" { print $2 }' /etc/corosync/corosync.conf"


def group(rack, **options):
    members = "".join(DUMMY.format(*each) for each in options.items())
    return spec(size=2, more=f"{members}[[node]]\nattributes = {{ score = 10, rack = {rack} }}")


def test_apply_runs_the_reviewed_plan_and_keeps_manual_values(cluster):
    lab, dc = cluster.lab, cluster.dc()
    [other] = cluster.others(dc)
    cluster.configure(group(1, a="old", b="old"))
    cluster.run(dc, "pcs resource update a fake=manual passwd=hunter2")
    cluster.run(dc, f"pcs node attribute {dc.hostname} score=5")
    cluster.settle()
    changed = group(2, b="new", z="new", a="old")
    changed = changed.replace('id = "b"', 'id = "b"\noptions.state = "/run/b"')
    push(lab, other.instance_id, changed)

    reviewed = plan(cluster, dc, PENDING)
    assert "hunter2" not in json.dumps(reviewed)
    assert reviewed["commands"] == plan(cluster, other, PENDING)["commands"]
    effects = {each["resource"]: each["action"] for each in reviewed["effects"]}
    assert effects == {"b": "restart", "z": "start", "a": "restart"}
    apply = f"muster apply {reviewed['plan']}"
    assert NOT_DC.what in attempt(cluster, other, apply).stderr
    cluster.run(dc, apply)
    assert PLAN_OUTDATED.what in attempt(cluster, dc, apply).stderr

    cluster.settle()
    started = cluster.state().findall("resources/group[@id='g']/resource[@role='Started']")
    assert [each.get("id") for each in started] == ["b", "z", "a"]
    digest = status(lab, dc.instance_id)["cluster"]["spec_digest"]
    until(lab, other.instance_id, lambda now: now["cluster"]["spec_digest"] == digest, 40)
    drift = plan(cluster, other, DRIFT)["differences"]
    assert sorted(each["live"] for each in drift) == ["(hidden)", "5", "manual"]


def test_full_restart_needs_consent_and_every_member_and_survives_a_kill(cluster):
    lab, dc, before = cluster.lab, cluster.dc(), cluster.everywhere(TOKEN)
    [other] = cluster.others(dc)
    apply = "muster apply --allow-restart"
    push(lab, dc.instance_id, spec(size=2, more="[corosync]\ntoken_ms = 12000"))
    assert "--allow-restart" in refusal(cluster, dc, "muster apply")

    cluster.run(other, "pcs cluster stop --force")
    until(lab, dc.instance_id, lambda now: "offline" in now["reason"], 30)
    assert "while a member is missing" in attempt(cluster, dc, apply).stderr
    assert cluster.holder() == dc
    cluster.run(other, "pcs cluster start")
    cluster.healthy()

    # At this point all members are stopped, so there is no conductor.
    dc = cluster.dc()
    cluster.defer(cluster.run, dc, f"rm -rf {POINTS_FOLDER}")
    cluster.run(dc, f"mkdir -p {POINTS_FOLDER}; printf kill > {POINTS_FOLDER}/apply:middle")
    assert attempt(cluster, dc, apply).returncode != 0
    assert cluster.run(dc, f"ls {POINTS_FOLDER}") == ""
    cluster.healthy()
    assert cluster.everywhere(TOKEN) == before

    cluster.run(cluster.dc(), apply)
    cluster.healthy()
    assert cluster.everywhere(TOKEN) == ["12000", "12000"]
    plan(cluster, cluster.dc(), SAME)

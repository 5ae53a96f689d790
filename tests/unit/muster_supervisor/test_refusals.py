"""What the data agent would refuse at the next start is in status while the service runs."""

import shutil
from dataclasses import replace
from xml.etree.ElementTree import fromstring, tostring
from xml.sax.saxutils import quoteattr

import pytest

from data_node import DataNode, drain, fill
from muster_agent.data import directory, record
from muster_common.data_directories import AGENT, AGENT_FILE
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.successors import LACKS
from muster_common.messages.stores import data as messages
from muster_common.model.reports import refusals
from muster_common.model.reports.unit_reports import Report
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import REFUSALS
from muster_supervisor.duties.refusals import RefusalWatch
from muster_supervisor.observation import Observation, Ring
from muster_supervisor.readiness import needs
from musterd.status.subjects import successors
from supervisor_host import ScriptedHost


class Holder:
    def __init__(self, node):
        self.node, self.value, self.calls, self.location = node, "", [], "a"
        self.duty = RefusalWatch(ScriptedHost(self.run, lambda: 0, Paths()))

    def run(self, words, **_):
        self.calls.append(words[0])
        if words[0] == "attrd_updater":
            self.value = words[-1].partition("=")[2]
        if words[0] == AGENT_FILE:
            return RunResult(0, self.node.call(*words[1:]), "")
        return RunResult(0, tostring(self.node.cib).decode(), "")

    def status(self):
        pair = f'<attribute name="{REFUSALS}" value={quoteattr(self.value)}/>' * bool(self.value)
        return fromstring(f"""<pacemaker-result><summary><current_dc present="true" name="a"/>
        </summary><nodes><node name="a" online="true"/></nodes><resources>
        <resource id="db-copy" resource_agent="{AGENT}" role="Started">
        <node name="{self.location}"/></resource></resources>
        <node_attributes><node name="a">{pair}</node></node_attributes></pacemaker-result>""")

    def observe(self, turns=2):
        """Return the findings of status."""
        for _ in range(turns):
            ring = Ring(1, {1: 1}, 1, 1, quorate=True)
            seen = Observation(0, 0, ring=ring, names={1: "a"}, status=self.status())
            if self.duty.is_due(seen):
                self.duty.work(seen)
        return list(successors.findings(cluster_state.read(self.status())))


@pytest.fixture
def node(tmp_path, monkeypatch):
    created = DataNode(tmp_path, monkeypatch)
    created.add("db", "rows", cluster="own")
    assert created.start("db") == ""
    created.place = created.store / created.image.relative_to("/") / "db"
    [created.record] = created.store.glob(".muster-*.json")
    return created


@pytest.fixture
def holder(node):
    created = Holder(node)
    assert created.observe() == []
    return created


def link_elsewhere(node):
    node.place.symlink_to(node.place.rename(node.store / "elsewhere"))


def give_to_another_cluster(node):
    replace(record.read(node.record), cluster="other").save(node.store)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda node: drain(node.place), None),
        (lambda node: node.record.unlink(), None),
        (lambda node: shutil.rmtree(node.place), messages.PATH_GONE),
        (lambda node: node.record.write_text("damaged"), messages.PREPARATION_FAILED),
        (lambda node: (node.record.unlink(), drain(node.place)), messages.FILES_MISSING),
        (lambda node: (drain(node.store), fill(node.place, "other")), messages.FILES_DIFFER),
        (link_elsewhere, messages.PATH_UNUSABLE),
        (give_to_another_cluster, messages.PATH_OF_OTHER_CLUSTER),
    ],
)
def test_status_has_an_error_exactly_if_the_next_start_fails(node, holder, change, message):
    change(node)
    found = [(each.code, each.severity, each.params["users"]) for each in holder.observe()]
    assert found == [(messages.START_WOULD_FAIL.code, "error", "db")] * bool(message)
    assert node.start("db") == holder.value.partition(",")[0] == (message.code if message else "")


def test_error_needs_two_turns_and_ends_with_its_cause_or_the_service(node, holder):
    moved = node.place.rename(node.store / "moved")
    assert holder.observe(1) == []
    [error] = holder.observe(1)
    assert f"{node.image}/db is missing" in error.why
    moved.rename(node.place)
    assert holder.observe(1) == []
    node.place.rename(moved)
    assert holder.observe() == [error]
    holder.location = "b"
    assert holder.observe(1) == []


def test_spool_that_fills_and_empties_runs_the_agent_once(node, holder):
    holder.calls.clear()
    for number in range(10):
        fill(node.place, f"item-{number}") if number % 2 else drain(node.place)
        assert holder.observe() == []
    assert holder.calls == [AGENT_FILE]


def test_report_stays_text_and_may_come_from_a_later_release():
    report = refusals.encode(["db"], messages.PREPARATION_FAILED(what="{a}, b", why="\x1b[2J"))
    assert refusals.describe(report).why == r"cannot prepare {a}, b: '\x1b[2J'"
    assert refusals.describe(Report("new-code", "db")).why == "new-code"


@pytest.mark.parametrize("kind", ["", "no-directory", "other-mount", "system-directory"])
def test_standby_reports_what_its_agent_would_refuse(node, tmp_path, monkeypatch, kind):
    local, fstab = node.image / "db", fill(tmp_path / "etc") / "fstab"
    monkeypatch.setattr(directory, "FSTAB", fstab)
    (fill(tmp_path / "proc/1") / "mounts").touch()
    shutil.rmtree(local)
    if kind == "no-directory":
        local.touch()
    if kind == "other-mount":
        fstab.write_text(f"/dev/sdz {local}/logs ext4 noauto 0 0\n")
    if kind == "system-directory":
        local.symlink_to("/etc")

    def show(words, **_):
        return RunResult(0, "\n\n".join(f"Id={name}" for name in words[3:]), "")

    survey = needs.Survey(Paths(tmp_path), show, needs.read_needs(node.cib))
    kinds = {each.kind for each in survey.lacks if each.unit == "db-copy"}
    kinds -= {"agent", "agent-program"}  # nothing is installed below tmp_path
    assert kinds == {kind} & LACKS.keys()
    assert bool(node.start("db")) == bool(kinds) == bool(kind)

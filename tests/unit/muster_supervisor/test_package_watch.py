"""From the real apt and dpkg, through the node's attribute, to the findings of status."""

import os
import shutil
import subprocess
import sys
import time
from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from apt_root import AptRoot
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports.package_reports import SECURITY, summarize
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import PACKAGES
from muster_supervisor import package_check
from muster_supervisor.duties.packages import GRACE, RECHECK, ROUND, UNIT, PackageWatch
from muster_supervisor.observation import Observation, Ring
from musterd.status import problems
from musterd.status.subjects import packages
from samples import cluster, founder
from supervisor_host import ScriptedHost

HOLD_LOCK = "import fcntl, sys; fcntl.lockf(f := open(sys.argv[1], 'w'), 2); print(); input()"


class Node(AptRoot):
    def __init__(self, root):
        super().__init__(root)
        self.now, self.value, self.programs = 0.0, "", []
        self.after_check = lambda: 0  # returns the check's exit code
        self.duty = PackageWatch(ScriptedHost(self._supervise, lambda: self.now, Paths(root)))

    def _supervise(self, words, **_):
        self.programs.append(words[0])
        if words[0] == "attrd_updater":
            self.value = words[2].partition("=")[2]
            return RunResult(0, "", "")
        package_check.write_result(Paths(self.root), self.run)
        return RunResult(self.after_check(), "", "")

    def _status(self):
        shown = f'<node name="a"><attribute name="{PACKAGES}" value="{self.value}"/></node>'
        return fromstring(f"<r><summary/><nodes/><node_attributes>{shown}</node_attributes></r>")

    def turn(self, seconds=ROUND):
        self.now += seconds
        ring = Ring(1, {1: 1}, 1, 1, quorate=True)
        seen = Observation(self.now, self.now, ring=ring, names={1: "a"}, status=self._status())
        if self.duty.is_due(seen):
            self.duty.work(seen)

    def findings(self, seconds=ROUND):
        """Take a turn; return the end of each finding's code -> the end of its sentence."""
        self.turn(seconds)
        state = replace(founder(), cluster=cluster_state.read(self._status()))
        found = [each for each in problems.findings(state, 0) if each.code.startswith("packages-")]
        assert all(each.severity == "warning" for each in found)
        return {each.code.partition("-")[2]: each.what.rpartition(": ")[2] for each in found}


@pytest.fixture
def node(tmp_path):
    if not shutil.which("apt-get"):
        pytest.skip("needs apt")
    node = Node(tmp_path)
    node.install(node.build("app"))
    return node


def test_security_update_is_reported_until_the_patch(node):
    node.install(node.build("held"), node.build("mod-security"))
    node.run(["apt-mark", "hold", "held"])
    assert node.findings() == {}
    node.build("mod-security", 2)
    for name in ("app", "held"):
        node.build(name, 2, "stable-security")
    node.run(["apt-get", "update"])
    assert node.findings() == {"security-updates": "app"}
    assert (node.patch(), node.findings()) == (0, {})


@pytest.mark.parametrize("step", [1, 4])
def test_interrupted_upgrade_is_reported_until_the_patch(node, step):
    node.install(node.build("app", 2), kill_at=step)
    before = node.packages()
    assert (node.findings(), node.packages()) == ({"broken": "app"}, before)
    assert (node.patch(), node.findings()) == (0, {})


def test_unmet_dependency_is_reported(node):
    node.run(["dpkg", "--force-depends", "--install", node.build("app", 2, Depends="missing")])
    assert node.findings() == {"broken": "app"}


def test_running_installation_is_not_broken(node):
    node.install(node.build("app", 2), kill_at=1)
    command = [sys.executable, "-uc", HOLD_LOCK, node.root / "var/lib/dpkg/lock-frontend"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        assert node.findings() == {}
        assert [*node.findings(GRACE)] == ["unchecked"]
        holder.communicate(b"\n")
    node.after_check = node.patch
    assert "broken" not in node.findings()


def test_idle_node_runs_no_program_and_restores_a_lost_attribute(node):
    node.write("run/reboot-required", "")
    assert [*node.findings()] == ["reboot-needed"]
    node.programs.clear()
    while node.now < RECHECK - ROUND:
        node.turn(10)
    node.value = ""
    assert ([*node.findings()], node.programs) == (["reboot-needed"], ["attrd_updater"])


def test_outdated_lists_are_reported_after_a_grace_unless_the_check_is_masked(node):
    for file in node.root.glob("var/lib/apt/lists/*Release"):
        os.utime(file, (0, 0))
    assert (node.findings(), [*node.findings(GRACE)]) == ({}, ["unchecked"])
    (node.root / "etc/systemd/system").mkdir(parents=True)
    (node.root / "etc/systemd/system" / UNIT).symlink_to("/dev/null")
    assert node.findings() == {}


def test_failed_check_keeps_what_was_known(node):
    node.write("run/reboot-required", "")
    node.turn()
    node.after_check = lambda: 1
    assert [*node.findings(GRACE)] == ["reboot-needed", "unchecked"]


@pytest.mark.parametrize(("nodes", "target"), [("b", "b"), ("ba", "--all")])
def test_nodes_share_one_short_finding(nodes, target):
    [report] = summarize(SECURITY, "tuvwxyz")
    reports = tuple(replace(report, node=each) for each in nodes)
    [problem] = packages.findings(replace(cluster("a", "b"), packages=reports))
    assert problem.why == "t, u, v, w, x (7 in all)"
    assert f"muster reboot --patch {target}`" in problem.fix


@pytest.mark.parametrize("is_new", [False, True])
def test_output_of_dnf_and_rpm(tmp_path, is_new):
    def run(words, **_):
        if "check" in words:
            return RunResult(1, "my-lib-1-1.noarch is a duplicate with my-lib-2-1.noarch\n", "")
        if "check-update" in words:
            return RunResult(100, "\npython3.12.noarch      2-1      updates\n", "")
        return RunResult(1, f"{time.time() * is_new:.0f}\npackage glibc is not installed\n", "")

    for folder in ("run/muster-supervisor", "var/cache/dnf/updates-1/repodata/repomd.xml"):
        (tmp_path / folder).mkdir(parents=True)
    package_check.write_result(paths := Paths(tmp_path), run)
    found = paths.below(package_check.RESULT_FILE).read_text().split()
    assert found == ["broken,my-lib,1", "security,python3.12,1", *["reboot,,"] * is_new]

"""Each agent declares exactly the programs that its source runs."""

import re
from pathlib import Path

import pytest

import postgresql_versions
import program_calls
from muster_agent.postgresql.archive import archive_command
from muster_common.host.agent_programs import DECLARED, PACEMAKER, Use

ROOT = Path(__file__).parents[3]
AGENTS = ROOT / "daemon/muster_agent"
PACKAGES = {
    "ocf:muster:awsaddress": ["address"],
    "ocf:muster:balancer": ["balancer"],
    "ocf:muster:data": ["data", "unmount"],
    "ocf:muster:health": ["service"],
    "ocf:muster:postgresql": ["postgresql"],
    "ocf:muster:service": ["service"],
    "stonith:fence_muster": ["fence"],
    "stonith:fence_muster_watchdog": ["watchdog"],
}
ELSEWHERE = {
    "data": "common/muster_common/host/unmount_helper.py",
    "fence": "common/muster_common/model/late_stop_unit.py",
    "postgresql": "packaging/ocf/postgresql",
    "service": "packaging/ocf/service",
    "unmount": "packaging/umount.muster",
}
SHARED = {each.name for each in PACEMAKER}


def find_programs(*files):
    scanners = {True: program_calls.of_python, False: program_calls.of_shell}
    return {name for file in files for name in scanners[file.suffix == ".py"](file.read_text())}


@pytest.mark.parametrize("agent", DECLARED)
def test_agent_declares_what_it_runs(agent):
    found = set(SHARED)
    for name in PACKAGES[agent]:
        found |= find_programs(*(AGENTS / name).rglob("*.py"))
        if name in ELSEWHERE:
            found |= find_programs(ROOT / ELSEWHERE[name])
        if name == "postgresql":
            found |= program_calls.of_shell(archive_command.SCRIPT)
    assert found == {each.name for each in DECLARED[agent]}


def test_packages_that_init_installs_on_rhel_have_the_servers_programs():
    needed = [each for each in DECLARED["ocf:muster:postgresql"] if each.use is Use.SERVER]
    assert {each.name for each in needed} <= postgresql_versions.list_programs()
    assert all(x.name in postgresql_versions.RHEL_PROGRAMS[x.rhel].split() for x in needed)


def test_shared_code_runs_only_pacemakers_tools():
    files = (*AGENTS.glob("*.py"), *ROOT.glob("common/muster_common/pacemaker/*.py"))
    assert find_programs(*files) <= SHARED | {"pacemakerd", "pcs"}  # no agent calls these two


def test_no_source_of_an_agent_is_left_out():
    packages = {each.parent.name for each in AGENTS.glob("*/__init__.py")}
    assert packages == {name for agent in DECLARED for name in PACKAGES[agent]}
    common = (x for x in ROOT.glob("common/**/*.py") if re.search(r"\bprocess\.run", x.read_text()))
    assert {*common, *ROOT.glob("packaging/ocf/*")} <= {ROOT / each for each in ELSEWHERE.values()}


@pytest.mark.parametrize(
    "source",
    [
        'as_postgres([server.program("new"), data])',
        'words = ("new", path)\nprocess.run([*words, more])',
        'tablespaces.run("new", path)',
        'def command(): return ["new", f"--file={path}"]',
        'TOOL = "/usr/sbin/new"',
    ],
)
def test_new_program_is_found_in_python(source):
    assert program_calls.of_python(source) == {"new"}


@pytest.mark.parametrize(
    "source", ["new", 'x="$(echo a | new)"', "if ! /bin/new -q; then exit; fi"]
)
def test_new_program_is_found_in_a_script(source):
    assert program_calls.of_shell(source) == {"sh", "new"}

"""Agents that RHEL lacks on Arm, and units that the cluster requires."""

from dataclasses import replace

import pytest

from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.host.runner import RunResult
from muster_common.messages import platforms
from muster_helper.checks import requirements
from muster_spec.spec.agent_sets import DISTRIBUTION, MUSTER
from muster_spec.spec.schema import Tags
from muster_spec.spec.sections.resources import Resource


def missing(node, release, machine, agent_set, *resources):
    (node.root / "etc/os-release").write_text(f'ID="rhel"\nPLATFORM_ID="platform:{release}"\n')
    kernel = node.root / "proc/sys/kernel/osrelease"
    kernel.parent.mkdir(parents=True, exist_ok=True)
    kernel.write_text(f"5.14.0-427.{release}.{machine}\n")
    for gone in ("usr/sbin/fence_aws", "usr/sbin/aws", "usr/lib/ocf/resource.d/heartbeat/awsvip"):
        (node.root / gone).unlink()
    spec = node.host().settings(Tags()).for_cluster(agent_set).spec
    return list(requirements.missing(node.host(), replace(spec, resource=resources)))


def test_graviton_needs_nothing_for_musters_own_agents(node):
    assert missing(node, "el9", "aarch64", MUSTER) == []


@pytest.mark.parametrize(
    ("release", "machine", "not_built"),
    [
        ("el8", "aarch64", ["fence-agents-aws"]),
        ("el9", "aarch64+64k", ["fence-agents-aws", "resource-agents-cloud"]),
        ("el10", "aarch64", ["resource-agents-cloud"]),
        ("el9", "x86_64", []),
    ],
)
def test_an_agent_that_is_not_built_for_arm_names_the_alternative(
    node, release, machine, not_built
):
    found = missing(node, release, machine, DISTRIBUTION)
    refused = [each for each in found if each.code == platforms.AGENT_NOT_BUILT.code]
    assert [each.params["package"] for each in refused] == not_built
    assert all("muster" in each.fix and "dnf" not in each.fix for each in refused)


def test_resource_whose_agent_is_not_built_for_arm_is_reported(node):
    [problem] = missing(node, "el9", "aarch64", MUSTER, Resource("ip", "ocf:heartbeat:awsvip"))
    assert problem.code == platforms.AGENT_NOT_BUILT.code


def failed_start(units):
    """Return the problem of a start that fails; `units` has what `systemctl show` prints."""

    def run(argv, **_):
        if argv[:2] == ["systemctl", "show"]:
            names = [word for word in argv[3:] if word != "--"]
            shown = (f"Id={name}\n{units.get(name, 'ActiveState=active')}" for name in names)
            return RunResult(0, "\n\n".join(shown), "")
        if argv[0] == "journalctl":
            return RunResult(0, f"log of {argv[-1].rpartition('=')[2]}\n", "")
        return RunResult(1, "", "A dependency job failed")

    with pytest.raises(HelperError) as raised:
        systemd.start(run, systemd.CLUSTER, 1.0)
    return raised.value.problem


def test_sbd_is_named_with_its_own_log():
    problem = failed_start(
        {
            "pacemaker.service": "ActiveState=inactive\nRequires=corosync.service sbd.service",
            "sbd.service": "ActiveState=failed",
        }
    )
    expected = platforms.SBD_FAILED(state="failed", unit="pacemaker.service")
    assert (problem.code, problem.what) == (expected.code, expected.what)
    assert problem.why == "log of sbd.service"


@pytest.mark.parametrize(
    ("shown", "state"),
    [
        ("ActiveState=failed", "failed"),
        ("ActiveState=activating\nResult=exit-code", "failed"),
        ("ActiveState=activating", "has not finished starting"),
        ("LoadState=not-found", "is not installed"),
        ("LoadState=masked", "is masked"),
        ("ActiveState=inactive\nRequisiteOf=data.target", "is not running"),
    ],
)
def test_required_unit_is_named_for_every_dependency_type(shown, state):
    problem = failed_start(
        {
            "corosync.service": "ActiveState=inactive\nRequires=-.mount data.target",
            "data.target": "ActiveState=inactive\nBindsTo=srv.mount corosync.service",
            "srv.mount": shown,
        }
    )
    assert problem.code == platforms.DEPENDENCY_FAILED.code
    assert problem.params == {"required": "srv.mount", "state": state, "unit": "corosync.service"}


@pytest.mark.parametrize("shown", [r"a\x2db.mount", r'"a\\x2db.mount"'], ids=["239", "252"])
def test_required_unit_keeps_the_escapes_in_its_name(shown):
    units = {"corosync.service": f"Requires={shown}", r"a\x2db.mount": "ActiveState=failed"}
    assert failed_start(units).params.get("required") == r"a\x2db.mount"


def test_a_failure_of_corosync_itself_is_not_blamed_on_others():
    problem = failed_start(
        {
            "corosync.service": "ActiveState=failed\nRequires=network-online.target",
            "pacemaker.service": "ActiveState=inactive\nRequires=corosync.service",
        }
    )
    assert problem.code == "host-service-failed"

"""`muster doctor` checks the ports and prerequisites of the spec's workloads."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster_common.messages import workloads as messages
from muster_common.messages.platforms import GUARD_WITHOUT_RULES
from muster_common.messages.tables import efs as of_efs
from muster_common.messages.workloads import WORKLOAD_PORT_BLOCKED
from muster_common.model.cloud import Contact, GroupRule
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.resources import Resource
from musterd.actions.run_preflight import Examiner
from musterd.preflight.checks import checks
from musterd.preflight.observations import Connectivity, Observations
from samples import IDS, NAMES, facts, instances, settings

OWN = {2224: Contact.OPEN, 7224: Contact.OPEN}


def spec_with(agent, **options):
    return replace(settings().spec, resource=(Resource("data", agent, options=options),))


def observed(agent, there, back, **changes):
    peer = Connectivity(IDS[1], NAMES[1], "10.0.0.12", "", OWN | there, OWN | back, True, True)
    seen = Observations(IDS[0], NAMES[0], spec_with(agent), facts=facts(), connectivity=(peer,))
    return replace(seen, **changes)


def found(seen, name, severity="error"):
    return [c.problem for c in checks(seen) if c.name == name and c.problem.severity == severity]


def test_a_blocked_replication_port_is_an_error_in_its_direction():
    seen = observed("ocf:heartbeat:pgsqlms", {5432: Contact.REFUSED}, {5432: Contact.SILENT})
    [problem] = found(seen, "ports")
    assert problem.code == WORKLOAD_PORT_BLOCKED.code
    assert [problem.params[key] for key in ("port", "source", "target")] == [
        "5432",
        NAMES[1],
        NAMES[0],
    ]


def test_a_service_that_has_not_started_and_a_port_that_a_peer_skips_are_no_error():
    assert found(observed("pgsqlms", {5432: Contact.REFUSED}, {}), "ports") == []


def test_drbds_port_comes_from_the_node():
    own = replace(facts(), drbd_ports=(7790,))
    [problem] = found(observed("ocf:linbit:drbd", {7790: Contact.SILENT}, {}, facts=own), "ports")
    assert problem.params["port"] == "7790"


def test_dlms_port_is_checked_in_the_security_groups_when_it_is_not_probed():
    rules = (
        GroupRule(False, "tcp", (2224, 7224), groups=("sg-1",)),
        GroupRule(False, "udp", (5405, 5405), groups=("sg-1",)),
        GroupRule(True, "-1", (0, 65_535), ranges=("0.0.0.0/0",)),
    )
    nodes = tuple(replace(one, groups=("sg-1",)) for one in instances()[:2])
    seen = observed("ocf:pacemaker:controld", {}, {}, instances=nodes, rules={"sg-1": rules})
    assert [each.params["port"] for each in found(seen, "security-groups")] == ["21064"]
    assert [each.params["port"] for each in found(seen, "ports", "unproven")] == ["21064"]


@pytest.mark.parametrize(("membership", "probed"), [(None, True), ("decided", False)])
def test_dlm_is_probed_only_before_it_can_run(membership, probed):
    async def connect(_address, _port):
        return Contact.OPEN

    examiner = Examiner(SimpleNamespace(network=SimpleNamespace(connect=connect)), None, None)
    own = SimpleNamespace(spec=spec_with("ocf:pacemaker:controld"))
    state = SimpleNamespace(settings=own, facts=facts(), membership=membership)
    assert (21064 in asyncio.run(examiner._tcp(state, "10.0.0.12"))) is probed


def test_the_specs_warnings_and_the_nodes_findings_are_shown():
    hook = messages.HANA_HOOK_MISSING(path="global.ini")
    own = replace(facts(), workloads=(hook,), guard=(GUARD_WITHOUT_RULES(),))
    seen = observed("SAPHana", {}, {}, facts=own, spec=spec_with("SAPHana", AUTOMATED_REGISTER=1))
    assert found(seen, "workloads") == [hook]
    assert messages.HANA_REGISTERS.code in [p.code for p in found(seen, "workloads", "warning")]
    assert found(seen, "metadata") == [GUARD_WITHOUT_RULES()]
    assert found(seen, "workloads", "ok") == []
    assert len(found(observed("pgsqlms", {}, {}), "workloads", "ok")) == 1


@pytest.mark.parametrize(
    ("address", "contact", "message"),
    [
        ("10.0.0.7", Contact.OPEN, of_efs.EFS_REACHED),
        ("10.0.0.7", Contact.SILENT, of_efs.EFS_UNREACHABLE),
        ("10.0.0.7", Contact.REFUSED, of_efs.EFS_UNREACHABLE),
        ("", None, of_efs.EFS_NAME_UNRESOLVED),
    ],
)
def test_the_mount_target_of_efs_is_probed(address, contact, message):
    async def resolve(name):
        return {"fs-01234567.efs.eu-west-1.amazonaws.com": address}[name]

    async def connect(*where):
        return {("10.0.0.7", 2049): contact}[where]

    spec = replace(settings().spec, efs=(Efs("old", "fs-01234567"), Efs("without-id")))
    ports = SimpleNamespace(network=SimpleNamespace(resolve=resolve, connect=connect))
    node = SimpleNamespace(region="eu-west-1")
    state = SimpleNamespace(settings=SimpleNamespace(spec=spec), node=node)
    targets = asyncio.run(Examiner(ports, None, None)._mount_targets(state))
    seen = Observations(IDS[0], NAMES[0], spec, mount_targets=targets)
    assert [each.problem.code for each in checks(seen) if each.name == "efs"] == [message.code]

"""`build` and `configure`: the spec's CIB is pushed once, and only to an unconfigured cluster."""

from dataclasses import replace

import pytest

from fake_node import EMPTY_CIB, IDENTITY, LAY, SPEC, FakeNode
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.files import SPEC_CHANGED, SPEC_UNUSABLE
from muster_common.messages.cluster.running import (
    ADDRESS_OF_MEMBER,
    CLUSTER_NOT_RUNNING,
    CONFIGURATION_INCOMPLETE,
    CONFIGURATION_REFUSED,
    CONFIGURED_OTHERWISE,
    PCS_REFUSED,
)
from muster_helper.bootstrap.build_cib import build
from muster_helper.bootstrap.push_cib import configure
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import StartParams, SurveyParams
from refused import failed, refused

LIVE = EMPTY_CIB.format(epoch=6, nodes='<node id="1"/><node id="2"/>')


@pytest.fixture
def running(node: FakeNode) -> FakeNode:
    """A node whose cluster runs with the seed."""
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    node.live = LIVE
    return node


def is_built(node: FakeNode) -> bool:
    return survey(node.host(), SurveyParams(IDENTITY)).built


def test_built_once_for_the_same_inputs(running: FakeNode) -> None:
    assert not is_built(running)
    assert build(running.host(), running.configure_params()).changed
    assert is_built(running)
    calls = len(running.ran("pcs"))
    assert build(running.host(), running.configure_params()).changed == ()
    assert len(running.ran("pcs")) == calls


def test_pcs_makes_the_whole_configuration(running: FakeNode) -> None:
    build(running.host(), running.configure_params())
    assert [call[3:6] for call in running.ran("pcs", "-f")] == [
        ("property", "set", "dc-deadtime="),
        ("resource", "defaults", "update"),
        ("stonith", "create", "fence-web"),
        ("resource", "create", "vip-10-0-0-68"),
    ]


def test_nodes_have_their_zone_before_a_resource_starts(running: FakeNode) -> None:
    """A rule about zones would have it start elsewhere, and stickiness keep it there."""
    seen, unseen = (member.name for member in IDENTITY.members)
    running.live = EMPTY_CIB.format(epoch=6, nodes=f'<node id="1" uname="{seen}"/>')
    configure(running.host(), running.configure_params())
    [zone] = running.ran("pcs", "node")
    assert zone == ("pcs", "node", "attribute", seen, "zone=eu-west-1a")
    assert running.calls.index(zone) < running.calls.index(running.ran("cibadmin", "--patch")[0])
    assert unseen not in str(running.ran("pcs", "node"))


def test_a_node_can_begin_on_standby(running: FakeNode) -> None:
    seen = IDENTITY.members[0].name
    with (running.root / "etc/muster/muster.toml").open("a") as file:
        file.write('[[node]]\nzone = "eu-west-1a"\nstandby = true\n')
    running.live = EMPTY_CIB.format(epoch=6, nodes=f'<node id="1" uname="{seen}"/>')
    configure(running.host(), running.configure_params())
    [first] = running.ran("pcs", "node")
    assert first[3:] == (seen, "standby=on", "zone=eu-west-1a")


def test_a_cluster_can_begin_in_maintenance_mode(running: FakeNode) -> None:
    with (running.root / "etc/muster/muster.toml").open("a") as file:
        file.write("[founding]\nmaintenance = true\n")
    build(running.host(), running.configure_params())
    assert any("maintenance-mode=true" in call for call in running.ran("pcs", "-f"))


def test_a_changed_spec_is_built_again_and_the_old_one_dropped(running: FakeNode) -> None:
    build(running.host(), running.configure_params())
    (running.root / "etc/muster/muster.toml").write_text(SPEC.replace(".68", ".69"))
    assert not is_built(running)
    build(running.host(), running.configure_params())
    assert is_built(running)
    built = list((running.root / "var/lib/muster-helper").glob("cib-*.xml"))
    assert len(built) == 1
    assert "vip-10-0-0-69" in built[0].read_text()


def test_a_spec_other_than_the_daemons_is_refused(running: FakeNode) -> None:
    params = replace(running.configure_params(), spec_digest="0" * 64)
    with refused(SPEC_CHANGED):
        build(running.host(), params)


def test_an_address_of_a_member_is_refused(running: FakeNode) -> None:
    (running.root / "etc/muster/muster.toml").write_text(SPEC.replace(".68", ".12"))
    with refused(ADDRESS_OF_MEMBER, member="ip-10-0-0-12"):
        build(running.host(), running.configure_params())


def test_all_spec_errors_are_reported_at_once(running: FakeNode) -> None:
    (running.root / "etc/muster/muster.toml").write_text(
        SPEC.replace("10.0.0.68", "10.0.1.68") + '[fencing.options]\nsecret_key = "s3cr3t"\n'
    )
    with refused(SPEC_UNUSABLE) as caught:
        build(running.host(), running.configure_params())
    assert "10.0.1.68" in caught.value.what
    assert "secret_key" in caught.value.what
    assert "s3cr3t" not in repr(caught.value.problem)


def test_pcs_error_is_quoted(running: FakeNode) -> None:
    running.answers["pcs"] = RunResult(
        1, "", "Error: Agent 'ocf:heartbeat:awsvip' is not installed"
    )
    with failed(PCS_REFUSED) as caught:
        build(running.host(), running.configure_params())
    assert caught.value.why == "Error: Agent 'ocf:heartbeat:awsvip' is not installed"
    assert not is_built(running)


@pytest.mark.parametrize(
    "words",
    [
        "crm_verify: Errors found during check: config not valid\n-V may provide more details",
        "Configuration invalid (with errors) (-V may provide more detail)",
        "x: Configuration may need attention\nConfiguration invalid (with errors)",
        "",
    ],
    ids=["2.1", "3.0", "a value that says so", "silent"],
)
def test_cib_that_crm_verify_rejects_is_discarded(words: str, running: FakeNode) -> None:
    running.answers["crm_verify"] = RunResult(78, "", words)
    with failed(CONFIGURATION_REFUSED):
        build(running.host(), running.configure_params())
    assert not is_built(running)


@pytest.mark.parametrize(
    "words",
    [
        "crm_verify: Warnings found during check: config may not be valid\n-V may provide",
        "Configuration invalid (with warnings) (-V may provide more detail)",
        "Configuration may need attention (-V may provide more detail)",
    ],
    ids=["2.1", "3.0.0", "3.0.2"],
)
def test_cib_with_crm_verify_warnings_is_kept(words: str, running: FakeNode) -> None:
    """Pacemaker 3.0.2 warns about every property by its old name, such as stonith-enabled."""
    running.answers["crm_verify"] = RunResult(78, "", words)
    build(running.host(), running.configure_params())
    assert is_built(running)
    assert any(words.splitlines()[0] in said for said in running.said)


def test_the_whole_configuration_is_pushed_once(running: FakeNode) -> None:
    changed = configure(running.host(), running.configure_params()).changed
    assert changed[-1] == "the cluster is configured as the spec says"
    assert "vip-10-0-0-68" in running.live
    assert len(running.ran("cibadmin", "--patch")) == 1
    assert configure(running.host(), running.configure_params()).changed == ()
    assert len(running.ran("cibadmin", "--patch")) == 1


def test_additions_by_pacemaker_and_operators_are_no_difference(running: FakeNode) -> None:
    configure(running.host(), running.configure_params())
    running.live = running.live.replace(
        "</resources>", '<primitive id="more" type="Dummy"/></resources>'
    ).replace("<crm_config>", '<crm_config><cluster_property_set id="x"/>')
    assert configure(running.host(), running.configure_params()).changed == ()


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ('type="awsaddress"', 'type="other"', "agent is 'ocf:muster:other'"),
        ('value="600s"', 'value="60s"', "stonith-timeout is '60s', not '600s'"),
    ],
)
def test_drift_is_refused_and_named_never_undone(
    running: FakeNode, old: str, new: str, named: str
) -> None:
    configure(running.host(), running.configure_params())
    assert old in running.live
    running.live = drifted = running.live.replace(old, new)
    with refused(CONFIGURED_OTHERWISE) as caught:
        configure(running.host(), running.configure_params())
    assert named in caught.value.why
    assert running.live == drifted


def test_foreign_configuration_is_refused(running: FakeNode) -> None:
    running.live = LIVE.replace(
        "<resources/>", '<resources><primitive id="db" type="pgsql"/></resources>'
    )
    with refused(CONFIGURED_OTHERWISE):
        configure(running.host(), running.configure_params())
    assert not running.ran("cibadmin", "--patch")


def test_a_stopped_cluster_is_not_configured(running: FakeNode) -> None:
    running.units["pacemaker.service"][1] = "inactive"
    with refused(CLUSTER_NOT_RUNNING):
        configure(running.host(), running.configure_params())


def test_ineffective_push_is_an_error(running: FakeNode) -> None:
    running.answers["cibadmin"] = RunResult(0, LIVE, "")
    with failed(CONFIGURATION_INCOMPLETE):
        configure(running.host(), running.configure_params())

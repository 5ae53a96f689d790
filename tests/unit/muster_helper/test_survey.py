"""`survey` reports the node's state and missing parts, without pcs and without any change."""

from pathlib import Path

import pytest

from fake_node import IDENTITY, SPEC, FakeNode
from muster_common.host import systemd
from muster_common.host.runner import RunResult
from muster_common.messages.host import (
    AGENT_AMBIGUOUS,
    AGENT_METADATA_MISSING,
    AGENT_MISSING,
    AWS_CLI_ELSEWHERE,
    AWS_CLI_MISSING,
    KERNEL_MODULE_MISSING,
    PACKAGE_MISSING,
    SERVICE_MASKED,
    UNIT_UNUSABLE,
)
from muster_common.messages.message import Message
from muster_common.messages.tables.common import OPTION_UNKNOWN
from muster_common.messages.tables.efs import EFS_ID_UNKNOWN
from muster_common.messages.tables.resources import OPTION_MISSING
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import SurveyParams
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.agent_sets import DISTRIBUTION


def test_a_fresh_node(node: FakeNode) -> None:
    facts = survey(node.host(), SurveyParams())
    assert facts.corosync is CorosyncConfig.ABSENT
    assert facts.missing == ()
    told = (facts.cib, facts.laid, facts.running, facts.enabled, facts.built)
    assert not any(told)
    assert facts.keys_digest == facts.corosync_digest == ""


def test_a_stock_debian_node(stock: FakeNode) -> None:
    facts = survey(stock.host(), SurveyParams(IDENTITY))
    assert facts.corosync is CorosyncConfig.STUB
    assert not facts.cib
    assert not facts.prepared
    assert not facts.laid
    assert facts.running


def test_nothing_changes_and_pcs_does_not_run(stock: FakeNode) -> None:
    before = stock.snapshot()
    survey(stock.host(), SurveyParams(IDENTITY))
    after = stock.snapshot()
    assert {path: after[path] for path in after if "spec-history" not in path} == before
    assert {call[0] for call in stock.calls} == {"systemctl", "corosync", "pacemakerd"}
    assert len(stock.ran("systemctl")) == 3  # the cluster's units, the host's, and its start


def test_versions(node: FakeNode) -> None:
    (node.root / "usr/lib/python3/dist-packages/pcs-0.11.5.egg-info").mkdir(parents=True)
    found = survey(node.host(), SurveyParams())
    assert found.versions == {"corosync": "3.1.7", "pacemaker": "2.1.5", "pcs": "0.11.5"}
    assert found.feature_set == "3.16.1"


def test_red_hats_metadata_of_pcs(node: FakeNode) -> None:
    folder = node.root / "usr/lib/python3.9/site-packages/pcs-0.11.9-py3.9.egg-info"
    folder.mkdir(parents=True)
    assert survey(node.host(), SurveyParams()).versions["pcs"] == "0.11.9"


DEBIAN = 'PRETTY_NAME="Debian GNU/Linux"\nID=debian\n'
RED_HAT = 'ID="rocky"\nID_LIKE="rhel centos fedora"\nPLATFORM_ID="platform:el{}"\n'
AWSVIP = "usr/lib/ocf/resource.d/heartbeat/awsvip"


@pytest.mark.parametrize(
    ("release", "gone", "command"),
    [
        (DEBIAN, "usr/sbin/cibadmin", "sudo apt update && sudo apt install pacemaker-cli-utils"),
        (DEBIAN, "usr/sbin/fence_aws", "sudo apt update && sudo apt install fence-agents"),
        (DEBIAN, AWSVIP, "sudo apt update && sudo apt install resource-agents"),
        (RED_HAT.format(8), AWSVIP, "sudo dnf install resource-agents"),
        (RED_HAT.format(9), AWSVIP, "sudo dnf install resource-agents-cloud"),
        (RED_HAT.format(10), "usr/sbin/crm_mon", "sudo dnf install pacemaker-cli"),
        (RED_HAT.format(8), "usr/sbin/fence_aws", "sudo dnf install /usr/sbin/fence_aws"),
    ],
)
def test_each_missing_prerequisite_names_a_package_of_this_release(
    node: FakeNode, release: str, gone: str, command: str
) -> None:
    (node.root / "etc/os-release").write_text(release)
    node.answers["apt-cache"] = RunResult(0, "", "")
    (node.root / gone).unlink()
    [problem] = survey(node.host(), SurveyParams(agent_set=DISTRIBUTION)).missing
    assert (problem.code, problem.params["command"]) == (PACKAGE_MISSING.code, command)


def test_fence_agents_package_is_looked_up_on_debian(node: FakeNode) -> None:
    """Debian 12 has one package for all of them, Debian 13 one for each."""
    (node.root / "etc/os-release").write_text(DEBIAN)
    (node.root / "usr/sbin/fence_aws").unlink()
    node.answers["apt-cache"] = RunResult(0, "fence-agents-aws\n", "")
    [problem] = survey(node.host(), SurveyParams(agent_set=DISTRIBUTION)).missing
    assert problem.params["command"].endswith("apt install fence-agents-aws")


def test_awss_own_cli_is_linked_to_the_agents_path(node: FakeNode) -> None:
    (node.root / "usr/sbin/aws").unlink()
    [problem] = survey(node.host(), SurveyParams(agent_set=DISTRIBUTION)).missing
    assert problem.code == AWS_CLI_MISSING.code
    aws = node.root / "usr/local/bin/aws"
    aws.parent.mkdir(parents=True)
    aws.touch()
    [problem] = survey(node.host(), SurveyParams(agent_set=DISTRIBUTION)).missing
    assert problem.code == AWS_CLI_ELSEWHERE.code
    assert "ln -s /usr/local/bin/aws /usr/bin/aws" in problem.fix


def test_a_new_cluster_needs_none_of_the_distributions_address_agents(node: FakeNode) -> None:
    (node.root / AWSVIP).unlink()
    (node.root / "usr/sbin/aws").unlink()
    assert survey(node.host(), SurveyParams()).missing == ()


def test_a_node_without_addresses_needs_no_aws_agents(node: FakeNode) -> None:
    (node.root / "etc/muster/muster.toml").write_text('[cluster]\nname = "web"\n')
    for gone in ("usr/sbin/aws", "usr/lib/ocf/resource.d/heartbeat/awsvip"):
        (node.root / gone).unlink()
    assert survey(node.host(), SurveyParams()).missing == ()


def missing(node: FakeNode, agent: str) -> list[str]:
    """The codes of what a resource with this agent lacks on the node."""
    (node.root / "etc/muster/muster.toml").write_text(
        SPEC + f'[[resource]]\nid = "web"\nagent = "{agent}"\n'
    )
    return [problem.code for problem in survey(node.host(), SurveyParams()).missing]


@pytest.mark.parametrize(
    ("agent", "unit"),
    [
        ("systemd:nginx", "nginx.service"),
        ("systemd:backup.timer", "backup.timer"),
        ("systemd:app@one", "app@one.service"),
        ("systemd:app@", "app@pacemaker.service"),
        ("service:nginx", "nginx.service"),
    ],
)
def test_units_are_looked_up_in_systemd(node: FakeNode, agent: str, unit: str) -> None:
    """Its file may be another one, or none: of a template, or written by a generator."""
    assert missing(node, agent) == [AGENT_MISSING.code]
    node.units[unit] = ["loaded", "inactive", "generated"]
    assert missing(node, agent) == []
    node.units[unit] = ["masked", "inactive", "masked"]
    assert missing(node, agent) == [SERVICE_MASKED.code]
    node.units[unit] = ["bad-setting", "inactive", ""]
    assert missing(node, agent) == [UNIT_UNUSABLE.code]


@pytest.mark.parametrize(
    ("agent", "file"),
    [
        ("ocf:heartbeat:pgsql", "usr/lib/ocf/resource.d/heartbeat/pgsql"),
        ("lsb:backup", "etc/init.d/backup"),
        ("service:backup", "etc/init.d/backup"),
    ],
)
def test_scripts_are_looked_up(node: FakeNode, agent: str, file: str) -> None:
    assert missing(node, agent) == [AGENT_MISSING.code]
    (node.root / file).parent.mkdir(parents=True, exist_ok=True)
    (node.root / file).touch()
    assert missing(node, agent) == []


def test_nagios_plugins_are_looked_up_in_pacemaker(node: FakeNode) -> None:
    node.answers["crm_resource"] = RunResult(0, "check_http\ncheck_tcp\n", "")
    assert missing(node, "nagios:check_http") == []
    assert missing(node, "nagios:check_ftp") == [AGENT_MISSING.code]


GFS2 = """[[shared_disk]]
volume = "vol-042a5652867304f09"
name = "data"
[[resource]]
id = "locks"
agent = "ocf:pacemaker:controld"
group = "shared"
[[resource]]
id = "srv"
agent = "ocf:heartbeat:Filesystem"
group = "shared"
options = { device = "{disk:data}", directory = "/srv", fstype = "gfs2" }
[[group]]
id = "shared"
clone = true
"""


@pytest.mark.parametrize(
    ("gone", "message", "part"),
    [
        ("usr/sbin/dlm_controld", PACKAGE_MISSING, "sudo dnf install dlm"),
        ("usr/sbin/mkfs.gfs2", PACKAGE_MISSING, "gfs2-utils"),
        ("sys/module/dlm", KERNEL_MODULE_MISSING, "dlm"),
        ("lib/modules/6.1.0/modules.dep", KERNEL_MODULE_MISSING, "gfs2"),
    ],
)
def test_gfs2_needs_its_parts_of_the_kernel_and_its_programs(
    node: FakeNode, gone: str, message: Message, part: str
) -> None:
    """One module is loaded already, the other one can be."""
    (node.root / "etc/muster/muster.toml").write_text(f"{SPEC}{GFS2}")
    there = {
        "usr/sbin/dlm_controld": "",
        "usr/sbin/mkfs.gfs2": "",
        "sys/module/dlm": "",
        "proc/sys/kernel/osrelease": "6.1.0\n",
        "lib/modules/6.1.0/modules.dep": "kernel/fs/gfs2/gfs2.ko.xz:\n",
        "usr/lib/ocf/resource.d/pacemaker/controld": "",
        "usr/lib/ocf/resource.d/heartbeat/Filesystem": "",
    }
    for agent, options in (("controld", ()), ("Filesystem", ("device", "directory", "fstype"))):
        named = "".join(f'<parameter name="{option}"/>' for option in options)
        told = f"<resource-agent><parameters>{named}</parameters></resource-agent>"
        node.answers[agent] = RunResult(0, told, "")
    for path, text in there.items():
        (node.root / path).parent.mkdir(parents=True, exist_ok=True)
        (node.root / path).write_text(text)
    before = survey(node.host(), SurveyParams()).missing
    (node.root / gone).unlink()
    [problem] = [p for p in survey(node.host(), SurveyParams()).missing if p not in before]
    assert problem.code == message.code
    assert part in " ".join(problem.params.values())


def test_efs_needs_its_id_and_the_nfs_client(node: FakeNode) -> None:
    file, text = node.root / "etc/muster/muster.toml", f'{SPEC}[[efs]]\nname = "files"\n'
    file.write_text(text)
    unknown, package = survey(node.host(), SurveyParams()).missing
    assert unknown.code == EFS_ID_UNKNOWN.code
    assert package.params["command"] == "sudo dnf install nfs-utils"

    file.write_text(f'{text}[efs-ids]\nfiles = "fs-01234567"\n')
    (node.root / "usr/sbin/mount.nfs4").touch()
    assert survey(node.host(), SurveyParams()).missing == ()


def test_lvmlockd_is_not_installed_for_a_kernel_without_dlm(node: FakeNode) -> None:
    """Its agent can use no locks but those of DLM."""
    assert missing(node, "ocf:heartbeat:lvmlockd") == [
        AGENT_MISSING.code,
        KERNEL_MODULE_MISSING.code,
    ]
    (node.root / "sys/module/dlm").mkdir(parents=True)
    assert missing(node, "ocf:heartbeat:lvmlockd") == [AGENT_MISSING.code, PACKAGE_MISSING.code]


FILESYSTEM = """<resource-agent name="Filesystem"><parameters>
<parameter name="device" required="1"/><parameter name="fstype" required="1"/>
<parameter name="old" required="1"><deprecated/></parameter>
</parameters><actions><action name="start"/></actions></resource-agent>"""


def wants(node: FakeNode, resource: str) -> None:
    """Have the node want one resource, and an agent Filesystem that is there."""
    agent = node.root / "usr/lib/ocf/resource.d/heartbeat/Filesystem"
    agent.touch()
    node.answers["Filesystem"] = RunResult(0, FILESYSTEM, "")
    (node.root / "etc/muster/muster.toml").write_text(f"{SPEC}[[resource]]\n{resource}")


def test_invalid_agent_option_is_reported_before_the_founding(node: FakeNode) -> None:
    wants(node, 'id = "d"\nagent = "ocf:heartbeat:Filesystem"\noptions = {fstype = "x", b = 1}\n')
    unknown, lacking = survey(node.host(), SurveyParams()).missing
    assert (unknown.code, unknown.params["names"]) == (OPTION_UNKNOWN.code, "b")
    assert (lacking.code, lacking.params["names"]) == (OPTION_MISSING.code, "device")


def test_agent_metadata_is_cached_until_its_file_changes(node: FakeNode) -> None:
    wants(node, 'id = "d"\nagent = "Filesystem"\noptions = {fstype = "x", device = "y"}\n')
    for _ in range(2):
        assert survey(node.host(), SurveyParams()).missing == ()
    asked = [call for call in node.calls if call[-1] == "meta-data"]
    assert len(asked) == 1
    (node.root / "usr/lib/ocf/resource.d/heartbeat/Filesystem").write_text("another")
    survey(node.host(), SurveyParams())
    assert len([call for call in node.calls if call[-1] == "meta-data"]) == 2


def test_a_name_that_means_two_agents_is_refused(node: FakeNode) -> None:
    for provider in ("heartbeat", "pacemaker"):
        folder = node.root / "usr/lib/ocf/resource.d" / provider
        folder.mkdir(exist_ok=True)
        (folder / "Dummy").touch()
    wants(node, 'id = "d"\nagent = "Dummy"\n')
    [problem] = survey(node.host(), SurveyParams()).missing
    assert problem.code == AGENT_AMBIGUOUS.code
    assert problem.params["choices"] == "ocf:heartbeat:Dummy or ocf:pacemaker:Dummy"


def test_agent_without_metadata_is_reported(node: FakeNode) -> None:
    wants(node, 'id = "d"\nagent = "ocf:heartbeat:Filesystem"\n')
    node.answers["Filesystem"] = RunResult(1, "", "no such interpreter")
    [problem] = survey(node.host(), SurveyParams()).missing
    assert (problem.code, problem.why) == (AGENT_METADATA_MISSING.code, "no such interpreter")


@pytest.mark.parametrize(
    ("options", "told"),
    [
        ("pwer_timeout = 9", "pwer_timeout, which fence_aws on this node does not accept"),
        ('pcmk_host_map = "a:1\\nb:2"', "line break"),
    ],
)
def test_invalid_fence_agent_option_is_reported(node: FakeNode, options: str, told: str) -> None:
    (node.root / "etc/muster/muster.toml").write_text(f"{SPEC}[fencing.options]\n{options}\n")
    [problem] = survey(node.host(), SurveyParams()).missing
    assert told in problem.what


def test_spec_that_root_cannot_use_is_reported(node: FakeNode) -> None:
    (node.root / "etc/muster/muster.toml").write_text("[cluster]\nnmae = 1\nname = 'web'\n")
    [problem] = survey(node.host(), SurveyParams()).missing
    assert "nmae" in problem.sentence


def test_node_without_a_spec_lacks_nothing(node: FakeNode) -> None:
    (node.root / "etc/muster/muster.toml").unlink()
    assert survey(node.host(), SurveyParams()).missing == ()


@pytest.mark.parametrize(
    ("path", "content", "expected"),
    [
        ("sys/devices/virtual/dmi/id/board_asset_tag", "i-0abc0abc0abc0abc0\n", "asset"),
        ("var/lib/cloud/data/instance-id", "i-0abc0abc0abc0abc0\n", "asset"),
        ("sys/devices/virtual/dmi/id/board_asset_tag", "Not Specified\n", "member"),
    ],
)
def test_the_instance_id_without_imds(
    node: FakeNode, path: str, content: str, expected: str
) -> None:
    file: Path = node.root / path
    file.parent.mkdir(parents=True)
    file.write_text(content)
    wanted = {"asset": "i-0abc0abc0abc0abc0", "member": "i-00000000000000001"}[expected]
    assert survey(node.host(), SurveyParams(IDENTITY)).instance_id == wanted


def test_each_boot_has_a_name_of_its_own(node: FakeNode) -> None:
    folder = node.root / "proc/sys/kernel/random"
    folder.mkdir(parents=True)
    (folder / "boot_id").write_text("2d5a3f2e-0000\n")
    node.answers["systemctl"] = RunResult(0, "123456\n", "")
    assert systemd.started(node) == "123456"
    del node.answers["systemctl"]
    assert survey(node.host(), SurveyParams()).boot_id == "2d5a3f2e-0000/"

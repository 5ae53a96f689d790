"""fence_aws has no deadline of its own: root's AWS profile limits its calls."""

from dataclasses import replace

import pytest
from boto3 import Session

from fake_node import SPEC
from muster_common.messages.cloud.fence_agent import FENCE_AWS_UNLIMITED
from muster_common.model.steps import Verb
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.survey import survey
from muster_spec.protocol.helper_protocol import PrepareParams, SurveyParams
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.agent_sets import DISTRIBUTION
from musterd.lifecycle import bootstrap, membership


def host_with(node, agent):
    host = node.host()
    host.paths.spec.write_text(f'{SPEC}[fencing]\nagent = "{agent}"\n')
    return host


def test_botocore_gives_up_before_pacemaker_does(stock, monkeypatch):
    host = host_with(stock, "fence_aws")
    assert FENCE_AWS_UNLIMITED.code in {one.code for one in survey(host, SurveyParams()).unprepared}
    prepare(host, PrepareParams())
    assert survey(host, SurveyParams()).prepared
    assert prepare(host, PrepareParams()).changed == ()
    monkeypatch.setenv("AWS_CONFIG_FILE", str(host.paths.aws_config))
    keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
    config = Session().resource("ec2", **keys).meta.client.meta.config  # as fence_aws does
    each = max(config.connect_timeout, config.read_timeout)
    assert config.retries["total_max_attempts"] * each < 150


def test_other_clusters_get_no_limits(stock):
    host = host_with(stock, "fence_muster")
    prepare(host, PrepareParams())
    assert "max_attempts" not in host.paths.aws_config.read_text()
    assert survey(host, SurveyParams()).prepared


def test_cluster_that_keeps_fence_aws_without_naming_it_gets_them(stock):
    host = host_with(stock, "fence_aws")
    host.paths.spec.write_text(host.paths.spec.read_text().partition("[fencing]")[0])
    prepare(host, PrepareParams(agent_set=DISTRIBUTION))
    assert "max_attempts" in host.paths.aws_config.read_text()


def test_an_administrators_own_limit_stays(stock):
    host = host_with(stock, "fence_aws")
    host.paths.aws_config.parent.mkdir(parents=True, exist_ok=True)
    host.paths.aws_config.write_text("[default]\nregion = eu-west-1\nmax_attempts = 7\n")
    prepare(host, PrepareParams())
    lines = host.paths.aws_config.read_text().splitlines()
    assert [line for line in lines if "max_attempts" in line] == ["max_attempts = 7"]
    assert "retry_mode = standard" in lines


def test_a_formed_member_adds_them_after_a_change_to_fence_aws(stock):
    prepare(host_with(stock, "fence_muster"), PrepareParams())
    host = host_with(stock, "fence_aws")
    found = survey(host, SurveyParams())
    facts = replace(found, corosync=CorosyncConfig.OURS, running=True, trusted=True)
    assert membership.member_step(facts, need_proof=False).step.verb is Verb.PREPARE
    done = bootstrap.after(Verb.PREPARE, facts)
    assert membership.member_step(done, need_proof=False).step is None


@pytest.mark.parametrize(
    ("agent", "script", "skips"),
    [
        ("fence_aws", "device_opt = ['region']", False),
        ("fence_aws", "device_opt = ['region', 'skip_os_shutdown']", True),
        ("fence_muster", "", None),
    ],
)
def test_survey_reports_whether_fence_aws_can_skip_the_shutdown(stock, agent, script, skips):
    (stock.root / "usr/sbin/fence_aws").write_text(script)
    assert survey(host_with(stock, agent), SurveyParams()).skips_shutdown is skips

"""`validate` finds all that pcs rejects, on a node without a cluster, and leaves no trace."""

import pytest

from fake_node import NO_TAGS, SPEC
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.files import SPEC_CHANGED
from muster_common.messages.cluster.running import CONFIGURATION_REFUSED
from muster_helper.bootstrap.trial_build import validate
from muster_spec.protocol.helper_protocol import ValidateParams
from refused import refused

RESOURCES = "".join(
    f'[[resource]]\nid = "{name}"\nagent = "systemd:{name}"\ndata = []\n' for name in "abc"
)
ORDER = '[[constraint]]\ntype = "order"\nfirst = "a"\nthen = "b"\n'


@pytest.fixture
def problems(node):
    node.paths.spec.write_text(f'{SPEC}elastic_ip = "allocate"\n{RESOURCES}{ORDER}')
    params = ValidateParams(NO_TAGS, node.configure_params().spec_digest)
    return lambda: validate(node.host(), params).problems


def test_a_valid_spec_needs_neither_ec2_nor_a_cluster(node, problems):
    before = node.snapshot().keys()
    assert problems() == ()
    assert node.ran("crm_verify")
    assert all("metadata-" in name for name in node.snapshot().keys() - before)


def test_independent_refusals_are_all_reported_with_their_keys(node, problems):
    def pcs(words):
        if words[2] == "constraint":
            return RunResult(1, "", "Error: Resource 'a' does not exist")
        return RunResult(int("unit=a" in words or "unit=c" in words), "", "Error: invalid")

    node.answers["pcs"] = pcs
    assert [(each.params["key"], each.why) for each in problems()] == [
        ("resource.0", "Error: invalid"),
        ("resource.2", "Error: invalid"),
    ]


def test_error_found_only_by_pacemaker_is_reported(node, problems):
    node.answers["crm_verify"] = RunResult(78, "", "Errors found during check")
    assert [each.code for each in problems()] == [CONFIGURATION_REFUSED.code]


def test_root_validates_only_the_spec_that_musterd_has(node):
    with refused(SPEC_CHANGED):
        validate(node.host(), ValidateParams(NO_TAGS, "0" * 64))

"""A node that enforces SELinux warns of an EFS file system without `context`."""

import pytest
from tests.unit.muster_helper.checks.test_workload_configuration import write
from tests.unit.muster_spec.test_storage import ON_EFS, SHARED, spec, stored

from muster_common.messages.tables.efs import EFS_WITHOUT_CONTEXT
from muster_helper import survey

LABELLED = ON_EFS + 'context = "system_u:object_r:httpd_sys_rw_content_t:s0"\n'


@pytest.mark.parametrize(
    ("enforce", "store", "warns"),
    [
        ("1", ON_EFS, True),
        ("0", ON_EFS, False),
        (None, ON_EFS, False),
        ("1", LABELLED, False),
        ("1", SHARED, False),
    ],
)
def test_only_unlabelled_efs_on_an_enforcing_node_is_warned_of(node, enforce, store, warns):
    if enforce is not None:
        write(node, "/sys/fs/selinux/enforce", enforce)
    problems = survey._workload_problems(node.host(), spec(store, stored("nginx", "/var/www")))
    assert [each.code for each in problems] == [EFS_WITHOUT_CONTEXT.code] * warns

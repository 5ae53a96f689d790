"""EC2 stops a member for a scheduled event, after the spec has changed since its launch."""

import pytest

from incidents import booted_again, disturbances_of, spare_of
from kinds.web import TRIO, spec
from muster_common.messages.cluster.repairs import RETIRED_STARTED
from muster_common.messages.cluster.spreading import SPEC_RESTORED
from repairs import repaired, repairs
from spec_changes import FILE, push

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]


def has(cluster, node, text):
    return cluster.lab.run(node.instance_id, "cat", FILE, check=False).stdout == text


def test_member_is_started_after_a_scheduled_stop_and_keeps_the_pushed_spec(cluster):
    lab, holder, node, mark = cluster.lab, cluster.holder(), spare_of(cluster), cluster.mark()
    text = spec(more="[replace]\nstart_timeout_s = 900")
    push(lab, holder.instance_id, text)
    assert has(cluster, node, text)

    # cloud-init writes the first spec again at the next boot.
    cluster.run(node, "rm /var/lib/cloud/instance/sem/config_write_files")
    leader = lab.node(node.instance_id).leader
    lab.retire(node.instance_id)
    booted_again(cluster, node, leader)
    cluster.healthy(90)
    repaired(cluster, node, SPEC_RESTORED.code, mark.at)
    assert has(cluster, node, text)
    made = [code for each in cluster.nodes for code in repairs(lab, each, mark.at)]
    assert made.count(RETIRED_STARTED.code) == 1
    assert disturbances_of(cluster, holder, mark) == []

"""Instances without user data form a cluster, and one is replaced, as the manual says."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from clusters import SCALED, Cluster
from grown import assert_one_cluster, holder_of
from guides import read_recipe
from observe import own_lab, status
from scaled import fences
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(1500)]

[JOIN] = read_recipe("reference/aws-cli", "On running instances")
WAIT, LEAVE, CHECK = read_recipe("reference/replacing-nodes", "By hand")
ADDRESS = "10.0.0.68"
LAUNCH = {"tags": {"muster:cluster": "web"}, "metadata_tags": False, "files": SCALED}


def test_running_instances_form_a_cluster_whose_holder_is_replaced():
    with own_lab("byhand") as lab:
        cluster = Cluster(lab, lab.launch(3, **LAUNCH))
        lab.wait_boot()
        with ThreadPoolExecutor() as terminals:
            list(terminals.map(lambda node: type_on(lab, node, JOIN), cluster.nodes))
        cluster.healthy()
        old, fenced = holder_of(cluster, ADDRESS), fences(lab)
        cluster.uuid = status(lab, old.instance_id)["cluster"]["uuid"]

        [new] = lab.launch(1, **LAUNCH)
        lab.wait_boot(new.instance_id)
        for command in (JOIN, WAIT, CHECK, LEAVE):
            type_on(lab, new, command, NODE=old.hostname)
        cluster.nodes = [*cluster.others(old), new]
        assert_one_cluster(cluster)
        lab.terminate(old.instance_id)
        cluster.healthy()
        assert holder_of(cluster, ADDRESS) in cluster.nodes
        assert fences(lab) == fenced

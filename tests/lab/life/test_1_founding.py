"""Blank instances have formed one cluster from user data alone. These tests only read."""

import json
import re

import pytest

from clusters import Cluster
from grown import FILES
from observe import ids, said, status, until
from vault import ADDRESS, Vault

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


def test_every_node_reports_formed_and_the_same_cluster(web: Cluster) -> None:
    told = [status(web.lab, node) for node in ids(web.nodes)]
    assert {each["phase"] for each in told} == {"formed"}
    assert len({each["cluster"]["uuid"] for each in told}) == 1
    assert all(re.fullmatch("[0-9a-f]{32}", each["cluster"]["uuid"]) for each in told)
    for each in told:
        assert {node["instance_id"] for node in each["nodes"]} == set(ids(web.nodes))
        assert all(node["online"] for node in each["nodes"])


def test_nodes_are_named_as_ec2_names_them(web: Cluster) -> None:
    names = [said(web.lab, node, "hostname") for node in ids(web.nodes)]
    assert names == [f"ip-{str(node.address).replace('.', '-')}" for node in web.nodes]
    assert {node["name"] for node in status(web.lab, web.nodes[0].instance_id)["nodes"]} == set(
        names
    )


def test_pcs_sees_a_clean_cluster_from_every_node(web: Cluster) -> None:
    for node in ids(web.nodes):
        told = said(web.lab, node, "pcs", "status")
        assert "partition with quorum" in told
        assert f"Online: [ {' '.join(sorted(each.hostname for each in web.nodes))} ]" in told
        assert re.findall(r"(?i)warning|failed|stopped|offline|unclean", told) == []
        for daemon in ("corosync", "pacemaker", "pcsd"):
            assert f"{daemon}: active/enabled" in told


def test_pcsd_knows_every_node_from_every_node(web: Cluster) -> None:
    for node in ids(web.nodes):
        told = said(web.lab, node, "pcs", "status", "pcsd").splitlines()
        assert sorted(line.strip() for line in told) == [
            f"{each.hostname}: Online" for each in sorted(web.nodes, key=lambda n: n.hostname)
        ]


def test_pacemaker_finds_nothing_wrong_with_the_configuration(web: Cluster) -> None:
    for node in ids(web.nodes):
        done = web.lab.run(node, "crm_verify", "--live-check")
        assert (done.stdout, done.stderr) == ("", "")


def test_the_cluster_files_are_the_same_everywhere_and_closed(web: Cluster) -> None:
    sums = {said(web.lab, node, "sha256sum", *FILES) for node in ids(web.nodes)}
    assert len(sums) == 1
    uuid = status(web.lab, web.nodes[0].instance_id)["cluster"]["uuid"]
    for node in ids(web.nodes):
        conf = said(web.lab, node, "cat", FILES[0])
        assert re.findall(r"cluster_uuid: (\w+)", conf) == [uuid]
        modes = said(web.lab, node, "stat", "--format=%U %a", *FILES).splitlines()
        assert modes == ["root 644", "root 400", "hacluster 400"]


def test_no_password_of_hacluster_exists(web: Cluster) -> None:
    for node in ids(web.nodes):
        assert said(web.lab, node, "passwd", "--status", "hacluster").split()[1] == "L"


def test_the_fence_device_knows_which_instance_each_node_is(web: Cluster) -> None:
    wanted = {node.hostname: node.instance_id for node in web.nodes}
    assert status(web.lab, web.nodes[0].instance_id)["fencing"]["map"] == wanted
    config = said(web.lab, web.nodes[0].instance_id, "pcs", "stonith", "config")
    [told] = re.findall(r"pcmk_host_map=(\S+)", config)
    assert dict(pair.split(":") for pair in told.split(";")) == wanted


def test_both_addresses_answer_from_outside(web: Cluster, vault: Vault) -> None:
    web.lab.outside("ping", "-c", "1", "-w", "30", ADDRESS)
    web.lab.outside("ping", "-c", "1", "-w", "30", vault.elastic_ip, place="internet")
    # EC2's view is read again within ten seconds of the address's arrival.
    agreed = until(web.lab, web.nodes[0].instance_id, lambda now: now["addresses"][0]["agrees"])
    [address] = agreed["addresses"]
    holder = address["node"]
    [node] = [each for each in web.lab.nodes() if ADDRESS in each.addresses]
    assert node.hostname == holder
    filters = f"Name=public-ip,Values={vault.elastic_ip}"
    answer = web.lab.aws("ec2", "describe-addresses", "--filters", filters)
    assert json.loads(answer.stdout)["Addresses"][0]["PrivateIpAddress"] == ADDRESS

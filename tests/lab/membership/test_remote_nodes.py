"""A remote node is launched like a member, and is fenced like one."""

import pytest

from kinds.remote import REMOTE, members_of, remote_of
from kinds.web import GROUP
from metadata_access import has_role
from observe import ids, stops, until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(REMOTE)]


def online(now, role):
    return {one["instance_id"] for one in now["nodes"] if one["role"] == role and one["online"]}


def assert_roles(cluster):
    wanted = {*ids(members_of(cluster))}, {remote_of(cluster).instance_id}
    member = cluster.nodes[0].instance_id
    until(cluster.lab, member, lambda now: (online(now, "member"), online(now, "remote")) == wanted)
    cluster.healthy()


def test_instance_beyond_the_members_has_no_vote_and_can_be_fenced(cluster):
    assert_roles(cluster)
    dc = cluster.dc()
    assert "Expected votes:   2" in cluster.run(dc, "corosync-quorumtool -s")
    device = cluster.run(dc, "pcs stonith config")
    assert all(f"{node.hostname}:{node.instance_id}" in device for node in cluster.nodes)
    cluster.run(dc, "muster plan")


def test_crashed_remote_node_is_fenced_before_the_failover_and_returns(cluster):
    lab, remote = cluster.lab, remote_of(cluster)
    if cluster.holder() != remote:
        cluster.run(cluster.dc(), f"muster move {GROUP} {remote.hostname}")
    assert cluster.holder() == remote
    before = len(stops(lab, remote.instance_id))
    lab.kill(remote.instance_id)
    assert cluster.holder() != remote
    assert "StopInstances" in stops(lab, remote.instance_id)[before:]
    assert_roles(cluster)
    assert not has_role(cluster, remote, "www-data")


def test_remote_node_admits_the_users_of_the_spec_to_the_role(cluster):
    remote = remote_of(cluster)
    assert not has_role(cluster, remote, "www-data")
    cluster.configure(f'{REMOTE.spec}\n[instance-role]\nusers = ["www-data"]\n')
    cluster.until(lambda: has_role(cluster, remote, "www-data"), "it admits the user", 150)
    assert not has_role(cluster, remote, "nobody")
    cluster.configure(REMOTE.spec)
    cluster.until(lambda: not has_role(cluster, remote, "www-data"), "it refuses the user", 150)

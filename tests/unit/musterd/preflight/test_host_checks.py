"""Automatic recovery, and the comparison of corosync.conf."""

from dataclasses import replace

from tests.unit.musterd.preflight.test_checks import NAMES, instance, way, well

from musterd.preflight import host_checks


def test_an_instance_with_automatic_recovery_is_named():
    seen = instance(well(), auto_recovery=True)
    [found] = host_checks.auto_recovery(seen)
    assert f"--instance-id {seen.instances[0].instance_id} --auto-recovery disabled" in found.fix


def test_corosync_conf_is_compared_among_the_members_that_answer():
    def codes(seen):
        return [one.code.removeprefix("corosync-conf-") for one in host_checks.corosync_conf(seen)]

    assert codes(well()) == []
    formed = replace(well(), members=tuple(NAMES[:2]))
    assert codes(formed) == ["same"]
    edited = replace(formed.facts, corosync_digest="another")
    differing = replace(formed, peer_facts={**formed.peer_facts, NAMES[1]: edited})
    assert codes(differing) == ["differs"]
    assert codes(way(differing, trouble="silent")) == ["unknown"]

"""A directory on EFS stays mounted for as long as its service runs."""

import pytest

import file_service
from kinds.services import SERVICES
from muster_demo.cluster import PRIVATE

SLOW_STOP = "[Service]\nExecStop=sleep 2\n"

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(SERVICES)]


def test_plain_reboot_of_the_holder_loses_no_file(cluster):
    lab = cluster.lab
    holder = file_service.holder(lab, PRIVATE)
    for point in ("/mnt/muster/shared", file_service.DIRECTORY):
        order = cluster.run(holder, f"systemctl show --value --property=Before {point}").split()
        assert "remote-fs.target" in order
        assert "local-fs.target" not in order
    with file_service.storing(lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        lab.reboot(holder.instance_id)
        lab.wait_boot(holder.instance_id)
        seen.wait_for_commits(timeout=120)
        assert file_service.holder(lab, PRIVATE).instance_id != holder.instance_id
        file_service.verified(lab, PRIVATE, seen)


def test_unmanaged_service_stops_before_its_mounts_at_a_reboot(cluster):
    """Debian 12's Pacemaker Remote also exits while its resources run."""
    lab = cluster.lab
    cluster.write({f"/etc/systemd/system/{file_service.UNIT}.service.d/slow.conf": SLOW_STOP})
    holder = file_service.holder(lab, PRIVATE)
    with file_service.storing(lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        cluster.run(holder, "pcs property set maintenance-mode=true")
        cluster.settle()
        lab.reboot(holder.instance_id)
        lab.wait_boot(holder.instance_id)
        online = f"nodes/node[@name='{holder.hostname}'][@online='true']"
        cluster.until(lambda: cluster.state().find(online) is not None, "the node is back")
        cluster.run(holder, "pcs property set maintenance-mode=false")
        seen.wait_for_commits(timeout=120)
        file_service.verified(lab, PRIVATE, seen)

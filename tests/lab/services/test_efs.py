"""A directory on EFS stays mounted for as long as its service runs."""

import pytest

import file_service
from kinds.efs import EFS
from muster_demo.cluster import PRIVATE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(EFS)]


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

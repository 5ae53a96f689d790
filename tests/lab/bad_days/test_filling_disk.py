"""A node's disk fills up: every member warns while Corosync still works."""

import time

import pytest

from bad_day import bad_day, record
from muster_common.messages import disk_space as messages
from observe import status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

# The nodes share this machine's disk, so Corosync's directory moves to a small file system.
FOLDER = "/var/lib/corosync"
SMALL = f"""set -e
cp -a {FOLDER} /run/kept
mount -t tmpfs -o size=10m,nr_inodes=1000 none {FOLDER}
cp -a /run/kept/. {FOLDER}
"""
STEPS = (
    ("head -c 9M /dev/zero > filler", messages.DISK_FILLING),
    ("cat /dev/zero >> filler || true", messages.DISK_FULL),
    ("rm filler; seq -f filler%g 900 | xargs touch", messages.INODES_LOW),
    ("seq -f filler%g 990 | xargs touch", messages.INODES_EXHAUSTED),
    (f"rm filler*; mount -o remount,ro {FOLDER}", messages.DISK_READ_ONLY),
)


def test_every_member_reports_a_filling_disk():
    with bad_day("filling") as day:
        node, began, longest = day.holder(), time.time(), 0.0

        def shown(wanted):
            for one in day.nodes:
                findings = status(day.lab, one.instance_id)["findings"]
                disks = [each for each in findings if each["code"].startswith("disk-")]
                if [(each["code"], each["severity"]) for each in disks] != wanted:
                    return False
                assert all(f"{FOLDER} of {node.hostname}" in each["what"] for each in disks)
            return True

        day.lab.run(node.instance_id, "sh", "-c", SMALL)
        assert shown([])
        for command, message in STEPS:
            day.lab.run(node.instance_id, "sh", "-c", f"cd {FOLDER}; {command}")
            wanted = [(message.code, message.severity)]
            longest = max(longest, day.until(lambda now=wanted: shown(now), message.code, 120))
        day.lab.run(node.instance_id, "mount", "-o", "remount,rw", FOLDER)
        day.until(lambda: shown([]), "the findings end", 120)
        day.healthy()
        assert day.interruptions(began) == []
        record(
            "Corosync's file system runs out of space, then of inodes, and turns read-only",
            f"a warning at 90 %, then errors, on every member within {longest:.0f} s",
        )

"""A directory that follows its service: where it is mounted, and what must never happen."""

import tomllib
from collections.abc import Iterator

import pytest

import mariadb
from kinds.data import DATA, SPEC
from muster_bench.commits import Commits
from muster_cli import SAME, attempt, plan
from muster_demo.cluster import PRIVATE

# An interactive shell ignores SIGTERM.
SHELL = "systemd-run -q --unit={unit} sh -c 'sleep infinity | (cd {directory}; exec bash -i)'"
# The Filesystem agent needs many seconds for each scan of this process.
THREADS = """
import threading, time
files = [open("/dev/null") for _ in range(900)]
for _ in range(500):
    threading.Thread(target=time.sleep, args=[3600]).start()
"""

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]


@pytest.fixture
def commits(cluster) -> Iterator[Commits]:
    cluster.run(holder(cluster), "mariadb -e 'truncate app.committed'")
    with mariadb.committing(cluster.lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        yield seen
        seen.wait_for_commits(timeout=120)
        assert mariadb.lost_rows(cluster.lab, holder(cluster).instance_id, seen) == []
        print("pauses:", seen.pauses())


def holder(cluster):
    script = "grep ' /mnt/muster/data ' /proc/mounts || true"
    [node] = [node for node in cluster.running() if cluster.run(node, script)]
    return node


def where(cluster, resource):
    found = cluster.state().find(f".//resource[@id='{resource}'][@role='Started']/node")
    return None if found is None else cluster.named(found.get("name"))


def await_move(cluster, former):
    cluster.until(lambda: where(cluster, "db") not in (None, former), "the database moves", 180)


def test_new_disk_is_formatted_by_one_node_and_gets_the_images_files(cluster):
    node = holder(cluster)
    assert cluster.state().findall("failures/failure") == []
    assert cluster.run(node, "cibadmin --query").count('name="muster-formatted-') == 1
    assert cluster.run(node, f"findmnt -no FSTYPE {mariadb.DIRECTORY}") == "xfs"
    owners = cluster.everywhere(f"cd {mariadb.DIRECTORY}; stat -c '%U %G %a' . mysql ibdata1")
    assert len(set(owners)) == 1
    assert plan(cluster, cluster.dc(), SAME)["differences"] == []
    exported = tomllib.loads(cluster.run(node, "muster export"))
    assert exported["resource"] == tomllib.loads(SPEC)["resource"]
    assert "constraint" not in exported


def test_standby_does_not_start_it_by_hand_by_a_package_or_at_boot(cluster):
    node, mark = cluster.others(holder(cluster))[0], cluster.mark()
    cluster.defer(cluster.run, node, "systemctl enable mariadb")
    guard = "/etc/systemd/system/mariadb.service.d/muster-start-guard.conf"
    cluster.run(node, "invoke-rc.d mariadb restart")
    cluster.lab.reboot(node.instance_id)
    cluster.lab.wait_boot(node.instance_id)
    cluster.healthy()
    cluster.run(node, "systemctl disable mariadb")
    cluster.until(lambda: "Glob" not in cluster.run(node, f"cat {guard}"), "one condition is left")
    cluster.run(node, "systemctl start mariadb")
    since = f"journalctl -q -S @{mark.at:.0f} _SYSTEMD_UNIT=mariadb.service"
    assert cluster.run(node, since) == ""
    assert cluster.disturbances(mark) == [f"{node.hostname}: went down"]


@pytest.mark.usefixtures("commits")
def test_shells_on_a_busy_holder_survive_a_restart_and_do_not_hold_up_a_move(cluster):
    node, mark = holder(cluster), cluster.mark()
    cluster.defer(attempt, cluster, node, "systemctl stop 'user-work-*'")
    cluster.run(node, f"systemd-run -q --unit=user-work-0 python3 -c '{THREADS}'")
    for number, directory in enumerate((mariadb.DIRECTORY, "/mnt/muster/data"), 1):
        cluster.run(node, SHELL.format(unit=f"user-work-{number}", directory=directory))
    shells = "pgrep --count --full --exact 'bash -i' || true"
    cluster.run(node, "pcs resource restart db")
    assert cluster.run(node, shells) == "2"
    cluster.run(node, "muster move db")
    assert holder(cluster) != node
    assert cluster.mark().boots == mark.boots
    assert cluster.run(node, shells) == "0"
    assert cluster.run(node, "systemctl is-active user-work-0") == "active"
    log = f"journalctl -qo short-precise -S @{mark.at:.0f} -t muster-unmount -t pacemaker-controld"
    lines = cluster.run(node, f"{log} | grep 'SIG\\|stop operation'")
    assert lines.count("SIGKILL") == 2
    print(lines)


@pytest.mark.usefixtures("commits")
def test_power_cut_loses_no_row(cluster):
    node = holder(cluster)
    cluster.lab.kill(node.instance_id)
    await_move(cluster, node)

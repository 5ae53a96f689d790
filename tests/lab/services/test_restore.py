"""A shared disk's restore from a workstation, while nodes leave, return and lose their power."""

import signal
import time
from dataclasses import replace

import pytest

import mariadb
from fake_ec2.model import ACCOUNT
from kinds.data import DATA
from muster_cli import allow_workstation, plan
from muster_common import nvme
from muster_common.messages.stores import restore_points as messages
from observe import status
from scaled import aws, denied
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]

CIB = "/var/lib/pacemaker/cib/cib.xml"
# A newer image has allocated another id.
RENUMBER = """
sed -i 's/^\\(mysql:x:\\)[0-9]*/\\1321/' /etc/passwd
chown -R mysql /var/lib/mysql /run/mysqld
"""


class Operator:
    """Types `muster data`, and reads what the database has."""

    def __init__(self, cluster, home):
        self.cluster, self.lab = cluster, cluster.lab
        self._workstation = Workstation(cluster.lab, home)

    def start(self, *words, verb="data"):
        return self._workstation.start(verb, *words, "--cluster", "data")

    def run(self, *words, code=0, verb="data", at="", then=None):
        """With `at`, `then` is called with the process once a line begins so."""
        began, printed = time.monotonic(), ""
        with self.start(*words, verb=verb) as process:
            while at and f"\n{at}" not in printed and (line := process.stdout.readline()):
                printed += line
            if then:
                then(process)
            printed += process.communicate(timeout=self.cluster.patience(400))[0]
        print(f"$ muster {verb} {' '.join(words)} ({time.monotonic() - began:.0f} s)\n{printed}")
        assert process.returncode == code, printed
        return printed

    def volumes(self):
        return {*aws(self.lab, "ec2 describe-volumes", "Volumes[].VolumeId")}

    def count_deletions(self):
        calls = (call for call in self.lab.calls() if call.action.startswith("DeleteV"))
        return sum(call.outcome == "ok" for call in calls)

    def holder(self):
        def find():
            return self.cluster.state().find(".//resource[@id='db'][@role='Started']/node")

        self.cluster.until(lambda: find() is not None, "the database runs", 240)
        return self.cluster.named(find().get("name"))

    def insert(self, number):
        mariadb.sql(
            self.lab, self.holder().instance_id, f"insert app.committed (n) value ({number})"
        )

    def rows(self):
        return mariadb.numbers(self.lab, self.holder().instance_id)

    def tagged(self):
        return aws(
            self.lab,
            "ec2 describe-volumes --filters Name=tag:muster:disk,Values=data",
            "Volumes[].VolumeId",
        )

    def mounted(self, node=None):
        query = "crm_resource --resource data-mount --get-parameter device"
        return nvme.to_volume_id(self.cluster.run(node or self.holder(), query))


@pytest.fixture
def operator(cluster, tmp_path):
    """Row 1 is only in the snapshot that the module takes before a roll, and row 2 in none."""
    allow_workstation(cluster, "inspect", "operate", name="data")
    operator = Operator(cluster, tmp_path)
    cluster.run(operator.holder(), "mariadb -e 'truncate app.committed'")
    operator.run("snapshot", "--label", "first")
    operator.insert(1)
    assert "before-roll" in operator.run("--step=snapshot", f"--account={ACCOUNT}", verb="derive")
    operator.insert(2)
    deletions = operator.count_deletions()
    yield operator
    assert denied(cluster.lab) == set()
    assert operator.count_deletions() == deletions


@pytest.mark.destructive
def test_restore_survives_a_lost_workstation_a_power_cut_and_a_new_image(cluster, operator):
    lab, old, holder = cluster.lab, operator.mounted(), operator.holder()
    away = cluster.others(holder)[0]
    cluster.run(away, "pcs cluster stop")
    # As if it had run alone, and had been changed more often than the cluster.
    cluster.run(away, f"CIB_file={CIB} cibadmin --modify --xml-text '<cib epoch=\"9999\"/>'")

    with operator.start("restore", "--yes") as process:
        cluster.until(lambda: operator.mounted(holder) != old or process.poll(), "the commit", 240)
        process.send_signal(signal.SIGKILL)
        print(process.stdout.read())
    cluster.settle()
    assert operator.rows() == {1}
    operator.insert(3)
    new = operator.mounted()
    for node in cluster.nodes:
        lab.kill(node.instance_id)
    for node in (away, *cluster.others(away)):  # the first has a CIB with the old volume
        lab.boot(node.instance_id)
    lab.wait_boot()
    cluster.healthy()
    assert (operator.rows(), operator.mounted()) == ({1, 3}, new)

    assert plan(cluster, cluster.dc(), 0)["commands"] == []

    assert sorted(operator.tagged()) == sorted([old, new])
    mark = cluster.mark()
    [newcomer] = cluster.launch(user_data=replace(DATA, boot=RENUMBER).options["user_data"])
    lab.wait_boot()
    cluster.healthy()
    assert cluster.disturbances(mark) == []  # although its own server was running
    assert "ready for connections" in cluster.run(newcomer, "journalctl -qu mariadb")
    assert messages.RESTORE_UNFINISHED.code in cluster.codes(newcomer)
    cluster.run(newcomer, f"muster move db {newcomer.hostname}")
    assert (operator.holder(), operator.rows()) == (newcomer, {1, 3})
    assert cluster.run(newcomer, f"find {mariadb.DIRECTORY} -name ibdata1 -printf %U") == "321"
    operator.run("cleanup")
    assert operator.tagged() == [new]

    operator.run("undo", "--yes")
    assert (operator.rows(), operator.tagged()) == ({1, 2}, [old])

    def points():
        listed = status(lab, holder.instance_id)["restore_points"]
        return [(bool(point["id"]), point["overdue"]) for point in listed]

    cluster.until(lambda: points() == [(True, False)], "status shows the volume's snapshot")
    assert new in operator.run("list")

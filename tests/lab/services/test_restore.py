"""A shared disk's restore from a workstation, while nodes leave, return and lose their power."""

import json
import re
import signal
import time

import pytest

import held_pcs
import mariadb
from kinds.data import DATA, SPEC
from muster_cli import allow_workstation, plan
from muster_common import nvme
from muster_common.messages.stores import restore_points as messages
from muster_common.pacemaker.attributes import UNDER_WAY
from observe import status
from scaled import aws, denied
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]

CIB = "/var/lib/pacemaker/cib/cib.xml"
CREATE = 'create = { size = 4, iops = 100, format = "xfs" }'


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
    """Row 1 is in the snapshot `first`, and row 2 is not."""
    allow_workstation(cluster, "inspect", "operate", name="data")
    operator = Operator(cluster, tmp_path)
    cluster.run(operator.holder(), "mariadb -e 'truncate app.committed'")
    operator.insert(1)
    operator.run("snapshot", "--label", "first")
    operator.insert(2)
    operator.deletions = operator.count_deletions()  # a test adds those that it expects
    yield operator
    assert denied(cluster.lab) == set()
    assert operator.count_deletions() == operator.deletions


@pytest.mark.destructive
def test_pcs_command_that_spans_a_restore_does_not_bring_the_old_volume_back(cluster, operator):
    old, node = operator.mounted(), operator.holder()
    held_pcs.hold(cluster, node)
    operator.run("restore", "--yes")
    operator.insert(3)
    new = operator.mounted()
    for each in cluster.nodes:  # as before the restore has detached it
        where = f"--volume-id {old} --instance-id {each.instance_id} --device /dev/sdp"
        aws(cluster.lab, f"ec2 attach-volume {where}", "State")
    cluster.run(node, held_pcs.RELEASE)
    cluster.until(lambda: operator.mounted(node) == new, "the repair")
    cluster.settle()
    assert operator.rows() == {1, 3}
    cluster.healthy()


@pytest.mark.destructive
def test_restore_survives_a_lost_workstation_a_power_cut_and_other_nodes(cluster, operator):
    lab, old, holder = cluster.lab, operator.mounted(), operator.holder()
    cluster.run(holder, "rm -f /root/before.tar.gz; muster backup --output /root/before.tar.gz")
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
    cluster.run(holder, "muster restore /root/before.tar.gz")
    assert operator.mounted() == new

    assert sorted(operator.tagged()) == sorted([old, new])
    [newcomer] = cluster.launch()
    lab.wait_boot()
    cluster.healthy()
    assert messages.RESTORE_UNFINISHED.code in cluster.codes(newcomer)
    cluster.run(newcomer, f"muster move db {newcomer.hostname}")
    assert (operator.holder(), operator.rows()) == (newcomer, {1, 3})
    operator.run("cleanup")
    assert operator.tagged() == [new]

    operator.run("undo", "--yes")
    assert (operator.rows(), operator.tagged()) == ({1, 2}, [old])

    def points():
        listed = status(lab, holder.instance_id)["restore_points"]
        return [(bool(point["id"]), point["overdue"]) for point in listed]

    cluster.until(lambda: points() == [(True, False)], "status shows the volume's snapshot")
    assert new in operator.run("list")


def test_copy_beside_the_service_leaves_it_alone_and_can_be_named_in_the_spec(cluster, operator):
    lab, old, mark = cluster.lab, operator.mounted(), cluster.mark()
    printed = operator.run("restore", "--point", "first", "--beside")
    directory, name = re.search(r"mounted at (\S+) on (\S+),", printed).groups()
    beside = cluster.named(name)
    cluster.run(beside, f"rm {directory}/var/lib/mysql/app/committed.ibd")
    cluster.run(beside, f"ln -s /etc {directory}/link; test ! -e {directory}/link/passwd")
    assert cluster.disturbances(mark) == []
    cluster.run(beside, f"muster move db {name}")  # both have one UUID
    assert (operator.holder(), operator.rows()) == (beside, {1, 2})
    operator.run("cleanup")
    assert cluster.run(beside, "grep -c muster-restored /proc/mounts || true") == "0"

    point = json.loads(operator.run("list", "--json"))["stores"][0]["points"][0]["id"]
    zone, tag = beside.zone, "ResourceType=volume,Tags=[{Key=muster:cluster,Value=data}]"
    options = f"--volume-type io2 --iops 100 --multi-attach-enabled --availability-zone {zone}"
    named = aws(
        lab,
        f"ec2 create-volume --snapshot-id {point} {options} --tag-specifications {tag}",
        "VolumeId",
    )
    cluster.configure(SPEC.replace(CREATE, f'volume = "{named}"'))
    assert (operator.rows(), operator.mounted()) == ({1}, named)
    assert cluster.state().find("failures/failure") is None
    cluster.configure(SPEC)
    assert (operator.rows(), operator.mounted()) == ({1, 2}, old)
    assert messages.RESTORE_UNFINISHED.code not in cluster.codes(beside)


def press_ctrl_c(process):
    process.send_signal(signal.SIGINT)


@pytest.mark.destructive
@pytest.mark.timeout(1500)
def test_owner_proves_cancels_returns_and_deletes_without_a_login(cluster, operator, tmp_path):
    run, original = operator.run, operator.mounted()
    volumes, mark = operator.volumes(), cluster.mark()
    run("--backup", "--yes", f"--output={tmp_path}/drill", verb="drill")
    [proof] = json.loads((tmp_path / "drill.json").read_text())["backups"]
    assert mariadb.DIRECTORY in proof["checks"][-1]
    assert "cancelled" in run("restore", "--yes", code=130, at="examining", then=press_ctrl_c)
    assert (operator.volumes(), cluster.disturbances(mark)) == (volumes, [])

    assert proof["point"] in run("restore", "--no-start", "--yes").partition("source:")[2]
    assert cluster.state().find(".//resource[@id='db'][@role='Started']") is None
    assert plan(cluster, cluster.dc(), 0)["commands"] == []
    holder = cluster.named(cluster.state().find(".//resource[@id='data-mount']/node").get("name"))
    away = "/mnt/muster/data/away"
    files = f"/mnt/muster/data{mariadb.DIRECTORY}"
    move = "find {} -mindepth 1 -maxdepth 1 -exec mv -t {} {{}} +"
    cluster.run(holder, f"mkdir {away}; {move.format(files, away)}")
    run("snapshot", "--label", "emptied")
    cluster.run(holder, f"{move.format(away, files)}; rmdir {away}")
    run("start")
    assert operator.rows() == {1}
    assert f"--point {proof['point']}" in run("restore", "--beside", code=4)

    words = ("restore", "--point", "first", "--yes")
    assert "goes on" in run(*words, code=130, at="restarting", then=press_ctrl_c)
    under_way = f".//attribute[@name='{UNDER_WAY}restore']"
    cluster.until(lambda: cluster.state().find(under_way) is None, "the restore has ended")
    run("restore", "--point", original, "--yes")
    assert (operator.rows(), operator.mounted()) == ({1, 2}, original)

    kept = operator.volumes() - volumes
    assert len(kept) == 2
    run("cleanup", "--replaced", "--yes", *(f"--only={each}" for each in kept))
    assert (operator.volumes(), operator.rows()) == (volumes, {1, 2})
    operator.deletions += 5

"""The lab's disks lose unwritten data, stall, slow down and fill up, and its memory is limited."""

import json
import os
from operator import attrgetter

import pytest

from by_commit import choose
from fake_ec2.ports import MachineError
from muster_lab.client import Lab
from muster_lab.disks import DATA_DIRECTORY
from observe import lab_name, own_lab, said, wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(180)]

NODE, VOLUME = "1", "/mnt"
DISKS = ("/", DATA_DIRECTORY, VOLUME)
ATTEMPTS = 3  # sync(2) anywhere on the host, as in another lab, also writes this node's files


def run(lab, script):
    return said(lab, NODE, "sh", "-euc", script)


def boot_and_mount(lab, previous=None):
    # pcsd can hang on SIGTERM, and then delays a clean reboot for its stop timeout of 90 s.
    wait_until(lab, lambda: lab.node(NODE).leader not in (None, previous), "a new boot", 120)
    lab.wait_boot()
    run(lab, f"mount /dev/nvme1n1 {VOLUME}")


def power_cycle(lab):
    lab.kill(NODE)
    lab.boot(NODE)


def fence(lab):
    lab.stop(NODE, force=True)
    lab.start_node(NODE)


def reset(lab):
    run(lab, "echo 1 > /dev/watchdog")


def forced_reboot(lab):
    lab.run(NODE, "reboot", "--force", "--no-sync", check=False)


def clean_reboot(lab):
    lab.run(NODE, "systemctl", "reboot", check=False)


# Each way to restart -> the disks that lose unsynced data.
LOSING = {
    power_cycle: DISKS,
    fence: DISKS,
    reset: DISKS,
    forced_reboot: DISKS[:2],
    clean_reboot: (),
}
NAME = attrgetter("__name__")


def write_in_background(lab, path, count=1):
    """Start synchronous writes in a unit; return a function that tells whether they have ended."""
    done = lab.witness(NODE) / "written"
    done.unlink(missing_ok=True)
    write = f"dd if=/dev/zero of={path}/blocks bs=4k count={count} oflag=direct"
    run(lab, f"systemd-run --collect sh -c '{write} && touch /var/log/lab/written'")
    run(lab, "timeout 30 sh -c 'until pgrep --runstates D -x dd; do sleep 0.1; done'")
    return done.exists


class TestRealDisks:
    @pytest.fixture(scope="class")
    @staticmethod
    def lab():
        with own_lab("power", with_muster=False) as lab:
            [node] = lab.launch(1, data_disk=True)
            created = lab.aws("ec2", "create-volume", "--size=1", "--availability-zone", node.zone)
            volume = json.loads(created.stdout)["VolumeId"]
            lab.aws("ec2", "wait", "volume-available", "--volume-ids", volume)
            ids = ("--volume-id", volume, "--instance-id")
            lab.aws("ec2", "attach-volume", "--device=/dev/sdf", *ids, node.instance_id)
            run(lab, "until [ -b /dev/nvme1n1 ]; do sleep 0.1; done; mkfs.ext4 -q /dev/nvme1n1")
            boot_and_mount(lab)
            lab.sync()
            yield lab

    @pytest.mark.parametrize("restart", choose(LOSING, 1, NAME))
    def test_power_cut_loses_only_unsynced_data(self, lab, restart):
        losing = LOSING[restart]
        wanted = {path: "" if path in losing else "data" for path in DISKS}
        for attempt in range(ATTEMPTS if losing else 1):
            name, previous = f"{restart.__name__}{attempt}", lab.node(NODE).leader
            for path in DISKS:
                run(lab, f"cd {path}; echo data | tee {name} {name}.synced; sync {name}.synced .")
            restart(lab)
            boot_and_mount(lab, previous)
            found = {path: run(lab, f"cat {path}/{name}") for path in DISKS}
            for path in DISKS:
                assert run(lab, f"cat {path}/{name}.synced") == "data"
                assert path in losing or found[path] == "data", path
            if found == wanted:
                break
        assert found == wanted

    @pytest.mark.parametrize("path", DISKS)
    def test_stalled_write_completes_after_the_repair(self, lab, path):
        lab.stall_disk(NODE, path)
        is_written = write_in_background(lab, path)
        assert not is_written()
        lab.repair_disks()
        wait_until(lab, is_written, "the write ends", 30)

    @pytest.mark.parametrize("restart", choose([fence, reset], 1, NAME))
    def test_node_with_stalled_disks_can_lose_power(self, lab, restart):
        previous = lab.node(NODE).leader
        run(lab, "echo 600 > /dev/watchdog")
        for path in DISKS:
            lab.stall_disk(NODE, path)
            is_written = write_in_background(lab, path)
        restart(lab)
        boot_and_mount(lab, previous)
        assert not is_written()
        run(lab, f"touch {' '.join(DISKS)}")

    def test_slow_disk_falls_behind_a_normal_one(self, lab):
        lab.slow_disk(NODE, DATA_DIRECTORY)
        is_written = write_in_background(lab, DATA_DIRECTORY, 1000)
        run(lab, "systemd-run --wait dd if=/dev/zero of=/blocks bs=4k count=3000 oflag=direct")
        assert not is_written()
        assert int(run(lab, f"stat --format=%s {DATA_DIRECTORY}/blocks")) > 0
        lab.repair_disks()
        wait_until(lab, is_written, "the writes end", 30)

    @pytest.mark.parametrize("path", DISKS)
    def test_full_disk_refuses_writes_until_the_repair(self, lab, path):
        write = f"head -c 100K /dev/zero > {path}/large"
        lab.fill_disk(NODE, path, leave=50 * 2**20)
        assert int(run(lab, f"stat --file-system --format=%f {path}")) // 256 in range(45, 55)
        lab.fill_disk(NODE, path)
        with pytest.raises(MachineError, match="No space left"):
            run(lab, write)
        lab.repair_disks()
        run(lab, write)

    def test_repair_frees_a_volume_that_has_a_bind_mount(self, lab):
        run(lab, f"mkdir {VOLUME}/part; mount --bind {VOLUME}/part /srv")
        for path in (VOLUME, "/srv"):
            lab.fill_disk(NODE, path)
            lab.repair_disks()
            run(lab, "head -c 1M /dev/zero > /srv/large")
        run(lab, "umount /srv")

    def test_node_boots_with_a_full_root_disk(self, lab):
        lab.fill_disk(NODE)
        power_cycle(lab)
        boot_and_mount(lab)
        assert int(run(lab, "stat --file-system --format=%f /")) < 25_000
        lab.repair_disks()
        run(lab, "touch /writable; systemctl restart systemd-journald; journalctl --flush")

    def test_saved_logs_have_what_a_power_cut_lost(self, lab, tmp_path):
        run(lab, "logger farewell; until journalctl -g farewell; do sleep 0.1; done")
        power_cycle(lab)
        boot_and_mount(lab)
        lab.save_logs(tmp_path)
        assert (tmp_path / f"1-{lab.node(NODE).hostname}.log").read_text().count("farewell") == 1

    @pytest.mark.parametrize("path", ["/var/log/lab", "/etc", "/..", "mnt"])
    def test_other_paths_are_refused(self, lab, path):
        # The first is on the host's disk, so this uses the one fault that could not harm it.
        with pytest.raises(MachineError, match="no disk is mounted at"):
            lab.slow_disk(NODE, path)

    def test_node_does_not_see_the_load_of_the_host(self, lab):
        assert run(lab, "systemd-run --quiet --pipe cat /proc/loadavg").startswith("0.00 0.00")


@pytest.mark.parametrize("suite", choose(["bookworm", "trixie"], 1))
def test_memory_limits_are_enforced(suite):
    lab = Lab(lab_name("memory"), suite)  # not `own_lab`, where an OOM kill fails the test
    try:
        lab.up(1)
        lab.wait_boot()
        for unit, limit, size in (("fits", "64M", 20), ("peak", "64M", 80), ("node", "9G", 2200)):
            start = ("systemd-run", "--wait", f"--unit={unit}", f"--property=MemoryMax={limit}")
            lab.run(NODE, *start, "python3", "-c", f"b'x' * {size} * 2**20", check=False)
        killed = [kill.rpartition("/")[2] for kill in lab.oom_kills()]
        assert killed == ["peak.service", "node.service"]
    finally:
        lab.down()


def test_host_without_real_disks_runs_nodes_and_says_so(tmp_path, monkeypatch, capsys):
    (tmp_path / "mkfs.xfs").symlink_to("/bin/false")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    with own_lab("plain", with_muster=False) as lab:
        assert "nodes have no real disks" in capsys.readouterr().err
        lab.launch(1, data_disk=True)
        run(lab, "echo data > /canary")
        power_cycle(lab)
        assert run(lab, "cat /canary") == "data"
        with pytest.raises(MachineError, match="no real disks"):
            lab.slow_disk(NODE)

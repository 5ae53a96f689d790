"""Real servers under ordinary faults and administration. Each step happens to all four at once.

In every test, no service may run on two nodes, and no node may be fenced.
"""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import debian_services
from debian_services import PROCESSES, SERVICES
from kinds import services
from kinds.services import failures, fences, holder_of, hosts
from muster_common.health import checks as health_checks
from writers import Writers, one_writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(services.SERVICES)]

CYCLE = health_checks.INTERVAL + health_checks.TIMEOUT  # seconds per check that times out
DETECTION = CYCLE * (health_checks.FAILURES + 1)
# Overload without load. The pause is about one cycle, so that successive checks time out.
THROTTLE = f"""
for _ in $(seq 10); do
    kill -STOP $pids || true; sleep {CYCLE + 0.3}
    kill -CONT $pids || true; sleep 0.2
done
"""


@pytest.fixture
def holder(cluster):
    """The node that runs all services, in a cluster without failures."""
    cluster.defer(cluster.everywhere, debian_services.CREATE_CONTAINER)
    node = holder_of(cluster, "mariadb")
    move(cluster, node)
    return node


@pytest.fixture(autouse=True)
def writers(cluster, holder):
    before = fences(cluster)
    try:
        with one_writer(cluster.lab, PROCESSES) as witness:
            yield witness
    except AssertionError:
        # Pacemaker finds and stops the second writer, which would fail the next tests too.
        cluster.run(holder, "crm_resource --refresh")
        raise
    assert fences(cluster) == before


def move(cluster, node):
    for name in SERVICES:
        if holder_of(cluster, name) != node:
            cluster.run(node, f"muster move {name} {node}")
    cluster.settle()


def answers(cluster, node, name):
    request = ("timeout", "30", "sh", "-c", SERVICES[name].request)
    return cluster.lab.run(node, *request, check=False).returncode == 0


def assert_served_by(cluster, node):
    cluster.settle()
    found = Writers(cluster.lab, PROCESSES).processes()
    for name in SERVICES:
        assert {each.node for each in found[name]} == {holder_of(cluster, name)} == {node}, name
        assert answers(cluster, node, name), name


def pids(processes):
    return " ".join(str(each.pid) for found in processes.values() for each in found)


def replaced(writers, before):
    """Return the services that run, and have none of their earlier processes."""
    return {name for name, now in writers.processes().items() if now and not now & before[name]}


def test_units_are_enabled_and_the_container_is_outside_its_unit(cluster, holder, writers):
    for states in cluster.everywhere(f"systemctl is-enabled {' '.join(SERVICES)}"):
        assert set(states.split()) == {"enabled"}
    oldest = min(writers.processes()["container-site"], key=lambda each: each.pid)
    assert "container-site.service" not in (oldest.entry / "cgroup").read_text()
    assert_served_by(cluster, holder)


def test_witness_reports_a_second_writer(cluster):
    watching = one_writer(cluster.lab, {"sleep": r"sleep 2\.01$"})
    with pytest.raises(AssertionError, match="two writers"), watching:
        cluster.everywhere("sleep 2.01")


def test_move_lets_each_service_stop_cleanly(cluster, holder):
    target, value = hosts(cluster, but=holder)[0], f"at-{time.time()}"
    cluster.run(holder, f"redis-cli config set rdbcompression no; redis-cli set unsaved {value}")
    move(cluster, target)
    assert_served_by(cluster, target)
    assert failures(cluster) == []
    results = cluster.run(holder, f"systemctl show --value -p Result {' '.join(SERVICES)}")
    assert results.split() == ["success"] * len(SERVICES)
    assert cluster.run(holder, f"grep -c {value} /var/lib/redis/dump.rdb") == "1"
    assert cluster.run(holder, "podman inspect --format '{{.State.ExitCode}}' site") == "0"


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_killed_or_frozen_service_is_restarted_by_pacemaker(cluster, holder, writers, signal):
    before = writers.processes()
    cluster.run(holder, f"kill -{signal} {pids(before)} || true")  # a child may have exited
    cluster.until(lambda: replaced(writers, before) == set(SERVICES), "new processes")
    cluster.settle()
    # A stopped resource has no stickiness, so another failure can get it placed elsewhere.
    move(cluster, holder)
    assert_served_by(cluster, holder)
    assert {each.partition("_monitor_")[0] for each in failures(cluster)} == set(SERVICES)


def test_overloaded_service_is_left_alone(cluster, holder, writers):
    def client(name):
        """Return the number of failed requests, and whether one took longer than a check may."""
        failed, slowest = 0, 0.0
        while not throttle.done():
            began = time.monotonic()
            failed += not answers(cluster, holder, name)
            slowest = max(slowest, time.monotonic() - began)
            time.sleep(0.5)
        return failed, slowest > health_checks.TIMEOUT

    before = writers.processes()
    with ThreadPoolExecutor(len(SERVICES) + 1) as pool:
        throttle = pool.submit(cluster.run, holder, f"pids='{pids(before)}'{THROTTLE}")
        seen = dict(zip(SERVICES, pool.map(client, SERVICES), strict=True))
    assert_served_by(cluster, holder)
    assert (failures(cluster), replaced(writers, before)) == ([], set())
    assert seen == dict.fromkeys(SERVICES, (0, True))


@pytest.mark.soak
def test_reinstallation_on_the_holder_is_no_failure(cluster, holder, writers):
    before = writers.processes()
    debian_services.reinstall(cluster, holder)
    time.sleep(DETECTION)
    assert_served_by(cluster, holder)
    assert failures(cluster) == []
    assert replaced(writers, before) == set(SERVICES) - {"container-site"}


def test_reinstallation_on_a_standby_starts_nothing(cluster, holder, writers):
    before, standby = writers.processes(), hosts(cluster, but=holder)[0]
    debian_services.reinstall(cluster, standby)
    assert_served_by(cluster, holder)
    assert (failures(cluster), replaced(writers, before)) == ([], set())
    move(cluster, standby)
    assert_served_by(cluster, standby)

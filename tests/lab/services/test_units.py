"""Units that stop slowly, have triggers or work elsewhere, with the real systemd.

No service may run on two nodes, and no node may be fenced.
"""

import json

import pytest

import container
from kinds.services import SERVICES, ban, failures, fences, holder_of, holders_of, hosts
from muster_common.messages import units as messages
from observe import status
from worker_units import OUTSIDE, PORTS, SETTINGS, TRIGGERED, TRIGGERS, UNITS, patterns
from writers import one_writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(SERVICES)]


@pytest.fixture(autouse=True)
def no_fence(cluster):
    before = fences(cluster)
    yield
    assert fences(cluster) == before


@pytest.fixture
def outside(cluster):
    """The node that runs all of OUTSIDE, and not the container.

    A stop suspects any work that is younger than its unit, so `scope` starts last.
    """
    node = hosts(cluster, but=holder_of(cluster, container.UNIT))[0]
    cluster.run(node, "crm_attribute -n node-action-limit -v 16")
    ban(cluster, OUTSIDE, *hosts(cluster))
    for names, condition in ((OUTSIDE.keys() - {"scope"}, "[@rsc!='scope']"), (["scope"], "")):
        allow(cluster, f"[@node='{node}']{condition}")
        for name in names:
            cluster.run(node, f"curl -fsS --retry 5 --retry-connrefused localhost:{PORTS[name]}")
    allow(cluster)
    assert holders_of(cluster, OUTSIDE) == {node}
    cluster.run(node, f"rm -f {SETTINGS}/*")
    cluster.defer(cluster.run, node, f"rm -f {SETTINGS}/*")
    return node


@pytest.fixture
def site(cluster):
    """The node of the container, which it shares with no other work outside a unit."""
    cluster.defer(cluster.everywhere, container.CREATE)
    node = holder_of(cluster, container.UNIT)
    ban(cluster, OUTSIDE, *hosts(cluster, but=hosts(cluster, but=node)[-1]))
    return node


def allow(cluster, condition=""):
    path = f"//rsc_location[contains(@id,'-off-')]{condition}"
    cluster.run(cluster.dc(), f'cibadmin --delete-all --force --xpath "{path}"')
    cluster.settle()


def failed(cluster, action):
    return {one.partition("_")[0] for one in failures(cluster) if f"_{action}_" in one}


def test_witness_reports_a_second_writer(cluster):
    watching = one_writer(cluster.lab, {"sleep": r"sleep 2\.01$"})
    with pytest.raises(AssertionError, match="two writers"), watching:
        cluster.everywhere("sleep 2.01")


def test_slow_stop_of_outside_work_leaves_one_writer_and_the_kill_is_reported(cluster, outside):
    other = hosts(cluster, but=outside)[-1]
    cluster.run(outside, f"echo 600 > {SETTINGS}/flush; muster history --acknowledge")
    with one_writer(cluster.lab, patterns(OUTSIDE)):
        ban(cluster, OUTSIDE, outside)
        # Only a descendant is known to be the unit's, and can be killed.
        assert failed(cluster, "stop") == set(OUTSIDE) - {"scope"}
        assert holder_of(cluster, "scope") in hosts(cluster, but=outside)

    def is_reported():
        history = json.loads(cluster.run(other, "muster history --json --since 5min"))
        unseen = {each["code"] for each in status(cluster.lab, other)["unseen"]}
        causes = {each["cause"] for each in history["happenings"]}
        return messages.KILLED_AT_OPERATION_TIMEOUT.code in unseen & causes

    cluster.until(is_reported, "status and history have the kill")


def test_work_of_a_killed_client_is_stopped_before_the_failover(cluster, outside):
    names, others = ("scope", "client", "vendor"), {*hosts(cluster, but=outside)}
    cluster.run(outside, f"echo 8 > {SETTINGS}/flush")
    with one_writer(cluster.lab, patterns(names)):
        cluster.run(outside, f"systemctl kill --signal=KILL {' '.join(names)}")
        cluster.until(lambda: holders_of(cluster, names) <= others, "they have moved")
    flushed = cluster.run(outside, f"basename -s .flushed {SETTINGS}/*.flushed").split()
    assert set(flushed) == set(names)


def test_socket_and_timer_start_no_second_writer(cluster):
    holder, triggers = holder_of(cluster, "by-socket"), " ".join(TRIGGERS)
    standbys = hosts(cluster, but=holder)
    ban(cluster, TRIGGERED, *standbys)
    allow(cluster)
    guards = f"grep -l ^Condition {UNITS}/by-*.d/muster-start-guard.conf | wc -l"
    cluster.everywhere(f"systemctl enable {triggers}")
    try:
        cluster.until(lambda: {*cluster.everywhere(guards)} == {str(len(TRIGGERED))}, "the guards")
        cluster.until(lambda: messages.UNIT_ENABLED.code in cluster.codes(holder), "the warning")
        with one_writer(cluster.lab, patterns(TRIGGERED)):
            for node in standbys:
                visit = f"curl -m 2 localhost:{PORTS['by-socket']} || true"
                cluster.run(node, f"systemctl start {triggers}; {visit}; sleep 4")
            ban(cluster, TRIGGERED, holder)
            assert holders_of(cluster, TRIGGERED) <= {*standbys}
            cluster.run(holder_of(cluster, "by-socket"), "systemctl is-active by-socket.socket")
    finally:
        cluster.everywhere(f"systemctl disable {triggers}; systemctl stop {triggers}")
    cluster.until(lambda: {*cluster.everywhere(guards)} == {"0"}, "the guards are removed")


def test_container_outside_its_unit_stops_cleanly_and_is_replaced_when_frozen(cluster, site):
    target = hosts(cluster, but=site)[0]
    with one_writer(cluster.lab, container.PROCESSES) as writers:
        oldest = min(writers.processes()[container.UNIT], key=lambda each: each.pid)
        assert f"{container.UNIT}.service" not in (oldest.entry / "cgroup").read_text()
        cluster.run(site, f"muster move {container.UNIT} {target}")
        cluster.run(target, f"curl -fsS {container.URL}")
        assert failures(cluster) == []
        assert cluster.run(site, f"systemctl show --value -p Result {container.UNIT}") == "success"
        assert cluster.run(site, "podman inspect --format '{{.State.ExitCode}}' site") == "0"

        def is_replaced():
            now = writers.processes()[container.UNIT]
            return now and not now & frozen

        frozen = writers.processes()[container.UNIT]
        pids = " ".join(str(each.pid) for each in frozen)
        cluster.run(target, f"kill -STOP {pids} || true")  # a child may have exited
        cluster.until(is_replaced, "new processes")
        cluster.settle()
        cluster.run(holder_of(cluster, container.UNIT), f"curl -fsS {container.URL}")
        assert {each.partition("_monitor_")[0] for each in failures(cluster)} == {container.UNIT}

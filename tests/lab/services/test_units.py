"""Units that stop slowly, restart themselves or work elsewhere.

The control is a twin with `native_agent = true`, which goes through the same scenario.
"""

import itertools
import json
import time

import pytest

from kinds.services import SPEC, WORKERS, failures, fences, holder_of, holders_of, hosts
from muster_common.messages import units as messages
from observe import status
from worker_units import OUTSIDE, PLAIN, SETTINGS, WORKER, native, patterns
from writers import Writers, one_writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(WORKERS)]

UNITS, PORT = "/etc/systemd/system", 9000
CHECK = 'health = "http://localhost:{port}/"\n'
SHORT_STOP = 'operations.stop.timeout = "30s"\n'
# A failed stop then keeps the resource where it is, which takes less time than a fence.
BLOCK = 'operations.stop.on-fail = "block"\n'


@pytest.fixture(autouse=True)
def expected_fences(cluster):
    """A list for the nodes that a test expects to be fenced; no other may be."""
    cluster.everywhere(f"rm -rf {SETTINGS}; mkdir {SETTINGS}; systemctl start vendord")
    cluster.run(cluster.dc(), "crm_attribute -n node-action-limit -v 16")
    cluster.defer(delete_resources, cluster)
    before, expected = fences(cluster), []
    yield expected
    fenced = [node for node, count in fences(cluster).items() if count > before[node]]
    assert fenced == expected


def delete_resources(cluster):
    """Delete all but the fence device at once; pcs takes several seconds for each."""
    cluster.everywhere(f"mkdir -p {SETTINGS}; rm -f {SETTINGS}/*")
    node, stop_all = cluster.dc(), "crm_attribute -n stop-all-resources"
    cluster.run(node, f"{stop_all} -v true; crm_resource --cleanup")
    cluster.settle()
    path = "//primitive[@class!='stonith']|//constraints/*"
    cluster.run(node, f'cibadmin --delete-all --force --xpath "{path}"; {stop_all} -D')


def deploy(cluster, units, keys=CHECK, *, control=True, twin_keys=""):
    """Run these units and their twins on the first node; return the node and all names."""
    twins = {native(name): text for name, text in units.items() if control}
    files, tables, (holder, *others) = {}, SPEC, hosts(cluster)
    for port, (name, text) in enumerate((units | twins).items(), PORT):
        text = text.format(run=f"{WORKER} {name} {port}", port=port)
        files[f"{UNITS}/{name}.service"] = f"[Service]\n{text}"
        tables += f'[[resource]]\nid = "{name}"\nagent = "systemd:{name}"\n'
        tables += keys.format(port=port) + f"native_agent = true\n{twin_keys}" * (name in twins)
    cluster.write(files)
    cluster.run(holder, f"pcs node standby {' '.join(others)}; muster history --acknowledge")
    cluster.configure(tables)
    cluster.run(holder, "pcs node unstandby --all")
    assert {holder_of(cluster, name) for name in units | twins} == {holder}
    return holder, [*units, *twins]


def tune(cluster, node, **seconds):
    cluster.run(node, "; ".join(f"echo {s} > {SETTINGS}/{key}" for key, s in seconds.items()))


def evacuate(cluster, node):
    cluster.run(node, f"pcs node standby {node}")
    cluster.settle()


def failed(cluster, action):
    return {one.partition("_")[0] for one in failures(cluster) if f"_{action}_" in one}


def flushed(cluster, node):
    names = cluster.run(node, f"ls {SETTINGS}").split()
    return {name.removesuffix(".flushed") for name in names if name.endswith(".flushed")}


def codes(cluster, key="findings"):
    """Return the codes in the status of a node that is not the holder."""
    return {each["code"] for each in status(cluster.lab, hosts(cluster)[-1])[key]}


def history(cluster):
    shown = json.loads(cluster.run(cluster.nodes[-1], "muster history --json --since 5min"))
    return {each["cause"] for each in shown["happenings"]}


@pytest.mark.parametrize("control", [False, pytest.param(True, marks=pytest.mark.soak)])
def test_slow_stop_of_outside_work_leaves_one_writer(cluster, control):
    holder, names = deploy(cluster, OUTSIDE, SHORT_STOP + BLOCK, control=control)
    if control:  # the work of a stopping twin is suspect if it is younger than the unit
        cluster.run(holder, f"pcs constraint location scope prefers {holder}=100")
        cluster.run(holder, "pcs resource restart scope")
        assert holder_of(cluster, "scope") == holder
    tune(cluster, holder, flush=600)
    with one_writer(cluster.lab, patterns(names)):
        evacuate(cluster, holder)
        # Only a descendant is known to be the unit's, and can be killed.
        assert failed(cluster, "stop") == set(names) - {"scope"}
        assert holder_of(cluster, "scope") in hosts(cluster, but=holder)


@pytest.mark.soak
def test_systemds_own_timeout_is_no_proof(cluster):
    units = {name: f"{text}TimeoutStopSec=3\n" for name, text in OUTSIDE.items()}
    holder, _ = deploy(cluster, units, SHORT_STOP + BLOCK, control=False)
    tune(cluster, holder, flush=600)
    with one_writer(cluster.lab, patterns(units)):
        evacuate(cluster, holder)
        assert failed(cluster, "stop") == set(units) - {"scope"}


@pytest.mark.soak
def test_work_of_a_killed_client_is_stopped_before_the_failover(cluster):
    units = {name: OUTSIDE[name] for name in ("scope", "client", "vendor")}
    holder, names = deploy(cluster, units, f"{CHECK}meta.migration-threshold = 1\n", control=False)
    tune(cluster, holder, flush=8)
    with one_writer(cluster.lab, patterns(names)):
        cluster.run(holder, f"systemctl kill --signal=KILL {' '.join(names)}")
        cluster.until(lambda: holders_of(cluster, names) <= {*hosts(cluster, but=holder)}, "moved")
    assert flushed(cluster, holder) == set(names)


@pytest.mark.soak
def test_flush_within_the_units_timeout_finishes(cluster):
    units, usual = (
        {"flushing": f"{PLAIN}TimeoutStopSec=900\n"},
        'operations.stop.timeout = "100s"\n',
    )
    holder, names = deploy(cluster, units, twin_keys=usual + BLOCK)
    tune(cluster, holder, flush=110)
    with one_writer(cluster.lab, patterns(names)):
        evacuate(cluster, holder)
    assert "flushing" in flushed(cluster, holder)
    assert (failed(cluster, "stop"), codes(cluster, "unseen")) == ({native("flushing")}, set())


@pytest.mark.soak
def test_crash_loop_under_an_override_fails_over(cluster):
    override = "[Service]\nRestart=always\n"
    cluster.write(
        {f"{UNITS}/{n}.service.d/override.conf": override for n in ("loop", native("loop"))}
    )
    holder, names = deploy(cluster, {"loop": PLAIN})
    tune(cluster, holder, doom=15)
    with one_writer(cluster.lab, patterns(names)):
        cluster.run(holder, f"systemctl restart {' '.join(names)}")
        cluster.until(
            lambda: holder_of(cluster, "loop") in hosts(cluster, but=holder), "the failover", 400
        )
    assert cluster.run(holder, "systemctl show --value -p NRestarts loop") == "0"


@pytest.mark.soak
def test_start_limit_does_not_outlast_the_fault(cluster):
    unit = f"{PLAIN}[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n"
    holder, names = deploy(cluster, {"limited": unit}, control=False)
    workers = Writers(cluster.lab, patterns(names))
    before = workers.processes()["limited"]
    cluster.run(holder, "systemctl kill --signal=KILL limited")
    cluster.until(lambda: workers.processes()["limited"] - before, "a new process")
    cluster.settle()
    assert (failed(cluster, "start"), holder_of(cluster, "limited")) == (set(), holder)


@pytest.mark.soak
def test_check_pauses_with_its_resource(cluster):
    holder, (_, name) = deploy(cluster, {"paused": PLAIN})
    cluster.run(holder, f"pcs resource meta {name} maintenance=true")
    cluster.settle()
    cluster.run(holder, f"systemctl kill --signal=STOP {name}")
    time.sleep(30)  # longer than the detection of a frozen service
    state = cluster.run(holder, f"ps -o state= $(systemctl show --value -p MainPID {name})")
    seen = failures(cluster)
    cluster.run(holder, f"systemctl kill -s CONT {name}; pcs resource meta {name} maintenance=")
    assert (state, seen) == ("T", [])


@pytest.mark.soak
def test_socket_timer_and_boot_start_no_second_writer(cluster):
    wanted = "[Install]\nWantedBy=multi-user.target\n"
    units = {"by-socket": PLAIN, "by-timer": PLAIN, "at-boot": PLAIN + wanted}
    starters = {}
    for twin, port in ((str, PORT), (native, PORT + len(units))):
        starters[f"{twin('by-socket')}.socket"] = f"[Socket]\nListenStream={port}\n"
        starters[f"{twin('by-timer')}.timer"] = "[Timer]\nOnCalendar=*:*:0/3\nAccuracySec=1s\n"
    cluster.write({f"{UNITS}/{name}": text + wanted for name, text in starters.items()})
    holder, names = deploy(cluster, units)
    enabled, standbys = (
        " ".join([*starters, "at-boot", native("at-boot")]),
        hosts(cluster, but=holder),
    )
    guards = f"grep -l ^Condition {UNITS}/*.d/muster-start-guard.conf | wc -l"
    cluster.everywhere(f"systemctl enable {enabled}")
    try:
        cluster.until(lambda: set(cluster.everywhere(guards)) == {str(len(names))}, "the guards")
        cluster.until(lambda: messages.UNIT_ENABLED.code in codes(cluster), "the warning")
        with one_writer(cluster.lab, patterns(names)):
            cluster.lab.run(standbys[0], "muster", "reboot", standbys[1], "--wait")
            for node, port in itertools.product(standbys, (PORT, PORT + len(units))):
                cluster.run(node, f"systemctl start {enabled}; curl -m 2 localhost:{port} || true")
            evacuate(cluster, holder)
            assert holders_of(cluster, names) <= {*standbys}
            assert cluster.run(
                holder_of(cluster, "by-socket"), "systemctl is-active by-socket.socket"
            )
    finally:
        cluster.everywhere(f"systemctl disable {enabled}; systemctl stop {' '.join(starters)}")
    cluster.until(lambda: set(cluster.everywhere(guards)) == {"0"}, "the guards are removed")


def test_unproven_stop_gets_the_node_fenced(cluster, expected_fences):
    holder, names = deploy(
        cluster, {"client": OUTSIDE["client"]}, CHECK + SHORT_STOP, control=False
    )
    expected_fences.append(holder)
    tune(cluster, holder, flush=600)
    with one_writer(cluster.lab, patterns(names)):
        cluster.run(holder, f"pcs node standby {holder}")
        cluster.until(
            lambda: holder_of(cluster, "client") in hosts(cluster, but=holder), "the failover"
        )
    cluster.until(lambda: cluster.state().find("nodes/*[@online='false']") is None, "all online")
    killed = messages.KILLED_AT_OPERATION_TIMEOUT.code
    cluster.until(lambda: killed in codes(cluster, "unseen") & history(cluster), "the kill")

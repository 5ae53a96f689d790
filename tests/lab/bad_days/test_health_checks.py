"""Services that freeze, start slowly or lose a dependency, and maintenance of their host."""

import json
import time

import pytest

from bad_day import ADDRESS, GROUP, SERVICE, bad_day, record, spec
from muster_demo.cluster import fences
from observe import ids, said, status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

SERVER, DOWN, SLOW = "/usr/local/bin/serve", "/run/dependency-down", "/run/slow-start"
# SIGUSR1 deadlocks it: it then neither answers nor reacts to SIGTERM.
PROGRAM = f"""#!/usr/bin/python3
import http.server, os, signal, socket, sys, time

def deadlock(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    time.sleep(86400)

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        down = self.path == "/health" and os.path.exists("{DOWN}")
        self.send_response(503 if down else 200)
        self.end_headers()
        self.wfile.write(socket.gethostname().encode())
    def log_message(self, *_):
        pass

signal.signal(signal.SIGUSR1, deadlock)
if os.path.exists("{SLOW}"):
    time.sleep(25)
http.server.ThreadingHTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
"""
UNIT = "[Service]\nExecStart=\nExecStart={} {}\n"
FILES = {
    SERVER: PROGRAM,
    f"/etc/systemd/system/{SERVICE}.service.d/serve.conf": UNIT.format(SERVER, 80),
    "/etc/systemd/system/by-tcp.service": UNIT.format(SERVER, 81),
    "/etc/systemd/system/by-command.service": UNIT.format(SERVER, 82),
}
OTHERS = f"""
[[resource]]
id = "by-tcp"
agent = "systemd:by-tcp"
health = "tcp://localhost:81"

[[resource]]
id = "by-command"
agent = "service:by-command"
health = {{ check = "curl -fsS http://localhost:82/", interval = "1s", failures = 2 }}

[[resource]]
id = "by-agent"
agent = "ocf:heartbeat:anything"
options = {{ binfile = "{SERVER}", cmdline_options = "83" }}
health = "http://127.0.0.1:83/"
"""
HEALTH = f'{{ check = "http://{ADDRESS}/health", start_timeout = "40s" }}'


@pytest.fixture(scope="module")
def day():
    with bad_day("health", spec(health=HEALTH, more=OTHERS), files=FILES) as found:
        yield found


@pytest.fixture(autouse=True)
def without_failures(day):
    on_holder(day, "crm_resource", "--cleanup")
    on_holder(day, "crm_resource", "--wait")
    day.healthy()


def on_holder(day, *command):
    return said(day.lab, day.holder().instance_id, *command)


def everywhere(day, *command):
    for node in ids(day.nodes):
        day.lab.run(node, *command)


def failures(day):
    shown = said(day.lab, day.nodes[0].instance_id, "crm_mon", "-1", "--include=none,failures")
    return shown.partition("Failed Resource Actions:")[2]


def resource(day, name):
    shown = status(day.lab, day.nodes[0].instance_id)["resources"]
    return next(each for each in shown if each["id"] == name)


def process(day, node, port):
    found = day.lab.run(node, "pgrep", "-f", f"python3 {SERVER} {port}$", check=False)
    return found.stdout.strip()


def test_status_plan_and_export_know_the_checks(day):
    kinds = {SERVICE: "http", "by-tcp": "tcp", "by-command": "command", "by-agent": "http"}
    day.until(lambda: {name: resource(day, name)["health"] for name in kinds} == kinds, "shown", 60)
    assert json.loads(on_holder(day, "muster", "plan", "--json"))["differences"] == []
    exported = on_holder(day, "muster", "export")
    assert "ocf:muster" not in exported
    assert 'health = "tcp://localhost:81"' in exported


@pytest.mark.parametrize(("signal", "how"), [("STOP", "frozen"), ("USR1", "deadlocked")])
def test_unresponsive_service_is_restarted_without_musterd(day, signal, how):
    holder = day.holder()
    everywhere(day, "systemctl", "stop", "musterd")
    since = time.time()
    on_holder(day, "systemctl", "kill", f"--signal={signal}", SERVICE)
    outage = day.outage(since, timeout=60)
    everywhere(day, "systemctl", "start", "musterd")
    assert (day.holder(), fences(day.lab, holder.instance_id)) == (holder, [])
    record(f"the service is {how}", f"back after {outage:.0f} s", "health check, musterd stopped")


@pytest.mark.parametrize(("name", "port"), [("by-tcp", 81), ("by-command", 82), ("by-agent", 83)])
def test_each_kind_of_check_detects_a_frozen_process(day, name, port):
    node = next(one for one in day.nodes if one.hostname == resource(day, name)["node"]).instance_id
    frozen, since = process(day, node, port), time.time()
    day.lab.run(node, "kill", "-STOP", frozen)
    day.until(lambda: process(day, node, port) not in {"", frozen}, "a new process", 60)
    assert (day.interruptions(since), fences(day.lab, node)) == ([], [])


def test_reexecution_and_reload_of_systemd_are_no_failure(day):
    holder, since = day.holder().instance_id, time.time()
    before = process(day, holder, 80)
    loop = "for _ in $(seq 20); do systemctl daemon-reexec; sleep 1; systemctl daemon-reload; done"
    day.lab.run(holder, "sh", "-c", loop, check=False, timeout=300)
    time.sleep(5)  # two more monitors
    assert (failures(day), process(day, holder, 80)) == ("", before)
    assert day.interruptions(since) == []
    fault = "`systemctl daemon-reexec` and `daemon-reload` on the holder, 20 times"
    record(fault, "no effect", "health check")


def test_package_upgrade_may_stop_the_service_and_start_it_slowly(day):
    holder = day.holder()
    upgrade = (
        "import fcntl, os, time; lock = open('/var/lib/dpkg/lock', 'w');"
        f"fcntl.lockf(lock, fcntl.LOCK_EX); os.system('systemctl stop {SERVICE}'); time.sleep(8);"
        f"os.system('touch {SLOW}; systemctl start {SERVICE}'); time.sleep(5); os.unlink('{SLOW}')"
    )
    on_holder(day, "python3", "-c", upgrade)
    assert (day.holder(), failures(day)) == (holder, "")


def test_slow_start_is_no_failure(day):
    holder = day.holder()
    everywhere(day, "touch", SLOW)
    on_holder(day, "crm_resource", "--restart", "--resource", SERVICE)
    everywhere(day, "rm", SLOW)
    assert (day.holder(), failures(day)) == (holder, "")


def test_check_that_fails_everywhere_neither_fences_nor_moves_forever(day):
    node, address = day.nodes[0].instance_id, f"vip-{ADDRESS.replace('.', '-')}"
    everywhere(day, "touch", DOWN)
    day.until(lambda: failures(day).count(f"{SERVICE} start on") == 3, "each node has tried", 300)
    assert any(each["severity"] == "error" for each in status(day.lab, node)["findings"])
    time.sleep(5)
    places = set()
    for _ in range(60):  # longer than the first retries
        places.add(resource(day, address)["node"])
        time.sleep(2)
    everywhere(day, "rm", DOWN)
    back = day.until(lambda: resource(day, SERVICE)["state"] == "Started", "it returns", 400)
    assert (len(places), fences(day.lab, node)) == (1, [])
    assert resource(day, SERVICE)["group"] == GROUP
    record(
        "the health check fails on every node",
        f"each node is tried once, no fence; back {back:.0f} s after the cause has ended",
        "health check",
    )

"""Each kind of health check on a real service. tests/lab/services has the units' own troubles."""

import json

import pytest

from clusters import Kind
from incidents import MUSTERD, failed_on, went_down
from kinds.web import ADDRESS, SERVICE, spec
from observe import status

SERVER, DOWN = "/usr/local/bin/serve", "/run/dependency-down"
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
CHECKED = Kind("checked", spec(health=HEALTH, more=OTHERS), files=FILES)

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(CHECKED)]


def process(cluster, port):
    return "".join(cluster.everywhere(f"pgrep -f 'python3 {SERVER} {port}$' || true"))


def test_status_plan_and_export_know_the_checks(cluster):
    node = cluster.holder()
    kinds = {SERVICE: "http", "by-tcp": "tcp", "by-command": "command", "by-agent": "http"}

    def are_shown():
        shown = status(cluster.lab, node.instance_id)["resources"]
        return {one["id"]: one["health"] for one in shown if one["id"] in kinds} == kinds

    cluster.until(are_shown, "status shows the checks", 60)
    assert json.loads(cluster.run(node, "muster plan --json"))["differences"] == []
    exported = cluster.run(node, "muster export")
    assert "ocf:muster" not in exported
    assert 'health = "tcp://localhost:81"' in exported


# Another agent's resource fails alone: a second failure can cancel its restart (health-checks.md).
@pytest.mark.parametrize(
    "signals", [{80: "USR1", 81: "STOP", 82: "STOP"}, {83: "STOP"}], ids=["units", "agent"]
)
def test_each_kind_of_check_restarts_an_unresponsive_service_without_musterd(cluster, signals):
    holder, mark = cluster.holder(), cluster.mark()
    before = {port: process(cluster, port) for port in signals}
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    for port, signal in signals.items():
        cluster.everywhere(f"pgrep -f 'python3 {SERVER} {port}$' | xargs -r kill -{signal}")
    for port in signals:
        cluster.until(
            lambda p=port: process(cluster, p) not in {"", before[p]}, f"a restart: {port}"
        )
    assert (cluster.holder(), went_down(cluster, mark)) == (holder, [])


def test_reexecution_and_reload_of_systemd_are_no_failure(cluster):
    mark = cluster.mark()
    both = "systemctl daemon-reexec || true; sleep 1; systemctl daemon-reload || true"
    cluster.run(cluster.holder(), f"for _ in $(seq 8); do {both}; done")
    cluster.settle()
    assert (failed_on(cluster, SERVICE), cluster.disturbances(mark)) == (set(), [])

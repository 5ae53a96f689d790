"""Three zones, a balancer and the watchdog fallback, under the policy of `muster policy`.

Three resources log where they run: `tenures.RESOURCE`, a unit under muster's agent, and the same
unit under Pacemaker's own class. The server behind the balancer runs on every node.
"""

import balancer
from clusters import Kind
from muster_bench import fallback, tenures
from muster_lab.watchdog import WITNESS

CLUSTER, PORT, TARGET_PORT, GROUP = "web", 7000, 17_000, "networking-group"
UNITS = {"writer": "", "native": "native_agent = true"}
LOGS = [f"{WITNESS}/{unit}" for unit in UNITS]
FLUSH = "/run/flush-seconds"

# Both logs have the format of `tenures`. The second gets a line when a stop has finished.
WRITER = f"""\
#!/usr/bin/python3
import math, pathlib, signal, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
began, end, flush = time.time(), math.inf, pathlib.Path("{FLUSH}")
def log(suffix):
    with open("{WITNESS}/" + sys.argv[1] + suffix, "a") as file:
        print(began, time.time(), file=file)
while time.time() < end:
    log("")
    if signal.sigtimedwait([signal.SIGTERM], 0.2):
        end = min(end, time.time() + (int(flush.read_text()) if flush.exists() else 0))
log("-flushed")
"""
UNIT = "[Service]\nExecStart=/usr/local/bin/writer %N\n[Install]\nWantedBy=multi-user.target\n"
FILES = {"/usr/local/bin/writer": WRITER} | {
    f"/etc/systemd/system/{unit}.service": UNIT for unit in UNITS
}
# Outside the group, so that both stop at the same time.
_WRITERS = "".join(
    f"""
[[resource]]
id = "{unit}"
agent = "systemd:{unit}"
data = []
{option}

[[constraint]]
type = "colocation"
resource = "{unit}"
with = "{GROUP}"
"""
    for unit, option in UNITS.items()
)
SPEC = f"""[cluster]
name = "{CLUSTER}"
size = 3

[[address]]
kind = "balancer"
port = {PORT}
{fallback.SPEC}{tenures.SPEC}{_WRITERS}"""
# Answers each line with the node's name.
SERVER = f"""#!/usr/bin/python3
import socket, socketserver
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(socket.gethostname().encode() + b"\\n")
socketserver.ThreadingTCPServer(("", {PORT}), Handler).serve_forever()
"""
FILES |= tenures.FILES | {
    "/usr/local/bin/server": SERVER,
    "/etc/systemd/system/server.service": UNIT.replace("writer %N", "server"),
}
VISITS = """
import socket, sys
for _ in range(int(sys.argv[3])):
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), 10) as connection:
            connection.sendall(b"\\n")
            print(connection.recv(99).decode())
    except OSError:
        pass
"""


def answers(cluster, host, port, count=1):
    """Return the nodes that answer new connections from outside."""
    done = cluster.lab.outside("python3", "-c", VISITS, host, str(port), str(count))
    return set(done.stdout.split())


def clients(cluster, front):
    """Return the nodes that answer 30 clients of the balancer."""
    return answers(cluster, front.dns_name, PORT, 30)


def _launch(lab):
    balancer.create(lab, CLUSTER, PORT, "instance")
    for subnet in balancer.subnets(lab).values():
        lab.launch(subnet_id=subnet, **FALLBACK.options)
    lab.wait_boot()
    for node in lab.nodes():
        lab.run(node.instance_id, "systemctl", "enable", "--now", "server")


FALLBACK = Kind("fallback", SPEC, files=FILES, address=None, launch=_launch)

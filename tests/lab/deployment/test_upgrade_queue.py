"""An upgraded cluster has a queue and two more services on one disk. Its spec never changes."""

import json
import tomllib

import pytest

import file_service
from clusters import MODPROBE, Kind, found
from muster_cli import SAME, plan
from muster_common.messages.cluster.successors import CANNOT_TAKE_OVER
from muster_common.messages.stores import data as messages
from muster_demo.cluster import PRIVATE
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import bring, status
from releases import last_package

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]

SERVER = f"""#!/usr/bin/python3
import http.server, json, os, socket

class Handler(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        with open(str(int(self.path[1:])), "w") as file:
            os.fsync(file)
        self.answer(None)

    def do_DELETE(self):
        self.answer([os.unlink(name) or int(name) for name in os.listdir()])

    def do_GET(self):
        self.answer(socket.gethostname())

    def answer(self, value):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def log_message(self, *_):
        pass

os.chdir("/srv/queue")
http.server.ThreadingHTTPServer(("", {file_service.PORT}), Handler).serve_forever()
"""
LOGGER = "sh -c 'hostname >> /srv/%N/state; sync /srv/%N/state; exec sleep infinity'"
COMMANDS = {"early": LOGGER, "notes": LOGGER, "queue": "/usr/local/bin/queue"}
RESOURCE = """
[[resource]]
id = "{0}"
agent = "systemd:{0}"
data = {{ directory = "/srv/{0}", on = "data" }}
"""
SPEC = f"""[cluster]
name = "queue"
size = 3
edition = 4 # with it, 0.6.0 omits checks that the upgrade brings

[[shared_disk]]
name = "data"
create = {{ size = 4, iops = 100, format = "xfs" }}

[[address]]
private_ip = "{PRIVATE}"
group = "front"
with = "queue"
{"".join(map(RESOURCE.format, COMMANDS))}health = "tcp://localhost:{file_service.PORT}"
"""
FILES = {
    **{
        f"/etc/systemd/system/{x}.service": f"[Service]\nExecStart={y}\n"
        for x, y in COMMANDS.items()
    },
    COMMANDS["queue"]: SERVER,
    **MODPROBE,
}
QUEUE = Kind("queue", SPEC, packages=("xfsprogs",), files=FILES, address=None)
NOTES = "/mnt/muster/data/srv/notes"


def where(cluster, resource):
    node = cluster.state().find(f".//resource[@id='{resource}'][@role='Started']/node")
    return None if node is None else cluster.named(node.get("name"))


def fail_over(cluster, *services):
    """Cut the holder's power; return the next holder, once the queue answers there."""
    former = where(cluster, "queue")
    cluster.run(former, "sync --file-system /mnt/muster/data")
    cluster.lab.kill(former.instance_id)
    for name in services:
        cluster.until(lambda x=name: where(cluster, x) not in (None, former), f"{name} moves", 300)
    holder = where(cluster, "queue")
    assert file_service.holder(cluster.lab, PRIVATE).hostname == holder.hostname
    return holder


def test_upgraded_cluster_fails_over_with_an_empty_queue_and_beside_a_refused_service():
    with found(QUEUE, package=last_package()) as cluster:
        digest = status(cluster.lab, cluster.dc().instance_id)["cluster"]["spec_digest"]
        upgrade_and_empty_the_queue(cluster)
        holder = fail_over(cluster, *COMMANDS)
        assert cluster.run(holder, "ls -A /srv/queue") == ""
        assert cluster.state().findall("failures/failure[@task='start']") == []
        cluster.healthy(600)
        report_refusals_beforehand(cluster, holder)
        refuse_one_service(cluster)
        assert status(cluster.lab, cluster.dc().instance_id)["cluster"]["spec_digest"] == digest


def upgrade_and_empty_the_queue(cluster):
    lab, mark = cluster.lab, cluster.mark()
    with file_service.storing(lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        for node in cluster.nodes:
            bring(lab, node.instance_id, newest_package(CHECKOUT, lab.suite), "/root/newer.deb")
            cluster.run(node, "dpkg --install /root/newer.deb")
            cluster.healthy()
        assert cluster.disturbances(mark) == []
        cluster.run(cluster.dc(), "muster move queue")  # so that a start sees its files
        cluster.settle()
        seen.wait_for_commits(timeout=60)
        acknowledged = {row.number for row in seen.acknowledged()}
    taken = lab.outside("curl", "--fail", "--silent", "-XDELETE", f"{PRIVATE}:{file_service.PORT}")
    assert acknowledged <= set(json.loads(taken.stdout))
    print(len(acknowledged), "items")
    cluster.healthy()


def report_refusals_beforehand(cluster, holder):
    standby = cluster.others(holder)[0]
    cluster.run(standby, "echo '/dev/sdq /srv/notes xfs noauto 0 0' >> /etc/fstab")
    cluster.run(holder, f"mv {NOTES} {NOTES}.moved")
    wanted = {CANNOT_TAKE_OVER.code, messages.START_WOULD_FAIL.code}
    cluster.until(lambda: wanted <= cluster.codes(standby), "status reports both")
    print(cluster.run(standby, "muster status || true"))
    cluster.run(standby, "sed -i /sdq/d /etc/fstab")
    assert where(cluster, "notes") == holder


def refuse_one_service(cluster):
    def count_refusals():
        log = cluster.run(holder, f"journalctl -qt pacemaker-controld -o cat -S @{mark.at:.0f}")
        return log.count("Result of start operation for data-srv-notes-copy")

    mark = cluster.mark()
    holder = fail_over(cluster, "early", "queue")
    cluster.until(lambda: count_refusals() > 1, "a retry is refused too", 400)
    assert where(cluster, "notes") is None
    reason = "/srv/notes is missing"
    cluster.until(lambda: reason in cluster.run(holder, "muster status || true"), "status says why")
    cluster.run(holder, f"mv {NOTES}.moved {NOTES}")
    cluster.until(lambda: where(cluster, "notes"), "a retry starts it", 400)
    stops = {each.partition(": ")[2] for each in cluster.disturbances(mark)}
    assert stops == {"went down", "stop data-srv-notes-copy"}
    cluster.healthy(600)
    assert plan(cluster, cluster.dc(), SAME)["differences"] == []
    exported = tomllib.loads(cluster.run(holder, "muster export"))
    assert exported["resource"] == tomllib.loads(SPEC)["resource"]

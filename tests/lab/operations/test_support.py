"""What an administrator passes on to support has no secrets."""

import re
import subprocess

import pytest

from kinds.web import TRIO, spec
from muster_cli import attempt
from muster_common.redaction import HIDDEN
from muster_demo.cluster import CLUSTER
from observe import ids
from spec_changes import FILE
from vault import secrets
from witness import Place, found

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

APP = """[[resource]] # CANARY0
id = "app"
agent = "ocf:pacemaker:Dummy"
options = { fake = "--password CANARY1 password=CANARY2 postgres://r:CANARY3@db" }
"""
# The attribute at the end is what a push in progress leaves in the CIB.
PLANT = f"""
pcs resource create app ocf:pacemaker:Dummy fake='--password CANARY4'
muster backup --output /root/planted.tar.gz
pcs resource update app fake=https://u:CANARY5@h/x passwd='1 CANARY6'
pcs alert create id=hook path=/bin/true
pcs alert recipient add hook value=https://u:CANARY7@h/hook
pcs alert recipient add hook value=https://events.example.com/integration/CANARY9/enqueue
logger --tag pcsd 'Authorization: Bearer CANARY8'
packed=$(python3 -c 'import base64, zlib
print(base64.b64encode(zlib.compress(open("{FILE}", "rb").read())).decode())')
crm_attribute --node $(uname -n) --name muster-spec \\
    --update "? $(sha256sum < {FILE} | cut -c-64) $packed"
echo $packed"""
COMMANDS = (
    *(f"{verb}{option}" for verb in ("config", "plan", "export") for option in ("", " --json")),
    *("history", "status --json", "events", "adopt --dry-run"),
    "restore --dry-run /root/planted.tar.gz",
    "report --output /root/report.tar.gz",
)


def test_no_output_and_no_report_has_a_secret(cluster, tmp_path):
    lab, node = cluster.lab, cluster.dc()
    cluster.defer(attempt, cluster, node, "crm_attribute -N $(uname -n) -n muster-spec --delete")
    cluster.run(node, f"cat > {FILE}; muster spec push", spec(more=APP))
    packed = cluster.run(node, PLANT).splitlines()[-1]
    for words in COMMANDS:
        done = attempt(cluster, node, f"muster {words}")
        assert done.stdout, done.stderr
        (tmp_path / words.replace("/", "-")).write_text(done.stdout + done.stderr)
    assert re.search(r"resource\.\d\.options\.fake", (tmp_path / "export").read_text())

    archive = lab.layout.disks / node.instance_id / "upper/root/report.tar.gz"
    assert archive.stat().st_mode & 0o777 == 0o600
    (tmp_path / "report").mkdir()
    subprocess.run(["tar", "-xf", archive, "-C", tmp_path / "report"], check=True)
    [report] = (tmp_path / "report").iterdir()
    assert HIDDEN in (report / "cib.xml").read_text()
    assert 'missing">' not in (report / "index.html").read_text()
    for other in cluster.others(node):
        assert f"=== {other.hostname} ===" in (report / "members.txt").read_text()

    assert found(secrets(lab, ids(cluster.nodes), CLUSTER), [Place("output", tmp_path)]) == []
    for path in (path for path in tmp_path.rglob("*") if path.is_file()):
        lines = path.read_text().splitlines()
        assert [line for line in lines if "CANARY" in line or packed[:24] in line] == [], path.name

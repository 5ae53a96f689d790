"""The tutorial's commands, word for word, and then the life of its cluster under a client.

Nothing is changed on a node: the test only cuts their power and reads their status.
"""

import json
import subprocess
import time
from contextlib import contextmanager

import pytest

import mariadb
from guides import blocks
from observe import wait_until
from scaled import aws, denied, fences, holders, members, settled, uuid
from typed import block_with, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(2400)]

PAGE = "docs/tutorial.md"
CUTS = 3
TABLE = "create table committed (n bigint primary key)"
QUERY = """
import json, sys, pymysql
cursor = pymysql.connect(host=sys.argv[1], **json.load(sys.stdin)).cursor()
cursor.execute(sys.argv[2])
print(json.dumps([row[0] for row in cursor.fetchall()]))
"""


class Application:
    """The tutorial's account, used from outside the cluster."""

    def __init__(self, lab, shell):
        password = (shell.folder / "app-password").read_text().strip()
        self.lab, self.login = lab, {"user": "app", "password": password, "database": "app"}
        self.state = (shell.folder / "db/terraform.tfstate").read_text()
        self.address = json.loads(self.state)["outputs"]["address"]["value"]
        self.image = lab.prepare(package=None, extra=["python3-pymysql"])

    def query(self, text):
        command = ("python3", "-c", QUERY, self.address, text)
        placed = self.lab.place_command("bastion", command, self.image)
        return json.loads(subprocess.check_output(placed, input=json.dumps(self.login), text=True))


@pytest.fixture
def created(tmp_path):
    with workstation(tmp_path, "tutorial", extra=mariadb.PACKAGES) as (lab, shell):
        type_in(shell, blocks("tutorial", "sh")[0])
        for command in block_with(PAGE, "muster init"):
            type_in(shell, command)
        application = Application(lab, shell)
        application.query(TABLE)
        with mariadb.committing(lab, application.address, application.login) as seen:
            yield lab, shell, application, seen


def test_mariadb_keeps_every_row_through_a_move_power_cuts_the_drill_and_new_nodes(created):
    lab, shell, application, seen = created
    founders, cluster = members(lab), uuid(lab)
    [volume] = shared_volumes(lab)
    assert application.login["password"] not in application.state

    @contextmanager
    def step(name, without=()):
        seen.wait_for_commits()
        began, moves = time.time(), len(holders(lab))
        yield
        wait_until(lab, lambda: len(holders(lab)) > moves, "the address has moved", 900)
        seen.wait_for_commits()
        settled(lab, without, timeout=900)
        acknowledged = {row.number for row in seen.acknowledged()}
        assert acknowledged - set(application.query("select n from committed")) == set()
        print(f"{name}: outages of {seen.pauses(began)} s, {len(acknowledged)} rows", flush=True)

    with step("move"):
        type_in(shell, "muster move --cluster db mariadb")

    for _ in range(CUTS):
        with step("power cut"):
            lab.kill(holders(lab)[-1])

    with step("drill"):
        type_in(shell, *block_with(PAGE, "muster drill"))
    [report] = (json.loads(each.read_text()) for each in shell.folder.glob("muster-drill-*.json"))
    results = {each["name"]: each["result"] for each in report["steps"]}
    assert [results[name] for name in ("move", "kill", "crash")] == ["passed"] * 3
    assert (report["data"]["result"], report["data"]["evidence"]) == ("kept", "files")

    fenced, script = fences(lab), shell.folder / "db/setup.sh"
    with step("replacement", without=founders):
        script.write_text(
            script.read_text().replace("[mariadbd]", "[mariadbd]\nmax-connections=99")
        )
        type_in(shell, "tofu -chdir=db apply")
    assert application.query("select @@max_connections") == [99]
    assert (uuid(lab), fences(lab), denied(lab)) == (cluster, fenced, set())

    type_in(shell, "tofu -chdir=db destroy")
    assert {node.state for node in lab.nodes()} == {"terminated"}
    assert shared_volumes(lab) == [volume]


def shared_volumes(lab):
    return aws(lab, "ec2 describe-volumes", "Volumes[?MultiAttachEnabled].VolumeId")

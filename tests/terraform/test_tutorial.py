"""The tutorial's commands, word for word, and then the life of its cluster under a client.

Nothing is changed on a node: the test only fills the disk and reads their status.
"""

import json
import subprocess
import time
from contextlib import contextmanager

import pytest

import mariadb
from guides import blocks
from observe import status, wait_until
from scaled import aws, denied, fences, holders, members, settled, uuid
from typed import block_with, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(2400)]

PAGE = "docs/tutorial.md"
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


def test_mariadb_keeps_the_right_rows_through_a_drill_growth_restores_and_new_nodes(created):
    lab, shell, application, seen = created
    founders, cluster = members(lab), uuid(lab)
    [volume] = shared_volumes(lab)
    assert application.login["password"] not in application.state
    given_up = set()  # the rows that a restore or its undo has discarded

    def acknowledged():
        return {row.number for row in seen.acknowledged()}

    def present():
        return set(application.query("select n from committed"))

    def type_block(words):
        for command in block_with(PAGE, words):
            type_in(shell, command)

    @contextmanager
    def step(name, without=()):
        seen.wait_for_commits()
        began = time.time()
        yield
        seen.wait_for_commits()
        settled(lab, without, timeout=900)
        assert acknowledged() - given_up - present() == set()
        print(f"{name}: outages of {seen.pauses(began)} s, {len(acknowledged())} rows", flush=True)

    def go_back(words, kept, discarded):
        """Type a restore or an undo. A row from its own duration may be on either volume."""
        type_block(words)
        given_up.clear()
        given_up.update(acknowledged() - present())
        assert (kept & given_up, discarded - given_up) == (set(), set())

    with step("drill"):
        type_block("muster drill")
    [report] = (json.loads(each.read_text()) for each in shell.folder.glob("muster-drill-*.json"))
    results = {each["name"]: each["result"] for each in report["steps"]}
    assert [results[name] for name in ("move", "kill", "crash")] == ["passed"] * 3
    assert (report["data"]["result"], report["data"]["evidence"]) == ("kept", "files")
    type_block("muster logs")

    fenced, holder, errors = fences(lab), holders(lab)[-1], seen.errors()
    with step("growth"):
        lab.fill_disk(holder, mariadb.DIRECTORY, leave=500 * 2**20)
        wait_until(lab, lambda: is_filling(lab, holder), "status warns", 180)
        type_block("size = 30")
        wait_until(lab, lambda: not is_filling(lab, holder), "the warning ends", 180)
    assert (seen.errors(), holders(lab)[-1]) == (errors, holder)
    lab.repair_disks(holder)

    application.query("create table orders as select 1 as id")
    before_snapshot = acknowledged()
    type_block("--label before-cleanup")
    seen.wait_for_commits()
    after_snapshot = acknowledged()
    application.query("drop table orders")
    with step("restore"):
        before_restore = acknowledged()
        go_back("--point before-cleanup", before_snapshot, before_restore - after_snapshot)
        after_restore = acknowledged()
    assert application.query("select id from orders") == [1]
    with step("undo"):
        go_back("muster data undo", before_restore, acknowledged() - after_restore)
    assert application.query("show tables") == ["committed"]

    before_upgrade, discarded = acknowledged() - given_up, {*given_up}
    with step("upgrade", without=founders):
        type_block("--label before-upgrade")
    assert application.query("select @@max_connections") == [99]
    assert discarded.isdisjoint(present())
    with step("way back"):
        go_back("--point before-upgrade", before_upgrade, discarded | {max(acknowledged())})
    assert (uuid(lab), fences(lab), denied(lab)) == (cluster, fenced, set())

    type_in(shell, "tofu -chdir=db destroy")
    assert {node.state for node in lab.nodes()} == {"terminated"}
    assert volume in shared_volumes(lab)
    assert len(shared_volumes(lab)) == 3


def is_filling(lab, node):
    return any(
        each["code"] in {"disk-filling", "disk-full"} for each in status(lab, node)["findings"]
    )


def shared_volumes(lab):
    return aws(lab, "ec2 describe-volumes", "Volumes[?MultiAttachEnabled].VolumeId")

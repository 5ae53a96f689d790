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

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(7200)]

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


class Story:
    """The reader, and the rows that a restore or its undo has discarded."""

    def __init__(self, lab, shell, application, seen):
        self.lab, self.shell, self.application, self.seen = lab, shell, application, seen
        self.given_up = set()

    def acknowledged(self):
        return {row.number for row in self.seen.acknowledged()}

    def present(self):
        return set(self.application.query("select n from committed"))

    def type_block(self, words):
        for command in block_with(PAGE, words):
            type_in(self.shell, command)

    @contextmanager
    def step(self, name, without=()):
        self.seen.wait_for_commits()
        began = time.time()
        yield
        self.seen.wait_for_commits()
        settled(self.lab, without)
        rows = self.acknowledged()
        assert rows - self.present() == self.given_up
        print(f"{name}: outages of {self.seen.pauses(began)} s, {len(rows)} rows", flush=True)

    def go_back(self, words, kept, discarded):
        """Type a restore or an undo. A row from its own duration may be on either volume."""
        self.type_block(words)
        self.given_up = self.acknowledged() - self.present()
        assert (kept & self.given_up, discarded - self.given_up) == (set(), set())


def drill(story):
    with story.step("drill"):
        story.type_block("muster drill")
    files = story.shell.folder.glob("muster-drill-*.json")
    [report] = (json.loads(each.read_text()) for each in files)
    results = {each["name"]: each["result"] for each in report["steps"]}
    assert [results[name] for name in ("move", "kill", "crash")] == ["passed"] * 3
    assert (report["data"]["result"], report["data"]["evidence"]) == ("kept", "files")


def fill_and_grow(story):
    lab = story.lab
    holder, errors = holders(lab)[-1], story.seen.errors()
    with story.step("growth"):
        lab.fill_disk(holder, mariadb.DIRECTORY, leave=500 * 2**20)
        wait_until(lab, lambda: is_filling(lab, holder), "status warns", 180)
        story.type_block("size = 30")
        wait_until(lab, lambda: not is_filling(lab, holder), "the warning ends", 180)
    assert (story.seen.errors(), holders(lab)[-1]) == (errors, holder)
    lab.repair_disks(holder)


def drop_restore_and_undo(story):
    query = story.application.query
    query("create table orders as select 1 as id")
    before_snapshot = story.acknowledged()
    story.type_block("--label before-cleanup")
    after_snapshot = story.acknowledged()
    query("drop table orders")
    with story.step("restore"):
        before_restore = story.acknowledged()
        story.go_back("--point before-cleanup", before_snapshot, before_restore - after_snapshot)
        after_restore = story.acknowledged()
    assert query("select id from orders") == [1]
    with story.step("undo"):
        story.go_back("muster data undo", before_restore, story.acknowledged() - after_restore)
    assert query("show tables") == ["committed"]


def upgrade_and_go_back(story):
    before_upgrade = story.acknowledged() - story.given_up
    with story.step("upgrade", without=members(story.lab)):
        story.type_block("--label before-upgrade")
    assert story.application.query("select @@max_connections") == [99]
    with story.step("way back"):
        discarded = story.given_up | {max(story.acknowledged())}
        story.go_back("--point before-upgrade", before_upgrade, discarded)


def test_mariadb_keeps_the_right_rows_through_a_drill_growth_restores_and_new_nodes(created):
    story, (lab, shell, application, _) = Story(*created), created
    cluster, [volume] = uuid(lab), shared_volumes(lab)
    assert application.login["password"] not in application.state
    drill(story)
    fenced = fences(lab)
    story.type_block("muster logs")
    fill_and_grow(story)
    drop_restore_and_undo(story)
    upgrade_and_go_back(story)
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

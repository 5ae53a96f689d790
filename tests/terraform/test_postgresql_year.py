"""A database's first year, from the quick start: it grows, is restored, and outlives its nodes.

The operator types on a workstation, and the application connects to the address. The test enters a
node only to fill its disk, and to reach the copy there, as Session Manager would. The account
requires tags, has its own key, and uses another's VPC. The nodes boot Debian 13's own image.
"""

import json
import re
import subprocess
import time
from datetime import UTC, datetime
from functools import cached_property

import pytest

import balancer
import postgresql
import scaled
from fake_ec2 import company
from muster_bench.commits import committing, longest_pause
from observe import wait_until
from typed import block_with, destroy, drill_new_cluster, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(7200)]

VOLUME = "/var/lib/muster-data"
DATA_VOLUMES = "--filters=Name=attachment.device,Values=/dev/sdf"


class Owner:
    """The cluster `db`, as its owner and its application see it."""

    def __init__(self, lab, shell):
        self.lab, self.shell = lab, shell
        self.db = postgresql.Database(lab, None, (shell.folder / "db/muster.toml").read_text())
        self.client_image = lab.prepare(package=None, extra=["postgresql-client"])

    @cached_property
    def address(self):
        return balancer.find(self.lab).dns_name

    def type(self, command):
        type_in(self.shell, command)

    def read(self, command):
        self.type(f"{command} > output")
        return (self.shell.folder / "output").read_text()

    def status(self):
        return json.loads(self.read("(muster status --cluster db --json || :)"))

    def codes(self):
        return {finding["code"] for finding in self.status()["findings"]}

    def edit(self, old, new):
        main = self.shell.folder / "db/main.tf"
        assert old in main.read_text()
        main.write_text(main.read_text().replace(old, new))

    def psql(self, query, **where):
        given = {"host": self.address, **self.db.login(), **where}
        return ("psql", "-XqAt", " ".join(f"{k}={v}" for k, v in given.items()), "-c", query)

    def sql(self, query, *, check=True, **options):
        command = self.lab.place_command("bastion", self.psql(query, **options), self.client_image)
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=check, timeout=120)
        return done.stdout.strip()

    def assert_rows(self, commits, *, without):
        """Assert that exactly the rows of one period are gone, which may end with the switch."""
        since, until, latest = without
        commits.wait_for_commits(timeout=120)
        acknowledged = commits.acknowledged()
        present = {*map(int, self.sql("select n from committed").split())}
        assert all(row.number in present for row in acknowledged if not since < row.at < latest)
        assert not any(row.number in present for row in acknowledged if since + 2 < row.at < until)


def read_recipe(words, moment=""):
    """Return the last command of the guide's block with these words, for the given time."""
    return re.sub(r'--time ".*?"', f"--time {moment}", block_with("docs/postgresql.md", words)[-1])


def grow_a_nearly_full_disk(owner, commits):
    began = time.time()
    for node in scaled.members(owner.lab):
        size = f"$(($(df --output=avail {VOLUME} | tail -1) - 130000))K"
        owner.lab.run(node.instance_id, "sh", "-ec", f"fallocate -l {size} {VOLUME}/ballast")
    wait_until(owner.lab, lambda: "disk-filling" in owner.codes(), "status warns", 180)
    owner.edit("size_gib = 1 ", "size_gib = 3 ")
    owner.type("tofu -chdir=db apply")
    wait_until(owner.lab, lambda: "disk-filling" not in owner.codes(), "the warning ends", 180)
    assert [line for line in commits.errors() if float(line.split()[0]) > began] == []


def fetch_a_table_from_a_copy(owner, moment):
    said = owner.read(read_recipe("--beside", moment))
    node, port = re.search(r"--target (\S+) .* portNumber=(\d+)", said.replace("\n", " ")).groups()

    def query(sql):
        psql = owner.psql(sql, host="127.0.0.1", port=port)
        return owner.lab.run(node, *psql).stdout.strip()

    assert query("select count(*) from orders") == "1000"
    # Even its superuser can write to nothing that is live.
    socket = re.search(r"psql -h (\S+)", said)[1]
    escape = f"copy (select 1) to '{VOLUME}/db/data/escaped'"
    superuser = ("runuser", "-u", "postgres", "--", "psql", "-h", socket, "-p", port, "-c", escape)
    assert "Read-only" in owner.lab.run(node, *superuser, check=False).stderr
    owner.type(read_recipe("data cleanup"))
    assert owner.lab.run(node, "test", "-e", socket, check=False).returncode


def undo_from_a_workstation_that_is_lost(owner):
    def is_undone():
        query = "select to_regclass('orders') is null"
        return owner.sql(query, check=False, connect_timeout=5) == "t"

    owner.type(
        f"{read_recipe('data undo')} --yes 2> progress &"
        " until grep -q 'switching to' progress; do kill -0 $!; sleep 0.5; done;"
        " kill -KILL $!"
    )
    wait_until(owner.lab, is_undone, "the undo ends without its command", 600)
    owner.type("muster wait --cluster db --for healthy --timeout 10m")


@pytest.fixture
def created(tmp_path):
    init, providers, apply, drill = block_with("docs/quickstart.md", "muster init postgresql")
    with workstation(tmp_path, "year", extra=postgresql.PACKAGES, suite="trixie") as (lab, shell):
        key = lab.make_strict()
        tags = " ".join(f"--tag {name}={value}" for name, value in company.TAGS.items())
        type_in(shell, f"{init} {tags} --kms-key {key} > notes")
        owner = Owner(lab, shell)
        grant = re.search("aws kms create-grant .*", (shell.folder / "notes").read_text())[0]
        lab.outside("sh", "-c", grant)  # the host need not have the AWS CLI
        owner.edit("size_gib = 20 ", "size_gib = 1 ")
        owner.type(providers)
        owner.type(apply)
        assert drill_new_cluster(lab, shell, drill) == "kept"
        with committing(lab, [owner.address], owner.db.login()) as commits:
            yield lab, owner, commits


def test_database_grows_is_restored_and_outlives_its_nodes_without_a_login(created):
    lab, owner, commits = created
    fenced = scaled.fences(lab)
    owner.sql("create table orders as select generate_series(1, 1000) as n")
    owner.type("muster data snapshot --cluster db --label first-orders")
    grow_a_nearly_full_disk(owner, commits)
    [point] = owner.status()["restore_points"]
    assert point["id"] in owner.read("muster data list --cluster db")

    commits.wait_for_commits()
    intact = time.time()
    moment = datetime.fromtimestamp(intact, UTC).isoformat()
    owner.sql("drop table orders")
    fetch_a_table_from_a_copy(owner, moment)

    began = time.time()
    owner.type(read_recipe("--point", moment))
    restored = time.time()
    assert owner.sql("select count(*) from orders") == "1000"
    owner.assert_rows(commits, without=(intact - 1, began, restored))

    undoing = time.time()
    undo_from_a_workstation_that_is_lost(owner)
    before_undo = [row for row in commits.acknowledged() if row.at < undoing]
    stopped, _ = longest_pause(before_undo, began)
    undone = (stopped + 0.001, undoing, time.time())
    print(f"pauses of the restore and the undo: {commits.pauses(began)}")
    assert owner.sql("select to_regclass('orders')") == ""
    owner.assert_rows(commits, without=undone)

    old = scaled.settled(lab, timeout=300)
    volumes = scaled.aws(lab, "ec2 describe-volumes", "Volumes[].VolumeId", DATA_VOLUMES)
    owner.edit('module "cluster" {', f'module "cluster" {{\nimage_id = "{scaled.NEXT_IMAGE}"')
    owner.type("tofu -chdir=db apply")
    scaled.settled(lab, without=old)
    owner.assert_rows(commits, without=undone)

    states = scaled.aws(lab, "ec2 describe-volumes", "Volumes[].State", "--volume-ids", *volumes)
    assert states == ["available"] * 3
    assert (scaled.fences(lab), scaled.denied(lab)) == (fenced, set())
    assert len(destroy(lab, owner.shell, "db")) == 1  # its archive

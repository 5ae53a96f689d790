"""A database from the quick start is restored to a point in time.

The operator types on a workstation, and the application connects to the address. The account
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
from muster_bench.commits import committing
from observe import wait_until
from typed import block_with, check_new_cluster, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(7200)]

VOLUME = "/var/lib/muster-data"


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


def read_recipe(words, moment):
    """Return the last command of the guide's block with these words, for the given time."""
    return re.sub(r'--time ".*?"', f"--time {moment}", block_with("docs/postgresql.md", words)[-1])


@pytest.fixture
def created(tmp_path):
    init, providers, apply, _ = block_with("docs/quickstart.md", "muster init postgresql")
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
        check_new_cluster(lab)
        with committing(lab, [owner.address], owner.db.login()) as commits:
            yield lab, owner, commits


def test_database_is_on_its_volumes_and_is_restored_without_a_login(created):
    lab, owner, commits = created
    fenced = scaled.fences(lab)
    for node in scaled.members(lab):
        mount = lab.run(node.instance_id, "findmnt", "-no", "TARGET", "-T", f"{VOLUME}/db/data")
        assert mount.stdout.split() == [VOLUME]
    state = (owner.shell.folder / "db/terraform.tfstate").read_text()
    assert owner.db.login()["password"] not in state
    owner.sql("create table orders as select generate_series(1, 1000) as n")
    owner.type("muster data snapshot --cluster db --label first-orders")
    listed = owner.read("muster data list --cluster db")

    def shows_a_backup():
        return any(x["id"] and x["id"] in listed for x in owner.status()["restore_points"])

    wait_until(lab, shows_a_backup, "status shows the backup", 180)

    commits.wait_for_commits()
    intact = time.time()
    moment = datetime.fromtimestamp(intact, UTC).isoformat()
    owner.sql("drop table orders")
    time.sleep(5)  # the client commits rows that the restore must remove

    began = time.time()
    owner.type(read_recipe("--point", moment))
    restored = time.time()
    assert owner.sql("select count(*) from orders") == "1000"
    owner.assert_rows(commits, without=(intact - 1, began, restored))
    assert (scaled.fences(lab), scaled.denied(lab)) == (fenced, set())

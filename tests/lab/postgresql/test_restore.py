"""A restore to a time, from a workstation, while S3 fails. The nodes' policy is enforced."""

import json
import re
import signal

import pytest

from guides import fill, read_recipe
from kinds.databases import POSTGRESQL
from muster_cli import allow_workstation
from postgresql import DIRECTORY, assert_safe_defaults, sh
from replication import await_backup
from workstation import Workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

_, DUMP, _ = read_recipe("postgresql", "Restore beside the database")
SPACES = "/var/lib/muster-data/spaces"
ROWS = "select max(early.n), max(late.n) from early, late"
WANTED, PRESENT = "10|10", "40|40"


class Owner:
    """Wants the data of `moment`, which needs the WAL in `segment`."""

    def __init__(self, cluster, db, home):
        allow_workstation(cluster, "inspect", "operate", name=db.name)
        self.cluster, self.db, self.home = cluster, db, home
        self.primary, self._workstation = db.primary(), Workstation(db.lab, home)
        await_backup(db)
        self._create_tablespace("early")
        self.run("data", "snapshot")
        self.sql("select pg_sleep(1)")  # a backup's time is in whole seconds
        self._create_tablespace("late")  # only the WAL knows of it
        self.sql("set role app; create table orders as select 'first order' as item")
        self.segment = self.sql("select pg_walfile_name(pg_switch_wal())")
        for _ in range(3):  # so that the search for the last commit does not read that segment
            self.sql("select txid_current()")
            self.sql("select pg_switch_wal()")
        self.moment = self.sql("select now()")
        for table in ("early", "late"):
            self.sql(f"insert into {table} select generate_series(11, 40)")
        for statement in ("drop table orders", "vacuum freeze early, late", "checkpoint"):
            self.sql(statement)

    def _create_tablespace(self, name):
        self.cluster.everywhere(f"install -d -o postgres -m 700 {SPACES}/{name}")
        self.sql(f"create tablespace {name} location '{SPACES}/{name}'")
        self.cluster.defer(self.sql, f"drop tablespace {name}")
        self.sql(f"create table {name} tablespace {name} as select generate_series(1, 10) n")
        self.cluster.defer(self.sql, f"drop table {name}")

    def sql(self, query):
        return self.db.psql(self.primary, query, "app")

    def start(self, *words):
        return self._workstation.start(*words, "--cluster", self.db.name)

    def finish(self, process):
        printed = process.communicate(timeout=600)[0]
        print("$", *process.args[4:], f"(exit {process.returncode})\n{printed}", flush=True)
        return printed

    def run(self, *words):
        printed = self.finish(process := self.start(*words))
        assert process.returncode == 0, printed
        return printed

    def begin_restore(self, **fault):
        """Return the command, once the download of the needed segment has met this fault."""
        lab = self.db.lab
        lab.fault(f"GET */{self.segment}-*", service="s3", **fault)
        process = self.start("data", "restore", "--time", self.moment, "--yes")
        self.db.until(lambda: lab.faults()[-1]["hits"] or process.poll() is not None, "a download")
        assert process.poll() is None, self.finish(process)
        return process

    def find(self, pattern):
        """Return the matching paths in the database's directory, of all nodes."""
        return " ".join(self.cluster.everywhere(f"ls -d {DIRECTORY}/{pattern} || true")).split()


def drill(owner):
    owner.run("drill", "--backup", "--yes", f"--output={owner.home}/drill")
    [proof] = json.loads((owner.home / "drill.json").read_text())["backups"]
    assert (proof["result"], owner.find("*/data")) == ("passed", [])


def dump_a_table_from_a_copy(cluster, db, owner):
    beside = f"muster data restore --time '{owner.moment}' --beside"
    psql = re.search(r"psql -h \S+ -p \d+", cluster.run(owner.primary, beside))[0]
    query = f"{psql} -qAt app -c '{ROWS}' -c 'delete from late' -c checkpoint"
    assert sh(db, owner.primary, f"runuser -u postgres -- {query}") == WANTED
    dump = f"cd /root; PGPASSWORD=$(cat) {fill(DUMP, PORT=psql.split()[-1])}; cat orders.sql"
    assert "first order" in cluster.run(owner.primary, dump, db.login()["password"])
    cluster.run(owner.primary, "muster data cleanup")


def cancel(db, owner):
    process = owner.begin_restore(hang=True)
    process.send_signal(signal.SIGINT)
    assert "cancelled" in owner.finish(process)
    db.lab.clear_faults()
    assert (process.returncode != 0, owner.sql(ROWS), owner.find("restore")) == (True, PRESENT, [])


def restore_through_an_outage(db, owner):
    # S3 returns only when the replaying server has given up.
    process = owner.begin_restore(status=503)
    for line in process.stdout:
        print(line, end="")
        if "a download has failed" in line:
            break
    db.lab.clear_faults()
    printed = owner.finish(process)
    assert process.returncode == 0, printed
    db.healthy()
    assert [db.psql(node, ROWS, "app") for node in db.nodes] == [WANTED] * 3
    owner.sql("drop table orders")


def find_password(cluster, db, owner):
    """Return the files that have it: of the data, which snapshots copy, the log and a report."""
    folder = "/root/search"
    cluster.defer(cluster.everywhere, f"rm -rf {folder}")
    cluster.everywhere(f"mkdir {folder}; journalctl --output=cat >{folder}/journal")
    views = "select * from pg_stat_activity, pg_authid"
    cluster.run(owner.primary, f"cat >{folder}/views", owner.sql(views))
    sh(db, owner.primary, f"cd {folder}; muster report --output r.tar.gz; tar -xf r.tar.gz")
    search = f"grep -rlsF -D skip -f - {DIRECTORY} /run/muster-postgresql {folder} || true"
    return " ".join(cluster.everywhere(search, db.login()["password"])).split()


def delete_replaced_data(db, owner):
    sh(db, owner.primary, "muster data cleanup --yes")
    printed = " ".join(owner.run("data", "cleanup", "--replaced", "--yes").split())
    assert (printed.count("deleted replaced-"), "also has its data" in printed) == (3, True)
    assert owner.find("replaced-*") == []


def test_live_data_is_left_alone_until_a_restore_switches_to_the_wanted_rows(cluster, db, tmp_path):
    cluster.everywhere(f"rm -rf {DIRECTORY}/replaced-*")  # of earlier tests
    owner = Owner(cluster, db, tmp_path)
    checksums = f"find {SPACES}/*/PG_* -type f | sort | xargs md5sum"
    live = sh(db, owner.primary, checksums)
    drill(owner)
    dump_a_table_from_a_copy(cluster, db, owner)
    cancel(db, owner)
    assert sh(db, owner.primary, checksums) == live
    restore_through_an_outage(db, owner)
    assert_safe_defaults(db)
    assert find_password(cluster, db, owner) == []
    delete_replaced_data(db, owner)

"""The agent's archive with Debian's pgBackRest, on one node without a cluster.

The node's role has the policy that `muster policy` prints.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from uuid import uuid4

import pytest

import archives
import postgresql
from muster_lab.client import Lab
from observe import own_lab, wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

# Arguments: the archive's URL, the server's folder, days to add to the clock, and an expression.
DRIVER = """
import dataclasses, json, sys, time
sys.path.insert(0, "/usr/lib/muster/app")
from pathlib import Path
from subprocess import run
from muster_agent.postgresql.archive import pgbackrest as module
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError

url, folder, days, expression = sys.argv[1:]
data, now = Path(folder, "data"), time.time
time.time = lambda: now() + int(days) * 86400
module._OVERDUE += int(days) * 86400  # the files' times stay with the real clock
archive = Archive(
    url, retention=2, config=Path(folder, "pgbackrest.conf"), data=data,
    socket_directory=Path("/var/run/postgresql"), port=5432,
    run=lambda argv, timeout: run(
        argv, timeout=timeout, capture_output=True, text=True, cwd="/", user="postgres"
    ),
)
archive.configure()
try:
    print(json.dumps({"result": eval(expression)}, default=dataclasses.asdict))
except ArchiveError as failed:
    print(json.dumps({"error": str(failed)}))
"""


@dataclass
class Server:
    """A data directory on the node; one at a time runs."""

    lab: Lab
    url: str
    folder: str

    def call(self, expression, days=0):
        arguments = (self.url, self.folder, str(days), expression)
        return json.loads(self.lab.run("1", "python3", "-c", DRIVER, *arguments).stdout)

    def shell(self, script, stdin=""):
        start = f"PATH=$PATH:$(echo /usr/lib/postgresql/*/bin); cd {self.folder}; "
        user = ("runuser", "-u", "postgres", "--", "sh", "-ec")
        return self.lab.run("1", *user, start + script, stdin=stdin).stdout.strip()

    def other(self, url=""):
        made = Server(self.lab, url or self.url, f"/srv/{uuid4().hex}")
        self.lab.run(
            "1", "install", "-d", "-m700", "-opostgres", made.folder, f"{made.folder}/data"
        )
        return made

    def start(self, *, reads_archive=False):
        settings = self.call("archive.settings()")["result"]
        settings |= {"wal_keep_size": "1GB"} | ({} if reads_archive else {"restore_command": ""})
        lines = "".join(f"{name} = '{value}'\n" for name, value in settings.items())
        self.shell("touch elected")
        self.shell("cat >> data/postgresql.conf; pg_ctl -D data -l log start", lines)

    def create(self):
        self.shell("initdb -D data --no-sync")
        self.start()
        self.sql("create table rows (n int)")

    def stop(self):
        self.shell("pg_ctl -D data stop --timeout=20")

    def sql(self, query):
        return postgresql.psql(self.lab, "1", query)

    def write_segment(self, row):
        self.sql(f"insert into rows values ({row})")
        return self.sql("select pg_walfile_name(pg_switch_wal())")

    def archive_segment(self, row):
        done = f"data/pg_wal/archive_status/{self.write_segment(row)}.done"
        wait_until(self.lab, lambda: self.shell(f"ls {done} || :"), "the segment is archived")
        return done.rpartition("/")[2].removesuffix(".done")

    def maintain(self, days=0):
        """Return the archive's backups afterwards."""
        assert self.call("archive.maintain()", days) == {"result": None}
        return self.backups()

    def backups(self):
        info = self.shell("pgbackrest --config=$PWD/pgbackrest.conf --output=json info")
        return [(each["type"], each["label"]) for each in json.loads(info)[0]["backup"]]

    def restore(self):
        """Stop this server, and return a promoted one from the archive."""
        self.stop()
        new = self.other()
        contents = new.call("archive.inspect()")["result"]
        assert new.call(f"archive.unpack('{self.backups()[-1][1]}', data)") == {"result": None}
        new.shell("touch data/standby.signal")
        assert "restore_command" not in new.shell("cat data/postgresql.auto.conf")
        new.start(reads_archive=True)
        replayed = f"select pg_last_wal_replay_lsn() - '0/0' > {contents['lsn']}"
        wait_until(self.lab, lambda: new.sql(replayed) == "t", "the last segment is replayed")
        new.sql("select pg_promote()")
        return new

    def rows(self):
        return [int(each) for each in self.sql("select n from rows order by n").split()]


def admit_postgres(lab, *, is_admitted=True):
    """This node has no spec that names an archive. So it uses the drop-in of 0.6.0's manual."""
    file = "/etc/systemd/system/muster-imds-guard.service.d/postgres.conf"
    rule = "insert rule inet muster_imds_guard local meta skuid postgres accept"
    text = f"[Service]\nStandardInputText={rule}\n" if is_admitted else "[Service]\n"
    lab.run("1", "install", "-D", "-m644", "/dev/stdin", file, stdin=text)
    lab.run("1", "sh", "-ec", "systemctl daemon-reload; systemctl restart muster-imds-guard")


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with own_lab("pgbr", suite="trixie", extra=postgresql.PACKAGES) as started:
        started.launch()
        started.wait_boot()
        started.run("1", "systemctl", "stop", "postgresql@*")
        admit_postgres(started)
        archives.create_bucket(started)
        yield started


@pytest.fixture
def empty(lab) -> Iterator[Server]:
    url = f"s3://{archives.BUCKET}/{uuid4().hex}/db"
    lab.enforce(archives.policy(postgresql.spec(options=f'archive = "{url}"')))
    yield Server(lab, url, "").other()
    lab.clear_faults()
    stop = "for each in /srv/*/data; do /usr/lib/postgresql/*/bin/pg_ctl -D $each stop -mi; done"
    lab.run("1", "runuser", "-u", "postgres", "--", "sh", "-c", stop, check=False)
    lab.run("1", "find", "/srv", "-mindepth", "1", "-delete")


@pytest.fixture
def server(empty) -> Server:
    empty.create()
    assert [kind for kind, _ in empty.maintain()] == ["full"]
    return empty


def test_only_an_empty_listing_proves_that_there_is_no_database(lab, empty):
    assert empty.call("archive.inspect()") == {"result": None}
    assert "403" in empty.other(f"{empty.url}2").call("archive.inspect()")["error"]
    lab.fault("*", service="s3", status=503)
    assert "error" in empty.call("archive.inspect()")
    lab.clear_faults()
    for key in ("backup/muster/left", "archive/other/archive.info", "archive/muster/left"):
        lab.aws("s3", "cp", "/etc/os-release", f"{empty.url}/{key}")
        assert "error" in empty.call("archive.inspect()")
        lab.aws("s3", "rm", f"{empty.url}/{key}")
    missing = empty.other("s3://no-such-bucket/db")
    lab.enforce(archives.policy(postgresql.spec(options=f'archive = "{missing.url}"')))
    assert "does not exist" in missing.call("archive.inspect()")["error"]


def test_another_database_changes_nothing_in_the_archive(lab, server):
    server.stop()
    before = lab.aws("s3", "ls", "--recursive", server.url).stdout
    other = server.other()
    other.create()
    other.write_segment(1)
    assert "error" in other.call("archive.maintain()", days=30)
    other.stop()
    assert lab.aws("s3", "ls", "--recursive", server.url).stdout == before


def test_backups_follow_the_schedule_and_expire_only_after_a_new_one(lab, server):
    [first] = server.maintain()
    assert [kind for kind, _ in server.maintain(days=1)] == ["full", "diff"]
    kept = server.maintain(days=7)
    assert [kind for kind, _ in kept] == ["full", "diff", "full"]
    lab.fault("PUT */backup/*", service="s3", code="AccessDenied")
    assert "error" in server.call("archive.maintain()", days=7)
    assert server.backups() == kept
    lab.clear_faults()
    now = server.maintain(days=7)
    assert ([kind for kind, _ in now], first in now) == (["full", "full"], False)


@pytest.mark.parametrize("is_recycled", [False, True])
def test_gap_is_filled_from_local_wal_or_else_passed_by_a_backup(lab, server, is_recycled):
    lost = server.archive_segment(1)
    server.archive_segment(2)
    lab.aws("s3", "rm", "--recursive", "--exclude=*", f"--include=*/{lost}-*", server.url)
    if is_recycled:
        server.sql("checkpoint")
        server.shell(f"rm data/pg_wal/{lost}")
    assert len(server.maintain()) == len(server.maintain()) == 1 + is_recycled
    assert server.restore().rows() == [1, 2]


def test_outage_is_reported_and_holds_up_no_shutdown(lab, server):
    lab.fault("PUT */archive/*", service="s3", code="AccessDenied")
    waiting = server.write_segment(1)
    server.shell(f"touch -d '1 hour ago' data/pg_wal/archive_status/{waiting}.ready")
    assert "AccessDenied" in server.call("archive.maintain()")["error"]
    lab.fault("*", service="s3", hang=True)
    server.stop()  # pgBackRest alone would try for minutes
    lab.clear_faults()
    server.start()
    server.archive_segment(2)
    assert server.restore().rows() == [1, 2]


def test_refusal_by_the_metadata_guard_is_named(lab, empty):
    admit_postgres(lab, is_admitted=False)
    try:
        assert "muster-imds-guard" in empty.call("archive.inspect()")["error"]
    finally:
        admit_postgres(lab)
    assert empty.call("archive.inspect()") == {"result": None}

"""The services under test: their clusters, their clients, and how their data is read."""

import itertools
import os
import re
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING
from xml.etree import ElementTree

import application
import archives
import mariadb
import postgresql
from clusters import MODPROBE, Kind
from muster_bench import fallback, tenures
from muster_bench.commits import DRIVER, Commits, Row, committing
from muster_chaos.checker import ChaosError, Reading, Restore, allow_for_restore
from muster_common.pacemaker.data_request import FILE
from muster_common.records import volume_switches
from muster_demo.cluster import PRIVATE
from muster_lab.client import CHECKOUT, Lab
from muster_lab.disks import DATA_DIRECTORY
from muster_lab.image import Image, newest_package
from muster_lab.recipe import suite

if TYPE_CHECKING:
    from muster_chaos.schedules import Setup

_LEDGER = Path(__file__).with_name("ledger.py").read_text(encoding="utf-8")
_TRANSACTIONS = Path(__file__).with_name("transactions.py").read_text(encoding="utf-8")
_GROUP = "networking-group"
_SPEC = f"""[cluster]
name = "{{unit}}"
size = 3

[[address]]
private_ip = "{PRIVATE}"
group = "{_GROUP}"

[[resource]]
id = "{{unit}}"
agent = "systemd:{{unit}}"
group = "{_GROUP}"
health = "{{health}}"
"""
_SIZE = 4  # GiB
_MOUNT = f"/usr/libexec/muster/muster-data-volume --format=xfs /dev/sdf {DATA_DIRECTORY}"
_DATA = """data = {{ directory = "{}", on = "data" }}

[[shared_disk]]
name = "data"
create = {{ size = 4, iops = 100, format = "{}" }}
"""
# The image is as apt has left it. A user's own would have the unit disabled.
_DISABLE = "! systemctl -q is-enabled mariadb || systemctl disable --now --no-block mariadb"
# pgbench ends when it loses a connection.
_PGBENCH = 'while sleep 1; do timeout --foreground 40 pgbench -n -c 2 -R 10 -T 30 "$0"; done'
# Few rows on a page make a full disk felt at once.
_TABLE = "create table if not exists committed (n bigint primary key) with (fillfactor = 10)"
_BALANCES = """select sum(delta), (select sum(abalance) from pgbench_accounts),
    (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)
    from pgbench_history"""
_ARCHIVE, _SPACE = f"s3://{archives.BUCKET}/db", f"{DATA_DIRECTORY}/chaos"
_TABLES = """create table if not exists batches (n bigint, part int) tablespace chaos;
    create table if not exists prepared (n bigint);
    create table if not exists migrated (n bigint)"""
_HAS_EACH_KIND = "select 1 from batches, prepared, migrated limit 1"
# A prepared transaction that commits meanwhile is in the first answer or in the second.
_NUMBERS = """select gid from pg_prepared_xacts; select n from prepared;
    select distinct n from batches; select n from migrated"""
_HISTORY = """select pg_read_file('pg_wal/' || max(name)) from pg_ls_waldir()
    where name like '%.history' and size > 0"""
_TORN = """select n from batches group by n having count(*) <> 90 or bool_or(part % 10 = 0)
    union all select n from prepared where n < 0"""


class Workload:
    """A service with data. A subclass adds `client`, `read`, `has_token` and `changed_spec`.

    Attributes:
        resource: what an administrator moves.
        process: the name of the service's processes.
        server: matches the command line of its main process.
        writer: matches that of a process that only one node may have.
        second: the same for a second service, which no commit fence excuses; "" without one.
    """

    cluster: str
    resource: str
    process: str
    server: str
    writer: str
    second = ""
    data = DATA_DIRECTORY
    is_shared = False
    size = _SIZE  # GiB of a volume, as last requested

    def __init__(self, setup: "Setup", upgrade: Path | None = None) -> None:
        self.setup, self._upgrade = setup, upgrade
        self._changes = itertools.count(101)
        self.snapshots: dict[str, tuple[float, float]] = {}  # taken between these times
        self._restores: dict[str, Restore] = {}
        kind = self._kind()
        files = {**kind.files, **(tenures.FILES if setup.fallback else {})}
        spec = kind.spec.replace("[[address]]", f"[[address]]\n{setup.address}")
        if setup.fallback:
            spec += fallback.SPEC + tenures.SPEC
        self.kind = replace(
            kind, spec=spec, files=files, suite=setup.suite, scaled=False, address=None
        )

    @property
    def upgrade(self) -> Path:
        """The package that an upgrade installs."""
        return self._upgrade or newest_package(CHECKOUT, suite(self.setup.suite))

    def list_transactions(self) -> list[Row]:
        """Return the acknowledged writes of other clients than the one that measures outages."""
        return []

    def log_of(self, pid: str) -> tuple[str, ...]:
        """Return journalctl's arguments for what a main process has logged."""
        return (rf"--grep=^\[{pid}\] .*system is (ready|shut down)",)


class _Systemd(Workload):
    """A unit, which has its cluster's name, behind a floating address."""

    resource = _GROUP

    def changed_spec(self) -> str:
        stickiness = next(self._changes)
        spec = self.kind.spec.replace(f"size = {_SIZE}, iops", f"size = {self.size}, iops")
        return f"{spec}\n[resource-defaults]\nresource-stickiness = {stickiness}\n"

    def mounted(self, lab: Lab) -> list[str]:
        """Return the nodes that have data mounted."""
        up = [node.instance_id for node in lab.nodes() if node.machine == "up"]
        return [n for n in up if not lab.run(n, "mountpoint", self.data, check=False).returncode]

    def has_token(self, lab: Lab, holder: str) -> bool:
        return not lab.run(holder, "test", "-e", f"{self.data}/{FILE}", check=False).returncode


class Unit(_Systemd):
    """A systemd unit on a shared volume; with the fallback, on each node's own data disk."""

    cluster = process = "ledger"
    server = writer = "/usr/bin/python3 /usr/local/bin/ledger "

    def _kind(self) -> Kind:
        self.is_shared = not self.setup.fallback
        spec = _SPEC.format(unit=self.cluster, health="http://localhost/")
        if self.is_shared:
            self.data = "/var/lib/ledger"
            spec += _DATA.format(self.data, "ext4")
        else:
            spec += "data = false\n"
        files = {
            "/usr/local/bin/ledger": _LEDGER,
            "/etc/systemd/system/ledger.service": "[Service]\nTimeoutStopSec=150\n"
            f"ExecStart=/usr/local/bin/ledger serve {self.data}/ledger\n",
            "/etc/systemd/system/ledger.service.d/override.conf": "[Service]\nRestart=always\n",
        }
        return Kind("chaos-unit", spec, files=files | MODPROBE, data_disk=not self.is_shared)

    @contextmanager
    def client(self, lab: Lab, folder: Path) -> Iterator[Commits]:
        with _in_bastion(lab, ("python3", "-c", _LEDGER, "write", PRIVATE), folder / "client.log"):
            yield Commits(folder / "client.log", folder / "client.log")

    def read(self, lab: Lab, _holder: str) -> Reading | None:
        at, nodes = time.time(), self.mounted(lab)
        if len(nodes) < (1 if self.is_shared else self.kind.size):
            return None
        script = f"cd {self.data}; [ ! -e ledger ] || tr -cd '0-9\\n' < ledger"
        text = " ".join(lab.run(node, "sh", "-ec", script, timeout=60).stdout for node in nodes)
        return Reading(at, frozenset(map(int, text.split())))


class MariaDB(_Systemd):
    """Debian's MariaDB, whose directory is on a shared volume, under a client that numbers rows."""

    cluster, process, data = "mariadb", "mariadbd", mariadb.DIRECTORY
    server = writer = mariadb.SERVER
    is_shared = True

    def _kind(self) -> Kind:
        spec = _SPEC.format(unit=self.cluster, health=mariadb.HEALTH)
        spec += _DATA.format(self.data, "xfs")
        files = mariadb.FILES | MODPROBE
        return Kind("chaos-mariadb", spec, packages=mariadb.PACKAGES, files=files, boot=_DISABLE)

    def log_of(self, pid: str) -> tuple[str, ...]:
        return f"_PID={pid}", "_SYSTEMD_UNIT=mariadb.service"

    @contextmanager
    def client(self, lab: Lab, folder: Path) -> Iterator[Commits]:
        with mariadb.committing(lab, PRIVATE) as commits:
            try:
                yield commits
            finally:
                (folder / "client.log").write_text("\n".join(commits.errors()), encoding="utf-8")

    def read(self, lab: Lab, holder: str) -> Reading:
        at = time.time()
        is_intact = mariadb.sql(lab, holder, "check table app.committed").endswith("status\tOK")
        return Reading(
            at, mariadb.numbers(lab, holder), is_intact, self._list_restores(lab, holder)
        )

    def _list_restores(self, lab: Lab, holder: str) -> list[Restore]:
        """Return those that have taken effect, whatever their command has said."""
        cib = ElementTree.fromstring(lab.run(holder, "cibadmin", "--query", timeout=60).stdout)
        for each in volume_switches.read(cib, "data"):
            if each.new:  # the CIB keeps only the latest ones
                self._restores[each.id] = Restore(*self.snapshots[each.source], each.at)
        return [*self._restores.values()]


class PostgreSQL(Workload):
    """A primary and two standbys on data disks, under pgbench and a client that numbers rows."""

    cluster, resource, process = postgresql.CLUSTER, postgresql.RESOURCE, "postgres"
    server = r"/usr/lib/postgresql/\d+/bin/postgres -D /run/"
    # A standby has no WAL writer. Debian's, the scratch and the restored server have other data.
    writer = r"postgres: (?!\d+/main|muster-trial|muster-copy).*walwriter"

    def _kind(self) -> Kind:
        spec = postgresql.spec(options='settings = "work_mem=4100kB"')
        kind = Kind("chaos-postgresql", spec, packages=postgresql.PACKAGES, data_disk=True)
        if not self.setup.volumes:
            return kind
        return replace(kind, data_disk=False, volume_gib=_SIZE, boot=_MOUNT)

    def changed_spec(self) -> str:
        return self.kind.spec.replace("4100kB", f"4{next(self._changes)}kB")

    @contextmanager
    def client(self, lab: Lab, folder: Path) -> Iterator[Commits]:
        login = postgresql.Database(lab, None, self.kind.spec).login()
        self._database = login["dbname"]
        limits = {"connect_timeout": 2, "tcp_user_timeout": 2000, "keepalives_idle": 2}
        target = " ".join(f"{k}={v}" for k, v in {"host": PRIVATE, **limits, **login}.items())
        self._target = target
        lab.outside("psql", "--command", _TABLE, target)
        lab.outside("pgbench", "--initialize", "--quiet", target)
        with (
            _in_bastion(lab, ("sh", "-c", _PGBENCH, target), folder / "pgbench.log"),
            committing(lab, [PRIVATE], login) as commits,
        ):
            try:
                yield commits
            finally:
                (folder / "client.log").write_text("\n".join(commits.errors()), encoding="utf-8")

    def read(self, lab: Lab, holder: str) -> Reading | None:
        at = time.time()
        query = f"select pg_is_in_recovery(); {_BALANCES}; select n from committed"
        is_standby, sums, *numbers = postgresql.psql(lab, holder, query, self._database).split()
        if is_standby == "t":
            return None
        if sums.startswith("|"):
            raise ChaosError("pgbench has committed nothing; see pgbench.log")
        return Reading(at, frozenset(map(int, numbers)), len(set(sums.split("|"))) == 1)

    def has_token(self, lab: Lab, holder: str) -> bool:
        query = "select 1 from pg_shdescription where description like 'muster drill%'"
        return bool(postgresql.psql(lab, holder, query, check=False))


class BusyPostgreSQL(PostgreSQL):
    """The same with an archive and a tablespace, and under transactions.py too.

    Attributes:
        attempts: for each restore that was tried, when it began and the time that it returns to.
    """

    def _kind(self) -> Kind:
        def launch(lab: Lab) -> None:
            archives.create_bucket(lab)
            lab.launch(self.kind.size, **self.kind.options)

        settings = 'settings = "work_mem=4100kB max_prepared_transactions=10"'
        spec = postgresql.spec(options=f'{settings}, archive = "{_ARCHIVE}"')
        return replace(super()._kind(), spec=spec, launch=launch)

    @contextmanager
    def client(self, lab: Lab, folder: Path) -> Iterator[Commits]:
        db = postgresql.Database(lab, None, self.kind.spec, nodes=lab.nodes())
        # After the backup, so that a restore learns of the tablespace only from the WAL.
        db.until(lambda: self.has_archived(lab, "backup.history"), "the first backup")
        for node in db.nodes:
            postgresql.sh(db, node, f"install -d -o postgres -m 700 {_SPACE}")
        primary, log = db.primary(), folder / "transactions.log"
        db.psql(primary, f"create tablespace chaos owner {db.login()['user']} location '{_SPACE}'")
        self.attempts: list[tuple[float, float]] = []
        self._transactions = Commits(log, folder / "transactions-errors.log")
        with super().client(lab, folder) as commits:
            self._commits = commits
            lab.outside("psql", "--command", _TABLES, self._target)
            program = ("python3", "-c", _TRANSACTIONS, self._target)
            built = lab.prepare(package=None, extra=[DRIVER])
            with _in_bastion(lab, program, log, folder / "transactions-errors.log", built):
                has_each_kind = partial(db.psql, primary, _HAS_EACH_KIND, self._database)
                db.until(has_each_kind, "each kind of transaction has committed")
                yield commits

    def list_transactions(self) -> list[Row]:
        return self._transactions.acknowledged()

    def read(self, lab: Lab, holder: str) -> Reading | None:
        if (reading := super().read(lab, holder)) is None:
            return None
        numbers = postgresql.psql(lab, holder, _NUMBERS, self._database).split()
        is_whole = not postgresql.psql(lab, holder, _TORN, self._database)
        everything = reading.numbers | frozenset(map(int, numbers))
        reading = Reading(reading.at, everything, reading.is_consistent and is_whole)
        for switched in self.list_switches(lab, holder):
            _, since = max(each for each in self.attempts if each[0] < switched)
            rows = (self._commits.acknowledged(), self.list_transactions())
            reading = allow_for_restore(reading, since, switched, *rows)
        return reading

    def list_switches(self, lab: Lab, holder: str, *, check: bool = True) -> list[int]:
        """Return the times of the restores that led to the data, whatever their commands said."""
        history = postgresql.psql(lab, holder, _HISTORY, check=check)
        return [*map(int, re.findall(r"replaced timeline \d+ at (\d+)", history))]

    def switch_segment(self, lab: Lab, holder: str) -> str:
        """Complete the WAL segment with the last commits, and return its name."""
        return postgresql.psql(lab, holder, "select pg_walfile_name(pg_switch_wal())")

    def has_archived(self, lab: Lab, name: str) -> bool:
        return f"/{name}" in lab.aws("s3", "ls", "--recursive", _ARCHIVE, check=False).stdout


class TwoTiers(PostgreSQL):
    """PostgreSQL beside an application on a shared disk, whose numbers count as negative ones."""

    second = application.PROCESS

    def _kind(self) -> Kind:
        kind = super()._kind()
        spec = kind.spec + application.SPEC
        return replace(kind, name="chaos-two-tiers", spec=spec, files=application.FILES)

    @contextmanager
    def client(self, lab: Lab, folder: Path) -> Iterator[Commits]:
        with application.storing(lab) as self._stored, super().client(lab, folder) as commits:
            self._stored.wait_for_commits(1, timeout=120)
            yield commits

    def list_transactions(self) -> list[Row]:
        return [Row(-row.number, row.at) for row in self._stored.acknowledged()]

    def read(self, lab: Lab, holder: str) -> Reading | None:
        reading, holders = super().read(lab, holder), application.list_holders(lab)
        if reading is None or not holders:
            return None
        stored = (-number for number in application.read_numbers(lab, holders[0]))
        return reading._replace(numbers=reading.numbers.union(stored))


WORKLOADS = {"unit": Unit, "mariadb": MariaDB, "postgresql": PostgreSQL, "two-tiers": TwoTiers}


def create_workload(setup: "Setup", upgrade: Path | None = None) -> Workload:
    """Return the workload of a setup."""
    return (BusyPostgreSQL if setup.archive else WORKLOADS[setup.workload])(setup, upgrade)


@contextmanager
def _in_bastion(
    lab: Lab,
    command: Sequence[str],
    log: Path,
    errors: Path | None = None,
    built: Image | None = None,
) -> Iterator[None]:
    line = lab.place_command("bastion", command, built)
    log.write_bytes(b"")
    with (
        log.open("a") as stdout,
        (errors or log).open("a") as stderr,
        subprocess.Popen(line, stdout=stdout, stderr=stderr, process_group=0) as client,
    ):
        try:
            yield
        finally:
            os.killpg(client.pid, signal.SIGKILL)

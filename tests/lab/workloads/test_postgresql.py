"""packaging/examples/postgresql.toml with real replication: no committed row is ever lost.

A client commits one row after the other through the floating address, while the node with the
primary is killed again and again.
"""

import itertools
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

import debian_packages
from muster_lab.client import CHECKOUT, Lab
from muster_lab.views import Node
from observe import ids, own_lab, said, status, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]

FAILOVERS = 5
ADDRESS = "10.0.0.100"
EXAMPLES = CHECKOUT / "packaging/examples"
PACKAGES = ("postgresql", "resource-agents-paf")
# $1 and $2: what postgresql.conf and pg_hba.conf get. The first node makes the database, the others
# copy it.
INSTALL = """
systemctl disable postgresql
systemctl enable postgresql-rejoin
systemd-tmpfiles --create postgresql-common.conf
echo '*:*:*:replication:copied' | install -m 600 -o postgres /dev/stdin ~postgres/.pgpass
cd /etc/postgresql/15/main
echo "$1" >> postgresql.conf
echo "$2
host all all 10.0.0.0/24 trust" >> pg_hba.conf
"""
CREATE = """
pg_ctlcluster 15 main start
PGOPTIONS='-c synchronous_commit=local' runuser -u postgres -- psql \
    -c "create role replication replication login password 'copied'" \
    -c 'create role app login' -c 'create table committed (n bigint primary key)' \
    -c 'grant insert on committed to app'
"""
COPY = """
cd /var/lib/postgresql/15
rm -r main
runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_basebackup -h $1 -U replication -D $PWD/main
"""
# PostgreSQL's protocol 3.0, as far as a client needs it that is trusted and reads no rows.
CLIENT = r"""
import itertools, socket, struct, sys, time

def answer(connection):
    fine = True
    while True:
        kind, size = struct.unpack("!ci", connection.read(5))
        connection.read(size - 4)
        fine = fine and kind != b"E"
        if kind in b"Z" or not fine:
            return fine

def connected(address):
    made = socket.create_connection((address, 5432), 2)
    about = b"user\0app\0database\0postgres\0\0"
    made.sendall(struct.pack("!ii", len(about) + 8, 196608) + about)
    stream = made.makefile("rb")
    return (made, stream) if answer(stream) else None

held = None
for number in itertools.count(1):
    try:
        held = held or connected(sys.argv[1])
        words = b"insert into committed values (%d)\0" % number
        held[0].sendall(b"Q" + struct.pack("!i", len(words) + 4) + words)
        if answer(held[1]):
            print(number, time.time(), flush=True)
        else:
            held = None
    except (OSError, struct.error, TypeError):
        held = None
    time.sleep(0.05)
"""


@dataclass
class Database:
    """The cluster and its nodes."""

    lab: Lab
    nodes: list[Node]

    def primary(self, witness: str) -> str:
        """Return the node with the primary, once each other one can take over; one tells who."""
        names = {node.hostname: node.instance_id for node in self.nodes}

        def where(now: dict[str, object]) -> list[str]:
            resources: list[dict[str, str]] = now["resources"]  # type: ignore[assignment]
            return [one["node"] for one in resources if one.get("role") == "Promoted"]

        def followed(now: dict[str, object]) -> bool:
            found = where(now)
            if len(found) != 1 or found[0] not in names:
                return False
            query = "select count(*) from pg_stat_replication where state = 'streaming'"
            told = self.psql(names[found[0]], query)
            # pgsqlms tells Pacemaker at the primary's next monitor who can take over.
            shown = said(self.lab, names[found[0]], "crm_mon", "-1A")
            scores = [int(one) for one in re.findall(r"master-db\s*:\s*(-?\d+)", shown)]
            able = len(scores) == len(self.nodes) and min(scores) > 0
            return told == str(len(self.nodes) - 1) and able

        return names[where(until(self.lab, witness, followed, 400))[0]]

    def psql(self, node: str, query: str) -> str:
        """Return what the database says there, "" if it does not answer."""
        words = ("runuser", "-u", "postgres", "--", "psql", "-qtAc", query)
        return self.lab.run(node, *words, check=False).stdout.strip()


class Scripts:
    """The example and the scripts here are for one release of PostgreSQL, the nodes have theirs."""

    def __init__(self, lab: Lab, node: Node) -> None:
        self.release = said(lab, node.instance_id, "ls", "/usr/lib/postgresql")

    def suited(self, text: str) -> str:
        """Return it as the example's first comment says: with the nodes' release."""
        return text.replace("15", self.release)

    def example(self, name: str) -> str:
        """Return a file of the example."""
        return self.suited((EXAMPLES / name).read_text(encoding="utf-8"))

    def configuration(self, node: Node) -> tuple[str, str]:
        """Return what the example's comment has a node write into its two files."""
        text = self.example("postgresql.toml")
        text = text.replace("HOSTNAME", node.hostname).replace("OWN_ADDRESS", str(node.address))
        lines = [line[4:] for line in text.splitlines() if line.startswith("#   ")]
        access = [line for line in lines if line.startswith("host ")]
        return "\n".join(line for line in lines if line not in access), "\n".join(access)


def create(lab: Lab, nodes: Sequence[Node], scripts: Scripts) -> None:
    """Make the database on the first node, copy it to the others, and stop it."""
    for node in nodes:
        for name, mode, folder in (
            ("postgresql-rejoin", "755", "/usr/local/sbin"),
            ("postgresql-rejoin.service", "644", "/etc/systemd/system"),
        ):
            install = ("install", "-m", mode, "/dev/stdin", f"{folder}/{name}")
            lab.run(node.instance_id, *install, stdin=scripts.example(name))
        run(lab, node, scripts.suited(INSTALL), *scripts.configuration(node))
    first, *others = nodes
    run(lab, first, scripts.suited(CREATE))
    for node in others:
        run(lab, node, scripts.suited(COPY), str(first.address))
    said(lab, first.instance_id, "pg_ctlcluster", scripts.release, "main", "stop")


def run(lab: Lab, node: Node, script: str, *arguments: str) -> None:
    """Run a shell script in a node."""
    said(lab, node.instance_id, "sh", "-euxc", script, "sh", *arguments)


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with own_lab("sql") as lab:
        nodes = lab.launch(3, tags={"muster:cluster": "postgres", "muster:size": "16"})
        lab.wait_boot()
        debian_packages.install(lab, ids(nodes), PACKAGES)
        scripts = Scripts(lab, nodes[0])
        create(lab, nodes, scripts)
        install = ("install", "-o", "root", "-g", "musterd", "-m", "0640", "/dev/stdin")
        for node in nodes:
            spec = scripts.example("postgresql.toml")
            lab.run(node.instance_id, *install, "/etc/muster/muster.toml", stdin=spec)
            said(lab, node.instance_id, "muster", "join")
        wait_for(lab, "healthy", ids(nodes))
        yield Database(lab, list(nodes))


def more_than(output: Path, rows: int) -> Callable[[object], bool]:
    """Whether the client has committed more rows than that."""
    return lambda _: len(output.read_text().splitlines()) > rows


def test_no_committed_row_is_lost_when_the_primary_dies(database: Database) -> None:
    lab = database.lab
    command = lab.place_command("bastion", ("python3", "-c", CLIENT, ADDRESS))
    with TemporaryDirectory() as folder:
        output = Path(folder, "committed")
        with output.open("w") as file, subprocess.Popen(command, stdout=file) as client:
            try:
                witness = database.nodes[0].instance_id
                for number in range(1, FAILOVERS + 1):
                    lost = database.primary(witness)
                    before = len(output.read_text().splitlines())
                    lab.kill(lost)
                    witness = next(one for one in ids(database.nodes) if one != lost)
                    until(lab, witness, more_than(output, before + 20), 400)
                    print(f"failover {number}: {before} rows before")
                last = database.primary(witness)
            finally:
                client.terminate()
        lines = [line.split() for line in output.read_text().splitlines()]
    times = [float(at) for _, at in lines]
    pauses = sorted((b - a for a, b in itertools.pairwise(times)), reverse=True)
    there = set(database.psql(last, "select n from committed").split())
    committed = {number for number, _ in lines}
    print(f"{len(committed)} rows committed; longest pauses: {pauses[:FAILOVERS]}")
    assert len(committed) > FAILOVERS * 20
    assert committed <= there
    assert status(lab, last)["cluster"]["name"] == "postgres"

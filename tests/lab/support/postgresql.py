"""A PostgreSQL cluster from user data alone, on an image with Debian's packages, and its client."""

import json
import tomllib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any
from xml.etree import ElementTree

from clusters import Cluster
from muster_bench.commits import Commits, committing
from muster_common.pacemaker import crm_mon
from muster_lab.client import Lab
from muster_lab.image import Image
from muster_lab.views import Node
from observe import PATIENCE, ids, own_lab, spec_as_user_data, tags, wait_for, wait_until

PACKAGES = ("postgresql", "pgbackrest", "xfsprogs")
CLUSTER, RESOURCE = "postgres", "db"
ADDRESS, OVERLAY = "10.0.0.100", "192.168.10.10"
ROUTE_TABLE = "rtb-0123456789abcdef0"  # in a spec, it stands for the lab's route table
DIRECTORY = f"/var/lib/muster-data/{RESOURCE}"
SYSTEM_ID = "select system_identifier from pg_control_system()"
# On a node: it neither reaches another server nor hears from one. Clients are not affected.
BLOCK_REPLICATION = "iptables -A INPUT -p tcp --sport 5432 -j DROP"


def spec(*, size: int = 3, zones: bool = False, options: str = "", more: str = "") -> str:
    """Return the shortest spec; `options` is the inside of an inline table, `more` is TOML."""
    overlay = f'kind = "overlay"\nroute_tables = ["{ROUTE_TABLE}"]'
    return f"""[cluster]
name = "{CLUSTER}"
size = {size}

[[address]]
private_ip = "{OVERLAY if zones else ADDRESS}"
{overlay if zones else ""}
with = "{RESOURCE}"
with-role = "Promoted"

[[resource]]
id = "{RESOURCE}"
agent = "ocf:muster:postgresql"
clone = {{ promotable = true, notify = true }}
{options and f"options = {{ {options} }}"}

{more}
"""


def psql(lab: Lab, node: str, query: str, dbname: str = "postgres", *, check: bool = True) -> str:
    """Return a query's rows, as user postgres over the local socket; "" for an unchecked error."""
    # Debian's wrapper would take the port of the cluster `main`.
    client = ("psql", "--host=/var/run/postgresql", "--port=5432", "-XqtA", "-d", dbname)
    command = ("runuser", "-u", "postgres", "--", "env", "--chdir=/", *client, "-c", query)
    return lab.run(node, *command, check=check).stdout.strip()


def lost_rows(lab: Lab, node: str, dbname: str, commits: Commits) -> list[int]:
    """Return the acknowledged rows that a node's database does not have."""
    acknowledged = commits.acknowledged()  # first: the client goes on
    assert acknowledged, "the client has committed nothing"
    present = set(map(int, psql(lab, node, "select n from committed", dbname).split()))
    return [row.number for row in acknowledged if row.number not in present]


@dataclass
class Database:
    """A cluster's instances.

    Attributes:
        text: the spec in the user data of the next instances.
        options: further arguments of `Lab.launch`.
        nodes: the instances that `launch` started and `terminate` did not end.
    """

    lab: Lab
    built: Image | None
    text: str
    options: Mapping[str, Any] = field(default_factory=dict)
    nodes: list[Node] = field(default_factory=list)

    @classmethod
    def of(cls, cluster: Cluster) -> "Database":
        """Return the database of a shared cluster."""
        return cls(cluster.lab, None, cluster.kind.spec, cluster.kind.options, list(cluster.nodes))

    @property
    def name(self) -> str:
        """The cluster's name."""
        return str(tomllib.loads(self.text)["cluster"]["name"])

    @property
    def size(self) -> int:
        """The cluster's size."""
        return int(tomllib.loads(self.text)["cluster"]["size"])

    @property
    def address(self) -> str:
        """The floating address."""
        return str(tomllib.loads(self.text)["address"][0]["private_ip"])

    def launch(self, count: int = 1, user_data: bytes | None = None) -> list[Node]:
        """Launch instances into `nodes`; do not wait for their boot."""
        data = user_data or spec_as_user_data(self.text)
        options = {**self.options, "tags": tags(self.name, self.size), "user_data": data}
        launched = self.lab.launch(count, built=self.built, **options)
        self.nodes += launched
        return launched

    def terminate(self, *nodes: Node) -> None:
        """Terminate instances, and take them out of `nodes`."""
        for node in nodes:
            self.lab.terminate(node.instance_id)
        self.nodes = self.others(*nodes)

    def others(self, *nodes: Node) -> list[Node]:
        """Return all nodes but these."""
        return [node for node in self.nodes if node.instance_id not in ids(nodes)]

    def healthy(self, timeout: float = PATIENCE) -> None:
        """Wait until all `nodes` call the cluster healthy."""
        wait_for(self.lab, "healthy", ids(self.nodes), timeout)

    def until(self, wanted: Callable[[], object], what: str, timeout: float = PATIENCE) -> float:
        """Wait until `wanted` returns something true; return the seconds that took."""
        return wait_until(self.lab, wanted, what, timeout)

    def psql(self, node: Node, query: str, dbname: str = "postgres", *, check: bool = True) -> str:
        """Return a query's rows on a node; see the function of this name."""
        return psql(self.lab, node.instance_id, query, dbname, check=check)

    def promoted(self) -> Node | None:
        """Return the running node that Pacemaker has promoted, if there is one now."""
        up = [node for node in self.nodes if self.lab.node(node.instance_id).machine == "up"]
        for witness in ids(up):
            shown = self.lab.run(witness, "crm_mon", "--output-as=xml", check=False)
            if shown.returncode == 0:
                names = {
                    name
                    for each in crm_mon.resources(ElementTree.XML(shown.stdout))
                    if (each.id, each.role, each.failed) == (RESOURCE, "Promoted", False)
                    for name in each.nodes
                }
                if found := [node for node in up if node.hostname in names]:
                    return found[-1]
        return None

    def primary(self, timeout: float = PATIENCE) -> Node:
        """Return the running node that Pacemaker has promoted, once there is one."""
        seen: list[Node | None] = []
        self.until(lambda: seen.append(self.promoted()) or seen[-1], "a primary", timeout)
        assert seen[-1] is not None
        return seen[-1]

    def secret(self) -> dict[str, str]:
        """Return the database's secret, once it has the login."""
        secret: dict[str, str] = {}

        def stored() -> bool:
            which = (f"--secret-id=muster/{self.name}/{RESOURCE}", "--query=SecretString")
            done = self.lab.aws("secretsmanager", "get-secret-value", *which, check=False)
            secret.update(json.loads(json.loads(done.stdout)) if done.returncode == 0 else {})
            return "password" in secret

        self.until(stored, "the secret has the login")
        return secret

    def login(self) -> dict[str, str]:
        """Return the application's login in libpq's terms."""
        secret = self.secret()
        return {"user": secret["username"], **{key: secret[key] for key in ("password", "dbname")}}

    @contextmanager
    def client(self) -> Iterator[Commits]:
        """Commit through the floating address while the block runs; it starts after a commit."""
        with committing(self.lab, [self.address], self.login()) as commits:
            commits.wait_for_commits(1, timeout=120)
            yield commits

    def lost_rows(self, commits: Commits) -> list[int]:
        """Return the acknowledged rows that the primary does not have."""
        return lost_rows(self.lab, self.primary().instance_id, self.login()["dbname"], commits)

    def assert_nothing_lost(self, commits: Commits) -> None:
        """Assert that the primary has every acknowledged row."""
        lost = self.lost_rows(commits)
        assert not lost, f"{len(lost)} acknowledged rows are lost: {lost[0]} to {lost[-1]}"

    def assert_recovers(self, commits: Commits) -> None:
        """Assert that commits resume, and that the cluster becomes healthy with every row."""
        commits.wait_for_commits(timeout=120)
        self.healthy()
        self.assert_nothing_lost(commits)


def sh(db: Database, node: Node, script: str, *, check: bool = True) -> str:
    """Return the output of a shell script on a node."""
    return db.lab.run(node.instance_id, "sh", "-ec", script, check=check).stdout.strip()


def assert_safe_defaults(db: Database) -> None:
    """Assert that no node takes ALTER SYSTEM, and that the address needs TLS and is verifiable."""
    local = "cd /; runuser -u postgres -- psql -X --host=/var/run/postgresql --port=5432"
    for node in db.nodes:
        said = sh(db, node, f"{local} -c 'alter system set fsync = off' 2>&1 || true")
        assert "Permission denied" in said or "not allowed" in said, said
    secret, client = db.secret(), db.nodes[0].instance_id
    target = f"host={db.address} port=5432 user={secret['username']} dbname={secret['dbname']}"
    script = 'read -r PGPASSWORD; export PGPASSWORD; cat >/run/root.crt; psql -XAtw "$0" -c "$1"'
    for mode, expected in (("disable", "no pg_hba.conf entry"), ("verify-ca", "admitted")):
        words = (f"{target} sslmode={mode} sslrootcert=/run/root.crt", "select 'admitted'")
        given = f"{secret['password']}\n{secret['ca_certificate']}"
        done = db.lab.run(client, "sh", "-c", script, *words, stdin=given, check=False)
        assert expected in done.stdout + done.stderr, done.stderr


def journal(db: Database, node: Node, since: float) -> str:
    """Return what the agent has logged since a time."""
    return sh(db, node, f"journalctl -S @{since:.3f} --identifier=muster-postgresql --output=cat")


def block_stream(db: Database, standby: Node, source: Node) -> None:
    """Drop what one server sends to a standby."""
    sh(db, standby, f"{BLOCK_REPLICATION} -s {source.address}")


@contextmanager
def database(name: str, text: str = "", *, count: int = 3) -> Iterator[Database]:
    """Yield a healthy cluster in a lab of its own; with a `count` of 0, the test launches it."""
    with own_lab(name, extra=PACKAGES) as lab:
        made = Database(lab, None, text or spec())
        if count:
            made.launch(count)
            lab.wait_boot()
            made.healthy()
        yield made

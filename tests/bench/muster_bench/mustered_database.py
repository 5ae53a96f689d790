"""packaging/examples/postgresql.toml and an application on three nodes, from user data alone."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import application
from muster_bench.rounds import LIMIT
from muster_demo.cluster import with_spec
from muster_lab.client import CHECKOUT, Lab
from muster_lab.views import Node
from observe import said
from postgresql import PACKAGES, RESOURCE, Database

EXAMPLE = CHECKOUT / "packaging/examples/postgresql.toml"


@dataclass
class Mustered:
    """A cluster of muster. The client connects to the floating address."""

    database: Database
    login: dict[str, str]

    @property
    def hosts(self) -> list[str]:
        return [self.database.address]

    def settle(self) -> tuple[Node, Node]:
        """Wait until both standbys stream and can take over; return the primary and one of them."""
        database = self.database

        def streaming() -> bool:
            query = "select count(*) from pg_stat_replication where state = 'streaming'"
            return database.psql(database.primary(), query, check=False) == "2"

        database.until(streaming, "both standbys stream", LIMIT)
        database.healthy(LIMIT)
        primary = database.primary()
        # From a node's fourth fence in a row, musterd would pause before it starts the node.
        said(database.lab, primary.instance_id, "stonith_admin", "--cleanup", "--history=*")
        said(database.lab, primary.instance_id, "crm_resource", "--wait")
        return primary, database.others(primary)[0]

    def place_application(self, primary: Node, standby: Node, *, with_primary: bool) -> bool:
        """Have the application run on the primary's node, or on another; True if it has moved."""
        lab = self.database.lab
        if (primary.hostname in application.list_holders(lab)) == with_primary:
            return False
        return application.move(lab, (primary if with_primary else standby).hostname)

    def switch_over(self, primary: Node, standby: Node) -> None:
        said(self.database.lab, primary.instance_id, "muster", "move", RESOURCE, standby.hostname)

    def prepare_crash(self, _primary: Node, _standby: Node, _phase: float) -> None:
        """Do nothing: Corosync's timeout does not depend on the moment."""

    def bring_back(self, _node: Node) -> None:
        """Do nothing: muster starts a fenced node again."""

    def successor(self, lost: Node) -> Node:
        """Return the primary that followed a node."""
        self.database.until(lambda: self.database.primary() != lost, "another primary", LIMIT)
        return self.database.primary()


@contextmanager
def formed(lab: Lab, package: Path) -> Iterator[Mustered]:
    """Form a cluster of fresh nodes; remove the lab afterwards."""
    lab.down()
    try:
        built = lab.prepare(package=package, extra=PACKAGES)
        lab.start(built)
        without_archive = EXAMPLE.read_text(encoding="utf-8").partition("options = ")[0]
        database = Database(lab, built, without_archive + application.SPEC)
        database.launch(database.size, with_spec(database.text, application.FILES).encode())
        lab.wait_boot()
        database.healthy(LIMIT)
        yield Mustered(database, database.login())
    finally:
        lab.down()

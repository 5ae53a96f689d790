"""PostgreSQL and an application under their clients, while EC2 carries out no stop."""

import itertools
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

import application
from clusters import Cluster
from fake_ec2.ports import MachineError
from incidents import booted_again, stays
from muster_bench.commits import PAUSE, Commits
from muster_common.messages.cloud.fence_agent import FENCE_STATE_NOT_REACHED
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_lab.views import Node
from observe import status
from postgresql import RESOURCE, Database
from writers import Process, Writers, one_writer

PATIENCE = 120.0  # seconds for a failover on a busy machine
_STREAMING = "select count(*) from pg_stat_replication where state = 'streaming'"
_RECORD = f"crm_attribute --name=muster-replication-{RESOURCE} --query --quiet"
_TIMEOUTS = ("Fencing did not complete", FENCE_STATE_NOT_REACHED.code)  # Pacemaker's, the agent's


@dataclass
class TwoTiers:
    """The cluster. `commits` are the database's, and `stored` the application's."""

    cluster: Cluster
    db: Database
    commits: Commits
    stored: Commits
    writers: Writers
    began: float = 0.0  # the end of the arrangement

    def __post_init__(self) -> None:
        self.lab = self.cluster.lab

    # --- before the faults ----------------------------------------------------------------------

    def arrange(self, *, on_dc: bool = False, together: bool = False) -> Node:
        """Hold all stops, and return the primary.

        Args:
            on_dc: whether the primary is on the DC.
            together: whether the application is on the primary's node.
        """
        cluster, dc, primary = self.cluster, self.cluster.dc(), self.db.primary()
        self.await_standbys(primary)
        if (primary == dc) != on_dc:
            primary = dc if on_dc else cluster.others(dc)[0]
            cluster.run(primary, f"muster move {RESOURCE} {primary.hostname}")
            self.await_standbys(primary)
            cluster.healthy()
        if together:
            application.move(self.lab, primary.hostname)
        elif self.holder() == primary:
            application.move(self.lab, cluster.others(primary)[0].hostname)
        cluster.until(lambda: "is_fenceable" in cluster.run(primary, _RECORD), "it can be fenced")
        cluster.healthy()
        cluster.settle()
        self.stored.wait_for_commits(5, timeout=PATIENCE)
        self.commits.wait_for_commits(timeout=PATIENCE)
        assert (self.db.primary(), cluster.dc()) == (primary, dc)
        for node in cluster.nodes:
            self.lab.hold_stops(node.instance_id)
        self.began = time.time()
        return primary

    def await_standbys(self, primary: Node) -> None:
        """Wait until both standbys stream, and the primary counts their acknowledgements."""

        def are_voters() -> bool:
            query = f"{_STREAMING}; show synchronous_standby_names"
            count, _, voters = self.db.psql(primary, query, check=False).partition("\n")
            return count == "2" and all(x.hostname in voters for x in self.db.others(primary))

        self.cluster.until(are_voters, "both standbys vote", PATIENCE)

    # --- the database ---------------------------------------------------------------------------

    def is_serving(self, node: Node) -> bool:
        """Return True if the node's server is a primary."""
        return self.db.psql(node, "select pg_is_in_recovery()", check=False) == "f"

    def await_stopping(self, node: Node) -> None:
        """Wait until EC2 has accepted the node's stop, and return at once then."""
        deadline = time.monotonic() + PATIENCE
        while (state := self.lab.node(node.instance_id).state) != "stopping":
            assert time.monotonic() < deadline, f"EC2 shows {node.hostname} as {state}"
            time.sleep(0.1)

    def await_commits(self, lost: Node, last_fault: float) -> Node:
        """Return the primary once it commits without a node whose stop has not landed."""
        self.commits.wait_for_commits(timeout=PATIENCE)  # first, because it costs no CPU time
        self.await_stopping(lost)
        primary = replace(self.db, nodes=self.db.others(lost)).primary(PATIENCE)
        self.commits.wait_for_commits(timeout=PATIENCE)
        self.print_pause(last_fault)
        return primary

    def print_pause(self, last_fault: float) -> None:
        """Print how long after a moment the last pause has ended."""
        times = (row.at for row in self.commits.acknowledged())
        ends = (after for before, after in itertools.pairwise(times) if after - before > PAUSE)
        seconds, pauses = max([last_fault, *ends]) - last_fault, self.commits.pauses(self.began)
        print(f"commits resumed {seconds:.1f} s after the last fault; all pauses: {pauses}")

    def assert_no_fence_timed_out(self, *nodes: Node) -> None:
        """Assert that these nodes have not waited for the end of an attempt to fence."""
        for node in nodes:
            log = self.cluster.run(node, f"journalctl -qu pacemaker -o cat -S @{self.began:.6f}")
            assert [line for line in log.splitlines() if any(x in line for x in _TIMEOUTS)] == []

    # --- the application ------------------------------------------------------------------------

    def holder(self) -> Node:
        """Return the application's node."""
        [name] = application.list_holders(self.lab)
        return self.cluster.named(name)

    def processes(self) -> set[Process]:
        """Return the application's processes, also on a frozen node."""
        return self.writers.processes()[application.UNIT]

    def assert_application_waits(self, lost: Node) -> None:
        """Assert that no survivor starts the application, its disk or its address."""
        survivors = self.cluster.others(lost)

        def is_nowhere_else() -> bool:
            nodes = {each.node for each in self.processes()}
            return nodes.union(application.list_holders(self.lab)) <= {lost.hostname}

        stays(is_nowhere_else, 10)  # longer than the pause between two requests to EC2
        allowed = (RESOURCE, f"vip-{self.db.address.replace('.', '-')}")
        for node in survivors:
            command = f"journalctl -qt pacemaker-controld -o cat -S @{self.began:.6f}"
            log = self.cluster.run(node, command)
            names = re.findall(r"Requesting local execution of start \w+ for (\S+) on", log)
            ignored = ("fence-", PLACEHOLDER)
            assert [x for x in names if x not in allowed and not x.startswith(ignored)] == []
        assert self.lab.node(lost.instance_id).state == "stopping"

    def await_application(self) -> None:
        """Wait until the application stores numbers."""
        self.stored.wait_for_commits(5, timeout=PATIENCE)

    def await_nothing_shown_on(self, lost: Node) -> None:
        """Wait until the survivors' status has no resource that runs on a node."""

        def is_honest(node: Node) -> bool:
            rows = status(self.lab, node.instance_id).get("resources", ())
            running = {each.get("node") for each in rows if each["state"] == "Started"}
            return bool(running) and lost.hostname not in running

        survivors = self.cluster.others(lost)
        self.cluster.until(lambda: all(map(is_honest, survivors)), "status has moved on", 60)

    # --- after the faults -----------------------------------------------------------------------

    def await_online(self, node: Node) -> None:
        """Wait until a node is a member again."""
        path = f"nodes/node[@name='{node.hostname}'][@online='true'][@unclean='false']"
        is_online = f"{node.hostname} is online"
        self.cluster.until(lambda: self.cluster.state().find(path) is not None, is_online, 240)

    def land(self, node: Node) -> None:
        """Carry out a node's stop, and wait until it is off. Partitions end then."""
        self.lab.land_stops(node.instance_id)
        self.cluster.until(lambda: self.lab.node(node.instance_id).state != "stopping", "it lands")
        self.lab.heal()

    def start(self, node: Node) -> None:
        """Start a node that muster leaves off: after a confirmation, or its owner's stop."""
        with suppress(MachineError):  # its request may have been under way
            self.lab.start_node(node.instance_id)

    def await_return(self, node: Node) -> None:
        """Wait until a node whose stop has landed is a member again."""
        with suppress(MachineError):  # the fence for its loss can end that boot; another follows
            booted_again(self.cluster, node, None, 240)
        self.await_online(node)

    def finish(self, *stopping: Node) -> None:
        """Land these stops in turn. The cluster must then become healthy with all of its data."""
        for node in self.cluster.others(*stopping):
            self.lab.land_stops(node.instance_id)
        for node in stopping:
            self.land(node)
            self.await_return(node)
        self.await_application()
        self.db.assert_recovers(self.commits)
        acknowledged = {row.number for row in self.stored.acknowledged()}  # first: it goes on
        assert acknowledged <= application.read_numbers(self.lab, self.holder().instance_id)
        assert not self.writers.overlaps


@contextmanager
def watched(cluster: Cluster, db: Database, commits: Commits) -> Iterator[TwoTiers]:
    """Run the application's client, and fail if the application ever runs on two nodes."""
    with (
        one_writer(cluster.lab, {application.UNIT: application.PROCESS}) as writers,
        application.storing(cluster.lab) as stored,
    ):
        yield TwoTiers(cluster, db, commits, stored, writers)

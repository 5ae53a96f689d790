"""The nodes, their network and their client, with the invariants that must hold at any time."""

import random
from collections import Counter
from itertools import count

from muster_agent.postgresql.directory.storage import REWINDING
from muster_sim.postgresql.cluster import SimCluster
from muster_sim.postgresql.database import DIRECTORY, SEGMENT, SIZE, Entry
from muster_sim.postgresql.fencer import Fencer
from muster_sim.postgresql.kernel import Kernel, ViolationError
from muster_sim.postgresql.node import SimNode
from muster_sim.postgresql.postmaster import Condition

LOST_COMMIT = "an acknowledged commit is lost"
SECOND_PRIMARY = "two servers accept writes"
NO_STANDBY_DATA = "the last standby has deleted its data"
NEEDLESS_COPY = "a node copies the database although it could follow"


class World:
    def __init__(self, seed, *, transcript=False, size=3, is_migrated=True):
        self.kernel, self.random, self.serials = Kernel(), random.Random(seed), count(1)
        self.transcript = [] if transcript else None
        self.settings, self.min_copies = (), 2
        self.copy_seconds = self.random.choice((1, 4, 10))
        capacity = int(SIZE * self.random.choice((1.6, 10)))
        self.nodes = {name: SimNode(self, name, capacity) for name in "abcde"[:size]}
        self.is_migrated = is_migrated  # the CIB's mark allows the commit fence
        self.leader = None  # the last server to open as the primary
        self.cluster, self.fencer, self.service = SimCluster(self), Fencer(self), None
        self.committed_at = self.disturbed_at = 0.0
        self.cut = set()  # pairs of names between which nothing passes
        self.gone = set()  # nodes that never boot again
        self.has_lost_volume = False
        self.commits = []  # acknowledged, with their positions
        self.traps = []  # functions that see each step, and return True once they have struck
        self.commit_traps = []  # the same for each commit's server
        self.restored = []  # the ends of restored copies that may replace all commits so far
        self.counts = Counter()

    def tell(self, node, text):
        if self.transcript is not None:
            self.transcript.append(f"{self.kernel.now:8.2f} {node.name if node else '*'} {text}")

    def is_reachable(self, node, peer):
        if node is peer:
            return True
        if not (node.is_on and peer.is_on) or node.is_isolated or peer.is_isolated:
            return False
        return frozenset((node.name, peer.name)) not in self.cut

    def list_servers(self):
        return [node.postmaster for node in self.nodes.values() if node.postmaster is not None]

    def find_primary(self):
        return next(
            (
                server
                for server in self.list_servers()
                if server.is_writable and not server.node.is_deposed
            ),
            None,
        )

    def commit(self):
        """Write to any server that accepts it, wherever the address is."""
        for server in self.list_servers():
            if server.is_writable and not server.node.is_full:
                server.write(Entry.COMMIT)

    def run_client(self):
        while True:
            self.kernel.sleep(self.random.uniform(0.1, 4))
            self.commit()
            if self.random.random() < 0.05 and (primary := self.find_primary()):
                primary.checkpoint()

    def boot(self, node):
        if not node.is_on and node.name not in self.gone:
            self.cluster.join(node)

    def restart_later(self, node):
        self.kernel.later(self.random.uniform(4, 25), lambda: self.boot(node))

    # --- events ---

    def observe_step(self, group):
        if self.traps:
            self.traps = [trap for trap in self.traps if not trap(group)]

    def note_promotion(self, _server):
        self.counts["promotions"] += 1
        self.kernel.later(self.random.uniform(0, 0.2), self.commit)

    def note_commit(self, server, lsn, record):
        if server.node.is_deposed and self.leader.node is not server.node:
            if not self.leader.data.has(lsn, record):
                raise ViolationError(f"{LOST_COMMIT}: {server.node.name} acknowledges {lsn}")
            return
        self.check_primary(server)
        self.commits.append((lsn, record))
        self.committed_at = self.kernel.now
        self.restored.clear()
        self.commit_traps = [trap for trap in self.commit_traps if not trap(server)]

    # --- invariants ---

    def has_all_commits(self, data):
        return not self.commits or any(data.has(*x) for x in (self.commits[-1], *self.restored))

    def check_primary(self, server):
        """A deposed server may stay open: `note_commit` judges what it acknowledges."""
        if server.node.is_deposed:
            return
        self.leader = server
        servers = [each for each in self.list_servers() if not each.node.is_deposed]
        if not self.has_all_commits(server.data):
            raise ViolationError(f"{LOST_COMMIT}: {server.node.name} lacks {self.commits[-1][0]}")
        if sum(each.condition is Condition.PRIMARY for each in servers) > 1:
            raise ViolationError(SECOND_PRIMARY)

    def check_deletion(self, node):
        self.counts["deletions"] += 1
        if self.has_lost_volume:
            return
        kept = [each.list_databases() for each in self.nodes.values()]
        if sum(map(bool, kept)) < 2:
            raise ViolationError(f"{NO_STANDBY_DATA}: {node.name}")
        if not any(self.has_all_commits(data) for databases in kept for data in databases):
            raise ViolationError(f"{LOST_COMMIT}: {node.name} has deleted it")

    def check_copy(self, node, source):
        self.counts["copies"] += 1
        own = node.database
        if own is None or own.is_damaged or not own.is_consistent or not own.has_checkpoint:
            return
        if node.files.contents.get(f"{DIRECTORY}/generation") == REWINDING.encode():
            return  # it had diverged, and nothing shows how far its rewind has come
        has_wal = (len(own.wal) - 1) // SEGMENT * SEGMENT >= source.data.oldest
        if has_wal and own.is_prefix_of(source.data):
            raise ViolationError(f"{NEEDLESS_COPY}: {node.name}")

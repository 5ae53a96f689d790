"""A founded cluster for a test that scripts what happens to it."""

from greenlet import getcurrent

from muster_sim.postgresql.kernel import Group
from muster_sim.postgresql.life import Life
from muster_sim.postgresql.node import patched
from muster_sim.postgresql.world import World


class Scene:
    """`a` is the primary, and `b` and `c` vote. `scene["a"]` acts as that node from then on."""

    def __init__(self, size=3, *, is_migrated=True):
        self.world = World(0, transcript=True, size=size, is_migrated=is_migrated)
        self.kernel, self.cluster = self.world.kernel, self.world.cluster
        self.a, self.b, self.c, *_ = self.world.nodes.values()
        self.life, self._client = Life(self.world), None

    def __getitem__(self, name):
        node = getcurrent().node = getcurrent().group.node = self.world.nodes[name]
        return node.create_server()

    @property
    def record(self):
        return self.cluster.cib.record

    def play(self, script):
        """Call a function with this scene, in virtual time."""

        def run():
            self._client = self.life.found()
            self.kernel.sleep(16)  # for the checkpoint after the promotion
            assert self.record.primary == "a"
            self.world.counts.clear()
            script(self)
            ended.append(script)

        ended = []
        with patched():
            group = self.kernel.start(Group(None, "test"), run)
            try:
                self.kernel.run(lambda: not group.is_alive)
                assert ended, "the script has died with the node that it acted as"
            except AssertionError:
                print(*self.world.transcript, sep="\n")
                raise
            finally:
                self.kernel.close()

    def halt(self):
        """End the client, Pacemaker and the jobs. The test performs the actions instead."""
        self.kernel.end(self._client)
        self.cluster.halt()
        self.kernel.sleep(1)

    def wait(self, condition):
        assert self.kernel.wait(condition, 120)

    def act(self, name, action, **arguments):
        """Return the exit status of an action."""
        self[name]
        self.world.nodes[name].has_mandate |= action == "promote"
        return self.world.nodes[name].perform(action, 60, **arguments)

    def start_later(self, delay, name, action):
        """Perform an action in the background."""
        group = Group(self.world.nodes[name], action)
        self.kernel.start(group, lambda: self.act(name, action), delay)

    def commit(self):
        """Write a commit, and give the standbys that stream the time to acknowledge it."""
        self.world.commit()
        self.kernel.sleep(0.5)

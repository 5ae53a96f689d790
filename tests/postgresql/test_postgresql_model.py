"""The simulation's model of a server behaves like real ones: each test runs on both.

They cover the states in which a server runs but admits no session, and its ends during recovery.
"""

import signal
from contextlib import suppress

import pytest

from muster_agent.postgresql import processes, rules
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import replay, strays
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import prefix, wal, wal_end
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.settings import configuration
from muster_sim.postgresql import faults
from muster_sim.postgresql.database import DATA, RUN, Entry
from muster_sim.postgresql.scene import Scene
from postgresql_servers import wait_for


class RealServers:
    """`a` is the primary; `b` and `c` stream from it. `servers["a"]` is the agent's `Server`."""

    def __init__(self, agents, major):
        self._agents, self._batch = agents, None
        self.pauses_replay = major != "13"
        self.closed = "starting up" if major == "13" else ModelledServers.closed

    def __getitem__(self, name):
        return getattr(self._agents, name)

    def play(self, script):
        script(self)

    def wait(self, condition):
        wait_for(condition)

    def read_log(self, name):
        return (self._agents.members.root / f"{name}.log").read_text()

    def commit(self, name):
        self[name].query("INSERT INTO public.t VALUES (0)")

    def begin_batch(self):
        self._batch = self._agents.begin_batch()

    def end_batch(self):
        print("COMMIT; CHECKPOINT;", file=self._batch.stdin, flush=True)

    def kill_backend(self, name):
        [[pid]] = self[name].query("SELECT pid FROM pg_stat_wal_receiver")
        processes.send([int(pid)], signal.SIGKILL)

    def freeze(self, name):
        processes.send(processes.find(name, self[name].data), signal.SIGSTOP)

    def fill_volume(self, name):
        (self[name].data / "pg_wal").chmod(0o500)

    def raise_limit(self, name):
        with (self[name].run / "postgresql.conf").open("a") as file:
            file.write("max_connections = 9\n")

    def remove_wal(self, name):
        for path in (self[name].data / "pg_wal").glob("0" * 7 + "*"):
            path.unlink()

    def lose_end_of_copy(self, name):
        server, members = self[name], self._agents.members
        copy = (server.program("pg_basebackup"), f"--dbname={server.conninfo('a')}", "-Ncfast")
        staging = storage.stage(server, lambda to: members.run(*copy, "-D", to))
        label = (staging / "backup_label").read_text()
        checkpoint = rules.parse_lsn(label.split("CHECKPOINT LOCATION: ")[1].split()[0])
        with (staging / "pg_wal" / label.split("(file ")[1][:24]).open("r+b") as file:
            file.seek(checkpoint % 2**20 + 120)
            file.write(bytes(200))
        storage.install(server, staging, members.record)


class ModelledServers(Scene):
    """The same, once the agents have founded the database and Pacemaker has halted."""

    pauses_replay, closed = True, "not yet accepting connections"

    def play(self, script):
        def run(_scene):
            self.halt()
            script(self)

        self.world.check_primary = lambda _: None  # the scripts promote as they like
        super().play(run)

    def read_log(self, name):
        return "\n".join(line for _, line in self.world.nodes[name].journal)

    def commit(self, name):
        self.world.nodes[name].postmaster.write(Entry.COMMIT)

    def begin_batch(self):
        self.world.nodes["a"].postmaster.has_batch = True
        for node in self.world.nodes.values():
            node.postmaster.checkpoint()
            self.kernel.sleep(1)

    def end_batch(self):
        self.world.nodes["a"].postmaster.write(Entry.SNAPSHOT)

    def kill_backend(self, name):
        faults.kill_backend(self.world, self.world.nodes[name])

    def freeze(self, name):
        faults.freeze_server(self.world, self.world.nodes[name])

    def fill_volume(self, name):
        self.world.nodes[name].is_full = True

    def raise_limit(self, name):
        self.world.nodes[name].files.contents[f"{RUN}/postgresql.conf"] += (
            b"max_connections = '101'\n"
        )

    def remove_wal(self, name):
        self.world.nodes[name].database.oldest = len(self.world.nodes[name].database.wal)

    def lose_end_of_copy(self, name):
        data = self.world.nodes[name].files.contents[f"{DATA}/base"]
        data.minimum = Position(data.end.timeline, data.end.lsn + 1)


@pytest.fixture(params=["modelled", pytest.param("real", marks=pytest.mark.long)])
def servers(request, major):
    if request.param == "real":
        return RealServers(request.getfixturevalue("agents"), major)
    return ModelledServers()


def refuses(servers, name, text):
    try:
        servers[name].state()
    except StepError as refusal:
        return text in str(refusal)
    return False


def await_end(servers, name, error):
    servers.wait(lambda: not servers[name].is_running)
    assert error in servers.read_log(name)


def start_in_vain(servers, name, error):
    with suppress(StepError):
        servers[name].start()
    await_end(servers, name, error)


def await_replay(servers, name, source):
    end = servers[source].state().replayed
    servers.wait(lambda: servers[name].state().replayed >= end)


def point(servers, name, source=""):
    configuration.write_replication(servers[name], source)
    if not source:
        receiver = "SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'"
        servers.wait(lambda: not servers[name].query(receiver))


def promote(servers, name):
    servers[name].request_promotion()
    servers.wait(lambda: servers[name].is_ready and servers[name].state().is_primary)


def crashed_primary_opens_as_a_standby_with_all_its_wal(servers):
    servers.commit("a")
    end = servers["a"].state().position
    servers["a"].kill()
    assert servers["a"].control()["Database cluster state"] == "in production"
    assert wal_end.read(servers["a"]).position >= end
    point(servers, "b")
    configuration.write_replication(servers["a"])
    servers["a"].start()
    servers.wait(lambda: servers["a"].is_ready and servers["a"].state().position)
    assert not servers["a"].state().is_primary
    assert servers["a"].state().position == wal_end.read(servers["a"]).position >= end


def standby_streams_but_admits_no_session_until_a_batch_ends(servers):
    servers.begin_batch()
    servers["b"].stop(60)
    servers["b"].start()
    assert servers["b"].is_closed
    assert refuses(servers, "b", servers.closed)
    servers.commit("a")
    end = servers["a"].state().position
    servers.wait(
        lambda: any(
            row.flushed >= end.lsn for name, row in servers["a"].standbys().items() if name == "b"
        )
    )
    assert wal_end.read(servers["b"]).is_consistent
    assert servers["b"].is_closed
    servers.end_batch()
    servers.wait(lambda: servers["b"].is_ready)


def former_primary_stays_closed_after_a_crash_in_a_batch_and_can_be_promoted(servers):
    servers.begin_batch()
    servers["a"].kill()
    configuration.write_replication(servers["a"])
    servers["a"].start()
    servers.wait(lambda: servers["a"].is_closed and wal_end.read(servers["a"]))
    end = wal_end.read(servers["a"]).position
    promote(servers, "a")
    assert servers["a"].state().position.timeline == end.timeline + 1


def standby_that_recovers_from_a_backends_crash_claims_to_be_ready(servers):
    servers.begin_batch()
    servers.kill_backend("b")
    servers.wait(lambda: refuses(servers, "b", servers.closed))
    assert servers["b"].is_ready
    assert not servers["b"].is_closed


def inconsistent_standby_is_closed_and_ends_at_its_promotion(servers):
    servers["b"].stop(60)
    servers.lose_end_of_copy("b")
    configuration.write_replication(servers["b"])
    servers["b"].start()
    assert servers["b"].is_closed
    assert not wal_end.read(servers["b"]).is_consistent
    servers["b"].request_promotion()
    await_end(servers, "b", "WAL ends before")


def stopping_primary_refuses_sessions_and_waits_for_its_standbys(servers):
    servers.freeze("b")
    assert servers["a"].begin_shutdown()
    servers.wait(servers["a"].is_shut_down)
    assert refuses(servers, "a", "shutting down")
    servers["b"].kill()
    servers.wait(lambda: not servers["a"].is_running)
    servers.wait(lambda: servers["c"].state().position == wal_end.read(servers["a"]).position)


def standby_beyond_the_fork_cannot_follow_and_does_not_start_again(servers):
    point(servers, "c")
    servers.commit("a")
    await_replay(servers, "b", "a")
    servers["a"].kill()
    timeline = servers["b"].state().replayed.timeline
    promote(servers, "c")
    point(servers, "b", "c")
    servers.wait(lambda: (servers["b"].data / f"pg_wal/{timeline + 1:08X}.history").exists())
    assert servers["b"].state().replayed.timeline == timeline
    servers["b"].stop(60)
    assert not prefix.is_prefix(servers["b"], "c")
    start_in_vain(servers, "b", f"requested timeline {timeline + 1}")


def standby_before_the_fork_has_a_prefix_and_follows(servers):
    servers.commit("a")
    await_replay(servers, "b", "a")
    servers["b"].kill()
    servers.commit("a")
    await_replay(servers, "c", "a")
    servers["a"].kill()
    promote(servers, "c")
    assert prefix.is_prefix(servers["b"], "c")
    point(servers, "b", "c")
    servers["b"].start()
    servers.wait(lambda: servers["b"].is_ready)
    await_replay(servers, "b", "c")


def standby_that_aims_at_an_abandoned_timeline_follows_once_its_history_is_gone(servers):
    servers["a"].stop(60)
    servers.wait(lambda: servers["b"].state().position == servers["c"].state().position)
    timeline, lsn = servers["b"].state().position
    servers["b"].stop(60)
    for number in (timeline + 1, timeline + 2):
        history = servers["b"].data / f"pg_wal/{number:08X}.history"
        history.write_text(f"{timeline}\t{rules.format_lsn(lsn)}\tfailed\n", "ascii")
        history.chmod(0o644)
    promote(servers, "c")
    point(servers, "b", "c")
    servers["b"].start()
    servers.wait(lambda: servers["b"].is_ready and servers["b"].state().position)
    assert "b" not in servers["c"].standbys()
    end = servers["c"].state().position
    source = wal.Source.read(servers["b"], "c", end)
    assert timeline + 2 in strays.find(servers["b"], source, timeline)
    servers["b"].stop(60)
    strays.remove(servers["b"], source)
    servers["b"].start()
    servers.wait(lambda: servers["b"].is_ready)
    await_replay(servers, "b", "c")


def timeline_number_that_is_taken_twice_is_no_prefix(servers):
    servers["a"].stop(60)
    servers.wait(lambda: servers["b"].state().position == servers["c"].state().position)
    for name in "bc":
        promote(servers, name)
    servers["b"].kill()
    end = wal_end.read(servers["b"]).position
    while servers["c"].state().position < end:
        configuration.write_replication(servers["c"], voters=rules.Voters((), 0))
        servers.commit("c")
    assert servers["c"].state().position.timeline == end.timeline
    assert not prefix.is_prefix(servers["b"], "c")


def standby_pauses_at_a_higher_limit_and_ends_if_it_is_resumed(servers):
    servers["a"].stop(60)
    servers.raise_limit("a")
    servers["a"].start(as_primary=True)
    if not servers.pauses_replay:
        await_end(servers, "b", "is a lower setting")
        start_in_vain(servers, "b", "is a lower setting")
        return
    servers.commit("a")
    end = servers["a"].state().position
    servers.wait(lambda: servers["b"].state().position >= end)
    assert servers["b"].state().replayed < end

    def resume():
        with suppress(StepError):
            replay.unblock(servers["b"])
        return not servers["b"].is_running

    servers.wait(resume)
    await_end(servers, "b", "insufficient parameter settings")
    start_in_vain(servers, "b", "insufficient parameter settings")


def promotion_on_a_full_volume_ends_before_its_timeline(servers):
    timeline = servers["b"].state().replayed.timeline
    servers["a"].kill()
    servers.fill_volume("b")
    with suppress(StepError):  # the server can end before it has answered
        servers["b"].request_promotion()
    await_end(servers, "b", "pg_wal/xlogtemp")
    assert not [*(servers["b"].data / "pg_wal").glob(f"{timeline + 1:08X}*")]


def crashed_primary_without_its_last_checkpoint_ends(servers):
    servers["a"].kill()
    servers.remove_wal("a")
    start_in_vain(servers, "a", "could not locate a valid checkpoint record")


def standby_without_its_last_checkpoint_is_closed_until_it_gets_it(servers):
    servers["b"].stop(60)
    assert wal_end.find_missing_start(servers["b"]) is None
    servers.remove_wal("b")
    configuration.write_replication(servers["b"])
    servers["b"].start()
    assert servers["b"].is_closed
    assert refuses(servers, "b", "starting up")
    assert wal_end.find_missing_start(servers["b"]) < servers["a"].state().position
    point(servers, "b", "a")
    servers.wait(lambda: servers["b"].is_ready)


@pytest.mark.parametrize(
    "script",
    [
        crashed_primary_opens_as_a_standby_with_all_its_wal,
        standby_streams_but_admits_no_session_until_a_batch_ends,
        former_primary_stays_closed_after_a_crash_in_a_batch_and_can_be_promoted,
        standby_that_recovers_from_a_backends_crash_claims_to_be_ready,
        inconsistent_standby_is_closed_and_ends_at_its_promotion,
        stopping_primary_refuses_sessions_and_waits_for_its_standbys,
        standby_beyond_the_fork_cannot_follow_and_does_not_start_again,
        standby_before_the_fork_has_a_prefix_and_follows,
        standby_that_aims_at_an_abandoned_timeline_follows_once_its_history_is_gone,
        timeline_number_that_is_taken_twice_is_no_prefix,
        standby_pauses_at_a_higher_limit_and_ends_if_it_is_resumed,
        promotion_on_a_full_volume_ends_before_its_timeline,
        crashed_primary_without_its_last_checkpoint_ends,
        standby_without_its_last_checkpoint_is_closed_until_it_gets_it,
    ],
)
@pytest.mark.versions
def test_server(servers, script):
    servers.play(script)

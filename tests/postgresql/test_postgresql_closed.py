"""Elections among real servers that admit no session, through the agent's actions."""

import pytest

from muster_agent import ocf
from muster_agent.postgresql import rules, standby
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import promotion
from muster_agent.postgresql.pacemaker import OVERRIDE, REPLICA, SCORE, Pacemaker
from muster_agent.postgresql.programs import Job
from muster_agent.postgresql.rules import Position
from muster_common.messages.stores import postgresql as messages
from muster_common.pacemaker.attributes import WAL_END, WAL_QUESTION
from postgresql_servers import wait_for

CLOSED = messages.AWAITS_TRANSACTION.code


@pytest.mark.parametrize(
    ("queried", "published", "counted"),
    [
        ({"a": 5}, {"b": 5, "c": 6}, "ab"),
        ({"a": 5, "b": 7}, {"c": 6}, "abc"),
        ({"b": 7}, {"a": 6, "c": 6}, "ac"),
        ({"b": 7}, {"c": 6}, "b"),
        ({"a": 5, "b": 4}, {"b": 9}, "ab"),
    ],
)
def test_holder_counts_only_if_the_candidate_can_get_its_wal(queried, published, counted):
    given = (
        {name: Position(1, lsn) for name, lsn in each.items()} for each in (queried, published)
    )
    assert sorted(rules.attainable("a", *given)) == [*counted]


def outrun_b(agents):
    """During a batch, commit row 1 on all nodes, and row 2 without b."""
    agents.commit(agents.a, 1)
    agents.begin_batch()
    agents.disconnect(agents.b)
    agents.commit(agents.a, 2)


def restart(agents, member):
    assert agents.act(member, "stop") == agents.act(member, "start") == ocf.SUCCESS


def await_positions(agents, *members):
    agents.monitor_until(lambda: all(agents.attribute(each, WAL_END) for each in members), *members)


def assert_takes_over(agents, successor, others, rows):
    """Promote a node; the others must follow it with their own data, and acknowledge a commit."""
    generation = agents.record.generation
    agents.monitor_until(lambda: agents.is_candidate(successor), successor, *others)
    assert agents.act(successor, "promote") == ocf.SUCCESS
    assert agents.rows(successor) == rows
    assert agents.record.generation == generation
    everyone = (successor, *others)
    agents.monitor_until(lambda: all(agents.rows(each) == rows for each in others), *everyone)
    # A standby that the election has not heard gets its vote from a monitor of the primary.
    agents.monitor_until(lambda: len(agents.record.voters.names) == len(others), *everyone)
    agents.commit(successor, 99)
    agents.monitor_until(lambda: not any(agents.cib.glob(f"?.{WAL_END}")), *everyone)
    assert not any(agents.cib.glob(f"?.{WAL_QUESTION}"))
    assert not any(agents.members.root.glob("?/replaced-*/base"))


def test_power_cut_of_all_nodes_during_a_batch_loses_no_row(agents):
    a, b, c = agents.a, agents.b, agents.c
    outrun_b(agents)
    agents.crash(a, b, c)
    agents.boot(a, b, c)
    agents.monitor_until(lambda: agents.code(a) == CLOSED, a, b, c)
    agents.monitor_until(lambda: agents.attribute(b, REPLICA).startswith("behind;"), a, b, c)
    assert all(each.is_closed for each in (a, b, c))
    assert not agents.is_candidate(b)
    assert_takes_over(agents, a, (b, c), [1, 2])


@pytest.mark.long
def test_closed_standby_that_lacks_a_commit_is_refused(agents, monkeypatch):
    a, b, c = agents.a, agents.b, agents.c
    outrun_b(agents)
    agents.crash(a, b, c)
    agents.boot(b, c)
    await_positions(agents, b, c)
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    assert agents.act(b, "promote") == ocf.ERR_GENERIC
    assert agents.record.primary == "a"
    restart(agents, b)
    assert_takes_over(agents, c, (b,), [1, 2])


@pytest.mark.long
def test_closed_former_primary_with_unacknowledged_wal_is_rewound(agents):
    a, b, c = agents.a, agents.b, agents.c
    outrun_b(agents)
    agents.disconnect(c)
    a.query("INSERT INTO public.t VALUES (3)")
    agents.crash(a, b, c)
    agents.boot(a, b, c)
    await_positions(agents, a, b, c)
    assert_takes_over(agents, c, (a, b), [1, 2])


@pytest.mark.long
@pytest.mark.parametrize("start", ["before the promotion", "after the promotion"])
def test_former_primary_whose_unacknowledged_wal_was_deleted_is_replaced(agents, start):
    a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    agents.disconnect(b)
    agents.disconnect(c)
    a.query("INSERT INTO public.t VALUES (2)")
    agents.crash(a)
    agents.boot(a)
    agents.monitor_until(lambda: agents.rows(a) == [1, 2], a)
    assert agents.act(a, "stop") == ocf.SUCCESS
    for segment in (a.data / "pg_wal").glob("0" * 7 + "*" + "?" * 16):
        segment.unlink()
    if start == "before the promotion":
        agents.boot(a)
        agents.monitor_until(lambda: a.is_closed, a)
    agents.monitor_until(lambda: agents.is_candidate(c), b, c)
    assert agents.act(c, "promote") == ocf.SUCCESS
    if start == "after the promotion":
        agents.boot(a)
    agents.monitor_until(lambda: "a" in c.standbys() and agents.rows(a) == [1], a, b, c)


@pytest.mark.long
def test_closed_standby_votes_and_its_commits_survive_a_failover(agents, monkeypatch):
    a, b, c = agents.a, agents.b, agents.c
    agents.begin_batch()
    restart(agents, c)
    agents.monitor_until(lambda: agents.attribute(c, REPLICA) == f"current;{CLOSED};", c)
    agents.monitor_until(lambda: agents.attribute(c, SCORE) == "980", a, c)
    Job(a.run / "balance.lock").stop()
    agents.disconnect(b)
    agents.commit(a, 1)
    agents.crash(a)
    monkeypatch.setattr(promotion, "_PATIENCE", 0)
    assert agents.act(b, "promote") == ocf.ERR_GENERIC
    assert_takes_over(agents, c, (b,), [1])


@pytest.mark.long
def test_open_standby_is_promoted_with_the_answer_of_a_closed_one(agents):
    a, b, c = agents.a, agents.b, agents.c
    agents.begin_batch()
    restart(agents, c)
    agents.monitor_until(lambda: agents.attribute(c, REPLICA) == f"current;{CLOSED};", c)
    agents.commit(a, 1)
    wait_for(lambda: a.standbys()["b"].flushed == a.state().position.lsn)
    agents.crash(a)
    assert_takes_over(agents, b, (c,), [1])


@pytest.mark.long
@pytest.mark.parametrize("left_over", ["", "{} 1 8", "{} 1 8 0123456789abcdef"])
def test_peer_that_answers_no_question_is_unheard(agents, monkeypatch, left_over):
    """A job that has died leaves no position, or an outdated one."""
    a, b, c = agents.a, agents.b, agents.c
    outrun_b(agents)
    agents.crash(a, c)
    with monkeypatch.context() as silent:
        silent.setattr(standby.Standby, "_stand_closed", lambda *_: "copying")
        agents.boot(c)
    wait_for(lambda: c.is_closed)
    Pacemaker("c", "c").publish(WAL_END, left_over.format(agents.record.system_id) or None)
    monkeypatch.setattr(promotion, "_PATIENCE", 1)
    monkeypatch.setattr(promotion, "_INQUIRY", 2)
    assert agents.act(b, "promote") == ocf.ERR_GENERIC
    assert not b.state().is_primary


@pytest.mark.long
def test_lone_closed_standby_is_promoted_only_by_the_override(agents, monkeypatch):
    b = agents.b
    outrun_b(agents)
    agents.crash(agents.a, b, agents.c)
    monkeypatch.setattr(standby, "_BRISK", 0)
    agents.boot(b)
    agents.monitor_until(lambda: agents.code(b) == messages.MAY_BE_BEHIND.code, b)
    assert not agents.is_candidate(b)
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    agents.monitor_until(lambda: agents.is_candidate(b), b)
    assert agents.act(b, "promote") == ocf.SUCCESS
    assert agents.rows(b) == [1]
    assert agents.record.generation != "aa"


@pytest.mark.long
def test_inconsistent_standby_tells_no_position(agents, monkeypatch):
    a, b, members = agents.a, agents.b, agents.members
    agents.crash(b)
    copy = (b.program("pg_basebackup"), f"--dbname={b.conninfo('a')}", "--checkpoint=fast", "-N")
    staging = storage.stage(b, lambda to: members.run(*copy, "-D", to))
    # As if the copy had ended in the next segment, which it lacks.
    label = (staging / "backup_label").read_text()
    first = label.split("(file ")[1][:24]
    checkpoint = rules.parse_lsn(label.split("CHECKPOINT LOCATION: ")[1].split()[0])
    with (staging / "pg_wal" / first).open("r+b") as file:
        file.seek(checkpoint % 2**20 + 120)
        file.write(bytes(200))
    storage.install(b, staging, agents.record)
    agents.crash(a)
    agents.boot(b)
    agents.monitor_until(lambda: agents.code(b) == messages.AWAITS_WAL.code, b)
    assert not agents.attribute(b, WAL_END)
    Pacemaker("b", "b").publish(OVERRIDE, "true")
    monkeypatch.setattr(promotion, "_INQUIRY", 1)
    assert agents.act(b, "promote") == ocf.ERR_GENERIC
    assert agents.record.primary == "a"


@pytest.mark.long
@pytest.mark.parametrize("has_checkpoint", [True, False])
def test_closed_standby_without_the_next_wal_is_copied_again(agents, has_checkpoint):
    a, b = agents.a, agents.b
    agents.begin_batch()
    agents.crash(b, agents.c)
    for segment in () if has_checkpoint else (b.data / "pg_wal").glob("0*"):
        segment.unlink()
    a.query("ALTER SYSTEM RESET wal_keep_size")
    a.reload()
    agents.members.write_segments(a, 8)
    agents.boot(b)
    agents.monitor_until(lambda: agents.code(b) == CLOSED, b)
    assert any(b.directory.glob("replaced-*/base"))


@pytest.mark.long
def test_monitor_accepts_a_closed_standby_that_opens_after_the_batch(agents):
    b = agents.b
    batch = agents.begin_batch()
    restart(agents, b)
    wait_for(lambda: b.is_closed)
    Job(b.run / "standby.lock").stop()  # as after a restart for new settings
    agents.monitor_until(lambda: agents.code(b) == CLOSED, b)
    print("COMMIT; CHECKPOINT;", file=batch.stdin, flush=True)
    agents.monitor_until(lambda: (b.run / "following").exists(), b)
    assert agents.attribute(b, REPLICA) is None


@pytest.mark.long
@pytest.mark.parametrize("first", ["b", "c"])
def test_standbys_that_refuse_each_other_still_elect_the_most_advanced(agents, monkeypatch, first):
    a, b, c = agents.a, agents.b, agents.c
    a.query("ALTER ROLE muster_replication NOLOGIN")
    agents.members.follow(b, a)
    agents.disconnect(b)
    agents.commit(a, 1)
    agents.crash(a)
    monkeypatch.setattr(standby, "_BRISK", 0)
    await_positions(agents, getattr(agents, first))
    # c publishes its position only if it has not yet seen that of b.
    agents.monitor_until(lambda: agents.attribute(c, REPLICA) == "current", b, c)
    agents.monitor_until(lambda: not agents.is_candidate(b), b, c)
    assert agents.attribute(b, WAL_END)
    assert bool(agents.attribute(c, WAL_END)) == (first == "c")
    assert_takes_over(agents, c, (b,), [1])

"""The promotion of a standby, once it has every acknowledged commit."""

from contextlib import closing, suppress
from dataclasses import replace

from muster_agent.postgresql import rules, scores, timelines
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import inquiry, record_quorum, replay, strays
from muster_agent.postgresql.election.mandate import Mandate
from muster_agent.postgresql.pacemaker import (
    OVERRIDE,
    UNUSABLE,
    Pacemaker,
    RevertedError,
    View,
)
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import wal, wal_end
from muster_agent.postgresql.rules import Position, Record
from muster_agent.postgresql.server import Server, State
from muster_agent.postgresql.settings import configuration
from muster_common.records import keeper

_PATIENCE = 10.0  # seconds for a holder that is online to answer
_RETURN = 30.0  # seconds for a demoted primary, which waits for its archive before it restarts
_INQUIRY = 90.0  # seconds if a server has to read its position from its WAL
_CATCH_UP = 2.0  # seconds between two checks that a candidate can get the WAL that it lacks
_UNHINDERED = 0.3  # seconds in which a server leaves recovery, unless its replay waits
_HINT = "see `systemctl status muster-supervisor` on the other nodes"


def new_generation(server: Server) -> str:
    """Return a generation that no record has had."""
    return server.runtime.create_token(6)


def is_forced(pacemaker: Pacemaker, view: View) -> bool:
    """Return True if an administrator has accepted the loss of data on this node."""
    return pacemaker.attribute(view, pacemaker.node, OVERRIDE) == "true"


def require_holder(pacemaker: Pacemaker, view: View | None = None) -> None:
    """Raise StepError if no wait can help this node. An old CIB may have brought its score back."""
    with suppress(RevertedError):
        view = view or pacemaker.read()
        if (record := view.record) is None or record.is_new or is_forced(pacemaker, view):
            return
        if record.holders and pacemaker.node not in record.holders:
            names = ", ".join(sorted(record.holders))
            raise StepError(f"acknowledged commits may be only on {names}")


def positions(server: Server, view: View, record: Record) -> dict[str, Position] | None:
    """Ask this node and the holders that are online. None if one of them runs as a primary."""
    answers = _ask_holders(server, view, record)
    return None if answers is None else answers[0]


def _ask_holders(
    server: Server, view: View, record: Record
) -> tuple[dict[str, Position], set[str], set[str]] | None:
    """Return the positions that count, the holders that are off the record, and its followers."""

    def ask(name: str) -> State | None:
        with suppress(StepError):
            return server.state(name)
        return None

    if view.may_still_run(record.primary):
        return None
    names = [name for name in view.online if name in record.holders or name == server.node]
    answers = dict(zip(names, server.runtime.map(ask, names), strict=True))
    states = {
        name: each for name, each in answers.items() if each and each.system_id == record.system_id
    }
    if any(each.is_primary for each in states.values()):
        return None
    known = {name: each.position for name, each in states.items() if each.position is not None}
    for name in known.keys() - {server.node}:  # diverged data that was started by force
        if storage.is_diverged(server) or server.pacemaker.attribute(view, name, UNUSABLE):
            del known[name]
    may_have_missed = record.voters.acks > 1 and record.primary not in states
    refusing = server.pacemaker.list_refusing(view, record) if may_have_missed else set()
    if may_have_missed and (refusing or configuration.locate_refusal(server, record).exists()):
        # A voter that has missed the fence may still be completing the former primary's commits.
        known = {name: each for name, each in known.items() if name in refusing}
    astray = {name for name in known if _is_off_record(server, record, name, known)}
    following = {name for name, each in states.items() if (each.source or name) == record.primary}
    return {name: each for name, each in known.items() if name not in astray}, astray, following


def _is_off_record(server: Server, record: Record, name: str, known: dict[str, Position]) -> bool:
    """Return True for a holder that has left the recorded timeline before another one's end.

    Somebody has promoted it by hand. Its position is the greatest, but it may lack commits.
    """
    if not 0 < record.timeline < known[name].timeline:
        return False
    try:
        history = wal.Source.read(server, name, known[name]).history
    except StepError:
        return True
    on_record = (each for each in known.values() if each.timeline == record.timeline)
    return any(rules.has_diverged(each, known[name], history) for each in on_record)


def combine(
    server: Server, record: Record, queried: dict[str, Position], published: dict[str, Position]
) -> dict[str, Position]:
    """Return the positions that count, now that those of closed servers can be compared too."""
    heard, astray = published | queried, set[str]()
    if published and any(each.timeline == record.timeline for each in heard.values()):
        astray = {name for name in heard if _is_off_record(server, record, name, heard)}
    queried, published = (
        {name: each for name, each in given.items() if name not in astray}
        for given in (queried, published)
    )
    return rules.attainable(server.node, queried, published)


def obstacles(
    pacemaker: Pacemaker, view: View, record: Record, known: dict[str, Position]
) -> set[str]:
    """Return the nodes for which a promotion of this one must wait."""
    has_nothing_to_lose = record.is_new and record.primary not in view.members
    if pacemaker.node in known and (has_nothing_to_lose or is_forced(pacemaker, view)):
        return set()
    missing = rules.missing_holders(record, pacemaker.node, known)
    return missing or record_quorum.list_possible_successors(pacemaker, view, record, known)


def is_out_of_reach(server: Server, source: str, known: dict[str, Position]) -> bool:
    """Return True if this node can never catch up with a holder that admits its sessions."""
    own = known[server.node]
    with suppress(StepError, OSError):
        if own < known[source]:
            theirs = wal.Source.read(server, source, known[source])
            if max(strays.find(server, theirs, own.timeline), default=0) > theirs.end.timeline:
                return True  # after a failed promotion, it streams from no earlier timeline
            has_diverged = rules.has_diverged(own, theirs.end, theirs.history)
            return has_diverged or bool(theirs.missing(own.lsn, own.lsn))
    return False


def promote(server: Server, deadline: float) -> None:
    """Promote this node, or raise StepError. Pacemaker has demoted or fenced the former primary."""
    mandate = Mandate.take(server)
    view, record = _take_record(server, mandate, deadline)
    _leave_recovery(server, mandate, view, record, deadline)


def _leave_recovery(
    server: Server, mandate: Mandate, view: View, record: Record, deadline: float
) -> None:
    configuration.write_replication(server, voters=record.voters)
    server.markers.allow_archiving()
    timelines.reserve(server.data, range(record.floor.timeline + 1, record.timeline))
    server.request_promotion()
    with suppress(StepError):  # the primary's job sets them again
        scores.rate_members(server.pacemaker, view, record, {})
    try:
        mandate.require()  # after a further write, the record has gone round the ring
    except StepError:
        server.kill()
        raise
    expected = server.runtime.monotonic() + _UNHINDERED
    for _ in server.runtime.attempts(deadline, 0.02):
        if not server.is_running:
            raise StepError("the server has ended")
        with suppress(StepError):  # the promotion goes on, whether or not the server answers
            if server.query("SELECT pg_is_in_recovery()") == [["f"]]:
                return
            if server.runtime.monotonic() > expected:
                replay.unblock(server)
    raise StepError("it did not finish replaying its WAL")


def _take_record(server: Server, mandate: Mandate, deadline: float) -> tuple[View, Record]:
    """Catch up with the most advanced holder, and record this node as the primary."""
    pacemaker, node = server.pacemaker, server.node
    with closing(inquiry.Question(pacemaker, server.runtime.create_token(8))) as question:
        view, record, known, source, astray = _gather(server, pacemaker, question)
    mandate.require()  # or the record could be that of a successor which is still in recovery
    if source != node:
        log(f"streaming the last commits from {source}")
        configuration.write_replication(server, source)
    doubts_at = server.runtime.monotonic() + _CATCH_UP
    while known[node] < known[source]:
        if server.runtime.monotonic() > doubts_at:
            doubts_at += _CATCH_UP
            if is_out_of_reach(server, source, known):
                raise StepError(f"{source} has more WAL, and cannot send it")
        if not server.runtime.pause(0.05, deadline):
            raise StepError(f"it did not catch up with {source}")
        replay.unblock(server)
        known[node] = server.state().position or known[node]
    # As a voter, one that is off the record could pass for a standby of the new timeline.
    min_copies, online = server.options.min_copies, set(view.online) - astray
    record = rules.reserve_timeline(record, view.members.keys() - known.keys())
    if record_quorum.list_possible_successors(pacemaker, view, record, known):
        record = replace(record, generation=new_generation(server))  # forced; theirs is not rewound
    record = rules.promoted(record, node, known, min_copies, new_generation(server), online)
    _write_record(server, mandate, view, record)
    storage.set_generation(server, record.generation)
    if is_forced(pacemaker, view):
        pacemaker.publish(OVERRIDE, None)
        pacemaker.publish(UNUSABLE, None)
    with suppress(StepError):
        inquiry.withdraw(pacemaker, view)
    return view, record


def _write_record(server: Server, mandate: Mandate, view: View, record: Record) -> None:
    """Return once this node may act on the record. A restore may have replaced the view's."""
    pacemaker, revision = server.pacemaker, None
    if record_quorum.is_carried_by_commits(pacemaker, view, record):
        revision = pacemaker.swap_deferred(record, view, mandate.since)
    else:
        pacemaker.swap(record, view, mandate.since)
    # Checked after the write: a majority that lacks it would take the same timeline again.
    mandate.require()
    if revision is not None:
        pacemaker.keeper.store(revision)
    elif record_quorum.await_copies(server, record) is None:
        if pacemaker.read().record != record:
            raise StepError("the record has changed meanwhile")
        if not is_forced(pacemaker, view):
            raise StepError(f"too few members have stored the record; {_HINT}")


def _ask_by_newest_record(
    server: Server, question: inquiry.Question
) -> tuple[View, Record, dict[str, Position], set[str]]:
    """Return the holders' positions and who is astray, once no member can have a newer record."""
    pacemaker, until = server.pacemaker, server.runtime.monotonic() + keeper.PATIENCE
    while True:
        try:
            view = pacemaker.read()
        except RevertedError:
            if server.runtime.pause(0.2, until):
                continue
            raise
        if (record := view.record) is None:
            raise StepError("the cluster has no record of the database")
        if (former := view.members.get(record.primary)) and former.needs_fence:
            pacemaker.request_fence(view, record.primary)
            raise StepError(f"{record.primary} was lost during a change of role, and is not fenced")
        if (asked := _ask_holders(server, view, record)) is None:
            raise StepError("another node runs as a primary")
        queried, astray, following = asked
        silent = record_quorum.list_unconfirmed(pacemaker, view, record, following, question.text)
        if silent and server.runtime.monotonic() < until:
            question.ask()
            server.runtime.sleep(0.2)
        elif silent and not is_forced(pacemaker, view):
            raise StepError(f"{', '.join(sorted(silent))} may have a newer record; {_HINT}")
        else:
            return view, record, queried, astray


def _gather(
    server: Server, pacemaker: Pacemaker, question: inquiry.Question
) -> tuple[View, Record, dict[str, Position], str, set[str]]:
    """Return the positions that allow the promotion, whom to catch up with, and who is astray."""
    began, node = server.runtime.monotonic(), server.node
    while True:
        view, record, queried, astray = _ask_by_newest_record(server, question)
        require_holder(pacemaker, view)
        if storage.is_diverged(server):  # without holders, it needs force and a new generation
            record = replace(record, voters=rules.Voters())
        known, awaited, answers = queried, set[str](), dict[str, Position]()
        if rules.missing_holders(record, node, queried):
            publishers = _find_publishers(server, pacemaker, view, record) - queried.keys()
            if publishers:
                question.ask()
            answers = inquiry.read_positions(pacemaker, view, record, question.text)
            awaited = publishers - answers.keys()
            if node not in queried and server.is_opening:
                answers |= _read_own_position(server)
                awaited |= {node} - answers.keys()
            if storage.is_diverged(server):
                answers = {name: each for name, each in answers.items() if name == node}
            known = combine(server, record, queried, answers)
        is_returning = record.primary in view.online and record.primary not in known
        has_rival = answers.keys() - known.keys()  # a holder that is ahead waits for this refusal
        patience = _INQUIRY if awaited else _RETURN if is_returning and not has_rival else _PATIENCE
        is_late = server.runtime.monotonic() > began + patience
        missing = obstacles(pacemaker, view, record, known)
        # The override gives up only on those that do not answer.
        is_early = awaited and not is_late and rules.missing_holders(record, node, known)
        if not missing and not is_early:
            sources = {name: each for name, each in known.items() if name in {node, *queried}}
            return view, record, known, rules.most_advanced(record, node, sources), astray
        if is_late or (not awaited and missing.isdisjoint(view.online)):
            raise StepError(f"acknowledged commits may be only on {', '.join(sorted(missing))}")
        server.runtime.sleep(0.2)


def _find_publishers(server: Server, pacemaker: Pacemaker, view: View, record: Record) -> set[str]:
    """Return the other holders that have published their position, or are about to."""
    others = record.holders.intersection(view.online) - {server.node}
    if server.is_opening:  # so is any other that has just restarted
        return set(others)
    closed = {name for name in others if inquiry.is_closed(pacemaker, view, name)}
    return closed | inquiry.read_positions(pacemaker, view, record).keys()


def _read_own_position(server: Server) -> dict[str, Position]:
    end = wal_end.read(server) if server.is_closed else None
    return {server.node: end.position} if end is not None and end.is_consistent else {}

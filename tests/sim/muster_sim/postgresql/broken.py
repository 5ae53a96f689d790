"""The agent with one of its fixes or guards taken out. Random lives must expose each."""

from dataclasses import dataclass, replace

from muster_agent.fence import demand, proof
from muster_agent.postgresql import rules
from muster_agent.postgresql.election import promotion, refusal
from muster_agent.postgresql.election.mandate import Mandate
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA, Pacemaker
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication import prefix, rebuild
from muster_agent.postgresql.server import Server
from muster_common.pacemaker import live
from muster_common.records.snapshot import Snapshot
from muster_common.safety import fence_holds
from muster_sim.postgresql import availability, cluster, documents, life, records, service, world
from muster_sim.postgresql.node import patched


@dataclass(frozen=True)
class Defect:
    name: str
    breaks: str  # text of the violated invariant
    patches: tuple
    likely: tuple = ()  # seeds that have exposed it; a change of the code may give them other lives

    def seek(self, seeds):
        """Return the life of the first of these seeds that violates the invariant, or None."""
        with patched(self.patches):
            verdicts = map(life.live, seeds)
            return next((verdict for verdict in verdicts if self.breaks in verdict.problem), None)


class _AbsentKeeper(records.SimKeeper):
    """Believes the CIB, and waits for nobody."""

    def read(self):
        self._query()
        return Snapshot((), {}, 0, is_quorate=True)

    def store(self, _revision):
        pass

    def announce(self):
        pass


def _wait_only_during_a_copy(job, _record):
    """A turn that another standby's failed copy ends."""
    pacemaker = job._pacemaker
    view = pacemaker.read()
    for name in (each for each in view.online if each != pacemaker.node):
        is_copying = (pacemaker.attribute(view, name, REPLICA) or "").startswith(rebuild._COPIED)
        is_empty = pacemaker.attribute(view, name, HOLDING) == rules.NO_DATA
        if is_copying and (is_empty or name < pacemaker.node):
            raise rebuild._PostponedError(name)


def _abandon_unseen_timeline(record, node, positions, *arguments, promoted=rules.promoted):
    """Begin a generation after a promotion whose timeline the candidate has not seen."""
    result = promoted(record, node, positions, *arguments)
    is_unseen = positions[node].timeline < record.timeline and record.primary not in positions
    return replace(result, generation=arguments[1]) if is_unseen else result


def _require_only_quorum(mandate):
    if not mandate.server.pacemaker.read_ring():
        raise StepError("this node has lost quorum")


def _number_at_the_write(pacemaker, record, _at, number=Pacemaker._number, **flags):
    return number(pacemaker, record, pacemaker.keeper.now(), **flags)


def _seek_until_the_return(search, wait, run=proof.Search.run):
    """Give up for good once the target has been seen in the ring."""
    target = documents.get_id(search._target)
    return run(search, lambda pause: target in documents.read_membership().votes or wait(pause))


DEFECTS = (
    Defect(
        "a fence ends early only beside a working primary",
        availability.OUTAGE,
        ((Pacemaker, "is_ring_bound", lambda *_: False),),
    ),
    Defect(
        "the fence of a node that has returned waits for its timeout",
        availability.OUTAGE,
        ((proof.Search, "run", _seek_until_the_return), (demand, "require", lambda *_: None)),
    ),
    Defect(
        "a node whose stop has failed stays in the ring",
        availability.OUTAGE,
        ((proof, "_EXPEL_AFTER", float("inf")),),
    ),
    Defect(
        "a promotion outlives a fence",
        world.LOST_COMMIT,
        ((Mandate, "require", _require_only_quorum),),
        likely=(52,),
    ),
    Defect(
        "a promotion's record is numbered when it is written",
        world.LOST_COMMIT,
        ((Pacemaker, "_number", _number_at_the_write),),
        likely=(117,),
    ),
    Defect(
        "any majority's refusals end a term",
        world.LOST_COMMIT,
        ((rules, "can_commit_without", lambda *_: False),),
        likely=(383,),
    ),
    Defect(
        "nothing holds a lost node's service",
        service.RUNS_TWICE,
        ((fence_holds, "list_unheld", lambda *_: frozenset()),),
    ),
    Defect(
        "a fence ends before the DC has heard of the hold",
        service.RUNS_TWICE,
        ((live, "query_controller", lambda _: ("attrd_updater",)),),
    ),
    Defect(
        "the standbys confirm a fence without refusing the primary",
        world.LOST_COMMIT,
        ((refusal, "_refuse", lambda *_, **__: None),),
    ),
    Defect(
        "a fenced primary that returns takes the record back",
        world.LOST_COMMIT,
        ((refusal, "end_if_deposed", lambda *_: None),),
    ),
    Defect(
        "no member keeps a copy of the record",
        world.LOST_COMMIT,
        tuple((module, "SimKeeper", _AbsentKeeper) for module in (cluster, records)),
    ),
    Defect(
        "the election needs a session",
        life.NO_PRIMARY,
        ((Server, "is_closed", False),),
    ),
    Defect(
        "a failed copy ends a standby's turn to delete its data",
        world.NO_STANDBY_DATA,
        (
            (rebuild.Rebuild, "_await_turn", _wait_only_during_a_copy),
            (rebuild.Rebuild, "_read_primary", lambda *_: None),
        ),
    ),
    Defect(
        "a failed promotion outdates the other nodes' data",
        world.NEEDLESS_COPY,
        (
            (rules, "promoted", _abandon_unseen_timeline),
            (prefix, "is_prefix", lambda *_: False),
        ),
    ),
    Defect(
        "a candidate does not catch up",
        world.LOST_COMMIT,
        ((rules, "most_advanced", lambda _record, node, _positions: node),),
    ),
    Defect(
        "a candidate waits for no holder",
        world.LOST_COMMIT,
        (
            (
                promotion,
                "obstacles",
                lambda cluster, _view, _record, known: {cluster.node} - {*known},
            ),
        ),
        likely=(153,),
    ),
)

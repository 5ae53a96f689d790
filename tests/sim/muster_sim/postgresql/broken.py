"""The agent with one of its fixes or guards taken out. Random lives must expose each."""

from dataclasses import dataclass, replace

from muster_agent.postgresql import rules
from muster_agent.postgresql.election import promotion, refusal
from muster_agent.postgresql.pacemaker import HOLDING, REPLICA
from muster_agent.postgresql.replication import prefix, rebuild
from muster_agent.postgresql.server import Server
from muster_common.records.snapshot import Snapshot
from muster_sim.postgresql import cluster, life, records, world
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


DEFECTS = (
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

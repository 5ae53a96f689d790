"""A restore of the data: the agent's own switch, with a model of the copy and no archive."""

from contextlib import nullcontext, suppress
from types import SimpleNamespace

from greenlet import getcurrent

from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.election import demotion, promotion
from muster_agent.postgresql.markers import Memo
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import restoration
from muster_agent.postgresql.restore.copies import INCOMING, RestoredCopy
from muster_agent.postgresql.rules import Record, format_lsn
from muster_sim.postgresql.database import DIRECTORY, SIZE, Database, Entry, WalRecord, name_history
from muster_sim.postgresql.files import at
from muster_sim.postgresql.kernel import Group

_FOLDER = f"{DIRECTORY}/{INCOMING}"
_PLAN, _DATA = f"{_FOLDER}/plan", f"{_FOLDER}/data"


def restore_data(world, node):
    """Go back to the database's beginning, on the primary if there is one."""
    node = primary.node if (primary := world.find_primary()) else node

    def command():
        with suppress(StepError, OSError):
            server = node.create_server()
            if (former := server.pacemaker.read().record) is None or node.database is None:
                return
            generation = _prepare(node, server, former).generation
            if primary is None:
                world.kernel.sleep(2)
                restoration.switch_without_primary(server)
            else:
                server.markers.write_memo(Memo.RESTORE, f"{generation} {world.kernel.now + 10}")

    has_room = node.measure_volume().free > SIZE / 2 and _PLAN not in node.files.contents
    if world.commits and node.is_on and has_room:
        node.capacity = 10 * SIZE  # as its refusal advises
        world.kernel.start(Group(node, "restore"), command)


def _prepare(node, server, former):
    timeline, own = former.last_timeline + 1, node.database
    wal = [own.wal[0], WalRecord(timeline, next(node.world.serials), Entry.CHECKPOINT)]
    data = Database(own.system_id, wal, len(wal), limit=own.limit)
    node.files.put(_DATA, node.files.get("/volume"))
    data.store(node.files, _DATA)
    node.files.put(name_history(timeline, _DATA), f"1\t{format_lsn(1)}\trestored\n".encode())
    generation = promotion.new_generation(server)
    record = Record(former.system_id, generation, node.name, floor=data.end, timeline=timeline)
    copy = SimpleNamespace(
        server=SimpleNamespace(data=at(_DATA)),
        install=lambda committed: storage.install(server, at(_DATA), committed),
        discard=lambda: node.files.remove(_FOLDER),
    )
    plan = SimpleNamespace(copy=copy, former=former, record=record, had_primary=False, end=wal[-1])
    plan.former_owner = ""
    node.files.put(_PLAN, plan)
    return record


def _retire(server, *_):
    demotion.shut_down(server, 120)
    server.stop(120)
    restoration._stop_other_jobs(server)
    if not server.is_shut_down():
        raise StepError("the server has not shut down cleanly")


def _commit(server, plan, *_):
    view, _ = restoration._require_unchanged(server, plan)
    world = getcurrent().node.world
    world.restored.append((plan.record.floor.lsn, plan.end))
    server.pacemaker.swap(plan.record, view)
    world.counts["restores"] += 1


PATCHES = (
    (restoration, "Plan", lambda _: getcurrent().node.files.get(_PLAN)),
    (restoration, "_retire", _retire),
    (restoration, "_commit", _commit),
    (RestoredCopy, "lock", lambda _: nullcontext()),
)

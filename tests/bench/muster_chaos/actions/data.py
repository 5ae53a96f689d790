"""Work on the service's data: growth, restores, drills and bulk loads; the loss of a copy."""

import json
import time
from functools import partial

import postgresql
from muster_api.constants import Exit
from muster_chaos.actions.action import HOLDER, INSTANT, OTHER, Action, work
from muster_chaos.actions.machines import cut_power, power_on
from muster_chaos.actions.upkeep import apply_spec
from muster_chaos.target import RefusedError, Target
from muster_cli import allow_workstation

_DRILL = "muster drill --yes --timeout 180 --output - $SERVICE"
_BULK_INSERT = "create or replace table bulk as select seq from seq_1_to_1000000; drop table bulk"
_BULK = "create table bulk as select generate_series(1, 1000000); drop table bulk"
# Until a standby has copied the restored data, the primary has the only copy.
_RESTORES = {"roles": HOLDER, "claims": "member", "needs": "archive"}


def _grow(t: Target) -> None:
    t.workload.size = max(t.workload.size, t.larger_size)
    if t.workload.is_shared:
        apply_spec(t)
    else:
        t.on_workstation("data", "grow", "--cluster", t.workload.cluster, f"--size={t.larger_size}")


def _require_growth(t: Target) -> None:
    """Refuse until the service's file system has the size of its volume."""
    script = f"""disk=$(findmnt -no MAJ:MIN -M {t.workload.data} | tr -d ' ')
        cat /sys/dev/block/$disk/size; stat --file-system --format='%b %S' {t.workload.data}"""
    sectors, blocks, size = map(int, t.run(script, node=t.lab.node(t.witnesses.holder)).split())
    if sectors * 512 - blocks * size > 2**29:
        raise RefusedError("the file system is smaller than its volume")


def _restore_disk(t: Target) -> None:
    """Restore a new snapshot. The checker then requires the loss of exactly the later writes."""
    allow_workstation(t, "inspect", "operate", name=t.workload.cluster)
    cluster, began = f"--cluster={t.workload.cluster}", time.time()
    output = t.on_workstation("data", "snapshot", "--json", cluster)
    [point] = json.loads(output.splitlines()[-1])["points"]
    t.workload.snapshots[point["id"]] = (began, time.time())
    t.on_workstation("data", "restore", "--yes", "--point", point["id"], cluster)


def _finish_restore(t: Target) -> None:
    if t.workload.snapshots:
        t.on_workstation("data", "cleanup", f"--cluster={t.workload.cluster}")


def _restore_database(t: Target, *, undo: bool = False) -> None:
    """Go back some seconds. The checker then requires the loss of exactly the later writes."""
    since = int(time.time()) - 3
    t.workload.attempts.append((time.time(), since))
    t.run(f"muster data restore --yes --time @{since}")
    if undo:
        if not (switches := t.workload.list_switches(t.lab, t.id, check=False)):
            raise RefusedError("the restored database does not answer")
        t.workload.attempts.append((time.time(), switches[-1]))
        t.run("muster data undo --yes")


def _lose_wal(t: Target) -> None:
    if postgresql.psql(t.lab, t.id, "select pg_is_in_recovery()", check=False) != "t":
        raise RefusedError("it has no running standby")
    t.run(f"pkill -KILL -x postgres; rm -r {postgresql.DIRECTORY}/data/pg_wal")


def _drill(t: Target, steps: str = "") -> None:
    """Run a drill, and hold its report against what is known of the workload."""
    output = t.run(f"{_DRILL} --json {steps} || [ $? = {Exit.FAILED:d} ]")
    report = json.loads(output)
    t.witnesses.note("drill", t.id, f"{report['verdict']}: {report['summary']}")
    data = report["data"]
    if data["result"] == "lost":
        t.witnesses.note("lost-token", t.id, data["detail"])
    if report["verdict"] != "passed":
        raise RefusedError(report["summary"])
    moves_data = "spare-copy" in t.workload.setup.features
    if (data["result"] == "kept") != moves_data:
        raise RefusedError(f"the drill has passed with its data {data['result']}: {data['detail']}")


def _cut_drill(t: Target) -> None:
    t.run(f"systemd-run --collect {_DRILL}")
    t.until(lambda: t.workload.has_token(t.lab, t.witnesses.holder), "the drill writes its token")
    cut_power(t)


ACTIONS = {
    # A whole drill kills and fences on purpose.
    "drill": Action("drill", _drill, roles=OTHER, lasts=INSTANT),
    "drill-move": work(partial(_drill, steps="--steps move"), roles=OTHER),
    "power-cut-drill": Action("drill", _cut_drill, power_on, OTHER, claims="all", needs="mariadb"),
    "grow": work(
        _grow, _require_growth, roles=("dc",), claims="apply", needs="growth", insists=True
    ),
    "restore-database": work(_restore_database, **_RESTORES),
    "restore-and-undo": work(partial(_restore_database, undo=True), **_RESTORES),
    "restore-disk": work(
        _restore_disk,
        _finish_restore,
        roles=HOLDER,
        lasts=INSTANT,
        claims="restore",
        needs="mariadb",
    ),
    "lose-wal": Action(
        "disk", _lose_wal, roles=OTHER, lasts=INSTANT, claims="member", needs="postgresql"
    ),
    "bulk-load": work(
        f"cd /; runuser -u postgres -- psql -h /run/postgresql -p 5432 -c '{_BULK}'",
        roles=HOLDER,
        needs="postgresql",
    ),
    "bulk-insert": work(f"mariadb app -e '{_BULK_INSERT}'", roles=HOLDER, needs="mariadb"),
}

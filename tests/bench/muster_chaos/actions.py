"""The table of faults and of an administrator's ordinary work."""

import itertools
import json
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from fake_ec2.ports import MachineError
from muster_api.constants import Exit
from muster_bench import fallback
from muster_chaos import cib_faults
from muster_chaos.target import LONGEST, RefusedError, Target, judge_exit
from muster_chaos.witnesses import existing
from muster_cli import allow_workstation
from muster_lab.client import Lab
from muster_lab.views import Node
from muster_lab.watchdog import WITNESS
from shortages import FILL_MEMORY, FREE_MEMORY
from workstation import Workstation

ROLES = ("holder", "dc", "other")
HOLDER, OTHER = ("holder",), ("other",)
INSTANT, LONG = (0, 0), (40, 75)  # LONG outlasts the checker's 30 s

Effect = str | Callable[[Target], object]


@dataclass(frozen=True)
class Action:
    """A row of the table.

    Attributes:
        kind: `work` must fence nobody and kill nothing; every other kind is a fault.
        begin: a shell script for the node, or a function.
        end: undoes it after the step's seconds. It is repeated while it is refused.
        roles: of the nodes that a random schedule chooses from.
        lasts: the range of its seconds there.
        claims: words. Actions that share one are never in one round, and `all` is always alone.
        needs: one of `Setup.features`.
        survivable: the service must return even while this fault lasts.
        insists: `begin` is repeated while it is refused, because half of it may be done.
        unmonitored: status cannot know of an outage meanwhile.
    """

    kind: str
    begin: Effect
    end: Effect | None = None
    roles: tuple[str, ...] = ("holder", *ROLES)
    lasts: tuple[int, int] = (2, 40)
    claims: str = ""
    needs: str = ""
    survivable: bool = False
    insists: bool = False
    unmonitored: bool = False


def _power_on(t: Target) -> None:
    # An instance that a fence has stopped is left to muster.
    if (t.now.state, t.now.machine) == ("running", "down"):
        t.lab.boot(t.id)


def _thaw(t: Target) -> None:
    if t.now.machine == "frozen":
        t.lab.thaw(t.id)


def _on_all(effect: Callable[[Target], object]) -> Effect:
    return lambda t: [effect(replace(t, node=node)) for node in existing(t.lab)]


def _together(action: Action, *, with_holder: bool, **more: object) -> Action:
    """Return a fault of one node as one of all nodes, or of all but the holder, in one second."""

    def spread(effect: Effect, t: Target, *, is_undo: bool = False) -> None:
        def apply(node: Node) -> None:
            target = replace(t, node=node)
            # Another step may have taken the node. Only an undo is repeated for that.
            with suppress(*(() if is_undo else (RefusedError, MachineError))):
                _ = target.run(effect) if isinstance(effect, str) else effect(target)

        nodes = [node for node in existing(t.lab) if with_holder or node.instance_id != t.id]
        with ThreadPoolExecutor() as pool:
            list(pool.map(apply, nodes))

    begin, end = partial(spread, action.begin), partial(spread, action.end, is_undo=True)
    defaults = {"kind": "common", "claims": "member vote", "survivable": False, "roles": HOLDER}
    return replace(action, begin=begin, end=end if action.end else None, **(defaults | more))


def _with_held_stop(action: Action) -> Action:
    """Return a fault whose fence EC2 accepts, but carries out only some time after its end."""

    def apply(effect: Effect, t: Target) -> None:
        _ = t.run(effect) if isinstance(effect, str) else effect(t)

    def begin(t: Target) -> None:
        t.lab.hold_stops(t.id)
        try:
            apply(action.begin, t)
        except (RefusedError, MachineError):
            t.lab.land_stops(t.id)
            raise

    def end(t: Target) -> None:
        try:
            apply(action.end, t)
            time.sleep(t.seconds / 2)  # a node that lives may rejoin first
        finally:
            t.lab.land_stops(t.id)

    claims = f"{action.claims} stop"
    return replace(action, kind="held", begin=begin, end=end, claims=claims, needs="commit-fence")


def _cut_power(t: Target) -> None:
    t.lab.kill(t.id)


def _terminate(t: Target) -> None:
    t.lab.terminate(t.id)
    [t.node] = t.lab.launch(**t.workload.kind.options)


def _cut_newcomer(t: Target) -> None:
    _terminate(t)
    joined = partial(t.lab.run, t.id, "pidof", "pacemaker-controld", check=False)
    t.until(lambda: joined().stdout, "the replacement joins")
    _cut_power(t)


def _partition(*, survivable: bool = False, **how: str) -> Action:
    begin, end = (lambda t: t.lab.partition(t.id, **how)), (lambda t: t.lab.heal())
    return Action("network", begin, end, claims="network", survivable=survivable)


def _disk(fault: Callable[[Lab, str, str], None], *, data: bool, **more: object) -> Action:
    return Action(
        "disk",
        lambda t: fault(t.lab, t.id, t.workload.data if data else "/"),
        lambda t: t.lab.repair_disks(t.id),
        lasts=LONG,
        **more,
    )


def _free_data(t: Target) -> None:
    t.lab.repair_disks(t.id)
    if t.workload.is_shared:  # the volume may have moved, and may not be mounted at the moment
        t.until(lambda: t.workload.mounted(t.lab), "a node mounts the volume")
        t.lab.repair_disks(*t.workload.mounted(t.lab))
    elif t.workload.setup.volumes and t.now.state != "terminated":
        t.run(f"mountpoint {t.workload.data}")  # only a running node's volume can be repaired
        t.lab.repair_disks(t.id)


def _reset_if_failed(t: Target) -> None:
    """Only a new mount ends an I/O error. A fence or a move may have brought one."""
    statfs = partial(t.lab.run, t.id, "stat", "--file-system", f"{t.workload.data}/.", check=False)
    if t.now.machine == "up" and "Input/output error" in statfs().stderr:
        _cut_power(t)
        t.lab.boot(t.id)


def _kill(pids: str, **more: object) -> Action:
    return Action("process", f"pids=$({pids}); kill -KILL $pids", lasts=INSTANT, **more)


def _freeze(pids: str, **more: object) -> Action:
    resume = _if_up(f"{pids} | xargs -r kill -CONT")
    return Action("process", f"pids=$({pids}); kill -STOP $pids", resume, lasts=(5, 75), **more)


def _if_up(script: str) -> Effect:
    return lambda t: t.now.machine == "down" or t.run(script)


def _aws(action: str, **how: object) -> Action:
    begin, end = (lambda t: t.lab.fault(action, **how)), (lambda t: t.lab.clear_faults())
    return Action("aws", begin, end, lasts=(20, 75), claims="aws")


def _aws_down(t: Target) -> None:
    """Fail the APIs, and the metadata service of each node that has its spec.

    At a first boot cloud-init would give up, and not install what a user's image already has.
    """
    how = {"status": 503, "code": "Unavailable"}
    t.lab.fault("*", service="[!i]*", **how)  # all but IMDS, and IAM, which no node calls
    for caller in {call.caller for call in t.lab.calls(action="GetSecretValue")}:
        t.lab.fault("*", service="imds", caller=caller, **how)


def _unstoppable(case: str, ec2: str, t: Target) -> None:
    nodes, holder = existing(t.lab), t.now
    try:
        takeover = fallback.fail(t.lab, nodes, holder, case, ec2, heal_after=t.seconds)
    except fallback.NoSuccessorError as error:
        t.witnesses.note("bad-fallback", t.id, str(error))
        return
    t.witnesses.note("takeover", t.id, str(takeover))
    t.after_recovery = lambda: fallback.faults(t.lab, nodes, holder, takeover)


def _mend_ec2(t: Target) -> None:
    t.lab.heal()
    t.lab.clear_faults()
    t.lab.land_stops(t.id)
    _power_on(t)


def _feed_and_cut(t: Target) -> None:
    fallback.force_feeding(t.lab, t.node)
    _unstoppable("cut", "refusing", t)


def _work(begin: Effect, end: Effect | None = None, **more: object) -> Action:
    return Action("work", begin, end, **{"lasts": (5, 25) if end else INSTANT, **more})


def _ask(script: str) -> Effect:
    return lambda t: t.ask(script)


def _unless_gone(script: str) -> Effect:
    return lambda t: t.now.state == "terminated" or t.ask(script)


def _reboot(t: Target) -> None:
    t.witnesses.note("reboot-request", t.id)
    t.ask("muster reboot $NODE --wait --timeout 300")


def _reboot_by_hand(t: Target) -> None:
    t.witnesses.note("reboot-request", t.id)
    t.run("systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
    t.until(lambda: t.now.leader != t.node.leader, "the node goes down")


def _apply(t: Target) -> None:
    script = "cat > /run/chaos.toml; muster apply --timeout 120 /run/chaos.toml"
    t.run(script, t.workload.changed_spec(), t.lab.node(t.witnesses.dc))


def _upgrade(t: Target) -> None:
    if t.now.state != "terminated":
        shutil.copy(t.workload.upgrade, t.lab.witness(t.id) / "muster.deb")
        t.run(f"dpkg --install {WITNESS}/muster.deb")


def _grow(t: Target) -> None:
    t.workload.size = max(t.workload.size, t.larger_size)
    if t.workload.is_shared:
        _apply(t)
    else:
        _on_workstation(
            t, "data", "grow", "--cluster", t.workload.cluster, f"--size={t.larger_size}"
        )


def _require_growth(t: Target) -> None:
    """Refuse until the service's file system has the size of its volume."""
    script = f"""disk=$(findmnt -no MAJ:MIN -M {t.workload.data} | tr -d ' ')
        cat /sys/dev/block/$disk/size; stat --file-system --format='%b %S' {t.workload.data}"""
    sectors, blocks, size = map(int, t.run(script, node=t.lab.node(t.witnesses.holder)).split())
    if sectors * 512 - blocks * size > 2**29:
        raise RefusedError("the file system is smaller than its volume")


def _roll(t: Target) -> None:
    _on_workstation(
        t, "image", "roll", "--canary", "--cluster", t.workload.cluster, "--image", t.image
    )


def _on_workstation(t: Target, *words: str) -> str:
    with TemporaryDirectory() as home, Workstation(t.lab, Path(home)).start(*words) as command:
        try:
            output, _ = command.communicate(timeout=LONGEST)
        except subprocess.TimeoutExpired:
            command.kill()
            output = "the command did not end"
    judge_exit(command.returncode, output)
    return output


def _restore_disk(t: Target) -> None:
    """Restore a new snapshot. The checker then requires the loss of exactly the later writes."""
    allow_workstation(t, "inspect", "operate", name=t.workload.cluster)
    cluster, began = f"--cluster={t.workload.cluster}", time.time()
    output = _on_workstation(t, "data", "snapshot", "--json", cluster)
    [point] = json.loads(output.splitlines()[-1])["points"]
    t.workload.snapshots[point["id"]] = (began, time.time())
    _on_workstation(t, "data", "restore", "--yes", "--point", point["id"], cluster)


def _finish_restore(t: Target) -> None:
    if t.workload.snapshots:
        _on_workstation(t, "data", "cleanup", f"--cluster={t.workload.cluster}")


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
    _cut_power(t)


def _habit(kind: str, script: str, **more: object) -> Action:
    """Change how the unit behaves; see ledger.py."""
    begin, end = f"mkdir -p /run/ledger; cd /run/ledger; {script}", _if_up("rm -rf /run/ledger")
    return Action(kind, begin, end, HOLDER, claims="service", needs="unit", **more)


_SERVICE, _CONTROLLER = "pgrep -x $PROCESS", "pidof pacemaker-controld"
_COROSYNC, _MUSTERD = "pidof corosync", "pgrep -u musterd"
_BURN = "for n in 1 2 3 4; do systemd-run -G -p RuntimeMaxSec=$LENGTH sha1sum /dev/zero; done"
_MOVE = "muster move --timeout 300 $SERVICE"
_DRILL = "muster drill --yes --timeout 180 --output - $SERVICE"
_BULK_INSERT = "create or replace table bulk as select seq from seq_1_to_1000000; drop table bulk"
_BULK = "create table bulk as select generate_series(1, 1000000); drop table bulk"
# `vote`: two absent nodes cost the quorum, and one that leaves in maintenance mode is fenced.
# `member`: a round destroys at most one copy of the data.
_REPLACES = {"claims": "member vote", "needs": "spare-copy"}
# Until a standby has copied the restored data, the primary has the only copy.
_RESTORES = {"roles": HOLDER, "claims": "member", "needs": "archive"}

ACTIONS = {
    "power-cut": Action("power", _cut_power, _power_on, survivable=True),
    "power-cut-all": Action("power", _on_all(_cut_power), _on_all(_power_on), claims="member"),
    "power-cut-newcomer": Action("power", _cut_newcomer, _power_on, **_REPLACES),
    # A frozen node's watchdog stands still, which is the fallback's documented limit.
    "hang": Action(
        "power", lambda t: t.lab.freeze(t.id), _thaw, needs="no-fallback", survivable=True
    ),
    "terminate": Action("termination", _terminate, lasts=INSTANT, **_REPLACES),
    "isolate": _partition(cut="all", survivable=True),
    "partition": _partition(survivable=True),
    "partition-in": _partition(direction="in"),
    "partition-out": _partition(direction="out"),
    "stall-root": _disk(Lab.stall_disk, data=False, survivable=True),
    "stall-data": _disk(Lab.stall_disk, data=True, roles=HOLDER, survivable=True),
    "fail-data": replace(
        _disk(Lab.fail_disk, data=True, roles=HOLDER, claims="member vote", survivable=True),
        end=_reset_if_failed,
    ),
    "slow-data": _disk(Lab.slow_disk, data=True, roles=HOLDER),
    "fill-root": _disk(Lab.fill_disk, data=False),
    "fill-data": replace(_disk(Lab.fill_disk, data=True, roles=HOLDER), end=_free_data),
    "kill-service": _kill(_SERVICE, roles=HOLDER),
    "kill-corosync": _kill(_COROSYNC),
    "kill-pacemaker": _kill(_CONTROLLER),
    "kill-musterd": _kill(_MUSTERD),
    "freeze-service": _freeze(_SERVICE, roles=HOLDER, survivable=True),
    "freeze-corosync": _freeze(_COROSYNC, survivable=True),
    "freeze-pacemaker": _freeze(_CONTROLLER),
    "freeze-musterd": _freeze(_MUSTERD, survivable=True),
    "crash-loop": _habit("process", "echo 45 > doom; systemctl kill -s KILL ledger", lasts=LONG),
    "fill-shm": Action(
        "memory", FILL_MEMORY, _if_up(FREE_MEMORY), lasts=(45, 90), needs="no-fallback"
    ),
    "overload": Action("overload", _BURN),
    "aws-down": replace(_aws("*"), begin=_aws_down),
    "aws-throttled": _aws("*", status=503, code="RequestLimitExceeded", probability=0.5),
    "aws-silent-stop": _aws("StopInstances", hang=True),
    "aws-stale": _aws("Describe*", lag=10.0),
    **{
        f"{case}-{ec2}-ec2": Action(
            "fallback",
            partial(_unstoppable, case, ec2),
            _mend_ec2,
            HOLDER,
            (10, 70),
            "all",
            "fallback",
        )
        for case, ec2 in itertools.product(fallback.CASES, fallback.EC2)
    },
    # Only on request: it breaks the fallback, to show that the witnesses notice.
    "force-feeding": Action("sabotage", _feed_and_cut, _mend_ec2, HOLDER, LONG, "all", "fallback"),
    # A whole drill kills and fences on purpose.
    "drill": Action("drill", _drill, roles=OTHER, lasts=INSTANT),
    "drill-move": _work(partial(_drill, steps="--steps move"), roles=OTHER),
    "power-cut-drill": Action("drill", _cut_drill, _power_on, OTHER, claims="all", needs="mariadb"),
    "move": _work(f"{_MOVE} $NODE", roles=OTHER),
    "standby": _work(
        _ask("muster standby $NODE"), _unless_gone("muster unstandby $NODE"), claims="standby"
    ),
    "reboot": _work(_reboot, claims="vote"),
    "apply": _work(_apply, roles=("dc",), insists=True),
    "grow": _work(_grow, _require_growth, roles=("dc",), needs="growth", insists=True),
    "maintenance": _work(
        _ask("muster maintenance on"),
        _ask("muster maintenance off"),
        claims="vote",
        unmonitored=True,
    ),
    "roll": _work(_roll, insists=True, **_REPLACES),
    "restore-database": _work(_restore_database, **_RESTORES),
    "restore-and-undo": _work(partial(_restore_database, undo=True), **_RESTORES),
    "restore-disk": _work(
        _restore_disk,
        _finish_restore,
        roles=HOLDER,
        lasts=INSTANT,
        claims="restore",
        needs="mariadb",
    ),
    "upgrade": _work(_upgrade, insists=True),
    "systemctl-reboot": _work(_reboot_by_hand, claims="vote"),
    "systemctl-reexec": _work("systemctl daemon-reload; systemctl daemon-reexec"),
    "systemctl-restart-musterd": _work("systemctl restart musterd"),
    "systemctl-restart-pacemaker": _work("systemctl restart pacemaker", claims="vote"),
    # `restart` would start a second writer if the service has just moved.
    "systemctl-restart-service": _work(
        "systemctl try-restart $UNIT", roles=HOLDER, needs="systemd"
    ),
    "pcs-standby": _work(
        _ask("pcs node standby $NODE"),
        _unless_gone("pcs node unstandby $NODE"),
        claims="standby vote",
    ),
    "pcs-stop": _work("pcs cluster stop", _if_up("pcs cluster start"), claims="vote"),
    "pcs-stop-all": _work("pcs cluster stop --all", "pcs cluster start --all", claims="all"),
    "pcs-refresh": _work("pcs resource refresh"),
    # pcs would also take back another administrator's `unstandby` or end of maintenance.
    "pcs-commands": _work(
        cib_faults.PCS_COMMANDS, cib_faults.undo_pcs, lasts=(20, 45), claims="standby vote"
    ),
    "pcs-across-failover": Action(
        "power",
        cib_faults.write_across_failover,
        lambda t: (_power_on(t), cib_faults.undo_pcs(t)),
        HOLDER,
        claims="member standby vote",
    ),
    "end-pacemaker-all": Action(
        "common", cib_faults.end_pacemaker, roles=HOLDER, lasts=INSTANT, claims="member vote"
    ),
    "cut-pending-holder": Action(
        "network",
        cib_faults.cut_pending_holder,
        cib_faults.release_holder,
        HOLDER,
        (20, 40),
        "member network vote",
    ),
    "busy-service": _habit("work", "echo 3 > delay; echo 8 > flush", lasts=LONG),
    "slow-stop": _habit("work", f"echo 110 > flush; {_MOVE}", lasts=INSTANT),
    "bulk-load": _work(
        f"cd /; runuser -u postgres -- psql -h /run/postgresql -p 5432 -c '{_BULK}'",
        roles=HOLDER,
        needs="postgresql",
    ),
    "bulk-insert": _work(f"mariadb app -e '{_BULK_INSERT}'", roles=HOLDER, needs="mariadb"),
}
# All nodes come from one image and run the same jobs, so they often fall ill together.
_ON_ALL = (
    *("fill-shm", "fill-root", "stall-root", "kill-corosync", "kill-pacemaker", "kill-musterd"),
    "freeze-pacemaker",
)
_ON_STANDBYS = ("fill-shm", "stall-root", "kill-corosync", "freeze-corosync")
ACTIONS |= {f"{name}-all": _together(ACTIONS[name], with_holder=True) for name in _ON_ALL}
ACTIONS |= {
    f"{name}-standbys": _together(ACTIONS[name], with_holder=False) for name in _ON_STANDBYS
}
ACTIONS |= {
    f"{name}-held": _with_held_stop(ACTIONS[name])
    for name in ("power-cut", "hang", "partition", "freeze-corosync")
}
ACTIONS["fill-root-standbys"] = _together(ACTIONS["fill-root"], with_holder=False, claims="")

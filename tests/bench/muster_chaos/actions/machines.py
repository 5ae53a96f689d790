"""Faults of a node's power, network, disks, memory and processors."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from muster_chaos.actions.action import (
    HOLDER,
    INSTANT,
    LONG,
    OTHER,
    REPLACES,
    Action,
    Effect,
    if_up,
)
from muster_chaos.target import RefusedError, Target
from muster_chaos.witnesses import existing
from muster_lab.client import Lab
from shortages import FILL_MEMORY, FREE_MEMORY

_BURN = "for n in 1 2 3 4; do systemd-run -G -p RuntimeMaxSec=$LENGTH sha1sum /dev/zero; done"


def cut_power(t: Target) -> None:
    """Cut the node's power."""
    t.lab.kill(t.id)


def _cut_member(t: Target) -> None:
    if t.id not in t.witnesses.joined:
        raise RefusedError(
            "a known fault: a power cut before the join can empty cloud-init's files"
        )
    cut_power(t)


def _after_cloud_init(action: Action) -> Action:
    """Return a fault that spares a first boot, in which cloud-init would give up."""

    def begin(t: Target) -> None:
        if t.id not in t.witnesses.initialized:
            raise RefusedError("cloud-init has not finished")
        action.begin(t)

    return replace(action, begin=begin)


def power_on(t: Target) -> None:
    """Undo a power cut."""
    # An instance that a fence has stopped is left to muster.
    if (t.now.state, t.now.machine) == ("running", "down"):
        t.lab.boot(t.id)


def _thaw(t: Target) -> None:
    if t.now.machine == "frozen":
        t.lab.thaw(t.id)


def _on_all(effect: Callable[[Target], object]) -> Effect:
    return lambda t: [effect(replace(t, node=node)) for node in existing(t.lab)]


def _terminate(t: Target) -> None:
    t.lab.terminate(t.id)
    [t.node] = t.lab.launch(**t.workload.kind.options)


def _cut_newcomer(t: Target) -> None:
    _terminate(t)
    joined = partial(t.lab.run, t.id, "pidof", "pacemaker-controld", check=False)
    t.until(lambda: joined().stdout, "the replacement joins")
    cut_power(t)


def _replace_root(t: Target) -> None:
    t.run("muster leave --check $NODE; pcs cluster stop")
    t.lab.stop(t.id)
    t.lab.replace_root(t.id)


def _start(t: Target) -> None:
    if t.now.state == "stopped":
        t.lab.start_node(t.id)


def _drop(table: str, hook: str, packets: str, **more: object) -> Action:
    chain = f"chain drops {{ type filter hook {hook} priority 0; {packets} drop; }}"
    undo = if_up(f"nft 'add table inet {table}; delete table inet {table}'")
    return Action(
        "network", f"nft 'table inet {table} {{ {chain}; }}'", undo, lasts=(20, 75), **more
    )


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
        cut_power(t)
        t.lab.boot(t.id)


ACTIONS = {
    "power-cut": Action("power", _cut_member, power_on, survivable=True),
    "power-cut-all": Action("power", _on_all(cut_power), _on_all(power_on), claims="member"),
    "power-cut-newcomer": Action("power", _cut_newcomer, power_on, **REPLACES),
    # A frozen node's watchdog stands still, which is the fallback's documented limit.
    "hang": Action(
        "power", lambda t: t.lab.freeze(t.id), _thaw, needs="no-fallback", survivable=True
    ),
    "terminate": Action("termination", _terminate, lasts=INSTANT, **REPLACES),
    # Alone, because the faults of an instance would outlast its first boot on the new volume.
    "replace-root": Action(
        "termination", _replace_root, _start, OTHER, claims="all", needs="spare-copy"
    ),
    "isolate": _after_cloud_init(_partition(cut="all", survivable=True)),
    "partition": _partition(survivable=True),
    "partition-in": _partition(direction="in"),
    "partition-out": _partition(direction="out"),
    "cut-api": _partition(cut="api"),
    "no-dns": _drop("nodns", "output", "meta l4proto { tcp, udp } th dport 53"),
    # Corosync is untouched, so the standby lags without being fenced.
    "block-replication": _drop(
        "nostream",
        "input",
        "iif != lo tcp sport 5432",
        roles=OTHER,
        claims="member network",
        needs="postgresql",
    ),
    "stall-root": _disk(Lab.stall_disk, data=False, survivable=True),
    "stall-data": _disk(Lab.stall_disk, data=True, roles=HOLDER, survivable=True),
    "fail-data": replace(
        _disk(Lab.fail_disk, data=True, roles=HOLDER, claims="member vote", survivable=True),
        end=_reset_if_failed,
    ),
    "slow-data": _disk(Lab.slow_disk, data=True, roles=HOLDER),
    "fill-root": _after_cloud_init(_disk(Lab.fill_disk, data=False)),
    "fill-data": replace(_disk(Lab.fill_disk, data=True, roles=HOLDER), end=_free_data),
    "fill-shm": Action(
        "memory", FILL_MEMORY, if_up(FREE_MEMORY), lasts=(45, 90), needs="no-fallback"
    ),
    "overload": Action("overload", _BURN),
}

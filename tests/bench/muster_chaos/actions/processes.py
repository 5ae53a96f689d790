"""The service and the daemons are killed or frozen, or the service changes its behaviour."""

from muster_chaos.actions.action import HOLDER, INSTANT, LONG, MOVE, Action, if_up

_SERVICE, _CONTROLLER = "pgrep -x $PROCESS", "pidof pacemaker-controld"
_COROSYNC, _MUSTERD = "pidof corosync", "pgrep -u musterd"


def _kill(pids: str, **more: object) -> Action:
    return Action("process", f"pids=$({pids}); kill -KILL $pids", lasts=INSTANT, **more)


def _freeze(pids: str, **more: object) -> Action:
    resume = if_up(f"{pids} | xargs -r kill -CONT")
    return Action("process", f"pids=$({pids}); kill -STOP $pids", resume, lasts=(5, 75), **more)


def _habit(kind: str, script: str, **more: object) -> Action:
    """Change how the unit behaves; see ledger.py."""
    begin, end = f"mkdir -p /run/ledger; cd /run/ledger; {script}", if_up("rm -rf /run/ledger")
    return Action(kind, begin, end, HOLDER, claims="service", needs="unit", **more)


ACTIONS = {
    "kill-service": _kill(_SERVICE, roles=HOLDER),
    "kill-corosync": _kill(_COROSYNC),
    "kill-pacemaker": _kill(_CONTROLLER),
    "kill-musterd": _kill(_MUSTERD),
    "freeze-service": _freeze(_SERVICE, roles=HOLDER, survivable=True),
    "freeze-corosync": _freeze(_COROSYNC, survivable=True),
    "freeze-pacemaker": _freeze(_CONTROLLER),
    "freeze-musterd": _freeze(_MUSTERD, survivable=True),
    "crash-loop": _habit("process", "echo 45 > doom; systemctl kill -s KILL ledger", lasts=LONG),
    "busy-service": _habit("work", "echo 3 > delay; echo 8 > flush", lasts=LONG),
    "slow-stop": _habit("work", f"echo 110 > flush; {MOVE}", lasts=INSTANT),
}

"""The service and the daemons are killed or frozen, or the service changes its behaviour."""

from muster_chaos.actions.action import HOLDER, INSTANT, LONG, MOVE, Action, if_up

_SERVICE, _CONTROLLER = "pgrep -x $PROCESS", "pidof pacemaker-controld"
_COROSYNC, _MUSTERD = "pidof corosync", "pgrep -u musterd"
# A hang that SIGCONT does not end: a debugger holds the daemons, but not their children.
_HANG = """parent=$(pgrep --oldest pacemakerd); daemons=$(pgrep --parent 1,$parent ^pacemaker)
systemd-run --collect --unit=debugger python3 -c '
import contextlib, ctypes, os, sys
for pid in map(int, sys.argv[1:]):
    ctypes.CDLL(None).ptrace(16, pid, 0, 0)  # PTRACE_ATTACH
with contextlib.suppress(ChildProcessError):
    while True:
        os.wait()
' $daemons
timeout 30 sh -c "until grep -q '^State:.t' /proc/$parent/status; do sleep 0.1; done\""""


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
    "hang-pacemaker": Action(
        "process", _HANG, if_up("systemctl stop debugger || true"), lasts=(70, 120)
    ),
    "crash-loop": _habit("process", "echo 45 > doom; systemctl kill -s KILL ledger", lasts=LONG),
    "busy-service": _habit("work", "echo 3 > delay; echo 8 > flush", lasts=LONG),
    "slow-stop": _habit("work", f"echo 110 > flush; {MOVE}", lasts=INSTANT),
}

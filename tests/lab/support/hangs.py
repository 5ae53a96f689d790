"""Hangs a node's cluster stack, and reads how muster responds."""

import json
import time

from observe import said, status

NOTICED, RECOVERED = 60.0, 300.0  # seconds
WOULD_HAVE_ACTED = 90.0  # seconds
# A hang that SIGCONT does not end: a debugger holds every daemon until it is killed.
HOLD = """
import ctypes, os, sys
for pid in map(int, sys.argv[1:]):
    assert ctypes.CDLL(None).ptrace(16, pid, 0, 0) == 0  # PTRACE_ATTACH
try:
    while True:
        os.wait()
except ChildProcessError:
    pass
"""


def run(day, node, script):
    return said(day.lab, node.instance_id, "sh", "-c", script)


def suspend(day, node):
    run(day, node, "kill -STOP $(pgrep '^pacemaker')")


def hang(day, node):
    pids = run(day, node, "pgrep '^pacemaker'").split()
    day.lab.run(node.instance_id, "systemd-run", "--collect", "python3", "-c", HOLD, *pids)


def codes(day, node, severity="error"):
    found = status(day.lab, node.instance_id)["findings"]
    return {one["code"] for one in found if one["severity"] == severity}


def repairs(day, node, since):
    history = json.loads(run(day, node, f"muster history --json --since {_stamp(since)}"))
    return [one["cause"] for one in history["happenings"] if one["kind"] == "repair"]


def _stamp(moment):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment))

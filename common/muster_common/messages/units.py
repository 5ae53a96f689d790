"""Messages about the systemd units of resources: kills, unproven stops, and their own settings."""

from muster_common.messages.message import Message, Severity

STOP_UNPROVEN = Message(
    "unit-stop-unproven",
    "{unit} may still be at work",
    "{why}",
    "Pacemaker fences the node, because the unit's own stop did not finish. Give the unit an"
    " ExecStop that waits until its work has ended, and a TimeoutStopSec that allows for it",
)

# --- kills ---

_KILLED = "{unit} was killed on {node} at {at}"
_ACKNOWLEDGE = "then run `sudo muster history --acknowledge`"
KILLED_UNRESPONSIVE = Message(
    "unit-killed-unresponsive",
    _KILLED,
    "it neither answered its health check nor stopped within `kill_after`",
    f"read `sudo muster logs --node {{node}} {{unit}}`, {_ACKNOWLEDGE}",
    Severity.WARNING,
)
KILLED_AT_OPERATION_TIMEOUT = Message(
    "unit-killed-at-operation-timeout",
    _KILLED,
    "it did not stop within the timeout of Pacemaker's stop operation",
    f"raise the timeout of `operations.stop` in its [[resource]], {_ACKNOWLEDGE}",
    Severity.WARNING,
)
KILLED_AT_UNIT_TIMEOUT = Message(
    "unit-killed-at-own-timeout",
    _KILLED,
    "it did not stop within its TimeoutStopSec",
    f"raise that with `sudo systemctl edit {{unit}}` on every node, {_ACKNOWLEDGE}",
    Severity.WARNING,
)
UNIT_KILLED = Message(
    "unit-killed",
    _KILLED,
    "its own stop used SIGKILL, or left processes behind",
    f"read `sudo muster logs --node {{node}} {{unit}}`, {_ACKNOWLEDGE}",
    Severity.WARNING,
)

# --- the unit's own settings ---

_DISABLE = "run `sudo systemctl disable {starter}` there, and in the image or the setup script"
UNIT_ENABLED = Message(
    "unit-enabled",
    "{starter} is enabled on {nodes}, and would start {unit} without Pacemaker",
    "muster prevents that on members, but not on a new instance before it has joined",
    _DISABLE,
    Severity.WARNING,
)
ENABLED_UNGUARDED = Message(
    "unit-enabled-unguarded",
    "{starter} is enabled on {nodes}, and starts {unit} without Pacemaker",
    "after a reboot or a watchdog's reset, the service runs on two nodes",
    _DISABLE,
    Severity.WARNING,
)
STOP_TIMEOUT_SHORT = Message(
    "unit-stop-timeout-short",
    "a slow stop of {unit} would end in SIGKILL or a fence",
    "its TimeoutStopSec is {own} on {nodes}, but Pacemaker's stop operation has {allowed} s",
    "raise the timeout of `operations.stop` in its [[resource]] to {needed} s, or lower"
    " TimeoutStopSec",
    Severity.WARNING,
)
START_TIMEOUT_SHORT = Message(
    "unit-start-timeout-short",
    "a slow start of {unit}, such as a recovery, would be aborted",
    "its TimeoutStartSec is {own} on {nodes}, but Pacemaker's start operation has {allowed} s",
    "raise `start_timeout` in its `health`, or the timeout of `operations.start`, to {needed} s",
    Severity.WARNING,
)
UNIT_RESTARTING = Message(
    "unit-restarting",
    "{unit} is unavailable on {nodes}",
    "it was stopped or restarted outside the cluster, and Pacemaker waits until its timeout",
    "wait, or read `sudo muster logs {unit}`",
)

"""The watchdog fallback: refusals of the spec, findings, and failures of its programs."""

from muster_common.messages.message import Message, Severity

_RELEASE = "sudo /usr/libexec/muster/muster-watchdog release"

FALLBACK_UNSAFE = Message(
    "fallback-unsafe",
    '[fencing] fallback = "watchdog" cannot be used with {what}',
    "{why}",
    "remove one of the two",
)
SWITCH_NOT_SETTABLE = Message(
    "fallback-switch-not-settable",
    "[resource-defaults] must not set {name}",
    "muster sets it",
    "remove it, and set fallback in [fencing]",
)
FOREIGN_DEVICES = Message(
    "fallback-foreign-devices",
    "the fallback's fencing levels would disable {devices}",
    "Pacemaker uses only the devices that a level names",
    "delete each with `sudo pcs stonith delete DEVICE`, then run `sudo muster apply`",
)

# --- status -----------------------------------------------------------------------------------

MEMBERS_UNARMED = Message(
    "fallback-unarmed",
    "the watchdog is not armed on {nodes}",
    "{why}",
    "until it is, only EC2 can fence there. Read `sudo journalctl -u muster-watchdog` on the node",
    Severity.WARNING,
)
FENCE_ASSUMED = Message(
    "fence-assumed",
    "{member} ({instance}) is assumed to have reset",
    "EC2 did not stop it, and its watchdog's time has passed",
    "wait: it rejoins after its boot, unless EC2 is still stopping it. If it stays away although"
    " EC2 works and says `running`, run `sudo pcs stonith fence {member}`; musterd then starts it",
)
NODE_ASSUMED = Message(
    "node-fence-assumed",
    "{node} was fenced at {at}, by an assumed reset",
    "EC2 did not stop it",
    severity=Severity.OK,
)
RESET_ASSUMED = Message("reset-assumed", "its reset was only assumed", severity=Severity.OK)
TEST_ONLY_ASSUMED = Message(
    "fence-test-assumed",
    "the fence of {node} was only assumed",
    "EC2 did not stop it, so its watchdog reset it. That does not prove fencing",
    "run `muster doctor`, and repeat the test when EC2's stop works",
)
MEMBER_CANNOT_COMMIT = Message(
    "member-cannot-commit",
    "{member} ({instance}) cannot commit, but may still be running",
    "the other members have fenced its database, and EC2 has not reported it as stopped",
    "wait: muster starts it again after EC2's stop. If it stays `stopping`, its host has failed:"
    " terminate the instance, which deletes its copy of the data. If it stays `running`, run"
    " `sudo pcs stonith fence {member}`",
)
TEST_ONLY_COMMITS = Message(
    "fence-test-not-stopped",
    "the fence of {node} has ended before EC2's stop",
    "the node could commit nothing by then. That does not prove that EC2 can stop it",
    "run `muster doctor`, and repeat the test when EC2's stop works",
)

# --- the feeder, Pacemaker's hooks and the fence agent ----------------------------------------

NOT_ASSUMED = Message(
    "fence-not-assumed",
    "the reset of {node} cannot be assumed",
    "unmet conditions: {conditions}",
    "no immediate action is needed: Pacemaker tries EC2's stop again",
)
DEVICE_UNUSABLE = Message(
    "watchdog-unusable",
    "the watchdog cannot be armed",
    "{why}",
    "install the kernel's softdog module, and let no other program use it, such as systemd with"
    " RuntimeWatchdogSec. The node arms by itself then, at the latest after a reboot",
)
START_UNARMED = Message(
    "watchdog-start-unarmed",
    "Pacemaker does not start, because the other members rely on this node's watchdog",
    "{why}",
    f"repair the watchdog. Or, while this node can reach the others, run `{_RELEASE}` and start"
    " Pacemaker",
)
STOP_STILL_ARMED = Message(
    "watchdog-still-armed",
    "the watchdog stays armed, and resets this node if Corosync stops",
    "Pacemaker has ended, and resources may still be running",
    f"start Pacemaker again. If you are sure that no resource runs here, run `{_RELEASE}`",
    Severity.WARNING,
)
MEMBERS_STILL_ARMED = Message(
    "watchdog-members-still-armed",
    "Pacemaker stops here, although the watchdog is still armed on {nodes}",
    "an armed member resets when Corosync no longer runs on a majority",
    "run `sudo systemctl stop pacemaker` on each of them before you stop Corosync anywhere",
    Severity.WARNING,
)
RECORD_AWAITS_MAJORITY = Message(
    "watchdog-majority-awaited",
    "the watchdog's record cannot be changed yet",
    "a majority of the members must be online",
    severity=Severity.OK,
)
FILE_UNUSABLE = Message(
    "watchdog-file-unusable",
    "the watchdog fallback cannot use a file or library",
    "{why}",
    f"run it as root on a member. If /var/lib/muster-watchdog/promise is damaged, run `{_RELEASE}`",
)

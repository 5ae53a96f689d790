"""Files that would not follow a service to the next node."""

from muster_common.messages.message import Message, Severity

_LOCAL = "If they may stay on each node, add `{local}` instead"
_VERIFIED = "add `verified = true` to that entry of `data`"

NOT_ON_STORE = Message(
    "data-not-on-store",
    "{resource} keeps its data in {directory} on {node}, where a failover would leave it behind",
    "{evidence}",
    "{advice}. " + _LOCAL + ". Until then {resource} does not fail over, and muster neither moves"
    " it nor removes {node}",
)
STAYS_BEHIND = Message(
    "data-stays-behind",
    "planned work waits, because files in {directory} on {node} would not follow {resource}",
    "{evidence}",
    "{advice}. " + _LOCAL + ". For a file that you have written yourself, list only that file."
    " Until then muster does not move {resource} or remove {node}, but a failover leaves the files"
    " behind",
    Severity.WARNING,
)
UNWRITTEN = Message(
    "data-never-written",
    "{resource} has not been seen to write to {directories}",
    "if it keeps its data elsewhere, a failover leaves that behind",
    "store something through the service, and correct its `data` if that does not arrive there."
    " If it only reads the directory, or saves rarely, " + _VERIFIED,
    Severity.WARNING,
)
UNOBSERVED = Message(
    "data-not-observed",
    "muster cannot observe where {resource} writes",
    "it sees no process of the service on {node}, so files could stay behind without a finding",
    "check that the service keeps all its data in {directories}. Then " + _VERIFIED,
    Severity.WARNING,
)
NOT_AS_MOUNTED = Message(
    "data-not-as-mounted",
    "the files that {resource} uses in {directory} on {node} are not those that the next node"
    " would mount",
    "{evidence}",
    "do not stop or move it yet. Save its data with its own backup tool. {advice}",
)
LEFT_BEHIND = Message(
    "data-left-behind",
    "{node} has data of {resource} in {directory} that is not on the store",
    "{resource} wrote {example} to that node's own disk, and now uses other files",
    "while the store is mounted on another node, save what you need from {directory} on {node},"
    " and then run `sudo mv {quoted} {quoted}.old` there. To discard the files with the node, run"
    " `sudo muster leave {node} --accept-data-loss`",
)
OLDER_COPY = Message(
    "data-older-copy",
    "{node} has started the services of {store} on a copy of their data that may be older",
    "unless it was made after they last stopped, it lacks what they have written since",
    "if that is a mistake, return to the former volume or file system at once. Then, or if you"
    " meant to restore it, run `sudo muster history --acknowledge`",
    Severity.WARNING,
)
REPORT_UNKNOWN = Message(
    "data-report-unknown",
    "{node} reports a problem with the data of {resource} that this node does not understand",
    fix="run `muster status` on {node}, which may have a later release",
)
ONLY_COPY = Message(
    "data-only-copy",
    "{node} has the only copy of the data of {resource} in {directory}",
    "the next node would not get those files",
    "run `muster status`, and follow its advice for {directory}. To go ahead regardless, run"
    " `sudo muster {command} --accept-data-loss`",
)

EVIDENCE = {
    "beside": "{example} has changed since its start, through the service or someone else",
    "kept": "{example} was made on that node, so the next one has another version or none",
    "database": "{example} looks like a database, and changes on the node's own disk",
    "store-unused": "{example} has changed since its start, but a directory of its `data` has not",
    "bypassed": "it writes {example} to the node's own disk, and not to the store",
    "unmounted": "the store is not mounted there",
    "renamed": "the mount shows {example}; the directory on the store was renamed or replaced",
    "other-device": "the store is not mounted from {example}",
    "own-view": "its own mount namespace has the node's files there",
    "deleted": "{example} was deleted or replaced while it is open",
}
"""By the cause of a report."""

CLUE = "its files change in {clue} instead, which a failover leaves behind"

ADD_DIRECTORY = (
    "set `{line}` in its [[resource]], and apply the spec. muster then stops it, and copies the"
    " files from {node}"
)
ADD_STORE = "add a [[shared_disk]] or an [[efs]] (docs/workloads.md). Then " + ADD_DIRECTORY
CHOOSE_NODE = (
    "{others} also has files there, and muster copies only those of the node that runs {resource}."
    " To keep those of {node}, first run `sudo muster move {resource} {node} --accept-data-loss`."
    " Then "
)
APPLY_SPEC = "the spec has that directory already; run `sudo muster apply`"
RECONFIGURE = (
    "`data` cannot take that path. Configure it to keep these files in a directory of its `data`,"
    " and move them there"
)
ADD_VOLUME = (
    "the files are inside its container, and may vanish when that stops. Copy them to a directory"
    " of its `data` first, and then mount that as a volume at {directory}"
)
RENAME_BACK = "Then give the directory its former name, or set `path` in `data` to the new one"
RESTART = (
    "Then run `sudo pcs resource restart {resource}`, and restore that backup if data is missing"
)


def printable(path: str) -> str:
    """Return a path for a sentence. A service chooses the names of its files."""
    return path if path.isprintable() else ascii(path)

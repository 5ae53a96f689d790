"""A member's damaged cluster files, and their restoration from its peers."""

from muster_common.messages.message import Message, Severity

FILES_DAMAGED = Message(
    "cluster-files-damaged",
    "cluster files on {node} are missing or incomplete",
    "{files}",
    "wait: musterd restores them from another member. If that fails, `muster status` on {node}"
    " says why",
)
FILES_RESTORED = Message(
    "cluster-files-restored",
    "restored the cluster files of {node}",
    "{changes}",
    severity=Severity.OK,
)
FILES_NOT_OFFERED = Message(
    "cluster-files-not-offered",
    "no member has sent its cluster files",
    "{why}",
    "start another member, and musterd and pcsd on it",
)
FILES_NOT_SHARED = Message(
    "cluster-files-not-shared",
    "{node} does not send its cluster files to {member}",
    "{why}",
    "compare /etc/corosync/corosync.conf on the other members",
)
FILES_NOT_ACCEPTED = Message(
    "cluster-files-not-accepted",
    "the cluster files from {member} were not accepted",
    "{why}",
    "start the other members; musterd asks each of them in turn",
)
FILE_EDITED = Message(
    "cluster-file-edited",
    "{path} is unusable, and was not replaced",
    "it is not a part of the file on {member}, so it may have been edited",
    "correct it, or run `sudo truncate -s 0 {path}` to have it restored",
)

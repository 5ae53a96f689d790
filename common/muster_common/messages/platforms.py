"""Messages about the platform: agents that it lacks, required units, and the metadata guard."""

from muster_common.messages.message import Message, Severity

_THEN = ". A founding or join then continues automatically; a member needs `sudo pcs cluster start`"

AGENT_NOT_BUILT = Message(
    "host-agent-not-built",
    "{what} is not available on this platform",
    "Red Hat does not build {package} for Arm in this release",
    "{instead}, or use an x86-64 instance type or Debian",
)
DEPENDENCY_FAILED = Message(
    "host-dependency-failed",
    "{required} {state}, and {unit} requires it",
    fix="run `sudo journalctl -u {required}` on this node and repair it. If the cluster does not"
    " need it, run `sudo systemctl disable {required}` or remove the dependency that `systemctl cat"
    " {unit}`"
    " shows" + _THEN,
)
SBD_FAILED = Message(
    "host-sbd-failed",
    "sbd.service {state}, and {unit} requires it",
    fix="run `sudo systemctl disable sbd` on every node and in the image: Debian enables it at"
    " installation, and muster fences without it" + _THEN,
)
GUARD_WITHOUT_RULES = Message(
    "host-imds-guard-without-rules",
    "the rules of muster-imds-guard are not loaded",
    "every user of this node can use the role that stops the cluster's instances",
    "run `sudo systemctl restart muster-imds-guard`; if that fails, read"
    " `sudo journalctl -u muster-imds-guard`",
)
GUARD_UNREAD = Message(
    "host-imds-guard-unread",
    "the rules of muster-imds-guard could not be read",
    "{why}",
    "run `sudo nft list table inet muster_imds_guard`",
    Severity.UNPROVEN,
)
GUARD_LOADED = Message(
    "host-imds-guard-loaded",
    "only {users} reach the instance metadata service",
    severity=Severity.OK,
)

"""Messages about the users that have the nodes' role, or lack it."""

from muster_common.messages.message import Message, Severity

OPEN_TO_ALL = Message(
    "role-open-to-all",
    "every user of {nodes} can use the nodes' role, which reads the cluster's token and stops its"
    " instances",
    "the cluster was founded without the metadata guard, which therefore only observes. It {seen}",
    "upgrade all nodes, and wait a day, because programs keep their credentials for hours. Then add"
    " `users = {users}` to [instance-role] with `sudo muster spec edit`, without those that should"
    " not have the role, and run `sudo muster apply`",
    Severity.WARNING,
)
REFUSED_USERS = Message(
    "role-refused",
    "{node} has refused the nodes' role to {users} within the last day",
    "the spec does not name them",
    "if an application needs AWS credentials, add its user to `users` in [instance-role] with"
    " `sudo muster spec edit`, and run `sudo muster apply`",
    Severity.WARNING,
)
GUARD_OFF = Message(
    "role-guard-off",
    "every user of {nodes} can use the nodes' role, because muster-imds-guard has no rules there",
    fix="run `sudo systemctl restart muster-imds-guard` there; if that fails, read"
    " `sudo journalctl -u muster-imds-guard`",
    severity=Severity.WARNING,
)
USERS_NOT_SETTABLE = Message(
    "spec-role-users-not-settable",
    "[resource-defaults] must not set {name}",
    "muster keeps the users of the nodes' role there",
    "remove it, and name them in `users` of [instance-role]",
)

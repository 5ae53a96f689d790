"""Messages about the edition of a cluster's defaults."""

from muster_common.messages.message import Message, Severity

EDITION_NEWEST = Message(
    "edition-newest", "the cluster has the defaults of edition {edition}", severity=Severity.OK
)
EDITION_OUTDATED = Message(
    "edition-outdated",
    "the cluster has the defaults of edition {edition}",
    "edition {newest} fails over faster, retries failed resources and tolerates outages of EC2's"
    " API",
    "upgrade muster on all nodes, set `edition = {newest}` in [cluster] with `muster spec edit`,"
    " then run `muster plan` and `muster apply`",
    Severity.WARNING,
)
FOUNDER_EDITION_DIFFERS = Message(
    "peer-edition-differs",
    "{node} would found the cluster with different defaults or agents than this node",
    "it runs a different release of muster, or the two specs do not name the same agents",
    "launch all founders from one image and with one spec",
)

"""`muster spec`: one muster.toml on every member."""

from muster_common.messages.message import Message, Severity

SPEC_NOT_AS_SEEN = Message(
    "spec-not-as-seen",
    "{path} on this node differs from the version that the push replaces",
    "it was modified locally",
    "compare it with the other members', make them identical, then run `sudo muster spec push`"
    " again",
)
SPEC_MEMBERS_AWAITED = Message(
    "spec-members-awaited",
    "the new muster.toml is not installed until all members are ready",
    "{members} has not reported its current version",
    "wait; if it takes longer than a minute, run `muster status` there",
)
SPEC_OF_OTHER_CLUSTER = Message(
    "spec-of-other-cluster",
    "the new muster.toml is for cluster {wanted}, not {cluster}",
    fix="correct [cluster] name, then run `sudo muster spec push` again",
)
SPEC_INHERITING = Message(
    "spec-inheriting", "fetching the cluster's spec from {member}", severity=Severity.OK
)
SPEC_INHERITED = Message(
    "spec-inherited",
    "{node} fetched the cluster's spec from {member}",
    "its launch spec differed in {keys}",
    severity=Severity.OK,
)
SPEC_CAUGHT_UP = Message(
    "spec-caught-up",
    "{node} installed the pushed muster.toml",
    "it was offline during `muster spec push`",
    severity=Severity.OK,
)
SPEC_RESTORED = Message(
    "spec-restored",
    "{node} restored the cluster's muster.toml",
    "cloud-init had replaced it; that file is now muster.toml.replaced",
    severity=Severity.OK,
)
SPEC_NOT_INHERITED = Message(
    "spec-not-inherited",
    "this node cannot use the spec of {member}",
    "it differs in {keys}, which a node never inherits from the members",
    "make these keys identical (`muster config` shows each spec), then run `sudo muster join`",
)
SPEC_NOT_SIGNED = Message(
    "spec-not-signed",
    "the spec that musterd has fetched is not signed by root on {member}",
    "the signature does not match the certificate of pcsd there",
    "if pcsd's key was replaced, run `sudo systemctl restart pcsd` on {member}; otherwise read the"
    " journal of musterd on both nodes",
)
SPEC_OUTDATED = Message(
    "spec-outdated",
    "the spec that musterd has fetched from {member} is older than the one this node has",
    "this node has already accepted a spec with a later signature",
    "musterd fetches it again. If this persists, correct the members' clocks and reboot this node",
)
SPEC_CONVERTED = Message(
    "spec-converted",
    "this node has the spec of {member} in a converted muster.toml, and joins with that",
    "the member's file is not valid TOML, for example because of curly quotes",
    "upgrade all members before the next `sudo muster apply`; that converts their files too",
)
SPEC_NOT_SHARED = Message(
    "spec-not-shared",
    "{node} does not share the cluster's spec",
    "it is not the conductor",
    "wait: the joining node asks the next conductor",
)
SPEC_SIGNING = Message(
    "spec-signing",
    "{node} has not signed the cluster's spec yet",
    "its root helper is busy; the joining node retries",
    "wait; if it takes longer than ten minutes, run `muster status` there",
)
SPEC_BEHIND = Message(
    "spec-behind",
    "{node} does not share its spec yet",
    "it was offline during `muster spec push`, and has not caught up",
    "wait; if it takes longer than a minute, run `muster status` there",
)
SPEC_TOO_LARGE = Message(
    "spec-too-large-to-share",
    "the spec is too large to be sent to a joining node",
    "it has {size} characters after compression, and the limit is {most}",
    "copy /etc/muster/muster.toml to that node, then run `sudo muster join` there",
)
PCSD_KEY_UNUSABLE = Message(
    "spec-signing-key-unusable",
    "cannot sign the spec with {path}",
    "{why}",
    "run `sudo systemctl restart pcsd`, which creates a missing key; or copy"
    " /etc/muster/muster.toml to the joining node",
)
PCSD_UNREACHABLE = Message(
    "spec-certificate-unreachable",
    "cannot get the certificate of pcsd at {address}",
    "{why}",
    "run `sudo systemctl start pcsd` there, and open TCP 2224 between the nodes",
)
TAGS_UNKNOWN = Message(
    "spec-tags-unknown",
    "root cannot read this instance's tags from {service}",
    "{why}",
    "run `muster doctor`; musterd retries automatically",
)

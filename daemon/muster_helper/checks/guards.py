"""Guards that reject unsafe requests from any caller."""

from collections.abc import Iterable, Mapping
from typing import NoReturn

from muster_common.errors import HelperError
from muster_common.host import cluster_mark
from muster_common.messages.cluster.files import (
    ADDRESS_NOT_HERE,
    CIB_FOREIGN,
    CLUSTER_DIFFERS,
    CLUSTER_RENAMED,
    COROSYNC_CONF_FOREIGN,
    COROSYNC_CONF_GONE,
    MEMBERS_DIFFER,
    NODE_IS_REMOTE,
    NODE_NOT_LISTED,
    SPEC_CHANGED,
    SPEC_DIFFERS,
    SPEC_OF_ANOTHER_CLUSTER,
    SPEC_UNUSABLE,
    STUB_NOT_CLEARED,
)
from muster_common.messages.cluster.membership import HOST_NAME_UNUSABLE
from muster_common.messages.cluster.restoring import FILES_DAMAGED
from muster_common.messages.cluster.running import CLUSTER_NOT_RUNNING
from muster_common.messages.host import REQUEST_INVALID
from muster_common.messages.message import Problem, Severity
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Identity, WireMember
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.schema import Spec, Tags
from muster_spec.spec.sections.nodes import may_join_as


def refuse(problem: Problem) -> NoReturn:
    """Raise the refusal."""
    raise HelperError(problem, refused=True)


def unless_member(host: Host, identity: Identity) -> None:
    """Refuse a cluster that does not list this node."""
    own = [member for member in identity.members if member.name == host.name]
    if not own:
        names = ", ".join(member.name for member in identity.members)
        refuse(NODE_NOT_LISTED(cluster=identity.name, node=host.name, members=names))
    address = str(own[0].address)
    if address not in host.addresses():
        refuse(ADDRESS_NOT_HERE(cluster=identity.name, node=host.name, address=address))


def unless_ours(found: Snapshot, identity: Identity) -> None:
    """Refuse unless corosync.conf is this cluster's and lists exactly these members."""
    unless_of_cluster(found, identity)
    difference = member_difference(found.nodes, identity)
    if difference:
        refuse(MEMBERS_DIFFER(cluster=identity.name, difference=difference))


def unless_of_cluster(found: Snapshot, identity: Identity) -> None:
    """Refuse unless this node's corosync.conf is this cluster's, regardless of members."""
    unless_member(found.host, identity)
    verdict = found.verdict
    if verdict.kind is not CorosyncConfig.OURS:
        what = verdict.detail or verdict.kind.value
        refuse(CLUSTER_DIFFERS(cluster=identity.name, uuid=identity.uuid[:8], found=what))
    if verdict.name != identity.name:
        path = found.host.paths.corosync_conf
        refuse(CLUSTER_RENAMED(found=verdict.name, cluster=identity.name, path=path))


def unless_running(found: Snapshot) -> None:
    """Refuse unless the cluster runs on this node."""
    if not found.running:
        refuse(CLUSTER_NOT_RUNNING())


def own_spec(host: Host, identity: Identity, tags: Tags, digest: str = "") -> Spec:
    """Return the root-owned spec of a cluster whose name corosync.conf has confirmed.

    In a tags-only setup the request supplies the spec's name, which is the admission tag.

    Args:
        host: the node.
        identity: the cluster.
        tags: the tags from the request.
        digest: the digest of musterd's spec, or "" to accept any.

    Raises:
        HelperError: the spec differs from musterd's, or belongs to another cluster.
        SettingsError: the spec cannot be read.
    """
    settings = host.settings(tags)
    spec = settings.spec
    if spec.cluster.name != identity.name:
        refuse(
            SPEC_OF_ANOTHER_CLUSTER(
                wanted=spec.cluster.name,
                cluster=identity.name,
                path=host.paths.spec,
                tag=spec.discovery.tag,
            )
        )
    if digest and settings.digest != digest:
        refuse(SPEC_CHANGED(path=host.paths.spec))
    return spec


def unless_wanted(host: Host, identity: Identity) -> Spec:
    """Return the root-owned spec; refuse a cluster other than the one that it describes.

    In a tags-only setup the spec names no cluster, and the daemon's value is accepted.

    Raises:
        SettingsError: the spec cannot be read.
    """
    spec = host.settings(Tags(identity.name)).spec
    name, token_ms = spec.cluster.name, spec.corosync.token_ms
    if (name, token_ms) != (identity.name, identity.token_ms):
        refuse(
            SPEC_DIFFERS(
                path=host.paths.spec,
                cluster=identity.name,
                token_ms=identity.token_ms,
                wanted=name,
                wanted_ms=token_ms,
            )
        )
    return spec


def unless_named_alike(host: Host, members: Iterable[WireMember]) -> None:
    """Refuse node names that could shadow another name in the members' hosts files."""
    for member in members:
        if not may_join_as(member.name, host.name):
            refuse(
                HOST_NAME_UNUSABLE(instance=member.instance_id, name=member.name, node=host.name)
            )


def unless_free(found: Snapshot) -> None:
    """Refuse to write cluster files over another cluster's files, services or leftover CIB."""
    paths = found.host.paths
    if state_of(found) is NodeState.REMOTE:
        refuse(NODE_IS_REMOTE(node=found.host.name))
    if found.kind in {CorosyncConfig.FOREIGN, CorosyncConfig.BROKEN}:
        refuse(COROSYNC_CONF_FOREIGN(found=found.verdict.detail))
    if found.kind is CorosyncConfig.STUB:
        refuse(STUB_NOT_CLEARED())
    if found.kind is CorosyncConfig.ABSENT and found.active:
        refuse(COROSYNC_CONF_GONE())
    if found.kind is CorosyncConfig.ABSENT and found.foreign_cib:
        refuse(CIB_FOREIGN())
    if found.kind is CorosyncConfig.ABSENT and found.enabled and cluster_mark.read(paths):
        refuse(FILES_DAMAGED(node=found.host.name, files=paths.corosync_conf))


def if_found(problems: Iterable[Problem]) -> None:
    """Refuse if the problems include errors, and report all of them."""
    errors = [problem for problem in problems if problem.severity is Severity.ERROR]
    if errors:
        what = "; ".join(problem.sentence for problem in errors)
        refuse(SPEC_UNUSABLE(what=what, fix="; ".join(problem.fix for problem in errors)))


def malformed(why: str) -> HelperError:
    """Return the error for an invalid request."""
    return HelperError(REQUEST_INVALID(why=why), refused=True)


def member_difference(listed: Mapping[str, str], identity: Identity) -> str:
    """Describe how listed nodes (name -> address) differ from the members, "" if not."""
    wanted = {(member.name, str(member.address)) for member in identity.members}
    present = set(listed.items())
    if present == wanted:
        return ""
    extra = ", ".join(sorted(node for node, _ in present - wanted)) or "none"
    missing = ", ".join(sorted(node for node, _ in wanted - present)) or "none"
    return f"not members: {extra}; missing: {missing}"

"""Interprets a cluster's status for instance replacement."""

from muster_api import goals
from muster_api.constants import REMOTE
from muster_api.json_fields import Document, flag, part, rows, text
from muster_common.messages.tables.shared_disks import VOLUME_ATTACHED_ELSEWHERE

_REPLICA = ("replica-", "no-replica-")  # begin the codes of the findings about copies


def troubles(status: Document, *, accepts_loss: bool = False) -> list[str]:
    """Return the reasons why no instance may be replaced now; empty if there are none.

    Args:
        status: the cluster's.
        accepts_loss: whether to disregard the state of the replicas.
    """
    if accepts_loss:
        findings = [f for f in rows(status, "findings") if not text(f, "code").startswith(_REPLICA)]
        status = {**status, "findings": findings, "replicas": []}
    away = [
        f"{text(node, 'name')} is on standby"
        for node in rows(status, "nodes")
        if flag(node, "standby")
    ]
    return goals.missing("healthy", status) + away


def without_attachments(status: Document) -> Document:
    """Return the status without its findings about shared disks that a non-member has."""
    code = VOLUME_ATTACHED_ELSEWHERE.code
    return {**status, "findings": [f for f in rows(status, "findings") if text(f, "code") != code]}


def has_remotes(status: Document) -> bool:
    """Return True if the cluster has remote nodes: an additional instance would become one."""
    return any(text(node, "role") == REMOTE for node in rows(status, "nodes"))


def member(status: Document, instance_id: str) -> str:
    """Return the name of the member or remote node on an instance, "" if it is none."""
    found = (node for node in rows(status, "nodes") if text(node, "instance_id") == instance_id)
    return next((text(node, "name") for node in found if text(node, "state")), "")


def has_joined(status: Document, instance_id: str) -> bool:
    """Return True if the instance is a complete member or remote node."""
    return any(
        (text(node, "instance_id"), text(node, "phase")) == (instance_id, "formed")
        and flag(node, "online")
        for node in rows(status, "nodes")
    )


def cost(status: Document, instance_id: str) -> tuple[bool, int]:
    """Return a sort key that puts the instances most disruptive to replace last.

    Pacemaker's DC is last, since a new one must be elected; instances that run resources come
    before it.
    """
    name = member(status, instance_id)
    runs = sum(text(resource, "node") == name != "" for resource in rows(status, "resources"))
    return text(part(status, "cluster"), "dc") == name != "", runs

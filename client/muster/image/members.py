"""What a cluster's status says to somebody who replaces its instances."""

from muster.client import goals
from muster_api.constants import REMOTE
from muster_api.json_fields import Document, flag, part, rows, text


def troubles(status: Document) -> list[str]:
    """Return why no instance may be replaced now, as sentences; empty when all is well."""
    away = [
        f"{text(node, 'name')} is on standby"
        for node in rows(status, "nodes")
        if flag(node, "standby")
    ]
    return goals.missing("healthy", status) + away


def has_remotes(status: Document) -> bool:
    """Return True if the cluster has remote nodes: an instance more than it has becomes one."""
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
    """Return a key that sorts instances: those whose replacement disturbs most come last.

    Pacemaker's DC is the last, since another one must be elected; before it come those that run
    resources.
    """
    name = member(status, instance_id)
    runs = sum(text(resource, "node") == name != "" for resource in rows(status, "resources"))
    return text(part(status, "cluster"), "dc") == name != "", runs

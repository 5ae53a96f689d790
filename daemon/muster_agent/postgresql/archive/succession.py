"""Records this cluster as its archive's owner, unless another one may still write there (ADR 86).

Functions raise ArchiveError, StepError or OSError.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_agent.ec2 import Ec2, Ec2Error
from muster_agent.postgresql import pacemaker, timelines
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.pacemaker import View
from muster_agent.postgresql.programs import log
from muster_agent.postgresql.server import Server, system_id
from muster_common.aws.imds import Metadata
from muster_common.pacemaker.values import parse_host_map

_PATIENCE = 30.0  # seconds for EC2 to answer
_GONE = {"shutting-down", "terminated"}  # a stopped instance can return


def note_members(archive: Archive) -> None:
    """Before a server can archive: tell its script which instances are this cluster."""
    if archive.writer and (ports := _read_instances()):
        archive.add_members(ports.values())


def inherit(server: Server, view: View, archive: Archive, timeline: int, *, is_clone: bool) -> bool:
    """Before a cluster gets its database from the archive: succeed an owner that is gone.

    This is the only chance. A clone that outlives its original lacks the later commits, and must
    leave the archive to the original's successor. One that still waits for its restore would be
    quicker than that successor, so only a cluster with the owner's name tries again.

    Returns:
        The next call's `is_clone`: whether another cluster has kept the archive.
    """
    note_members(archive)
    if not archive.writer or (owner := archive.read_owner()) is None or archive.is_own(owner):
        return False
    own = _describe_self(view, archive, max(timeline, owner.timeline))
    may_succeed = not is_clone or owner.cluster == own.cluster
    if not (_is_copy(owner, own) or (may_succeed and _is_gone(server, owner, own))):
        return True
    log(f"{server.resource}: taking over the archive from {owner.describe()}")
    archive.write_owner(replace(own, end=owner.end))
    return False


def renew(server: Server, view: View, archive: Archive) -> None:
    """On the primary: keep the owner current, or adopt an archive in which nothing is at stake.

    The WAL cannot tell an original from its clone: both may leave a timeline at one position.
    """
    if not archive.writer:
        return
    timeline, catalog = timelines.read_newest(server.data).timeline, archive.read_catalog()
    own = _describe_self(view, archive, timeline)
    is_empty = catalog is None or catalog.is_empty
    end = max(catalog.list_segments(timeline, None), default="") if catalog else ""
    if (owner := archive.read_owner()) and archive.is_own(owner):
        end = "" if is_empty else max(end, owner.end)
        if (own := replace(own, timeline=max(timeline, owner.timeline), end=end)) != owner:
            archive.write_owner(own)
        return
    if catalog is not None and catalog.system_id != system_id(server.data):
        return
    is_vacant = is_empty and (owner is None or _is_gone(server, owner, own))
    if is_vacant or (owner is not None and _is_copy(owner, own)):
        log(f"{server.resource}: adopting the archive {own.url}")
        archive.write_owner(own)


def list_kept_volumes(server: Server, cluster: str) -> list[str]:
    """Return the volumes that former nodes have left, the newest first."""
    filters = {"tag:muster:cluster": [cluster], "status": ["available"]}
    try:
        volumes = [*_describe(server, "DescribeVolumes", filters, "volumeSet/item")]
    except Ec2Error as failed:
        raise ArchiveError(failed.sentence) from None
    volumes.sort(key=lambda each: each.findtext("createTime", ""), reverse=True)
    own = (each for each in volumes if each.find("tagSet/item[key='muster:disk']") is None)
    return [each.findtext("volumeId", "") for each in own]


def _read_instances() -> dict[str, str]:
    """Return the instances by node, as the fence devices know them; none if no device does."""
    ports: dict[str, str] = {}
    for pair in pacemaker.TOOLS.cib().iterfind("configuration//nvpair[@name='pcmk_host_map']"):
        ports |= parse_host_map(pair.get("value", ""))
    ports = {name: port for name, port in ports.items() if port.startswith("i-")}
    own = Metadata().need("instance-id")
    # A copy of a node has its original's CIB.
    return ports if not ports or own in ports.values() else {"": own}


def _describe_self(view: View, archive: Archive, timeline: int) -> Owner:
    metadata = Metadata()
    account = metadata.need(f"network/interfaces/macs/{metadata.need('mac')}/owner-id")
    scope = f"{account}/{metadata.need('placement/region')}"
    instances = {port for name, port in _read_instances().items() if name in view.members}
    instances.add(metadata.need("instance-id"))
    return Owner(archive.writer, view.cluster, archive.url, scope, (*sorted(instances),), timeline)


def _is_copy(owner: Owner, own: Owner) -> bool:
    return owner.url not in {"", own.url}


def _is_gone(server: Server, owner: Owner, own: Owner) -> bool:
    """Return True if it is certain that the owner will not write again."""
    uuid, _, resource = owner.identity.partition("/")
    if own.identity.startswith(f"{uuid}/") and {*owner.instances} & {*own.instances}:
        return all(each.get("id") != resource for each in pacemaker.TOOLS.cib().iter("primitive"))
    if owner.scope != own.scope:
        return False
    states = _read_states(server, {*owner.instances, *own.instances})
    # EC2 forgets terminated instances, so an absent one is gone, unless the answer is incomplete.
    if states.keys().isdisjoint(own.instances):
        raise ArchiveError("EC2 does not list this cluster's instances yet")
    return all(state in _GONE for each, state in states.items() if each not in own.instances)


def _read_states(server: Server, instances: set[str]) -> dict[str, str]:
    path = "reservationSet/item/instancesSet/item"
    try:
        return {
            each.findtext("instanceId", ""): each.findtext("instanceState/name", "")
            for each in _describe(
                server, "DescribeInstances", {"instance-id": sorted(instances)}, path
            )
        }
    except Ec2Error as failed:
        raise ArchiveError(f"cannot tell if its cluster still exists: {failed.sentence}") from None


def _describe(
    server: Server, action: str, filters: Mapping[str, list[str]], path: str
) -> Iterator[Element]:
    """Yield the items of all pages. Raises Ec2Error."""
    query = {}
    for at, (name, values) in enumerate(filters.items(), 1):
        query[f"Filter.{at}.Name"] = name
        query |= {f"Filter.{at}.Value.{number}": each for number, each in enumerate(values, 1)}
    with Ec2(Metadata(), server.runtime.monotonic() + _PATIENCE) as ec2:
        while True:
            answer = ec2.call(action, query)
            yield from answer.iterfind(path)
            if not (token := answer.findtext("nextToken")):
                return
            query["NextToken"] = token

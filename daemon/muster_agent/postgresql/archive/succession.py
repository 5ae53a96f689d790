"""Records this cluster as its archive's owner, unless another one may still write there (ADR 86).

Functions raise ArchiveError, StepError or OSError.
"""

from dataclasses import replace

from muster_agent.ec2 import Ec2, Ec2Error
from muster_agent.postgresql import pacemaker, timelines
from muster_agent.postgresql.archive.catalog import Catalog
from muster_agent.postgresql.archive.ownership import Owner
from muster_agent.postgresql.archive.pgbackrest import Archive, ArchiveError
from muster_agent.postgresql.pacemaker import View
from muster_agent.postgresql.programs import log
from muster_agent.postgresql.server import Server, system_id
from muster_common.aws.imds import Metadata
from muster_common.pacemaker.values import parse_host_map

_PATIENCE = 30.0  # seconds for EC2 to answer
_GONE = {"shutting-down", "terminated"}  # a stopped instance can return


def inherit(server: Server, view: View, archive: Archive, timeline: int) -> None:
    """Before a cluster gets its database from the archive: succeed an owner that is gone.

    This is the only chance. A clone that outlives its original lacks the later commits, and must
    leave the archive to the original's successor.
    """
    if archive.writer and (owner := archive.read_owner()) and owner.identity != archive.writer:
        own = _describe_self(view, archive, timeline)
        if owner.url != own.url or _is_gone(server, owner, own):
            log(f"{server.resource}: taking over the archive from {owner.describe()}")
            archive.write_owner(own)


def renew(server: Server, view: View, archive: Archive) -> None:
    """On the primary: keep the list of members current, or adopt an archive without an owner."""
    if not archive.writer:
        return
    history, owner = timelines.read_newest(server.data), archive.read_owner()
    own = _describe_self(view, archive, history.timeline)
    if owner is not None and owner.identity == own.identity:
        if (own := replace(own, timeline=max(own.timeline, owner.timeline))) != owner:
            archive.write_owner(own)
        return
    catalog = archive.read_catalog()
    if catalog is not None and catalog.system_id != system_id(server.data):
        return
    if owner is not None and owner.url == own.url:
        is_outdated = catalog is None or _has_continued(server, owner, history, catalog)
        if not is_outdated or not _is_gone(server, owner, own):
            return
    log(f"{server.resource}: adopting the archive {own.url}")
    archive.write_owner(own)


def _has_continued(server: Server, owner: Owner, own: timelines.History, catalog: Catalog) -> bool:
    """Return True if this cluster has written the archive's end without becoming its owner.

    A clone and its original take the same numbers, and if that was idle even the same fork.
    """
    current = catalog.find_current()
    number = current.timeline
    forks = {each: end for each, end in own.ends.items() if each < number}
    is_own = number in {*own.ends, own.timeline} and forks == current.ends
    unsent = server.data / f"pg_wal/archive_status/{timelines.name_history(number)}.ready"
    return number > owner.timeline and is_own and not unsent.exists()


def _describe_self(view: View, archive: Archive, timeline: int) -> Owner:
    metadata = Metadata()
    account = metadata.need(f"network/interfaces/macs/{metadata.need('mac')}/owner-id")
    scope = f"{account}/{metadata.need('placement/region')}"
    instances = {metadata.need("instance-id")}
    for pair in pacemaker.TOOLS.cib().iterfind("configuration//nvpair[@name='pcmk_host_map']"):
        ports = parse_host_map(pair.get("value", ""))
        instances |= {ports[name] for name in view.members if ports.get(name, "").startswith("i-")}
    return Owner(archive.writer, view.cluster, archive.url, scope, (*sorted(instances),), timeline)


def _is_gone(server: Server, owner: Owner, own: Owner) -> bool:
    """Return True if it is certain that the owner will not write again."""
    uuid, _, resource = owner.identity.partition("/")
    if own.identity.startswith(f"{uuid}/"):
        return all(each.get("id") != resource for each in pacemaker.TOOLS.cib().iter("primitive"))
    if owner.scope != own.scope:
        return False
    states = _read_states(server, {*owner.instances, *own.instances})
    # EC2 forgets terminated instances, so an absent one is gone, unless the answer is incomplete.
    if states.keys().isdisjoint(own.instances):
        raise ArchiveError("EC2 does not list this cluster's instances yet")
    return all(state in _GONE for each, state in states.items() if each not in own.instances)


def _read_states(server: Server, instances: set[str]) -> dict[str, str]:
    query = {f"Filter.1.Value.{number}": each for number, each in enumerate(sorted(instances), 1)}
    query["Filter.1.Name"], states = "instance-id", {}
    try:
        with Ec2(Metadata(), server.runtime.monotonic() + _PATIENCE) as ec2:
            while True:
                answer = ec2.call("DescribeInstances", query)
                for each in answer.iterfind("reservationSet/item/instancesSet/item"):
                    states[each.findtext("instanceId", "")] = each.findtext(
                        "instanceState/name", ""
                    )
                if not (token := answer.findtext("nextToken")):
                    return states
                query["NextToken"] = token
    except Ec2Error as failed:
        raise ArchiveError(f"cannot tell if its cluster still exists: {failed.sentence}") from None

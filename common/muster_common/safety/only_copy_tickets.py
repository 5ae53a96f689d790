"""The tickets that tell a hold in force from one that an old configuration has brought back. Pure.

Each hold depends on a Pacemaker ticket of its own. A ticket's state is in the CIB's status, which a
push of the configuration leaves alone. Without the ticket, the resources are frozen: Pacemaker
neither starts nor stops them. The status ends with the cluster, so a record (ADR 90) has each
service's valid ticket too.
"""

from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import HELD_SERVICES, ONLY_COPY
from muster_common.pacemaker.values import is_true
from muster_common.records import writes
from muster_common.records.snapshot import Snapshot

NONE = "none"  # in the record; the members would restore a deleted entry
_CONSTRAINTS = "configuration/constraints/rsc_ticket"


def read_states(cib: Element) -> dict[str, bool]:
    """Return whether each ticket is granted. One without a state is undecided."""
    states = ((x.get("id", ""), x.get("granted", "")) for x in cib.iterfind("status/tickets/*"))
    return {name: is_true(value) for name, value in states if name.startswith(ONLY_COPY)}


def read_users(cib: Element) -> dict[str, set[str]]:
    """Return the resources that depend on each ticket."""
    users: dict[str, set[str]] = {}
    for each in cib.iterfind(_CONSTRAINTS):
        if (ticket := each.get("ticket", "")).startswith(ONLY_COPY):
            users.setdefault(ticket, set()).add(each.get("rsc", ""))
    return users


def parse_hold(ticket: str) -> str:
    """Return the id of the location constraint to which a ticket belongs."""
    return ticket.rpartition("_")[0]


def name_constraint(ticket: str, resource: str) -> str:
    """Return the id of the constraint by which a resource depends on a ticket."""
    return f"{ticket}-{resource}"


def read_record(cib: Element) -> dict[str, str] | None:
    """Return the valid tickets by service; None while a member may have a newer record."""
    snapshot = Snapshot.of(cib)
    is_kept = snapshot.is_quorate and snapshot.is_enough(snapshot.list_keeping(HELD_SERVICES))
    if not is_kept or snapshot.list_ahead(HELD_SERVICES):
        return None
    entries = snapshot.get(HELD_SERVICES).entries
    return {each.id.removeprefix(_name_entry("")): each.value for each in entries}


def is_used(ticket: str) -> str:
    """Return the XPath condition that a constraint depends on a ticket."""
    return f"/cib/{_CONSTRAINTS}[@ticket='{ticket}']"


def is_undecided(ticket: str) -> str:
    """Return the XPath condition that a ticket is neither granted nor revoked."""
    return f"not({_locate(ticket)})"


def is_granted(ticket: str) -> str:
    """Return the XPath condition that a ticket is granted."""
    return f"{_locate(ticket)}[@granted='true']"


def decide(ticket: str, condition: str = "true()", *, granted: bool) -> live.Command:
    """Grant or revoke a ticket; it fails unless the condition holds."""
    status = Element("status")
    state = {"id": ticket, "granted": "true" if granted else "false"}
    SubElement(SubElement(status, "tickets"), "ticket_state", state)
    return live.modify_at(f"/cib/status[{condition}]", status)


def forget(ticket: str) -> live.Command:
    """Delete the state of a revoked ticket."""
    return live.delete_at(f"{_locate(ticket)}[@granted='false'][not({is_used(ticket)})]")


def record(resource: str, ticket: str, former: str | None = None) -> live.Command:
    """Record a service's valid ticket; with `former`, it fails if the entry has another value."""
    condition = "true()" if former is None else writes.has_value(_name_entry(resource), former)
    return live.modify_at(
        f"/cib/configuration/crm_config[{condition}]", describe_record(resource, ticket)
    )


def describe_record(resource: str, ticket: str) -> Element:
    """Return the `crm_config` with a service's entry. The members number the change."""
    section, name = Element("crm_config"), _name_entry(resource)
    held = SubElement(section, "cluster_property_set", id=HELD_SERVICES)
    SubElement(held, "nvpair", id=name, name=name, value=ticket)
    return section


def describe_constraint(ticket: str, resource: str) -> Element:
    """Return the constraint that freezes a resource without the ticket."""
    terms = {"rsc": resource, "ticket": ticket, "loss-policy": "freeze"}
    return Element("rsc_ticket", terms, id=name_constraint(ticket, resource))


def _name_entry(resource: str) -> str:
    return f"{HELD_SERVICES}-{resource}"


def _locate(ticket: str) -> str:
    return f"/cib/status/tickets/ticket_state[@id='{ticket}']"

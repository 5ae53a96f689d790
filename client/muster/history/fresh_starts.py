"""The fresh starts of services' data, which the CIB remembers for every member."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster.history.incidents import FRESH, Incident
from muster_common.messages.stores.data import FRESH_STARTED
from muster_common.records import data_ledger


def read(cib: Element) -> Iterator[Incident]:
    """Yield each request that has taken effect."""
    for entry in data_ledger.read(cib).values():
        for request in (each for each in entry.requests if each.at):
            event = FRESH_STARTED(
                users=", ".join(entry.users),
                directory=entry.directory,
                where=request.where or "each node's own files",
                label=request.label,
            )
            yield Incident(request.at, FRESH, cause=event.code, detail=event.sentence)

"""Keeps the cluster's entry for a directory up to date. Raises OSError."""

from dataclasses import replace
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_agent.cluster import TOOLS
from muster_agent.data import likeness, records
from muster_agent.data.record import Record
from muster_common import process
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import DATA_LEDGER
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding, FreshStart, LedgerEntry

_TIMEOUT = 10.0  # seconds
_ATTEMPTS = 3


def derive_entry(binding: Binding, known: Record, cib: Element) -> LedgerEntry:
    """Return the entry for a directory that is in use.

    It changes rarely, because each change of the CIB makes Pacemaker schedule again.
    """
    entry, old = (
        data_ledger.create_entry(binding, cib),
        data_ledger.read(cib).get(binding.directory),
    )
    spent = old.requests if old is not None else ()
    new = tuple(
        FreshStart(label, at, entry.where)
        for label, at in known.requests.items()
        if old is None or old.is_unspent(label)
    )
    names = likeness.read_names(known.folder(Path(binding.store)))
    sample = likeness.sample(names)
    if old is not None and old.is_at(binding) and not any(each.at for each in new):
        is_still_alike = 2 * len(names.intersection(old.names)) >= len(sample)
        sample = old.names if is_still_alike else sample
        entry = replace(entry, earlier_names=old.earlier_names if is_still_alike else old.names)
    source = old.source if old is not None and old.store == binding.store else ""
    return replace(entry, names=sample, requests=(*spent, *new), source=source)


def read_cib() -> Element:
    """Return the CIB, with the newest ledger that a member has."""
    return records.read_cib(DATA_LEDGER)


def commit(entry: LedgerEntry) -> None:
    """Store an entry in the CIB and in this member's copy; again if it is reverted in between."""
    for _ in range(_ATTEMPTS):
        write(entry)
        if data_ledger.read(read_cib()).get(entry.directory) == entry:
            return
    raise OSError(f"another program keeps reverting {DATA_LEDGER} in the CIB")


def write(entry: LedgerEntry) -> None:
    """Store an entry in the CIB."""
    tool, *arguments = live.create_or_modify("crm_config", data_ledger.to_element(entry))
    if (ran := process.run([f"{TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)).returncode != 0:
        raise OSError(f"{tool}: {process.describe_failure(ran)}")

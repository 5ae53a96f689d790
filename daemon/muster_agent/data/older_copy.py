"""Notices a start on a copy of the store, which may lack the service's last writes (ADR 92).

The ledger has the id of the store's volume or file system, so every node notices another one. For a
store that is overwritten in place, its record and the node both note each stop. Neither needs a
write of the CIB in a move.
"""

import time
import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from xml.etree.ElementTree import Element

from muster_agent import ocf
from muster_agent.cluster import TOOLS
from muster_agent.data.record import Record
from muster_common import process
from muster_common.model.reports import unit_reports
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import OLDER_COPY
from muster_common.records import data_ledger, volume_switches
from muster_common.records.data_ledger import Binding

NOTES = "/var/lib/muster-supervisor"
_TIMEOUT = 5.0  # seconds
_RESTORE = 3600.0  # seconds from a restore's commit to the end of the stop that it causes


def advance(known: Record) -> None:
    """Give a record a later stamp, even if this node's clock is behind."""
    known.stamp = max(time.time(), known.stamp + 0.001)


def note_stop(binding: Binding, known: Record) -> None:
    """Remember the stamp of a record that is on disk."""
    for file in _list_files(binding):
        with suppress(OSError):
            file.write_text(repr(known.stamp), "ascii")


def check_start(binding: Binding, known: Record, read_cib: Callable[[], Element]) -> bool:
    """Return True for a copy from before this node's last stop. It never fails a start.

    It is reported, unless `muster data` has restored it.
    """
    if not known.stamp:  # a new record, or one without `stamp`
        advance(known)
        return False
    if (stopped := max(map(_read_note, _list_files(binding)))) <= known.stamp:
        return False
    known.stamp, store = stopped, Path(binding.store).name
    advance(known)
    if not any(x.at > stopped - _RESTORE for x in volume_switches.read(read_cib(), store)):
        _report(store)
    return True


def check_source(binding: Binding, known: Record, cib: Element, source: str) -> None:
    """Report a volume or file system that neither a restore nor a fresh start has brought."""
    old, store = data_ledger.read(cib).get(binding.directory), Path(binding.store).name
    if old is None or not old.has_data or old.store != binding.store:
        return
    is_fresh = any(at and old.is_unspent(label) for label, at in known.requests.items())
    is_replaced = source and old.source not in {"", source}
    if is_replaced and not (is_fresh or volume_switches.is_restored(cib, store)):
        _report(store)


def _report(store: str) -> None:
    report = unit_reports.Report("older", store, f"{int(time.time())}")
    tool, *arguments = live.publish(OLDER_COPY, unit_reports.format_value([report]))
    with suppress(OSError):
        process.run([f"{TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)


def _read_note(file: Path) -> float:
    with suppress(OSError, ValueError):
        return float(file.read_text("ascii"))
    return 0.0


def _list_files(binding: Binding) -> list[Path]:
    """The one in /run serves while the root disk is full."""
    name = f"muster-{zlib.crc32((binding.store + binding.place).encode()):08x}.stop"
    return [Path(folder, name) for folder in (ocf.STATE, NOTES)]

"""Notices a start on a copy of the store from before the directory's last stop on this node.

The store's record and the node both note each stop. A change of the volume restarts a store where
it runs, so the CIB need not be written in every move (ADR 92).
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
from muster_common.records import volume_switches
from muster_common.records.data_ledger import Binding

_TIMEOUT = 5.0  # seconds
_RESTORE = 3600.0  # seconds from a restore's commit to the end of the stop that it causes


def advance(known: Record) -> None:
    """Give a record a later stamp, even if this node's clock is behind."""
    known.stamp = max(time.time(), known.stamp + 0.001)


def note_stop(binding: Binding, known: Record) -> None:
    """Remember the stamp of a record that is on disk."""
    with suppress(OSError):
        _file_of(binding).write_text(repr(known.stamp), "ascii")


def check_start(binding: Binding, known: Record, read_cib: Callable[[], Element]) -> None:
    """Report an older copy, unless `muster data` has restored it. It never fails a start."""
    if not known.stamp:  # a new record, or one without `stamp`
        advance(known)
        return
    with suppress(OSError, ValueError):
        if (stopped := float(_file_of(binding).read_text("ascii"))) <= known.stamp:
            return
        known.stamp, store = stopped, Path(binding.store).name
        advance(known)
        if not any(x.at > stopped - _RESTORE for x in volume_switches.read(read_cib(), store)):
            report = unit_reports.Report("older", store, f"{int(time.time())}")
            tool, *arguments = live.publish(OLDER_COPY, unit_reports.format_value([report]))
            process.run([f"{TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)


def _file_of(binding: Binding) -> Path:
    return Path(
        ocf.STATE, f"muster-{zlib.crc32((binding.store + binding.place).encode()):08x}.stop"
    )

"""The shortages on the file systems that hold the cluster's state, as musterd's peers hear them."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from muster_common.model.reports.disks import Filesystem, shortages
from muster_spec.spec.bounds import Word


@dataclass(frozen=True)
class DiskAlarm:
    """A shortage on one file system, as a node reports it to its peers."""

    mount: Word
    shortage: Word  # a `Trouble`; a later release may know more
    percent: Annotated[int, Field(ge=0, le=100)]
    is_critical: bool


def alarms(found: Filesystem) -> Iterator[DiskAlarm]:
    """Yield the shortages of a file system. A data volume's errors are the supervisor's to find."""
    for each in shortages(found, holds_data=found.is_data_volume):
        is_critical = each.is_critical and not found.is_data_volume
        yield DiskAlarm(each.mount, str(each.trouble), each.percent, is_critical)

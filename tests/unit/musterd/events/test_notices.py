"""An EC2 notice in the metadata is a finding with its time, for as long as it lasts."""

import json
from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

from muster_common.errors import MetadataError
from muster_common.interruption import announced
from muster_common.messages.cloud.aws import (
    EVENT_SCHEDULED,
    GROUP_TERMINATES,
    METADATA_SILENT,
    SPOT_INTERRUPTION,
)
from musterd.actions.observe import NOTICES
from musterd.events.notices import NoticesRead, notices_from
from musterd.status.problems import findings
from samples import NOW, founder

EVENT = {
    "NotBefore": "21 Jan 2027 09:00:43 GMT",
    "NotAfter": "21 Jan 2027 09:17:23 GMT",
    "Code": "system-reboot",
    "Description": "scheduled reboot",
    "EventId": "instance-event-0d59937288b749b32",
    "State": "active",
}


def test_each_kind_reports_its_time_and_a_fix_unless_muster_acts() -> None:
    spot = '{"action": "terminate", "time": "2027-01-21T09:00:00Z"}'
    found = announced({"scheduled": json.dumps([EVENT]), "spot": spot, "group": "Terminated"})
    told = notices_from(found, "a")
    assert [one.code for one in told] == [
        EVENT_SCHEDULED.code,
        SPOT_INTERRUPTION.code,
        GROUP_TERMINATES.code,
    ]
    assert all("muster standby a" in one.fix for one in told)
    assert not any(one.fix for one in notices_from(found, "a", automatic=True))


async def test_a_silent_metadata_service_takes_back_no_announcement() -> None:
    notices = notices_from(announced({"group": "Terminated"}), "a")
    state = replace(founder(), formed=True, notices=notices, interruption="group")
    documents = AsyncMock(side_effect=MetadataError(METADATA_SILENT(why="no answer")))
    ports = SimpleNamespace(metadata=SimpleNamespace(documents=documents))
    tools: Any = SimpleNamespace(ports=ports)
    event = await NOTICES.run(tools, state, "", lambda _: None)
    after = event.reduce(state, NOW)
    assert (after.notices, after.interruption) == (notices, "group")


def test_an_announcement_is_a_finding_until_it_is_over() -> None:
    found = announced({"scheduled": json.dumps([EVENT])})
    [notice] = notices_from(found, "a")
    assert notice.params["time"] == "2027-01-21T09:00:43Z"
    state = NoticesRead((notice,)).reduce(replace(founder(), formed=True), NOW)
    assert notice.code in {one.code for one in findings(state, 0.0)}
    after = NoticesRead(()).reduce(state, NOW)
    assert notice.code not in {one.code for one in findings(after, 0.0)}

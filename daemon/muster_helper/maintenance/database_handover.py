"""Waits until PostgreSQL's agents have read the options that `apply` has changed (ADR 71).

Each does so after its next monitor. Until then, the status describes the former options.
"""

import time
from xml.etree.ElementTree import Element

from muster_common import polling
from muster_common.pacemaker import cluster_state, live
from muster_common.pacemaker.attributes import OPTIONS_READ
from muster_common.postgresql import options as postgresql_options
from muster_helper.checks.snapshot import Snapshot
from muster_helper.maintenance.database_changes import read_options

_PATIENCE = 30.0  # seconds; typically 5. Meanwhile the DC cannot react to an interruption notice
_POLL = 0.5  # seconds
_TIMEOUT = 10.0  # seconds
_DATABASES = "configuration/resources//primitive[@provider='muster'][@type='postgresql']"


def await_agents(before: Element, found: Snapshot) -> None:
    """Wait for each database whose options differ from those in an earlier CIB."""
    for resource in (each.get("id", "") for each in before.iterfind(_DATABASES)):
        former, wanted = (
            postgresql_options.digest(read_options(cib, resource)) for cib in (before, found.cib)
        )
        if wanted != former:
            _await_digest(found, resource, wanted)


def _await_digest(found: Snapshot, resource: str, wanted: str) -> None:
    host, late = found.host, []
    host.say(f"waiting for the agents of {resource}")
    for _ in polling.attempts(time.monotonic() + _PATIENCE, _POLL):
        read = live.Tools(host.run, _TIMEOUT).published(OPTIONS_READ + resource)
        monitored = _list_monitored(found.again(), resource)
        if not (late := [node for node in monitored if read.get(node) != wanted]):
            return
    host.say(f"{resource} has not read its new options yet on {', '.join(late)}")


def _list_monitored(found: Snapshot, resource: str) -> list[str]:
    cluster = cluster_state.read(found.cluster)
    return sorted(
        each.node
        for each in (cluster.resources if cluster is not None else ())
        if each.id.partition(":")[0] == resource and each.node and not each.is_held
    )

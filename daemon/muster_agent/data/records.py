"""Reads the ledger and the volume switches only once they are current (ADR 90)."""

import syslog
from collections.abc import Mapping, Sequence
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_agent import ocf
from muster_agent.cluster import TOOLS
from muster_common import nvme, process
from muster_common.errors import AgentError
from muster_common.host.runner import RunResult
from muster_common.messages.stores.data import VOLUME_REPLACED
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import VOLUME_SWITCHES
from muster_common.records import volume_switches
from muster_common.records.keeper import Keeper
from muster_common.records.revision import Revision

_TIMEOUT, _BRIEF = 30.0, 3.0  # seconds for a tool; where the action succeeds without it


def read_cib(record: str) -> Element:
    """Return the CIB once no member has a newer revision of a record. Raises OSError."""
    keeper = _open_keeper(_TIMEOUT)
    if why := keeper.await_repair(record):
        raise OSError(why)
    return keeper.cib


def offer_copies() -> None:
    """At a probe, which precedes every start: repair what a restart of all nodes has reverted."""
    with suppress(OSError):
        if (keeper := _open_keeper(_BRIEF)).copies.load():
            keeper.read()


def require_current_volume(device: str) -> None:
    """Raise AgentError if a reverted configuration may have asked for this device."""
    keeper, disk = _open_keeper(_BRIEF), ocf.resource().removesuffix("-disk")
    try:
        why = keeper.await_repair(VOLUME_SWITCHES)
        current = volume_switches.read_volumes(keeper.cib).get(disk)
    except OSError:  # a failover must not depend on the CIB
        copy = keeper.copies.load().get(VOLUME_SWITCHES, Revision(VOLUME_SWITCHES))
        done = [
            each for each in volume_switches.parse(copy.values) if each.disk == disk and each.new
        ]
        why, current = "", None
        if device in (nvme.to_link(each.old) for each in done):
            current = volume_switches.parse_in_service(copy.values)[disk].new
    if why or (current and nvme.to_link(current) != device):
        problem = VOLUME_REPLACED(device=device, why=why or f"{disk} is now on {current}")
        raise AgentError(problem, ocf.ERR_GENERIC)


def _open_keeper(timeout: float) -> Keeper:
    tools = live.Tools(_run, timeout, lambda command, why: OSError(f"{command[0]}: {why}"))
    return Keeper(ocf.parameter("CRM_meta_on_node"), tools, syslog.syslog)


def _run(
    argv: Sequence[str],
    *,
    timeout: float,
    stdin: bytes = b"",
    environment: Mapping[str, str] | None = None,
) -> RunResult:
    del stdin, environment
    ran = process.run([f"{TOOLS}/{argv[0]}", *argv[1:]], timeout=timeout)
    return RunResult(ran.returncode, ran.stdout, ran.stderr)

"""Which node has the files of a service from before it had a shared directory."""

import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path, PurePath
from xml.etree import ElementTree

from muster_agent.cluster import TOOLS
from muster_common import process
from muster_common.model.reports.local_data import OF_MOUNTS, LocalData
from muster_common.pacemaker import live
from muster_common.safety import local_data, only_copy

_TIMEOUT = 30.0  # seconds


def query() -> str:
    """Return the text of the live CIB. Raises OSError."""
    tool, *arguments = live.query_cib()
    if (ran := process.run([f"{TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)).returncode != 0:
        raise OSError(f"{tool}: {process.describe_failure(ran)}")
    return ran.stdout


def cib() -> ElementTree.Element:
    """Return the live CIB. Raises OSError."""
    try:
        return ElementTree.fromstring(query())  # noqa: S314 - root's
    except ElementTree.ParseError as error:
        raise OSError(f"the CIB cannot be parsed: {error}") from None


def last_node(root: ElementTree.Element, resources: Collection[str]) -> str:
    """Return the node that runs one of the resources, or stopped one last; "" if none did.

    A stop that follows a failed start does not count.
    """
    found = [(False, 0, "")]
    for node in root.iterfind("status/node_state"):
        for resource in node.iterfind("lrm/lrm_resources/lrm_resource"):
            name, operations = resource.get("id"), {each.get("id"): each for each in resource}
            last, failure = (operations.get(f"{name}_last{x}_0") for x in ("", "_failure"))
            if name not in resources or last is None or last.get("rc-code") not in {"0", "193"}:
                continue
            is_stopped = last.get("operation") == "stop"
            is_pending_probe = (last.get("operation"), last.get("rc-code")) == ("monitor", "193")
            has_never_run = failure is not None and failure.get("operation") == "start"
            if not (is_pending_probe or (is_stopped and has_never_run)):
                moment = int(last.get("last-rc-change", "0"))
                found.append((not is_stopped, moment, node.get("uname", "")))
    return max(found)[2]


def choose_source(root: ElementTree.Element, directory: Path, last: str) -> str:
    """Return the node for the first copy, given the `last_node`.

    A supervisor's report counts first: Pacemaker forgets what a node has run when that reboots. But
    only a service that is held waits for a node that is offline; that one keeps its report.
    """
    for hold in only_copy.read(root):
        is_current = not (hold.is_lost or hold.is_revoked)
        if is_current and any(_overlaps(directory, each) for each in hold.directories):
            return hold.node
    states = root.iterfind("status/node_state")
    online = {each.get("uname") for each in states if each.get("join") == "member"}
    marks = [each for each in _list_marks(root, directory) if each.node in online]
    chosen = max(marks, key=lambda x: (x.is_error, x.node == last, x.since), default=None)
    return last if chosen is None else chosen.node


def withdraw_reports(node: str, directory: Path) -> None:
    """Remove a node's reports about the files that it has copied. A failure leaves a finding."""
    with suppress(OSError):
        root = cib()
        copied = [each for each in _list_marks(root, directory) if each.node == node]
        kept = [each for each in local_data.read(root) if each.node == node and each not in copied]
        for tool, *arguments in (
            *(only_copy.follow(root, node, kept, time.time()) if copied else ()),
            *(live.set_attribute(node, each.name, None) for each in copied),
        ):
            process.run([f"{TOOLS}/{tool}", *arguments], timeout=_TIMEOUT)


def _overlaps(directory: Path, other: str) -> bool:
    return directory.is_relative_to(other) or PurePath(other).is_relative_to(directory)


def _list_marks(root: ElementTree.Element, directory: Path) -> list[LocalData]:
    marks = (each for each in local_data.read(root) if each.cause not in OF_MOUNTS)
    return [each for each in marks if PurePath(each.example).is_relative_to(directory)]

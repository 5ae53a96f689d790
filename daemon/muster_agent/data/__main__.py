"""Entry point of the agent. With `device` it handles a shared disk, otherwise one directory."""

import signal
import sys
import time
from pathlib import Path

from muster_agent import ocf

_ACTIONS = ("start", "stop", "monitor", "reload-agent", "validate-all", "meta-data", "usage")
_MARGIN = 5.0  # seconds before Pacemaker's timeout, which would lose the reason of a failure
_PATIENCE = 120  # seconds for a step that does not depend on the amount of data


def main() -> int:
    """Perform one action and return its exit status."""
    action = sys.argv[1] if len(sys.argv) > 1 else ""
    if action == "meta-data":
        from muster_agent.data import metadata

        print(metadata.TEXT, end="")
        return ocf.SUCCESS
    if action not in _ACTIONS or action == "usage":
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    started = Path(ocf.STATE, f"muster-{ocf.resource()}.data")
    if action == "monitor":
        return ocf.SUCCESS if started.exists() else ocf.NOT_RUNNING
    if action == "start" or (action == "stop" and started.exists()):
        return _change(action, started)
    return ocf.SUCCESS


def _change(action: str, started: Path) -> int:
    from muster_agent.data import disk
    from muster_common.errors import AgentError
    from muster_common.messages.data import PREPARATION_FAILED

    device, deadline = ocf.parameter("device"), time.monotonic() + ocf.seconds("timeout", 60)
    try:
        if action == "stop":
            if device:
                disk.require_released(Path(device), deadline - _MARGIN)
            started.unlink()
            return ocf.SUCCESS
        if device:
            disk.prepare(Path(device))
        else:
            _prepare_directory()
            _register_unmount_helper()
        started.parent.mkdir(exist_ok=True)
        started.touch()
    except AgentError as failed:
        ocf.report(failed.sentence, failed.code, failed.fix)
        return failed.status
    except OSError as error:
        problem = PREPARATION_FAILED(what=device or ocf.parameter("directory"), why=error)
        ocf.report(problem.sentence, problem.code, problem.fix)
        return ocf.ERR_GENERIC
    return ocf.SUCCESS


def _register_unmount_helper() -> None:
    from muster_common.host import unmount_helper

    store, directory = ocf.parameter("store"), ocf.parameter("directory")
    unmount_helper.register(store)
    unmount_helper.register_bind(store + (ocf.parameter("path") or directory), directory)


def _prepare_directory() -> None:
    from muster_agent.data import history
    from muster_agent.data.directory import Directory

    # The operation's timeout allows for a large copy. A silent file system must not use it up.
    signal.alarm(_PATIENCE)
    Directory(
        store=ocf.parameter("store"),
        directory=ocf.parameter("directory"),
        path=ocf.parameter("path"),
        cluster=ocf.parameter("cluster"),
        node=ocf.parameter("CRM_meta_on_node"),
        last_node=lambda: history.last_node(history.cib(), ocf.parameter("users").split()),
        before_long_work=lambda: signal.alarm(0),
    ).prepare()

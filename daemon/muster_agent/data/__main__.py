"""Entry point of the agent. With `device` it handles a shared disk, otherwise one directory."""

import os
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

from muster_agent import ocf

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from muster_agent.data.directory import Directory

_ACTIONS = ("start", "stop", "monitor", "reload-agent", "validate-all", "meta-data", "usage")
_MARGIN = 5.0  # seconds before Pacemaker's timeout, which would lose the reason of a failure
_PATIENCE = 120  # seconds for a step that does not depend on the amount of data
_AT_STOP = 10  # seconds for the notes at a stop, which succeeds without them


def main() -> int:
    """Perform one action and return its exit status."""
    action = sys.argv[1] if len(sys.argv) > 1 else ""
    if action == "meta-data":
        from muster_agent.data import metadata

        print(metadata.TEXT, end="")
        return ocf.SUCCESS
    if action == "preview" and len(sys.argv) == 3:
        from muster_agent.data import preview

        return preview.answer(sys.argv[2])
    if action == "examine" and len(sys.argv) == 4:
        from muster_agent.data import preview

        return preview.print_objections(sys.argv[2], sys.argv[3])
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
            else:
                _note_stop(started)
            started.unlink()
            return ocf.SUCCESS
        is_settled = False
        if device:
            disk.prepare(Path(device))
        else:
            # The timeout allows for a large copy. A silent file system must not use it up.
            signal.alarm(_PATIENCE)
            is_settled = _create_directory().prepare()
            _register_unmount_helper()
        started.parent.mkdir(exist_ok=True)
        started.touch()
        with suppress(OSError):  # /run is full
            started.write_text(_describe_accounts() if is_settled else "")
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


def _describe_accounts() -> str:
    from muster_agent.data import owners

    return repr(owners.read_accounts())


def _note_stop(started: Path) -> None:
    """Record what the start could not know. A child does it, so that the stop cannot fail."""
    with suppress(OSError):
        if started.read_text() == _describe_accounts():
            return
        if (child := os.fork()) == 0:
            try:
                signal.alarm(_AT_STOP)
                _create_directory().note_stop()
            finally:
                os._exit(0)
        from muster_common import polling

        for _ in polling.attempts(time.monotonic() + _AT_STOP + 1, 0.01):
            if os.waitpid(child, os.WNOHANG)[0]:
                return


def _create_directory() -> "Directory":
    from functools import cache

    from muster_agent.data import history, ledger
    from muster_agent.data.directory import Directory
    from muster_common.pacemaker.data_ledger import Binding

    binding = Binding.of_options({name: ocf.parameter(name) for name in Binding.__annotations__})
    read_cib = cache(history.cib)
    return Directory(
        binding,
        node=ocf.parameter("CRM_meta_on_node"),
        last_node=lambda: history.last_node(read_cib(), binding.users),
        before_long_work=lambda: signal.alarm(0),
        read_cib=read_cib,
        write_entry=ledger.write,
        after_copy=history.withdraw_reports,
    )

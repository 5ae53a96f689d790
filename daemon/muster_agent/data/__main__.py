"""Entry point of the agent. With `device` it handles a shared disk, otherwise one directory."""

import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

from muster_agent import ocf

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import
if TYPE_CHECKING:
    from muster_agent.data.directory import Directory
    from muster_common.messages.message import Problem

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
    if action == "verify":
        from muster_agent.data import preview

        return preview.print_refusals(sys.argv[2:])
    if action not in _ACTIONS or action == "usage":
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    started = Path(ocf.STATE, f"muster-{ocf.resource()}.data")
    if action == "monitor":
        if not ocf.seconds("interval", 0):
            from muster_agent.data import records

            records.offer_copies()
        return ocf.SUCCESS if started.exists() else ocf.NOT_RUNNING
    if action == "start" and _is_held():
        return ocf.ERR_GENERIC
    if action == "start" or (action == "stop" and started.exists()):
        return _change(action, started)
    return ocf.SUCCESS


def _is_held() -> bool:
    from muster_agent import cluster
    from muster_common.errors import AgentError

    try:
        cluster.require_no_fence_hold()
    except AgentError as held:
        ocf.report(held.sentence, held.code, held.fix)
        return True
    return False


def _change(action: str, started: Path) -> int:
    from muster_agent import optional_work
    from muster_agent.data import disk, records
    from muster_common.errors import AgentError
    from muster_common.messages.stores.data import PREPARATION_FAILED

    device, deadline = ocf.parameter("device"), time.monotonic() + ocf.seconds("timeout", 60)
    isolated = started.with_suffix(".isolated")
    try:
        if action == "stop":
            if device:
                disk.require_released(Path(device), deadline - _MARGIN)
            else:
                optional_work.attempt(lambda: _create_directory().note_stop(), _AT_STOP)
            started.unlink()
            return ocf.SUCCESS
        if device:
            records.require_current_volume(device)
            disk.prepare(Path(device))
        else:
            # The timeout allows for a large copy. A silent file system must not use it up.
            signal.alarm(_PATIENCE)
            _create_directory().prepare()
            _register_unmount_helper()
        started.parent.mkdir(exist_ok=True)
        started.touch()
        isolated.unlink(missing_ok=True)
    except (AgentError, OSError) as error:
        problem = (
            error.problem
            if isinstance(error, AgentError)
            else PREPARATION_FAILED(what=device or ocf.parameter("directory"), why=error)
        )
        ocf.report(problem.sentence, problem.code, problem.fix)
        is_directory = action == "start" and not device
        return _isolate(error, problem, isolated) if is_directory else ocf.ERR_GENERIC
    return ocf.SUCCESS


def _isolate(error: Exception, problem: "Problem", isolated: Path) -> int:
    from muster_agent.data import directory, isolation, record

    signal.alarm(_PATIENCE)
    is_of_store = isinstance(error, directory.StoreRefusalError | record.DamagedError)
    must_stay = is_of_store or isolated.exists()  # a retry must disturb nothing
    status = isolation.isolate(_create_directory().binding, problem, must_stay=must_stay)
    if status == ocf.ERR_CONFIGURED:
        with suppress(OSError):
            isolated.touch()
    return status


def _register_unmount_helper() -> None:
    from muster_common.host import unmount_helper

    store, directory = ocf.parameter("store"), ocf.parameter("directory")
    unmount_helper.register(store)
    unmount_helper.register_bind(store + (ocf.parameter("path") or directory), directory)


def _create_directory() -> "Directory":
    from functools import cache

    from muster_agent.data import history, ledger
    from muster_agent.data.directory import Directory
    from muster_common.records.data_ledger import Binding

    binding = Binding.of_options({name: ocf.parameter(name) for name in Binding.__annotations__})
    read_cib = cache(ledger.read_cib)
    return Directory(
        binding,
        node=ocf.parameter("CRM_meta_on_node"),
        last_node=lambda: history.last_node(read_cib(), binding.users),
        before_long_work=lambda: signal.alarm(0),
        read_cib=read_cib,
        write_entry=ledger.commit,
        after_copy=history.withdraw_reports,
    )

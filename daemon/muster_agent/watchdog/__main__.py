"""Entry point of muster-watchdog. Only `release` is for people; the units run the other verbs."""

import os
import sys

from muster_agent.watchdog import feeder
from muster_agent.watchdog.corosync import Connection
from muster_agent.watchdog.files import Files
from muster_common.errors import MusterError
from muster_common.host.paths import Paths
from muster_common.messages.cloud.fallback import FILE_UNUSABLE, RECORD_AWAITS_MAJORITY

_VERBS = ("feed", "prepare", "reconcile", "before-start", "before-stop", "after-stop", "release")


def main() -> int:
    """Perform one verb and return its exit status."""
    if len(sys.argv) != 2 or sys.argv[1] not in _VERBS:
        print(f"usage: muster-watchdog {'|'.join(_VERBS)}", file=sys.stderr)
        return 2
    files = Files(Paths())
    try:
        if sys.argv[1] == "feed":
            return feeder.run(files)
        if sys.argv[1] == "prepare":
            from muster_agent.fence import own_state  # lazy imports: the feeder locks its memory
            from muster_agent.watchdog import boot

            boot.provide_device(files)
            boot.await_fence(files, own_state.read)
            return 0
        return _change_promise(files, sys.argv[1])
    except MusterError as failed:
        problem = failed.problem
    except (OSError, ValueError) as failed:
        problem = FILE_UNUSABLE(why=failed)
    if problem.code != RECORD_AWAITS_MAJORITY.code:
        # Not standard error, which pacemaker.service discards.
        print(f"{problem.sentence}\n{problem.code}: {problem.fix}")
    return 1


def _change_promise(files: Files, verb: str) -> int:
    from muster_agent.watchdog.promise import Promise
    from muster_common.host.runner import HardenedRunner

    promise = Promise(files, Connection(), HardenedRunner())
    if verb == "before-start":
        promise.before_start()
        return 0
    with files.locked():
        if verb == "reconcile":
            return 0 if promise.reconcile() else feeder.UNUSED
        if verb == "release":
            promise.release()
            print("This node is disarmed. It arms again when it is in a majority of the members.")
        elif verb == "after-stop":
            result = os.environ.get("SERVICE_RESULT"), os.environ.get("EXIT_STATUS")
            promise.after_stop(succeeded=result == ("success", "0"))
        elif os.environ.get("MAINPID"):  # systemd also runs ExecStop= after an exit
            promise.before_stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""The rehearsal's second cluster: a service on a shared disk, which is restored."""

from collections.abc import Callable

from muster.aws import Aws
from muster.errors import ClientError
from muster.image.remote import Nodes
from muster.workstation import instances
from muster_rehearsal.deployment import DIRECTORY

_LABEL = "rehearsal"


def try_restore(aws: Aws, cluster: str, muster: Callable[..., object]) -> None:
    """Take a snapshot between two writes, restore it beside and into the service, and undo that.

    Args:
        aws: the account.
        cluster: its name.
        muster: runs a command with `--cluster`, and raises ClientError if it fails.

    Raises:
        ClientError: a command has failed, or the service has other files than it should.
    """
    nodes, members = Nodes(aws), instances.running(instances.tagged(aws, cluster))

    def run_on_holder(command: str) -> list[str]:
        script = f"if mountpoint -q {DIRECTORY}; then cd {DIRECTORY} && {command}; fi"
        return [word for each in members for word in nodes.run([each], script).split()]

    def require_files(when: str, *names: str) -> None:
        if (present := run_on_holder("ls")) != [*names]:
            why = f"it has {', '.join(present) or 'none'}, and should have {', '.join(names)}"
            raise ClientError(f"the service has the wrong files {when}", why=why)

    run_on_holder("touch earlier")
    muster("data", "snapshot", f"--label={_LABEL}")
    run_on_holder("touch later")
    muster("data", "restore", f"--point={_LABEL}", "--beside")
    muster("data", "cleanup")
    muster("data", "restore", f"--point={_LABEL}", "--yes")
    require_files("after the restore", "earlier")
    muster("data", "undo", "--yes")
    require_files("after the undo", "earlier", "later")

"""The shared start of `muster plan FILE` and `muster apply FILE` on a member."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from muster.cli import checking
from muster.cli.context import Context, require_root
from muster.cluster import root_helper
from muster.errors import ClientError
from muster.spec import proposal


@contextmanager
def propose(
    name: str, context: Context, announce: Callable[[str], object] = str
) -> Iterator[proposal.Proposal]:
    """Validate a file and yield its plan, while no other file is planned.

    `announce` gets each step as it begins. Raises ClientError.
    """
    if not root_helper.is_installed():
        raise ClientError("this machine is not a node", fix="add --cluster NAME")
    require_root("compare the cluster with a file")
    content, path = proposal.read(name), Path(context.spec_file)
    with proposal.one_at_a_time(context.complain), ThreadPoolExecutor(1) as pool:
        announce(f"checking {name}")
        # Both spend most of a second on imports. The helper validates the file too, and only reads.
        planned = pool.submit(proposal.compute, content, path)
        checking.require_valid_on_node(content, path, context, fix=f"correct {name}", name=name)
        announce("comparing it with the cluster")
        yield planned.result()

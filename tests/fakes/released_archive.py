"""Has a release write a PostgreSQL archive, in a process with that release's source and fakes."""

import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path
from tempfile import mkdtemp

import pytest

import postgresql_agents
import postgresql_memory
import postgresql_servers
from muster_agent.postgresql import processes
from postgresql_archive import add_archive, await_archive
from postgresql_restores import Operator


def write(commit, target, scratch):
    """Create the archive as `target`, and return the time at which it had the rows 1 and 2.

    Its backup `first` has row 1. A restore of that has replaced 1, 2 and 3; row 4 has followed.
    """
    import releases  # the release's own fakes lack it

    source = releases.source_of(commit)
    folders = ("tests/fakes", "tools")
    fakes = subprocess.check_output(("git", "-C", releases.ROOT, "archive", commit, *folders))
    subprocess.run(("tar", "-x", "-C", scratch), input=fakes, check=True)
    shutil.copy(postgresql_memory.__file__, scratch / "tests/fakes")
    environment = releases.environment(source)
    environment["PYTHONPATH"] += "".join(f"{os.pathsep}{scratch / each}" for each in folders)
    result = scratch / "result.json"
    subprocess.run((sys.executable, "-P", __file__, target, result), env=environment, check=True)
    moment, modules = json.loads(result.read_text())
    # The virtualenv would supply any module that the source lacks.
    assert [each for each in modules if {source, scratch}.isdisjoint(Path(each).parents)] == []
    return moment


def _commit_and_restore(agents, operator):
    agents.commit(agents.a, 1)
    assert operator.type("snapshot", "--label", "first") == 0
    time.sleep(1)  # a backup's time is in whole seconds
    agents.commit(agents.a, 2)
    moment = datetime.now(UTC).isoformat()
    agents.commit(agents.a, 3)
    assert operator.type("restore", "--point", "first", "--yes") == 0
    agents.commit(agents.a, 4)
    await_archive(agents.a)
    return moment


def _main(target, result):
    def make_root():
        """Stay on the target's volume."""
        root = Path(mkdtemp(prefix="muster-pg-", dir=Path(target).parents[1]))
        shutil.chown(root, "postgres", "postgres")
        return root

    with pytest.MonkeyPatch.context() as patch, ExitStack() as stack:
        patch.setattr(postgresql_servers, "make_root", make_root)
        # A stop ends every process in the resource's scopes, so no lab's server may match.
        patch.setattr(processes, "_unit_prefix", lambda name: f"test-{os.getpid()}-{name}-")
        stack.enter_context(postgresql_memory.releasing(patch))
        members = stack.enter_context(postgresql_servers.members(patch))
        agents = stack.enter_context(postgresql_agents.agents(members, patch))
        repository, operator = add_archive(agents, patch), Operator(agents, patch)
        stack.callback(operator.stop_copies)
        moment = _commit_and_restore(agents, operator)
        agents.crash(agents.a, agents.b, agents.c)
        repository.rename(target)
    modules = [each.__file__ for name, each in sys.modules.items() if name.startswith("muster")]
    Path(result).write_text(json.dumps([moment, modules]))


if __name__ == "__main__":
    _main(*sys.argv[1:])

"""A steady write load from the bastion, which follows the primary."""

import os
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from fake_ec2.ports import MachineError
from muster_bench.rounds import LIMIT
from muster_lab.client import Lab
from muster_lab.views import Node
from observe import wait_until
from postgresql import psql

# A fixed rate gives both sides the same work, and leaves the nodes some of their shared CPU.
SCALE, CLIENTS, RATE = 5, 4, 100
_WARM_UP = 3 * RATE  # transactions
# pgbench ends when it loses its connections.
_FOREVER = f'while :; do pgbench -n -c {CLIENTS} -R {RATE} -T 86400 "$0"; sleep 1; done'
_FAILOVER = "target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=2000"


@contextmanager
def running(lab: Lab, hosts: Sequence[str], login: Mapping[str, str]) -> Iterator[None]:
    """Create pgbench's tables, and run its default transaction while the block runs."""
    words = (f"{name}={value}" for name, value in login.items())
    target = f"host={','.join(hosts)} {' '.join(words)} {_FAILOVER} keepalives_idle=1"
    fill = lab.place_command("bastion", ("pgbench", "-i", "-I", "dtGp", f"-s{SCALE}", target))
    filled = subprocess.run(fill, capture_output=True, text=True, timeout=LIMIT, check=False)
    if filled.returncode:
        raise MachineError(f"pgbench: {filled.stderr}")
    command = lab.place_command("bastion", ("sh", "-c", _FOREVER, target))
    quiet = subprocess.DEVNULL
    with subprocess.Popen(command, stdout=quiet, stderr=quiet, start_new_session=True) as loop:
        try:
            yield
        finally:
            os.killpg(loop.pid, signal.SIGKILL)


def wait_for_load(lab: Lab, primary: Node, dbname: str) -> None:
    """Wait until pgbench has worked on this primary for a few seconds."""

    def done() -> int:
        return int(psql(lab, primary.instance_id, "select count(*) from pgbench_history", dbname))

    wanted = done() + _WARM_UP
    wait_until(lab, lambda: done() >= wanted, "pgbench commits", LIMIT)

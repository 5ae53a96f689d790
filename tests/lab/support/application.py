"""An application beside PostgreSQL: a unit with an address, and with its data on a shared disk."""

from contextlib import AbstractContextManager

from clusters import MODPROBE
from muster_bench.commits import Commits, committing
from muster_lab.client import CHECKOUT, Lab

UNIT, ADDRESS, DIRECTORY = "ledger", "10.0.0.101", "/var/lib/ledger"
PROCESS = f"/usr/bin/python3 /usr/local/bin/{UNIT} "  # the start of its command line
_PROGRAM = CHECKOUT / "tests/bench/muster_chaos/ledger.py"

SPEC = f"""
[[address]]
private_ip = "{ADDRESS}"
group = "front"
with = "{UNIT}"

[[resource]]
id = "{UNIT}"
agent = "systemd:{UNIT}"
health = "http://localhost/"
data = {{ directory = "{DIRECTORY}", on = "data" }}

[[shared_disk]]
name = "data"
create = {{ size = 4, iops = 100, format = "ext4" }}
"""
FILES = {
    f"/usr/local/bin/{UNIT}": _PROGRAM.read_text(encoding="utf-8"),
    f"/etc/systemd/system/{UNIT}.service": "[Service]\n"
    f"ExecStart=/usr/local/bin/{UNIT} serve {DIRECTORY}/ledger\n",
    **MODPROBE,
}


def storing(lab: Lab) -> AbstractContextManager[Commits]:
    """Store ten numbers a second from the bastion while the block runs."""
    return committing(lab, ["write", ADDRESS], {}, _PROGRAM, "")


def list_holders(lab: Lab) -> list[str]:
    """Return the host names of the running nodes that have mounted its directory."""
    return [
        node.hostname
        for node in lab.nodes()
        if node.machine == "up"
        and not lab.run(node.instance_id, "mountpoint", DIRECTORY, check=False).returncode
    ]


def read_numbers(lab: Lab, holder: str) -> set[int]:
    """Return the stored numbers. A power cut can leave zeros between them."""
    script = f"cd {DIRECTORY}; [ ! -e ledger ] || tr -cd '0-9\\n' < ledger"
    return set(map(int, lab.run(holder, "sh", "-ec", script, timeout=60).stdout.split()))


def move(lab: Lab, node: str) -> bool:
    """Move it to the node with this host name; return False if it is there already."""
    if list_holders(lab) == [node]:
        return False
    lab.run(node, "muster", "move", UNIT, node)
    return True

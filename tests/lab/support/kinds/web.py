"""Clusters with one floating address, and a page that names the node that serves it."""

from clusters import Kind
from muster_demo.cluster import CLUSTER, PRIVATE

ADDRESS, SERVICE, GROUP = PRIVATE, "who", "networking-group"


def spec(*, size: int = 3, distribution: bool = False, more: str = "", health: str = "") -> str:
    """Return a spec without tuning; `distribution` names those agents, `health` is TOML."""
    agent, fencing = 'agent = "distribution"', '[fencing]\nagent = "fence_aws"'
    return f"""[cluster]
name = "{CLUSTER}"
size = {size}

[[address]]
private_ip = "{ADDRESS}"
{agent if distribution else ""}

[[resource]]
id = "{SERVICE}"
agent = "systemd:{SERVICE}"
group = "{GROUP}"
data = []
{health and f"health = {health}"}

{fencing if distribution else ""}
{more}
"""


TRIO = Kind("trio", spec())
PAIR = Kind("pair", spec(size=2), size=2, suite="trixie")

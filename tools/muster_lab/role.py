"""The policy that an administrator would give the role of new nodes."""

import functools
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

FULL_ACCESS = {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
"""For clusters that muster does not run."""

_SHIPPED = Path(__file__).resolve().parents[2] / "packaging/aws/node-policy.json"


@functools.cache
def print_policy(
    text: bytes, region: str, cluster: str = "", size: str = ""
) -> dict[str, Any] | None:
    """Return what `muster policy` prints for a spec or for user data; None if it refuses them."""
    from fake_ec2.model import ACCOUNT

    command = ["policy", "-", f"--region={region}", f"--account={ACCOUNT}"]
    command += [f"--cluster={cluster}"] if cluster else []
    command += [f"--size={size}"] if size else []
    done = subprocess.run(
        [sys.executable, "-m", "muster", *command], input=text, capture_output=True, check=False
    )
    return None if done.returncode else dict(json.loads(done.stdout))


def choose_statements(text: bytes | None, region: str, cluster: str, size: str) -> list[Any]:
    """Return the statements for nodes with a spec or user data, and with these values of tags.

    Nodes that get their spec later have the shipped policy, and nodes of no cluster need none.
    """
    from fake_ec2.model import ACCOUNT
    from fake_ec2.policy import fill

    if text and (printed := print_policy(text, region, cluster, size)):
        return list(printed["Statement"])
    if not cluster:
        return []
    shipped = fill(_SHIPPED.read_text("utf-8"), region=region, account=ACCOUNT, cluster=cluster)
    return list(shipped["Statement"])

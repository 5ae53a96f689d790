"""The OCF 1.1 interface between Pacemaker and a resource agent: exit statuses and variables."""

import os
import sys

SUCCESS, ERR_GENERIC, ERR_ARGS, ERR_UNIMPLEMENTED = 0, 1, 2, 3
ERR_PERM, ERR_INSTALLED, ERR_CONFIGURED, NOT_RUNNING = 4, 5, 6, 7
RUNNING_PROMOTED, FAILED_PROMOTED = 8, 9

STATE = "/run/resource-agents"  # where all resource agents keep state until the next boot


def parameter(name: str) -> str:
    """Return an option of the resource, "" if it has none."""
    return os.environ.get(f"OCF_RESKEY_{name}", "").strip()


def seconds(name: str, default: float) -> float:
    """Return a duration of the current operation, which Pacemaker passes in milliseconds."""
    value = parameter(f"CRM_meta_{name}")
    return int(value) / 1000 if value.isdecimal() else default


def resource() -> str:
    """Return the resource's id."""
    return os.environ.get("OCF_RESOURCE_INSTANCE", "")


def report(sentence: str, code: str, fix: str) -> None:
    """Print why an action failed. Pacemaker shows the first line in `pcs status`, and logs both."""
    print(f"ocf-exit-reason:{sentence}", file=sys.stderr)
    print(f"{code}: {fix}", file=sys.stderr)

"""The bucket and the policy of a PostgreSQL cluster with an archive."""

from typing import Any

from muster_lab import role
from muster_lab.client import Lab

BUCKET = "archive"


def create_bucket(lab: Lab) -> None:
    """Create the bucket; it lasts as long as the lab."""
    lab.aws("s3", "mb", f"s3://{BUCKET}")


def policy(spec: str) -> dict[str, Any]:
    """Return what `muster policy` prints for a spec."""
    printed = role.print_policy(spec.encode(), "eu-west-1")
    assert printed, f"`muster policy` refuses the spec:\n{spec}"
    return printed

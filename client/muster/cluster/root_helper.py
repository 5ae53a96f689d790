"""Runs the root helper directly, so that musterd cannot alter its response.

The queries are defined in `muster_helper.for_root`.
"""

import os
from collections.abc import Sequence
from pathlib import Path

from muster.cluster.programs import output
from muster.cluster.trusted import Trusted
from muster.errors import ClientError
from muster_api.constants import PLAN_SECONDS
from muster_api.json_fields import Document, decode, flag, part, rows, text

PROGRAM = "/usr/libexec/muster/muster-helper"


def is_installed() -> bool:
    """Return False where only the client is installed."""
    return os.path.exists(PROGRAM)


def export(*, adoption: bool) -> Document:
    """Return the running cluster like `GET /v1/export`, secrets in values included.

    Raises:
        ClientError: the cluster is not running on this node, or no spec can express it.
    """
    return _ask("adoption" if adoption else "export")


def surplus() -> tuple[list[tuple[Trusted, Trusted]], bool]:
    """Return kind and id of every cluster object that is not in the spec, and if any mounts `data`.

    Raises:
        ClientError: the cluster is not running on this node, or the spec is invalid.
    """
    found = rows(_ask("surplus"), "surplus")
    objects = [(Trusted(text(each, "kind")), Trusted(text(each, "id"))) for each in found]
    return objects, any(text(each, "role") == "data" for each in found)


def release(deleted: Sequence[Trusted]) -> bool:
    """Give up the directories that these objects mount; return True if there are any.

    Raises:
        ClientError: a service would start without its data, and the spec does not request that.
    """
    return flag(_ask("release", *deleted, shows_code=True), "released")


def preview(folder: Path) -> Document:
    """Return the plan for the muster.toml in a folder; see the helper's `preview`.

    Raises:
        ClientError: the cluster is not running on this node, or the file does not suit it.
    """
    return _ask("preview", str(folder))


def nodes_of(instance_id: Trusted) -> list[Trusted]:
    """Return the members that have an address of this instance. Raises ClientError."""
    return [Trusted(text(each, "name")) for each in rows(_ask("nodes", instance_id), "nodes")]


def addresses() -> Sequence[Document]:
    """Return `name`, `address` and `remote` of every node of the cluster.

    Raises:
        ClientError: the cluster is not running on this node.
    """
    return rows(_ask("addresses"), "nodes")


def backup_settings() -> Document:
    """Return the spec's bucket, and the variables for calls to AWS. Raises ClientError."""
    return _ask("backup")


def describe_shared_disks() -> Document:
    """Return disk -> its keys in root's spec, and `tags`. Raises ClientError."""
    return part(_ask("shared-disks"), "disks")


def check_copies(request: Trusted, words: Sequence[Trusted]) -> None:
    """Raise ClientError if a request would take away a copy of data that is still needed."""
    _ask("copies", request, *words, shows_code=True)


def _ask(*question: str, shows_code: bool = False) -> Document:
    printed = output(PROGRAM, *question, codes=frozenset({0, 1}), seconds=PLAN_SECONDS)
    answer = decode(printed) or {}
    if not flag(answer, "ok"):
        what = text(answer, "what") or f"the root helper did not answer `{question[0]}`"
        raise ClientError(
            f"{what} ({text(answer, 'code')})" if shows_code and text(answer, "code") else what,
            why=text(answer, "why"),
            fix=text(answer, "cure") or f"sudo {PROGRAM} {' '.join(question)}",
        )
    return part(answer, "result")

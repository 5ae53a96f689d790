"""Plans and installs a muster.toml that the nodes do not have yet. Root computes the plan."""

import fcntl
import hashlib
import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from muster.client import plain_files
from muster.cluster import cluster_change, programs, root_helper
from muster.errors import ClientError
from muster.spec import spec_file, spread
from muster.user_files import read_bounded
from muster_api.constants import SCHEMA
from muster_api.json_fields import Document, flag, part, rows, text, texts
from muster_common import paths
from muster_common.host import scratch
from muster_common.model import spec_offer
from muster_common.pacemaker import live
from muster_common.text import saved_text

LOCK = f"{paths.HELPER_STATE}/proposal.lock"
RECORD = paths.RECORD_FILE
_TRIED = re.compile(r"resource (create|update) .*\b(settings|archive|extensions)=")
_PORT = re.compile(r"resource update .*\bport=")


@dataclass(frozen=True)
class Proposal:
    """A file and its plan.

    Attributes:
        content: the new muster.toml.
        replaced: the current one, None if there is none.
        plan: a `Plan` of muster_api with the keys `changed` and `kept`. Its name covers both files.
        commands: the name of the plan's commands alone, by which musterd applies them.
        elsewhere: the DC, "" if that is this node.
        consents: the node attributes that let agents do what the plan has announced.
    """

    content: bytes
    replaced: bytes | None
    plan: Document
    commands: str
    elsewhere: str
    consents: Document = field(default_factory=dict)

    @property
    def is_applied(self) -> bool:
        """Whether this node has the file, and the cluster needs no command."""
        return self.content == self.replaced and not rows(self.plan, "commands")


def read(name: str) -> bytes:
    """Return the content of a user's muster.toml. Raises ClientError."""
    fix = "give the path of the cluster's muster.toml"
    try:
        content = read_bounded(name, saved_text.MAX_BYTES)
    except OSError as error:
        raise ClientError(f"cannot read {name}", why=error.strerror or "", fix=fix) from None
    if not content.strip():
        raise ClientError(f"{name} is empty", fix=fix)
    return content


@contextmanager
def one_at_a_time(show: cluster_change.Show) -> Iterator[None]:
    """Wait until no other plan or apply of a file runs on this node."""
    Path(LOCK).parent.mkdir(0o700, exist_ok=True)  # a new node has not run the helper yet
    with open(os.open(LOCK, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            show("muster: waiting for an earlier plan or apply on this node")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def compute(content: bytes, path: Path) -> Proposal:
    """Return what would change if `content` replaced the spec at `path`. Raises ClientError."""
    spread.require_distributable(content)
    replaced = path.read_bytes() if path.exists() else None
    found = _preview(content)
    if fixed := texts(found, "fixed"):
        raise ClientError(
            f"the file changes {', '.join(fixed)}; nothing was changed",
            why="the nodes find and recognize each other by these keys",
            fix="use the values that `muster config` shows on a node",
        )
    commands, node, dc = (text(found, key) for key in ("plan", "node", "dc"))
    changes = [each for each in rows(found, "differences") if not flag(each, "drift")]
    reviewed = [commands, changes, spec_offer.digest(content), spec_offer.digest(replaced)]
    name = hashlib.sha256(json.dumps(reviewed, sort_keys=True).encode()).hexdigest()
    plan = {key: value for key, value in found.items() if key not in {"node", "dc", "consents"}}
    elsewhere = "" if dc == node else dc or "not elected yet"
    plan |= {"plan": name, "schema": SCHEMA}
    return Proposal(content, replaced, plan, commands, elsewhere, part(found, "consents"))


def with_trials(plan: Document, path: Path) -> tuple[Document, Document]:
    """Return musterd's plan once PostgreSQL has tried its options, and `Proposal.consents`.

    musterd cannot run that trial, and neither can a user other than root.

    Raises:
        ClientError: PostgreSQL refuses them.
    """
    commands = [text(each, "command") for each in rows(plan, "commands")]
    # Many agents have a port, and only root can tell whether it is a database's.
    checks_port = not os.geteuid() and any(map(_PORT.search, commands))
    if not (checks_port or any(map(_TRIED.search, commands))):
        return plan, {}
    if os.geteuid():
        why = "only `sudo muster plan` tries a database's settings"
        return {**plan, "effects_unknown": why}, {}
    found = _preview(path.read_bytes() if path.exists() else b"")
    tried = {key: found[key] for key in ("effects", "effects_unknown") if key in found}
    return {**plan, **tried}, part(found, "consents")


def give(consents: Document) -> None:
    """Publish a plan's consents, just before it is applied. Raises ClientError."""
    for name in consents:
        programs.pacemaker().run(live.publish(name, text(consents, name)))


def _preview(content: bytes) -> Document:
    # As in musterd's own comparisons, these hashes only tell changes from drift.
    applied = part(part(plain_files.document(RECORD) or {}, "record"), "applied")
    with scratch.open_directory("muster-plan-") as folder:
        Path(folder, "muster.toml").write_bytes(content)
        Path(folder, "applied.json").write_text(json.dumps(applied), encoding="ascii")
        return root_helper.preview(Path(folder))


def install(proposal: Proposal, path: Path, show: cluster_change.Show) -> list[str]:
    """Give every online node the file; return the others. Raises ClientError."""
    if proposal.content == proposal.replaced:  # an interrupted push may have left others behind
        return spread.push(proposal.content, show)
    # Not written here first: without its offer, the file would pass for a local edit.
    missed = spread.push(proposal.content, show, spec_offer.digest(proposal.replaced))
    spec_file.put(path, proposal.content)
    return missed

"""`[[efs]]`: how a file system is mounted, and the specs that must not use one (ADR 73)."""

import re
from collections.abc import Iterator
from itertools import product
from pathlib import PurePosixPath

from muster_common.messages.message import Problem, Problems
from muster_common.messages.tables import efs as messages
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.efs import Efs
from muster_spec.spec.sections.fencing import Proof
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Options
from muster_spec.spec.stores import usual_directories
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.table import Table

PORT = 2049
# EFS user guide, "Recommended NFS mount settings". A soft mount could lose writes.
_MOUNT = "nfsvers=4.1,rsize=1048576,wsize=1048576,hard,timeo=600,retrans=2,noresvport"
# The monitor calls stat(2) on the directory, which blocks while the server is silent. Its limit
# outlasts `timeo`, after which the client connects again. A stop that blocks ends in a fence.
OPERATIONS: dict[str, Options] = {
    "monitor": {"interval": "20s", "timeout": "90s"},
    "start": {"timeout": "60s"},
    "stop": {"timeout": "60s"},
}
# Known stores whose directory has plain files; their database can be on another server.
_PLAIN_FILES = re.compile(r".*:(forgejo|gitea|grafana-server|jenkins)(@.*|\.service)?")
_ANY_ID = "fs-00000000"  # for a trial build without nodes; `validate` refuses it on a node


class EfsTable(Table):
    """File systems that exist before the nodes; the CIB has only their DNS names."""

    keys = ("efs", "efs-ids")

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        if spec.efs and spec.fencing.prove is Proof.NONE:
            yield from at("fencing.prove", messages.EFS_WITHOUT_FENCING())
        first: dict[str, Efs] = {}
        for index, each in enumerate(spec.efs):
            if (found := id_of(spec, each)) and first.setdefault(found, each) is not each:
                twice = messages.EFS_TWICE(
                    name=first[found].name, other=each.name, file_system=found
                )
                yield from at(f"efs.{index}", twice)
        if facts.members:
            yield from unknown_ids(spec)


def named(spec: Spec, name: str) -> Efs | None:
    """Return the entry with this name."""
    return next((each for each in spec.efs if each.name == name), None)


def id_of(spec: Spec, entry: Efs) -> str | None:
    """Return the id of an entry's file system; None before the module has created it."""
    return entry.file_system or spec.efs_ids.get(entry.name)


def unknown_ids(spec: Spec) -> Iterator[Problem]:
    """Yield the entries that a node cannot mount."""
    for index, each in enumerate(spec.efs):
        if id_of(spec, each) is None:
            yield from at(f"efs.{index}", messages.EFS_ID_UNKNOWN(name=each.name))


def host(file_system: str, region: str) -> str:
    """Return the name that resolves to the mount target in the caller's own zone."""
    domain = "amazonaws.com.cn" if region.startswith("cn-") else "amazonaws.com"
    return f"{file_system}.efs.{region}.{domain}"


def options(spec: Spec, entry: Efs, region: str) -> Options:
    """Return the options of the Filesystem agent, without `directory`."""
    return {
        "device": f"{host(id_of(spec, entry) or _ANY_ID, region)}:/",
        "fstype": "nfs4",
        "options": f"{_MOUNT},context={entry.context}" if entry.context else _MOUNT,
        "force_unmount": "safe",  # the default runs fuser, which blocks on any silent NFS mount
        "fast_stop": "no",  # RHEL 8's default gives up after 6 s
    }


def databases(spec: Spec) -> Iterator[Resource]:
    """Yield the known databases whose files are on EFS."""
    for each in spec.resource:
        usual = usual_directories(each)
        there = [PurePosixPath(one.directory) for one in each.directories if named(spec, one.on)]
        if usual is None or not there or _PLAIN_FILES.fullmatch(each.agent):
            continue
        # If it has no directory on a disk, its configuration may have moved the files here.
        if len(there) == len(each.directories) or any(
            own.is_relative_to(other) or other.is_relative_to(own)
            for own, other in product(there, map(PurePosixPath, usual))
        ):
            yield each


def warnings(spec: Spec) -> Problems:
    """Return the software that should not use EFS. With the fallback, that is an error instead."""
    found = () if spec.fencing.has_fallback else databases(spec)
    return tuple(
        located
        for each in found
        for located in at(
            f"resource.{spec.resource.index(each)}.data", messages.DATABASE_ON_EFS(resource=each.id)
        )
    )

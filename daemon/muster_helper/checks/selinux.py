"""Warns of mounts whose files SELinux would keep from a confined service."""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.tables.efs import EFS_WITHOUT_CONTEXT
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.tables.data import stores


def warnings(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield each mounted EFS file system without a label, if this node enforces SELinux."""
    unlabelled = [each for each in stores.of(spec) if each.efs and not each.efs.context]
    for store in unlabelled if unlabelled and _is_enforcing(host) else ():
        yield EFS_WITHOUT_CONTEXT(name=store.name, directory=store.directories[0].data.directory)


def _is_enforcing(host: Host) -> bool:
    try:
        return host.paths.below("/sys/fs/selinux/enforce").read_bytes().strip() == b"1"
    except OSError:
        return False

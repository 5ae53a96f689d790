"""`take-spec`: this node's muster.toml becomes the one that root has offered to every member.

musterd only says that there is an offer. File and digests come from Pacemaker's configuration,
which only root writes: `muster_common.model.spec_offer`.
"""

import grp

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.messages.cluster.running import COMMAND_FAILED
from muster_common.messages.cluster.spreading import (
    SPEC_MEMBERS_AWAITED,
    SPEC_NOT_AS_SEEN,
    SPEC_OF_OTHER_CLUSTER,
)
from muster_common.model.helper_protocol import Done, TakeSpecParams
from muster_common.model.spec_offer import ANY, HELD, SpecOffer, digest
from muster_common.pacemaker_config.crm_mon import attributes, node_states
from muster_common.spec.schema import Tags
from muster_helper.checks.guards import refuse
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.membership.join_token import unless_part
from muster_helper.system.node import Host
from muster_helper.system.subprocesses import must

_TIMEOUT = 30.0  # seconds; 50 ms at rest
_DAEMON = "musterd"
_MODE = 0o640  # it may hold an inline token


def take(host: Host, params: TakeSpecParams) -> Done:
    """Write the offered file if every member can. Idempotent.

    A remote node has no say: it follows the members, also after it has missed a file.

    Raises:
        HelperError: this node has another file than root has seen, or a member has not said yet
            which one it has.
    """
    found = Snapshot(host, params.identity)
    unless_part(found, params.identity)
    is_remote = state_of(found) is NodeState.REMOTE
    offer = cib.spec_offer(found.cib)
    if offer is None:
        return Done()  # all members have it, or it was called off
    path = host.paths.spec
    own = digest(path.read_bytes() if path.exists() else None)
    held = dict(attributes(found.cluster, HELD))
    if held.get(host.name) != own:
        _say(host, own)
    if own == offer.new or offer.seen == ANY:
        return Done()
    if own != offer.seen and not is_remote:
        refuse(SPEC_NOT_AS_SEEN(path=path))
    _unless_of_cluster(host, offer, params.identity.name)
    others = (node_states(found.cluster) if is_remote else found.nodes).keys() - {host.name}
    silent = sorted(name for name in others if held.get(name) not in {offer.seen, offer.new})
    if silent:
        raise HelperError(SPEC_MEMBERS_AWAITED(members=", ".join(silent)), refused=False)
    host.reach("take-spec:middle")
    if own != offer.seen and path.exists():  # somebody may have edited it here
        atomic_files.replace(path.with_suffix(".toml.replaced"), path.read_bytes(), 0o600)
    atomic_files.replace(path, offer.content, _MODE, (0, _group(host)))
    _say(host, offer.new)
    return Done((f"{path} is the one that root has spread",))


def _unless_of_cluster(host: Host, offer: SpecOffer, cluster: str) -> None:
    """Refuse a file that no cluster can be made of, or another one.

    Raises:
        SettingsError: it is not TOML, or has an invalid key or value.
    """
    with host.scratch() as folder:
        file = folder / "muster.toml"
        file.write_bytes(offer.content)
        name = host.settings(Tags(cluster), file).spec.cluster.name
    if name != cluster:
        refuse(SPEC_OF_OTHER_CLUSTER(wanted=name, cluster=cluster))


def _say(host: Host, own: str) -> None:
    """Let the other members see which file this node has, until it stops."""
    words = ("--node", host.name, "--name", HELD, "--lifetime", "reboot", "--update", own)
    ran = host.run(["crm_attribute", *words], timeout=_TIMEOUT)
    must(ran, COMMAND_FAILED(command="crm_attribute"))


def _group(host: Host) -> int:
    """Return the group of musterd, which reads the file through it."""
    spec = host.paths.spec
    return spec.stat().st_gid if spec.exists() else grp.getgrnam(_DAEMON).gr_gid

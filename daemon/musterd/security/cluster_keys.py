"""The secrets of Corosync, Pacemaker and pcsd, derived from the cluster token."""

from dataclasses import dataclass, field

from musterd.security.cluster_token import Token, derive

_KEY_BYTES = 256  # both authkeys, as in `pcs cluster setup`


@dataclass(frozen=True)
class ClusterKeys:
    """The keys that all members of a cluster share; 256 bytes each, in hexadecimal."""

    corosync: str = field(repr=False)
    pacemaker: str = field(repr=False)


def cluster_keys(token: Token, seed: str, uuid: str) -> ClusterKeys:
    """Derive the keys that the members of a cluster share.

    Args:
        token: the cluster token.
        seed: of the founding decision, hexadecimal: keys of another founding differ.
        uuid: the cluster's.
    """
    context = b"\0" + uuid.encode("ascii") + b"\0" + bytes.fromhex(seed)
    return ClusterKeys(
        corosync=derive(token, b"corosync-authkey" + context, _KEY_BYTES).hex(),
        pacemaker=derive(token, b"pacemaker-authkey" + context, _KEY_BYTES).hex(),
    )

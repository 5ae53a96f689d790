"""The cluster's decision about the role, root's copy of it, and what it means on this node."""

import json
import pwd
from contextlib import suppress
from dataclasses import asdict, dataclass
from xml.etree.ElementTree import Element

from muster_common import atomic_files
from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.host.systemd import IMDS_GUARD
from muster_common.model.instance_role import CONTAINERS, DYNAMIC, NOBODY, parse_users
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import ROLE_USERS
from muster_common.paths import HELPER_STATE
from muster_common.postgresql.options import has_archive

# hacluster runs the alerts and muster-monitor. Through the CIB it is as powerful as root anyway.
OWN_USERS = ("root", "musterd", "hacluster")
DYNAMIC_UIDS = range(61_184, 65_520)  # the range of DynamicUser=
_ENABLED = f"/etc/systemd/system/sysinit.target.wants/{IMDS_GUARD}"
_STORED = f"{HELPER_STATE}/role-policy.json"
_DATABASES = "configuration/resources//primitive[@provider='muster'][@type='postgresql']"
_LAST_UID = 2**32 - 2


@dataclass(frozen=True)
class Policy:
    """What the cluster has decided.

    Attributes:
        users: the value of `ROLE_USERS`; "" where the guard only observes.
        has_archive: whether pgBackRest, which runs as postgres, needs the role.
    """

    users: str = ""
    has_archive: bool = False


@dataclass(frozen=True)
class Access:
    """What the rules allow on this node.

    Attributes:
        policy: its source.
        is_enforced: whether the others are refused, and not only noted.
        users: who is admitted.
        uids: of those who exist.
    """

    policy: Policy
    is_enforced: bool
    users: tuple[str, ...]
    uids: tuple[int, ...]

    @property
    def stamp(self) -> str:
        """Return a text that changes with the rules. `ocf:muster:service` reads its first line."""
        return f"{self.policy.users}\n{self!r}\n"

    def admits(self, uid: int) -> bool:
        """Return True if the rules accept this uid without noting it."""
        return uid in self.uids or (DYNAMIC in self.users and uid in DYNAMIC_UIDS)

    @property
    def admits_containers(self) -> bool:
        """Return True if the rules accept forwarded packets without noting them."""
        return CONTAINERS in self.users


def of_cib(cib: Element) -> Policy | None:
    """Return a cluster's policy; None for the empty CIB with which a node founds or joins one."""
    if cib.find("configuration/resources/*") is None:
        return None
    options = (cib_reader.pairs(each, "instance_attributes") for each in cib.iterfind(_DATABASES))
    return Policy(cib_reader.defaults(cib).get(ROLE_USERS, ""), any(map(has_archive, options)))


def store(paths: Paths, policy: Policy) -> None:
    """Keep a policy for the next boot: a remote node has no CIB of its own. Raises OSError."""
    if _read_stored(paths) != policy:
        paths.state.mkdir(0o700, exist_ok=True)
        # At a join, the supervisor and the agents all get here at once.
        atomic_files.overwrite(paths.below(_STORED), json.dumps(asdict(policy)).encode(), 0o600)


def read(paths: Paths) -> Policy:
    """Return the policy for this node. Without a cluster, it admits no further user."""
    if policy := _read_stored(paths) or of_cib(cluster_mark.saved_cib(paths)):
        return policy
    # A remote node that has run since before muster, or this release, was installed.
    return Policy() if paths.pacemaker_key.exists() else Policy(NOBODY)


def read_access(paths: Paths) -> Access:
    """Return what the rules should allow now. Whoever has enabled the unit wants them enforced."""
    policy = read(paths)
    users = (*OWN_USERS, *(["postgres"] if policy.has_archive else []), *parse_users(policy.users))
    uids = {0, *(uid for each in users if (uid := _find_uid(each)) is not None)}
    is_enforced = bool(policy.users) or paths.below(_ENABLED).is_symlink()
    return Access(policy, is_enforced, tuple(dict.fromkeys(users)), tuple(sorted(uids)))


def name_of(uid: int) -> str:
    """Return the entry of `[instance-role] users` that admits a uid."""
    if uid in DYNAMIC_UIDS:  # its name exists only while its unit runs
        return DYNAMIC
    with suppress(KeyError):
        name = pwd.getpwuid(uid).pw_name
        if parse_users(name) == [name]:
            return name
    return str(uid)


def _find_uid(user: str) -> int | None:
    if user.isdecimal():
        return int(user) if int(user) <= _LAST_UID else None
    with suppress(KeyError):
        return None if user.startswith("@") else pwd.getpwnam(user).pw_uid
    return None


def _read_stored(paths: Paths) -> Policy | None:
    try:
        stored = json.loads(paths.below(_STORED).read_bytes())
        return Policy(str(stored["users"]), bool(stored["has_archive"]))
    except (OSError, ValueError, LookupError, TypeError):
        return None

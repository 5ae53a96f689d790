"""Which cluster may write to an archive (ADR 86)."""

import json
import re
from collections.abc import Collection
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from muster_common.corosync import corosync_conf
from muster_common.paths import COROSYNC_CONF


@dataclass(frozen=True)
class Owner:
    """The object in an archive that names its cluster.

    Attributes:
        identity: see `identify`.
        url: where it was written. Anywhere else, it has been copied with the archive.
        scope: the account and the region of the instances.
        instances: the members, as of the primary's last check.
        timeline: the highest that the cluster had used or seen then.
        end: the last segment that the archive had then.
    """

    identity: str
    cluster: str
    url: str
    scope: str
    instances: tuple[str, ...]
    timeline: int
    end: str = ""

    def admits(self, identity: str, members: Collection[str]) -> bool:
        """Return True if a cluster with these instances, if it knows them, is this owner.

        Copies of the nodes' root volumes have the same identity, but share no instance.
        """
        is_stranger = members and self.instances and {*members}.isdisjoint(self.instances)
        return identity == self.identity and not is_stranger

    def describe(self) -> str:
        """Return the words for a message."""
        if not self.cluster:
            return self.identity
        resource = self.identity.partition("/")[2]
        return f"{resource} of cluster {self.cluster} ({', '.join(self.instances)})"

    def dumps(self) -> str:
        """Return the object. The identity is its first word, which a shell script can compare."""
        fields = asdict(self)
        return f"{fields.pop('identity')} {json.dumps(fields)}\n"

    @classmethod
    def loads(cls, text: str) -> "Owner":
        """Return the owner in an object. Raises ValueError.

        A person who hands the archive over writes only the identity.
        """
        identity, _, rest = text.strip().partition(" ")
        if "/" in identity and not rest:
            return cls(identity, "", "", "", (), 0)
        given = json.loads(rest)
        try:
            cluster, url, scope = (str(given[key]) for key in ("cluster", "url", "scope"))
            instances, end = tuple(map(str, given["instances"])), str(given.get("end", ""))
            end = end if re.fullmatch("[0-9A-F]{24}", end) else ""
            return cls(identity, cluster, url, scope, instances, int(given["timeline"]), end)
        except (KeyError, TypeError) as invalid:
            raise ValueError(f"the owner has no valid {invalid}") from None


def identify(resource: str) -> str:
    """Return `UUID/RESOURCE`, or "" in a cluster without a uuid.

    A clone can have its original's name, spec and data, but each founding draws a new uuid.
    """
    with suppress(FileNotFoundError):
        conf = corosync_conf.parse_partial(Path(COROSYNC_CONF).read_text("utf-8", "replace"))
        if uuid := conf.get("totem", "cluster_uuid"):
            return f"{uuid}/{resource}"
    return ""

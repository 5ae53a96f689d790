"""Which cluster may write to an archive (ADR 86)."""

import json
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
    """

    identity: str
    cluster: str
    url: str
    scope: str
    instances: tuple[str, ...]
    timeline: int

    def describe(self) -> str:
        """Return the words for a message."""
        resource = self.identity.partition("/")[2]
        return f"{resource} of cluster {self.cluster} ({', '.join(self.instances)})"

    def dumps(self) -> str:
        """Return the object. The identity is its first word, which a shell script can compare."""
        fields = asdict(self)
        return f"{fields.pop('identity')} {json.dumps(fields)}\n"

    @classmethod
    def loads(cls, text: str) -> "Owner":
        """Return the owner in an object. Raises ValueError."""
        identity, _, rest = text.partition(" ")
        given = json.loads(rest)
        try:
            cluster, url, scope = (str(given[key]) for key in ("cluster", "url", "scope"))
            instances = tuple(map(str, given["instances"]))
            return cls(identity, cluster, url, scope, instances, int(given["timeline"]))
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

"""The tag that marks what a rehearsal has created. Nothing without it is ever deleted."""

import secrets
from collections.abc import Mapping
from dataclasses import dataclass

TAG = "muster-rehearsal"  # the module reserves the prefix `muster:`


@dataclass(frozen=True)
class Owner:
    """One run; or, without `run_id`, every run with this cluster name."""

    cluster: str
    run_id: str = ""

    @classmethod
    def new(cls, cluster: str) -> "Owner":
        """Return a run that differs from all others, even from those with the same name."""
        return cls(cluster, secrets.token_hex(8))

    @property
    def tags(self) -> dict[str, str]:
        """The tags of a new resource."""
        return {TAG: f"{self.cluster}/{self.run_id}"}

    def tag_list(self, **others: str) -> list[dict[str, str]]:
        """Return `tags` and others in the shape of AWS's APIs."""
        return [{"Key": key, "Value": value} for key, value in (self.tags | others).items()]

    def owns(self, tags: Mapping[str, str]) -> bool:
        """Return True if a resource with these tags is this owner's."""
        cluster, _, run_id = tags.get(TAG, "").partition("/")
        return cluster == self.cluster and run_id != "" and self.run_id in {"", run_id}

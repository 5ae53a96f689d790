"""`[cluster]`: name and size. Other tables derive their defaults from them."""

from muster_spec.cib.tracked import Fragment
from muster_spec.tables.live import Live
from muster_spec.tables.table import Table

SIZES = range(2, 17)


class ClusterTable(Table):
    """The cluster's identity."""

    keys = ("cluster",)


def identity(live: Live) -> Fragment:
    """Return `[cluster]` of a running cluster; an export begins with it."""
    size = min(max(len(live.nodes), SIZES[0]), SIZES[-1])
    return {"name": live.name, "size": size}

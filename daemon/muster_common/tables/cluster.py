"""`[cluster]`: name, size and edition. Other tables derive their defaults from them."""

from muster_common.cib import reader
from muster_common.tables.live import Exported, Live
from muster_common.tables.table import Table

SIZES = range(2, 17)


class ClusterTable(Table):
    """The cluster's identity."""

    keys = ("cluster",)

    def export(self, live: Live) -> Exported:
        size = min(max(len(live.members), SIZES[0]), SIZES[-1])
        found = {"name": live.name, "size": size, "edition": reader.edition(live.root)}
        return Exported({"cluster": found})

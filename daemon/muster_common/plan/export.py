"""Exports a running cluster as a spec."""

from functools import reduce

from muster_common.model.cluster_export import Unsupported
from muster_common.spec import loader
from muster_common.spec.schema import Spec
from muster_common.tables.live import Live, merged
from muster_common.tables.registry import TABLES


def exported(live: Live) -> tuple[Spec, tuple[Unsupported, ...]]:
    """Return the spec that builds such a cluster, and the configuration that it cannot express.

    Raises:
        SettingsError: a name or a value is out of the spec's bounds.
    """
    parts = [each.export(live) for each in TABLES]
    spec = loader.of_tables(reduce(merged, (part.tables for part in parts)))
    for each in TABLES:
        spec = each.refine(spec, live)
    return spec, tuple(each for part in parts for each in part.unsupported)

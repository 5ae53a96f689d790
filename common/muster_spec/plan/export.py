"""Exports a running cluster as a valid spec, and reports everything that the spec lacks."""

from functools import partial

from muster_spec.cib.normal import normalized
from muster_spec.plan import leftovers
from muster_spec.plan.admission import Admission
from muster_spec.plan.leftovers import Leftovers
from muster_spec.plan.validate import validate
from muster_spec.protocol.cluster_export import Unsupported
from muster_spec.spec import loader
from muster_spec.spec.schema import Spec
from muster_spec.tables.cluster import identity
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Live, Source
from muster_spec.tables.registry import TABLES


def exported(live: Live) -> tuple[Spec, tuple[Unsupported, ...]]:
    """Return the spec that builds such a cluster, and the configuration that it cannot express.

    Raises:
        SettingsError: the cluster's name is invalid.
    """
    root, conf = normalized(live.root), leftovers.conf_as_element(live.conf)
    bare = loader.of_tables({"cluster": identity(live)})
    admission = Admission(bare, partial(validate, facts=Facts(subnet=live.subnet)))
    for each in sorted(TABLES, key=lambda table: table.export_turn):
        source = Source(live, root, conf, admission.spec, admission.marks)
        if fragment := each.export(source):
            admission.add(source.implied.of(root, fragment))
    spec = admission.spec
    for each in TABLES:
        spec = each.refine(spec)
    left = Leftovers(admission.marks, admission.reasons)
    return spec, (*left.of_cib(root), *left.of_corosync(conf))

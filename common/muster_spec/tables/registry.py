"""All tables, in the order in which a new cluster is configured.

An element must exist before another one refers to it. A group starts its members in the order of
their creation: floating addresses, resources, balancers, DNS names.
"""

from muster_spec.tables import (
    acls,
    alerts,
    auto_scaling,
    bundles,
    cluster,
    corosync,
    defaults,
    defaults_sets,
    efs,
    founding,
    nodes,
    properties,
    quorum,
    remote,
    shared_disks,
    tags,
)
from muster_spec.tables.addresses import balancers, dns_names, floating_ips
from muster_spec.tables.constraints.table import Constraints
from muster_spec.tables.data.table import DataDirectories
from muster_spec.tables.fencing import devices, levels, watchdog
from muster_spec.tables.resources import groups, primitives
from muster_spec.tables.table import Table

TABLES: tuple[Table, ...] = (
    cluster.ClusterTable(),
    corosync.CorosyncTable(),
    quorum.QuorumTable(),
    properties.Properties(),
    defaults.ResourceDefaults(),
    defaults.OperationDefaults(),
    devices.MainDevice(),
    watchdog.WatchdogDevice(),
    devices.FurtherDevices(),
    levels.Levels(),
    bundles.Bundles(),
    floating_ips.FloatingIps(),
    DataDirectories(),
    primitives.Resources(),
    balancers.Balancers(),
    dns_names.DnsNames(),
    primitives.Utilization(),
    groups.Groups(),
    Constraints(),
    defaults_sets.ResourceDefaultsSets(),
    defaults_sets.OperationDefaultsSets(),
    alerts.Alerts(),
    acls.AclRoles(),
    acls.AclUsers(),
    acls.AclGroups(),
    tags.TagsTable(),
    nodes.Nodes(),
    remote.RemoteNodes(),
    shared_disks.SharedDisks(),
    efs.EfsTable(),
    founding.Founding(),
    auto_scaling.AutoScalingTable(),
)

"""What a new folder's cluster costs in a month, and what `destroy` leaves behind."""

from collections.abc import Iterator

from muster.init import contents, services

# On-demand list prices in USD. They were collected from public copies of AWS's price lists at that
# date, and not read from its Price List API.
REGION, DATE = "us-east-1", "December 2026"
INSTANCE_HOUR = {"t3.small": 0.0208, "t4g.small": 0.0168}
_BALANCER_HOUR = 0.0225
_GP3_GIB, _IO2_GIB, _IO2_IOPS = 0.08, 0.125, 0.065  # a month
_SECRET = 0.40  # a month
_MONITORING = 4.60  # a month, for three nodes; see docs/reference/metrics.md

_HOURS, _NODES = 730, 3
_KEPT_DAYS = 7  # the module's default for keep_deleted_volumes_days
_ROOT_GIB = {"debian": 8, "rhel": 10}  # of the stock images


def describe(project: contents.Project) -> list[str]:
    """Return the lines for `muster init`."""
    items: dict[str, float] = {name: round(price) for name, price in _list_items(project)}
    parts = ", ".join(f"{name} {price:.0f}" for name, price in items.items())
    lines = [
        f"  cost     about {sum(items.values()):.0f} USD a month: {parts}",
        f"           at list prices of {REGION} in {DATE}, which may have changed",
        f"           not counted: {', '.join(_list_uncounted(project))}",
    ]
    if kept := ", ".join(_list_kept(project, items)):
        lines.append(f"  kept     after `destroy`, and billed until you delete them: {kept}")
    return [
        *lines,
        f"  rolls    a replaced node's root volume can be restored for {_KEPT_DAYS} days,"
        f" which costs {_price_root(project) * _KEPT_DAYS * 24 / _HOURS:.2f} USD",
    ]


def _price_root(project: contents.Project) -> float:
    return _ROOT_GIB[project.base.partition("-")[0]] * _GP3_GIB


def _list_items(project: contents.Project) -> Iterator[tuple[str, float]]:
    root = _price_root(project)
    yield "nodes", _NODES * (INSTANCE_HOUR[project.instance_type] * _HOURS + root)
    if project.has_shared_disk:
        yield "shared disk", contents.DISK_GIB * _IO2_GIB + contents.DISK_IOPS * _IO2_IOPS
    if project.service.is_database:
        yield "data volumes", _NODES * services.VOLUME_GIB * _GP3_GIB
    if not project.address:
        yield "load balancer", _BALANCER_HOUR * _HOURS
    yield (
        "monitoring and secrets",
        _MONITORING + _SECRET * (2 if project.service.is_database else 1),
    )


def _list_uncounted(project: contents.Project) -> Iterator[str]:
    if project.is_rhel:
        yield "RHEL's licence"
    if project.has_shared_disk or project.service.is_database:
        yield "backups"
    elif project.service.has_data:
        yield "EFS and its backups"
    yield "traffic, public addresses or NAT, CPU bursts"


def _list_kept(project: contents.Project, items: dict[str, float]) -> Iterator[str]:
    for name in ("shared disk", "data volumes"):
        if name in items:
            yield f"the {name} ({items[name]:.0f} USD a month), snapshots"
    if project.service.has_data and project.survives_zone_loss:
        yield "the EFS file system, its backups"
    if project.service.is_database:
        yield "the login's secret"
    if project.bucket:
        yield "the archive's bucket"

"""Finds the resource whose log is wanted in the CIB, and what writes that log."""

from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster.cluster.names import RESOURCES
from muster.errors import ClientError
from muster_common.health import checks as health_checks
from muster_common.pacemaker.attributes import LOG_FILES
from muster_common.pacemaker.cib_reader import pairs
from muster_common.pacemaker.kill_request import agent_of, unit_of
from muster_common.postgresql import options as postgresql_options

ENGINES = ("docker", "podman")
_TRIGGERS = ("timer", "socket", "path")  # by default, each starts the service of its own name


@dataclass(frozen=True)
class Container:
    """A container, by its engine's program and its name."""

    engine: str
    name: str


@dataclass(frozen=True)
class Subject:
    """A primitive, group, clone or bundle.

    Attributes:
        id: its own id.
        primitives: the ids of its primitives, with those that Pacemaker adds for a bundle.
        units: their systemd units.
        containers: those that their agents run.
        has_postgresql: one of them is muster's PostgreSQL.
        files: the log files that they name.
    """

    id: str
    primitives: tuple[str, ...]
    units: tuple[str, ...]
    containers: tuple[Container, ...]
    has_postgresql: bool
    files: tuple[str, ...] = ()

    @property
    def is_service(self) -> bool:
        """Whether it has a log besides the messages of its agents."""
        return bool(self.units or self.containers or self.has_postgresql or self.files)


def find(cib: Element, typed: str) -> Subject:
    """Return the resource with this id or unit; for "", the only service. Raises ClientError."""
    elements = [
        each for each in cib.iterfind("configuration/resources//*") if each.tag in RESOURCES
    ]
    name = typed.partition(":")[0] or typed  # status numbers the instances of a clone
    if named := [each for each in elements if each.get("id") == name]:
        return _describe(named[0])
    leaves = [_describe(each) for each in elements if each.tag in {"primitive", "bundle"}]
    services = [each for each in leaves if each.is_service]
    if typed:
        unit = health_checks.unit_name(typed)
        services = [each for each in services if unit in each.units or typed in each.primitives]
    if len(services) == 1:
        return services[0]
    ids = [each.id for each in sorted(leaves, key=lambda each: not each.is_service)]
    raise ClientError(
        f"{typed} is not a resource of the cluster" if typed else "name the resource",
        why=f"the cluster has {', '.join(ids[:20]) or 'none'}{' and more' if ids[20:] else ''}",
        fix="muster status",
    )


def _describe(element: Element) -> Subject:
    primitives = list(element.iter("primitive"))
    replicas = list(_list_replicas(element))
    units = [unit for unit in map(unit_of, primitives) if unit]
    units += [
        f"{stem}.service"
        for stem, _, kind in (unit.rpartition(".") for unit in units)
        if kind in _TRIGGERS
    ]
    containers = [
        Container(each.get("type", ""), pairs(each, "instance_attributes").get("name") or name)
        for each in primitives
        if each.get("class") == "ocf" and each.get("type") in ENGINES
        if (name := each.get("id", ""))
    ]
    files = " ".join(pairs(each, "meta_attributes").get(LOG_FILES, "") for each in primitives)
    return Subject(
        id=element.get("id", ""),
        primitives=(*(each.get("id", "") for each in primitives), *(one.name for one in replicas)),
        units=tuple(dict.fromkeys(units)),
        containers=(*containers, *replicas),
        has_postgresql=any(agent_of(each) == postgresql_options.AGENT for each in primitives),
        files=tuple(dict.fromkeys(files.split())),
    )


def _list_replicas(bundle: Element) -> list[Container]:
    """Return a bundle's containers; each has the name of its resource (Pacemaker Explained)."""
    for engine in (each for each in bundle if each.tag in ENGINES):
        counts = (engine.get(name, "") for name in ("replicas", "promoted-max", "masters"))
        count = next((int(each) for each in counts if each.isdecimal() and int(each)), 1)
        return [Container(engine.tag, f"{bundle.get('id')}-{engine.tag}-{n}") for n in range(count)]
    return []

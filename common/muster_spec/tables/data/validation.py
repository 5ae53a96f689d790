"""Finds the `data` that cannot be mounted, or that would not be safe."""

from collections.abc import Iterator
from itertools import product
from pathlib import PurePosixPath

from muster_common import data_directories, nvme
from muster_common.data_directories import overlap
from muster_common.messages.message import Problem
from muster_common.messages.tables import data as messages
from muster_spec.cib.pcs import scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Data, Resource
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at
from muster_spec.tables.data import stores


def validate(spec: Spec) -> Iterator[Problem]:
    """Yield all problems, each with its spec key."""
    disks = {each.name for each in spec.shared_disk}
    for index, each in enumerate(spec.efs):
        if each.name in disks or each.name in (one.name for one in spec.efs[:index]):
            yield from at(f"efs.{index}.name", messages.STORE_TWICE(name=each.name))
    found = stores.of(spec)
    names, earlier = {each.name for each in found}, dict[Data, None]()
    for index, resource in enumerate(spec.resource):
        yield from at(f"resource.{index}.data", *_of_resource(resource, spec))
        yield from at(f"resource.{index}.local_directories", *_of_local_directories(resource))
        yield from at(f"resource.{index}.fresh_start", *_of_requests(resource, spec))
        yield from at(f"resource.{index}.options", *_other_uses(resource, spec, found))
        for number, data in enumerate(map(stores.normalized, resource.directories)):
            key = f"resource.{index}.data" + f".{number}" * isinstance(resource.data, tuple)
            if data.on not in names:
                problem = messages.STORE_UNKNOWN(resource=resource.id, name=data.on)
                yield from at(f"{key}.on", problem)
            yield from at(f"{key}.directory", *of_directory(data, resource, [*earlier]))
            earlier[data] = None
    for index, disk in enumerate(spec.shared_disk):
        if disk.create is not None and disk.create.format and disk.name not in names:
            unused = messages.FORMAT_UNUSED(disk=disk.name)
            yield from at(f"shared_disk.{index}.create.format", unused)


def _of_resource(resource: Resource, spec: Spec) -> Iterator[Problem]:
    if resource.data is True:
        yield messages.DATA_TRUE(resource=resource.id)
    if not resource.directories:
        return
    if resource.bundle or {resource.id, resource.group} & resource_ids.clones(spec).keys():
        yield messages.DATA_ON_SEVERAL_NODES(resource=resource.id)


def _of_local_directories(resource: Resource) -> Iterator[Problem]:
    for local, data in product(resource.local_directories, resource.directories):
        if PurePosixPath(local).is_relative_to(data.directory):
            yield messages.LOCAL_DIRECTORY_FOLLOWS(local=local, directory=data.directory)


def _of_requests(resource: Resource, spec: Spec) -> Iterator[Problem]:
    """A request may name a directory that `data` no longer has, so only its form is checked."""
    requests = stores.read_requests(spec)
    for directory, label in resource.fresh_start.items():
        if not directory.startswith("/"):
            yield messages.REQUEST_NOT_ABSOLUTE(resource=resource.id, directory=directory)
        elif requests[directory.rstrip("/")] != label:
            yield messages.REQUESTS_DIFFER(directory=directory)


def of_directory(data: Data, resource: Resource, earlier: list[Data]) -> Iterator[Problem]:
    """Yield why a directory cannot be mounted, or not beside the earlier ones."""
    if data_directories.belongs_to_node(data.directory):
        yield messages.DIRECTORY_OF_NODE(resource=resource.id, directory=data.directory)
    for other in (each for each in earlier if each != data):
        if overlap(data.directory, other.directory):
            yield messages.DIRECTORIES_OVERLAP(one=data.directory, other=other.directory)
        elif data.on == other.on:
            one, two = (each.path or each.directory for each in (data, other))
            if overlap(one, two):
                yield messages.PATHS_OVERLAP(one=one, other=two, name=data.on)


def _other_uses(
    resource: Resource, spec: Spec, found: tuple[stores.Store, ...]
) -> Iterator[Problem]:
    """Refuse a resource that uses the device of a store, or mounts over one of its directories."""
    if not found:
        return
    volumes = {each.name: each.volume for each in spec.shared_disk}
    values = " ".join(map(scalar, resource.options.values()))
    is_mount = resource.agent.rpartition(":")[2] == "Filesystem"
    point = scalar(resource.options.get("directory", "")) if is_mount else ""
    for store in found:
        volume = volumes.get(store.name)
        if f"{{disk:{store.name}}}" in values or (volume and nvme.serial(volume) in values):
            yield messages.DISK_USED_TWICE(resource=resource.id, disk=store.name)
        for directory in (each.data.directory for each in store.directories):
            if point and overlap(point, directory):
                yield messages.DIRECTORIES_OVERLAP(one=point, other=directory)

"""An EFS file system as a `StoreKind`. AWS Backup takes and restores its restore points."""

from collections.abc import Iterator, Mapping
from pathlib import Path, PurePosixPath
from typing import NoReturn
from xml.etree.ElementTree import Element

from muster.cluster.programs import pacemaker
from muster.data.model import DataStore, Listing, ReplacedData, Say, Site, Step
from muster.errors import ClientError
from muster_api.json_fields import Document, rows, text
from muster_common.data_directories import MOUNTS, RESTORES
from muster_common.pacemaker import cluster_state
from muster_common.records import data_ledger, volume_switches

_KIND = "efs"
_RECIPE = 'the commands under "EFS" in docs/backups.md'


def find(cib: Element) -> Iterator[DataStore]:
    """Yield the stores that are no shared disks."""
    users: dict[str, list[str]] = {}
    for binding in data_ledger.read_bindings(cib).values():
        users.setdefault(PurePosixPath(binding.store).name, []).extend(binding.users)
    for name in sorted(users.keys() - volume_switches.read_volumes(cib).keys()):
        yield DataStore(_KIND, name, tuple(users[name]))


def list_points(site: Site, store: DataStore) -> Listing:
    """Return where the restore points are, and the `path` of each directory that is restored."""
    notes, named = [f"AWS Backup has its restore points; use {_RECIPE}"], {"store": store.name}
    if holder := text(site.run(_KIND, "find-holder", named), "node"):
        notes += (
            f'a restore of {text(each, "directory")} is at path = "{text(each, "path")}"'
            for each in rows(site.run(_KIND, "list-restores", named, holder), "restores")
        )
    return Listing((), notes)


def _refuse(_site: Site, store: DataStore, *_more: object, **_options: object) -> NoReturn:
    raise ClientError(
        f"`muster data` does not back up or restore {store.name}",
        why="it is on EFS, for which AWS Backup does both",
        fix=f"use {_RECIPE}",
    )


take_point = plan_restore = plan_undo = plan_cleanup = delete_replaced = _refuse


def list_replaced(site: Site, store: DataStore) -> list[ReplacedData]:
    """Return nothing: no restore of muster's has replaced files there."""
    site.say(f"{store.name} is on EFS, where muster neither tracks nor deletes former directories")
    return []


def describe_proof(_site: Site, store: DataStore) -> NoReturn:
    """Refuse."""
    raise ClientError(
        f"the drill cannot prove the backup of {store.name}",
        why="it is on EFS, which only AWS Backup restores",
        fix=f"restore a copy while the service runs, with {_RECIPE}",
    )


prove_backup = describe_proof


def _find_holder(arguments: Document, _say: Say) -> Document:
    cluster, mount = cluster_state.read(pacemaker().status()), f"{text(arguments, 'store')}-mount"
    nodes = (each.node for each in (cluster.resources if cluster else ()) if each.id == mount)
    return {"node": next(nodes, "")}


def _list_restores(arguments: Document, _say: Say) -> Document:
    """Return the directories in AWS Backup's restores, which it names after their time."""
    root = Path(MOUNTS, text(arguments, "store"))
    bindings = data_ledger.read_bindings(pacemaker().cib()).values()
    try:
        restores = [
            {"directory": binding.directory, "path": f"/{top.name}{place}"}
            for top in sorted(root.glob(RESTORES))
            for binding in bindings
            for place in dict.fromkeys((binding.place, binding.directory))
            if Path(binding.store) == root and (top / place.lstrip("/")).is_dir()
        ]
    except OSError as error:
        raise ClientError(f"cannot list {root}", why=str(error), fix="muster status") from error
    return {"restores": restores}


STEPS: Mapping[str, Step] = {"find-holder": _find_holder, "list-restores": _list_restores}

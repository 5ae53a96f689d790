"""The kinds of store, and their steps on a member."""

from collections.abc import Sequence
from dataclasses import asdict
from importlib import import_module

from muster.cluster import names
from muster.data import cancellation, hold
from muster.data.model import ANY_KIND, DataStore, Say, Site, StoreKind
from muster.errors import ClientError, UsageError
from muster_api.json_fields import Document, rows, text, texts

MODULES: dict[str, str] = {
    # kind: its module, which is a `StoreKind`
    "postgresql": "muster.data.postgresql",
    "shared-disk": "muster.data.disk.kind",
    "efs": "muster.data.efs",
}


def load(kind: str) -> StoreKind:
    """Return a kind's module."""
    module: StoreKind = import_module(MODULES[kind])
    return module


def run_step(kind: str, step: str, arguments: Document, say: Say) -> Document:
    """Run a step on this member. Raises ClientError."""
    if (kind, step) == (ANY_KIND, "find"):
        cib = names.cib()
        return {"stores": [asdict(store) for each in MODULES for store in load(each).find(cib)]}
    if (kind, step) == (ANY_KIND, "cancel"):
        return cancellation.cancel(arguments, say)
    if (kind, step) == (ANY_KIND, "members"):
        return hold.describe_members()
    if kind not in MODULES or step not in load(kind).STEPS:
        raise ClientError(
            f"this node does not know the step {step!r} of {kind!r}",
            why="its version of muster differs from the workstation's",
            fix="install the same version on both (docs/upgrading.md)",
        )
    return load(kind).STEPS[step](arguments, say)


def find_stores(site: Site, typed: str) -> list[DataStore]:
    """Return the stores that a name selects, all for "". Raises ClientError if there is none."""
    stores = [
        DataStore(text(row, "kind"), text(row, "name"), tuple(texts(row, "aliases")))
        for row in rows(site.run(ANY_KIND, "find", {}), "stores")
        if text(row, "kind") in MODULES
    ]
    if not stores:
        raise ClientError(
            "the cluster has no store",
            why="no resource has `data`, and none is muster's PostgreSQL",
            fix="see docs/backups.md for other data, and for the configuration",
        )
    named = [store for store in stores if typed in {"", store.name}]
    if selected := named or [store for store in stores if typed in store.aliases]:
        return selected
    raise ClientError(
        f"{typed} is not a store of the cluster",
        why=f"the stores are: {_join_names(stores)}. A restore point is named with --point",
        fix=site.format_command("list"),
    )


def find_store(site: Site, typed: str, verb: str) -> DataStore:
    """Return the one store that a name selects. Raises ClientError."""
    first, *others = stores = find_stores(site, typed)
    if others:
        raise UsageError(
            f"name one store: {_join_names(stores)}", fix=site.format_command(verb, first.name)
        )
    return first


def _join_names(stores: Sequence[DataStore]) -> str:
    return ", ".join(store.name for store in stores)

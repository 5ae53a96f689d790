"""The constraints that tie a service to its stores."""

from collections.abc import Iterable, Iterator

from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Colocation, Constraint, Order
from muster_spec.tables import resource_ids
from muster_spec.tables.data import stores

MANDATORY = {"INFINITY", 1_000_000}


def derived(spec: Spec, written: Iterable[Constraint]) -> Iterator[Constraint]:
    """Yield the constraints, each once; `written` are all others."""
    if not (found := stores.of(spec)):
        return
    yield from dict.fromkeys(_colocations(spec, found, written))
    for each in (each for store in found for each in store.directories):
        for user in each.users:
            yield Order("order", each.id, then=user)
            # A service that gets its `data` while it runs must have stopped before the copy.
            yield Order("order", user, "stop", each.copy_id, kind="Optional", symmetrical=False)


def _colocations(
    spec: Spec, found: tuple[stores.Store, ...], written: Iterable[Constraint]
) -> Iterator[Colocation]:
    """Pacemaker places the resources that a service follows independently of each other.

    So whatever a service follows besides its store is tied to that store too.
    """
    members, clones = resource_ids.members_of(spec), resource_ids.clones(spec)
    tops = {name: top for top in resource_ids.groups(spec) for name in members[top]}
    everywhere = {*clones, *clones.values(), *(each.id for each in spec.bundle)}
    groups = [store.group for store in found]
    follows: dict[str, list[Colocation]] = {}
    for each in written:
        if isinstance(each, Colocation) and each.resource and each.score in MANDATORY:
            follows.setdefault(tops.get(each.resource, each.resource), []).append(each)
    first: dict[str, str] = {}  # a resource or group -> the first store that it needs
    for store in found:
        waiting = [tops.get(name, name) for each in store.directories for name in each.users]
        seen = set(groups)
        while waiting:
            if (name := waiting.pop(0)) in seen:
                continue
            seen.add(name)
            # Following the whole group, it would stop with any other service's directory.
            yield Colocation("colocation", name, with_=store.first)
            if first.setdefault(name, store.first) != store.first:
                yield Colocation("colocation", store.group, with_=first[name])
            for each in follows.get(name, ()):
                other = tops.get(each.with_ or name, each.with_ or name)
                if other in everywhere:
                    yield Colocation(
                        "colocation", store.group, with_=each.with_, with_role=each.with_role
                    )
                else:
                    waiting.append(other)

"""Which resources of a spec run together."""

from collections.abc import Iterator

from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Colocation
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables import resource_ids
from muster_spec.tables.data import stores


class Layout:
    """Which resources groups and colocations keep on one node."""

    def __init__(self, spec: Spec) -> None:
        self._leaders: dict[str, str] = {}
        self.members = resource_ids.members_of(spec)
        self.promotable = resource_ids.promotable(spec)
        clones = resource_ids.clones(spec)
        self.cloned = {*clones, *clones.values(), *(each.id for each in spec.bundle)}
        self.cloned |= {each for name in self.cloned for each in self.members.get(name, ())}
        for name, members in self.members.items():
            self._join(name, *members)
        for address in spec.address:
            self._join(address.group, address.with_ or address.group)
        for store in stores.of(spec):
            self._join(store.group, *(name for each in store.directories for name in each.users))
        for _, each in attractions(spec):
            in_sets = (name for one in each.sets for name in one.resources)
            self._join(*filter(None, (each.resource, each.with_, *in_sets)))

    def place(self, name: str) -> str:
        """Return a value that is equal for the ids of resources that run together."""
        while name in self._leaders:
            name = self._leaders[name]
        return name

    def places(self, resources: list[Resource]) -> set[str]:
        """Return the places of these resources."""
        return {self.place(each.id) for each in resources}

    def _join(self, *names: str) -> None:
        places = [*dict.fromkeys(map(self.place, names))]
        self._leaders |= dict.fromkeys(places[1:], places[0]) if places else {}


def attractions(spec: Spec) -> Iterator[tuple[int, Colocation]]:
    """Yield the colocations with a positive score, each with its index."""
    for index, each in enumerate(spec.constraint):
        if isinstance(each, Colocation) and not str(each.score).startswith(("-", "0")):
            yield index, each

"""`[[tag]]`: one name for several resources."""

from collections.abc import Iterator

from muster_common.cib import resources
from muster_common.messages.cluster import settings as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand, Stage
from muster_common.spec.schema import Spec
from muster_common.tables import resource_ids
from muster_common.tables.checks import at, ids_of
from muster_common.tables.facts import Facts
from muster_common.tables.live import Exported, Live
from muster_common.tables.table import WholeTable


class Tags(WholeTable):
    """Tags and their members."""

    keys = ("tag",)
    kinds = ("tag",)
    path = "tags/tag"

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of("tag", spec.tag)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        known = resource_ids.cib_ids(spec)
        for index, tag in enumerate(spec.tag):
            for name in tag.resources:
                if name not in known:
                    problem = messages.CIB_REFERENCE_UNKNOWN(where=f"[[tag]] {tag.id}", name=name)
                    yield from at(f"tag.{index}.resources", problem)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        known = resource_ids.cib_ids(spec)
        for tag in spec.tag:
            members = tuple(dict.fromkeys(known[name] for name in tag.resources))
            argv, why = ("tag", "create", tag.id, *members), f"[[tag]] {tag.id} of the spec"
            yield PcsCommand(argv, why, self.owner(tag.id), Stage.REFERENCE, members)

    def export(self, live: Live) -> Exported:
        clones = resources.cloned(live.root)
        found = [
            {
                "id": each.get("id", ""),
                "resources": [clones.get(name, name) for one in each if (name := one.get("id"))],
            }
            for each in self.elements(live.root)
        ]
        return Exported({"tag": found})

"""`[[tag]]`: one name for several resources."""

from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables.common import CIB_REFERENCE_UNKNOWN
from muster_common.model.config_diff import PcsCommand, Stage
from muster_spec.cib.tracked import Fragment, Read, Reading, refused
from muster_spec.spec.schema import Spec
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at, ids_of
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.table import WholeTable


class TagsTable(WholeTable):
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
                    problem = CIB_REFERENCE_UNKNOWN(where=f"[[tag]] {tag.id}", name=name)
                    yield from at(f"tag.{index}.resources", problem)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        known = resource_ids.cib_ids(spec)
        for tag in spec.tag:
            members = tuple(dict.fromkeys(known[name] for name in tag.resources))
            argv, why = ("tag", "create", tag.id, *members), f"[[tag]] {tag.id} of the spec"
            yield PcsCommand(argv, why, self.owner(tag.id), Stage.REFERENCE, members)

    def export(self, source: Source) -> Fragment:
        names = resource_ids.spec_names(source.spec)
        return {"tag": [_exported(each, names) for each in self.elements(source.root)]}


def _exported(tag: Element, names: Mapping[str, str]) -> Read:
    reading = Reading()
    members = [reading.get(each, "id") for each in tag.iterfind("obj_ref")]
    if unknown := [each for each in members if each not in names]:
        return refused(tag, f"the spec cannot refer to {unknown[0]}")
    return reading.whole(
        tag, {"id": tag.get("id", ""), "resources": [names[each] for each in members]}
    )

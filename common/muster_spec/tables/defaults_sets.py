"""`[[resource-defaults-set]]` and `[[resource-op-defaults-set]]`: defaults with a rule."""

import re
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables.defaults_sets import DEFAULTS_RULE_INVALID
from muster_common.model.config_diff import PcsCommand
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.cib_reader import DEFAULT, DEFAULTS, OPERATION_DEFAULT, plain
from muster_spec.cib.pcs import pairs
from muster_spec.cib.rules import rule_text, rule_words
from muster_spec.cib.tracked import Fragment, Read, Reading, refused
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import DefaultsSet
from muster_spec.tables.checks import at, ids_of, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.table import WholeTable

_ABOUT = r"(?:resource [a-z-]*:[\w.-]*:[\w@.-]*|op [\w-]+(?: interval=\w+)?)"
_WHEN = r"(?:date (?:[gl]t \S+|in_range .+)|date-spec(?: [a-z]+=[\d-]+)+)"
# Each comparison of a rule. How they are combined is left to pcs, which validates the rule again.
_RULE = re.compile(rf"(?:\( ?)*(?:{_ABOUT}|{_WHEN})(?: ?\))*(?: (?:and|or) |$)")


class _DefaultsSets(WholeTable):
    """The conditional sets of one kind of defaults."""

    defaults = ""  # the kind of the unconditional defaults

    def _entries(self, spec: Spec) -> tuple[DefaultsSet, ...]:
        found: tuple[DefaultsSet, ...] = getattr(spec, self.keys[0].replace("-", "_"))
        return found

    def elements(self, cib: Element) -> list[Element]:
        return cib_reader.conditional_defaults(cib, self.defaults)

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of(self.keys[0], self._entries(spec))

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_each(self.keys[0], self._entries(spec), self._validate)

    def _validate(self, entry: DefaultsSet) -> Iterator[Problem]:
        where = f"[[{self.keys[0]}]] {entry.id}"
        yield from validate_options(f"{where} meta", "meta", entry.meta)
        words = rule_words(entry.rule)
        rest = " ".join(words)
        while rest and (found := _RULE.match(rest)):
            rest = rest[found.end() :]
        if rest or not words or ("op" in words and self.defaults == DEFAULT):
            yield from at("rule", DEFAULTS_RULE_INVALID(where=where, rule=entry.rule))

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in self._entries(spec):
            argv = (
                *(*DEFAULTS[self.defaults], "set", "create", f"id={each.id}"),
                *((f"score={each.score}",) if each.score else ()),
                *("meta", *pairs(each.meta), "rule", *rule_words(each.rule)),
            )
            why = f"[[{self.keys[0]}]] {each.id} of the spec"
            yield PcsCommand(argv, why, self.owner(each.id))

    def export(self, source: Source) -> Fragment:
        return {self.keys[0]: [_exported(each) for each in self.elements(source.root)]}


class ResourceDefaultsSets(_DefaultsSets):
    """Conditional meta attributes of resources."""

    keys = ("resource-defaults-set",)
    kinds = ("resource defaults set",)
    defaults = DEFAULT


class OperationDefaultsSets(_DefaultsSets):
    """Conditional options of operations."""

    keys = ("resource-op-defaults-set",)
    kinds = ("resource op defaults set",)
    defaults = OPERATION_DEFAULT


def _exported(held: Element) -> Read:
    reading, meta = Reading(), {}
    for pair in held.iterfind("nvpair"):
        if pair.get("value") and pair.get("name") not in meta:
            meta[reading.get(pair, "name")] = plain(reading.get(pair, "value"))
    entry = {
        "id": held.get("id", ""),
        "rule": rule_text(held.findall("rule")[0], reading),
        "meta": meta,
        "score": plain(reading.get(held, "score", "0")),
    }
    return reading.whole(held, entry) if meta else refused(held, "it sets nothing")

"""Builds a valid spec from exported fragments, leaving out only the values that it refuses."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.errors import SettingsError
from muster_common.messages.message import Problems
from muster_spec.cib.tracked import Fragment, Mark, Read
from muster_spec.spec import loader
from muster_spec.spec.schema import Spec


@dataclass
class Admission:
    """The spec so far, which is always valid.

    Attributes:
        spec: with all accepted values.
        validate: returns a spec's problems.
        marks: what the accepted values stand for.
        reasons: why an element was refused.
    """

    spec: Spec
    validate: Callable[[Spec], Problems]
    marks: set[Mark] = field(default_factory=set)
    reasons: dict[Element, str] = field(default_factory=dict)
    _accepted: set[Read] = field(default_factory=set)
    _tables: Fragment = field(default_factory=dict)

    def add(self, fragment: Read) -> None:
        """Add as much of a fragment as keeps the spec valid."""
        self._tables = self._tables or loader.tables_of(self.spec)
        self._accepted = set()
        self._admit(fragment, [fragment])
        self._tables = _merged(self._tables, _rendered([fragment], self._accepted))
        for each in _nested(fragment):
            if each in self._accepted:
                self.marks |= each.marks
            elif each.refused:
                self.reasons[each.element] = each.refused

    def _admit(self, fragment: Read, reads: Sequence[Read]) -> None:
        """Try all at once, then each half; of a single one, try its parts separately."""
        reads = [each for each in reads if not each.refused]
        everything = {inner for each in reads for inner in _nested(each) if not inner.refused}
        if not reads or not (why := self._attempt(fragment, everything)):
            return
        if len(reads) > 1:
            self._admit(fragment, reads[: len(reads) // 2])
            self._admit(fragment, reads[len(reads) // 2 :])
        elif len(everything) == 1 or (why := self._attempt(fragment, {*reads})):
            self.reasons[reads[0].element] = why
        else:
            self._admit(fragment, [*_children(reads[0].value)])

    def _attempt(self, fragment: Read, more: set[Read]) -> str:
        """Accept more values; return why not, "" on success."""
        tables = _merged(self._tables, _rendered([fragment], self._accepted | more))
        try:
            spec = loader.of_tables(tables)
        except SettingsError as invalid:
            return invalid.problem.why or invalid.problem.what
        if problems := self.validate(spec):
            return problems[0].sentence
        self.spec = spec
        self._accepted |= more
        return ""


def _children(value: Any) -> Iterator[Read]:
    if isinstance(value, Read):
        yield value
    elif isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _children(each)


def _nested(read: Read) -> Iterator[Read]:
    yield read
    for each in _children(read.value):
        yield from _nested(each)


def _rendered(value: Any, accepted: set[Read]) -> Any:
    """Return plain values, without those that are not accepted."""

    def is_kept(each: object) -> bool:
        return not isinstance(each, Read) or each in accepted

    if isinstance(value, Read):
        return _rendered(value.value, accepted)
    if isinstance(value, dict):
        return {key: _rendered(each, accepted) for key, each in value.items() if is_kept(each)}
    if isinstance(value, list):
        return [_rendered(each, accepted) for each in value if is_kept(each)]
    return value


def _merged(tables: Fragment, fragments: Sequence[Fragment]) -> Fragment:
    """Return the tables with the fragments' keys and entries added."""
    found = dict(tables)
    for key, value in (item for fragment in fragments for item in fragment.items()):
        known = found.get(key)
        if isinstance(known, dict):
            found[key] = _merged(known, [value])
        else:
            found[key] = [*known, *value] if isinstance(known, list) else value
    return found

"""Tracks which parts of a CIB an exported value stands for.

A table reads XML through a `Reading` and wraps the result in a `Read`. If the spec accepts the
value, its marks count as exported. Whatever has no mark in the end is reported, so a part that no
table knows cannot be lost.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any
from xml.etree.ElementTree import Element

from muster_common.pacemaker import runtime
from muster_common.pacemaker.cib_reader import in_force, plain
from muster_common.redaction import is_secret

Mark = tuple[Element, str]
"""An element and one of its attributes; "" stands for the element itself."""
Fragment = dict[str, Any]
"""Tables of the spec, in which any value or entry may be a `Read`."""


@dataclass(frozen=True, eq=False)
class Read:
    """A value that the spec may accept or refuse on its own.

    Attributes:
        value: may contain further `Read`s, which can be refused without this one.
        element: where it comes from.
        marks: what it stands for.
        refused: why the table already knows that the spec cannot have it.
    """

    value: Any
    element: Element
    marks: frozenset[Mark] = frozenset()
    refused: str = ""


@dataclass
class Reading:
    """Collects the marks for one value."""

    marks: set[Mark] = field(default_factory=set)

    def mark(self, element: Element, *names: str) -> None:
        """Mark an element, its id, and these attributes."""
        self.marks.update((element, name) for name in ("", "id", *names))

    def get(self, element: Element, name: str, default: str = "") -> str:
        """Return an attribute, and mark it."""
        self.mark(element, name)
        return element.get(name, default)

    def imply(self, *reads: Read) -> None:
        """Take over the marks of values that need no key, such as those equal to a default."""
        for each in reads:
            self.marks |= each.marks

    def required(self, value: Any) -> Any:
        """Return a value without its `Read`s: it is accepted with this reading or not at all."""
        if isinstance(value, Read):
            self.imply(value)
            return self.required(value.value)
        if isinstance(value, dict):
            kept = {key: each for key, each in value.items() if not _is_refused(each)}
            return {key: self.required(each) for key, each in kept.items()}
        if isinstance(value, list):
            return [self.required(each) for each in value if not _is_refused(each)]
        return value

    def of(self, element: Element, value: Any) -> Read:
        """Return the value with the marks so far."""
        self.mark(element)
        return Read(value, element, frozenset(self.marks))

    def whole(self, element: Element, value: Any) -> Read:
        """Return a value that is only right if it expresses all of the element.

        A constraint without one of its rules, or an alert without its filter, means something
        else. Only secrets and the element's description may be missing.
        """
        read = self.of(element, self.required(value))
        missing = next(_unread(element, read.marks | {(element, "description")}), "")
        return refused(element, f"the spec has no key for {missing}") if missing else read


def refused(element: Element, why: str) -> Read:
    """Return the record of an element that the spec cannot express."""
    return Read(None, element, refused=why)


def _is_refused(value: object) -> bool:
    return isinstance(value, Read) and bool(value.refused)


def _unread(element: Element, marks: frozenset[Mark]) -> Iterator[str]:
    if element.tag == "nvpair" and is_secret(element.get("name", "")):
        return
    if element.tag not in {"instance_attributes", "meta_attributes"} or (element, "") in marks:
        if (element, "") not in marks:
            yield f"<{element.tag}>"
        yield from (name for name in element.attrib if (element, name) not in marks)
    for child in element:
        yield from _unread(child, marks)


def read_pairs(
    owner: Element | None, tag: str, objection: Callable[[str], str] = lambda _name: ""
) -> dict[str, Read]:
    """Return the configured values in force in an element's sets of one kind.

    Secrets, empty values and state stay unread.

    Args:
        owner: the element with the sets.
        tag: of the sets.
        objection: name -> why pcs would refuse it, "" if it would not.
    """
    found = {}
    for name, (held, pair) in in_force(owner.findall(tag) if owner is not None else ()).items():
        reading = Reading()
        value = reading.get(pair, "value")
        about = (owner if owner is not None else held, held, pair)
        state = runtime.is_runtime(*about) or runtime.is_temporary(*about)
        if value and not state and not is_secret(name):
            reading.mark(pair, "name")
            reading.mark(held, "score")
            why = objection(name)
            found[name] = refused(pair, why) if why else reading.of(pair, plain(value))
    return found


def read_attribute(element: Element, name: str) -> Read:
    """Return one attribute as a value of its own."""
    return Read(plain(element.attrib[name]), element, frozenset({(element, name)}))


def nonempty(**values: Any) -> Fragment:
    """Return the keys that have a value."""
    return {key: value for key, value in values.items() if value}

"""Changes a copy of the CIB as pcs would."""

from itertools import count
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker import cib_reader
from muster_common.text.durations import milliseconds
from muster_spec.cib.resources import agent_of

DEFAULTS = "meta_attributes"


def is_duration(value: str | None, expected: str | None) -> bool:
    """Return True if both are unset, or the same duration."""
    if value is None or expected is None:
        return value is expected
    return milliseconds(value) == milliseconds(expected)


class Editor:
    """A CIB, with its primitives by id."""

    def __init__(self, cib: Element) -> None:
        self.cib = cib
        found = cib.iterfind("configuration/resources//primitive")
        self.primitives = {each.get("id", ""): each for each in found}
        self._ids = {each.get("id") for each in cib.iterfind("configuration//*[@id]")}

    def find(self, name: str, agent: str) -> Element | None:
        """Return a primitive, None if it is missing or has another agent."""
        found = self.primitives.get(name)
        return found if found is not None and agent_of(found) == agent else None

    def has(self, name: str) -> bool:
        """Return True if an element has this id."""
        return name in self._ids

    def new_id(self, name: str) -> str:
        """Reserve an id that begins with `name`."""
        free = next(one for n in count() if (one := f"{name}-{n}" if n else name) not in self._ids)
        self._ids.add(free)
        return free

    def section(self, tag: str) -> Element:
        """Return a part of the configuration, which is created if necessary."""
        return _child(_child(self.cib, "configuration"), tag)

    def set(self, parent: Element, tag: str, name: str, value: str) -> None:
        """Set the value that is in force where no rule applies."""
        if found := cib_reader.in_force(parent.iterfind(tag)).get(name):
            found[1].set("value", value)
            return
        sets = cib_reader.by_precedence(parent.iterfind(tag))
        held = next((each for each in sets if each.find("rule") is None and each.get("id")), None)
        if held is None:
            held = SubElement(parent, tag, id=self.new_id(f"{parent.get('id', parent.tag)}-{tag}"))
        SubElement(
            held, "nvpair", id=self.new_id(f"{held.get('id')}-{name}"), name=name, value=value
        )

    def remove(self, parent: Element, tag: str, name: str) -> None:
        """Remove the value that is in force where no rule applies."""
        held, pair = cib_reader.in_force(parent.iterfind(tag))[name]
        held.remove(pair)

    def add_operation(self, primitive: Element, action: str, timeout: str) -> Element:
        """Add an operation that does not recur."""
        name = self.new_id(f"{primitive.get('id')}-{action}-interval-0s")
        operations = _child(primitive, "operations")
        return SubElement(operations, "op", id=name, name=action, interval="0s", timeout=timeout)


def _child(parent: Element, tag: str) -> Element:
    found = parent.find(tag)
    return SubElement(parent, tag) if found is None else found

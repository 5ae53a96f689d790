"""A CIB in memory, with the look-ups that `stencil` needs."""

from collections import Counter
from collections.abc import Iterator
from xml.etree.ElementTree import Element

# Their `id` refers to another element.
REFERENCES = frozenset({"resource_ref", "obj_ref", "role"})

Option = tuple[str, str, str]  # agent, name, value


def own_id(element: Element) -> str:
    """Return the id that an element defines, "" for none."""
    return "" if element.tag in REFERENCES else element.get("id", "")


def options(within: Element) -> Iterator[Option]:
    """Yield the options of every primitive."""
    for primitive in within.iter("primitive"):
        agent = ":".join(primitive.get(key, "") for key in ("class", "provider", "type"))
        for pair in primitive.iterfind("instance_attributes/nvpair"):
            yield agent, pair.get("name", ""), pair.get("value", "")


class Index:
    """The elements of a CIB's configuration by id, their parents, and how often options occur."""

    def __init__(self, root: Element) -> None:
        self.root = root
        self.configuration = next(root.iter("configuration"))
        self.by_id: dict[str, Element] = {}
        self.parent: dict[Element, Element] = {}
        self.options = Counter(options(root))
        self.register(self.configuration)

    def register(self, subtree: Element) -> None:
        """Record the ids and parents within a subtree."""
        for element in subtree.iter():
            if name := own_id(element):
                self.by_id[name] = element
            self.parent.update((child, element) for child in element)

    def lineage(self, element: Element) -> Iterator[Element]:
        """Yield an element and its ancestors below the configuration."""
        while element in self.parent:
            yield element
            element = self.parent[element]

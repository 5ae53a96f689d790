"""Repeats the effect of a pcs command for similar commands, without running pcs (ADR 43).

A stencil is the XML that pcs added for one command. Another command fits it if its words differ
only where that XML reproduces a word verbatim, and if the elements that it names are of the same
kind. Nothing here knows the syntax of pcs. In any doubt there is no fit, and pcs runs.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster_helper.cluster.cib_index import REFERENCES, Index, options, own_id

_PAIR = re.compile(r"([A-Za-z_][\w-]*)=(.*)", re.DOTALL)
_REFERRING = ("rsc", "with-rsc", "first", "then")
_RESOURCES = frozenset({"primitive", "group"})
_UNITS = frozenset({"systemd", "service"})  # all agents of these classes have the same metadata
# What may replace a word: values that pcs neither validates nor treats differently.
_OPTION = r"\S(.*\S)?"
_COUNT = r"[1-9]\d{0,5}"
_DURATION = rf"{_COUNT}(s|m|min|h)?"
_UNIT = r"[\w@.-]+"


class _UnsuitableError(Exception):
    """The effect of a command is more than the insertion of new elements."""


@dataclass(frozen=True)
class _Insertion:
    """New XML below the element `anchor` ("" for the configuration) and the id-less `path`."""

    anchor: str
    path: str
    before: str  # the tag of the following sibling, "" at the end


@dataclass(frozen=True)
class _Slot:
    """An attribute of the new XML that holds a word, without its `prefix`."""

    number: int  # of the element, in document order
    attribute: str
    prefix: str
    pattern: str


@dataclass(frozen=True)
class Stencil:
    """The effect of one command.

    Attributes:
        words: the command's arguments.
        added: one child for each insertion; a `moved` element stands for one that existed.
        insertions: where they go.
        slots: position of a word -> the attribute that holds it.
        names: position of a word -> the id in it.
        owners: each id in the effect -> the name that it begins with.
        changed: the names of existing elements that are modified or moved.
        contexts: name -> what its element was before the command.
        shared: the options whose values other resources of the agent had too.
    """

    words: tuple[str, ...]
    added: Element
    insertions: tuple[_Insertion, ...]
    slots: Mapping[int, _Slot]
    names: Mapping[int, str]
    owners: Mapping[str, str]
    changed: frozenset[str]
    contexts: Mapping[str, object]
    shared: frozenset[str]

    def apply(self, words: Sequence[str], cib: Index, installed: Callable[[str], bool]) -> bool:
        """Apply a command's change to the CIB; return False, and change nothing, unless it fits.

        Args:
            words: the command's arguments.
            cib: changed in place.
            installed: whether the agent with this name exists.
        """
        renames = self._renames(words, cib)
        if renames is None:
            return False
        added = self._filled(words, renames)
        new = [own_id(each) for each in added.iter() if own_id(each) and each.tag != "moved"]
        if len({*new} - cib.by_id.keys()) < len(new) or not _shared(added, cib) <= self.shared:
            return False
        parents = [self._parent(each, renames, cib) for each in self.insertions]
        units = (words[n] for n, slot in self.slots.items() if slot.attribute == "type")
        if None in parents or not all(map(installed, units)):
            return False
        cib.options.update(options(added))
        _fetch_moved(added, cib)
        for insertion, parent, element in zip(self.insertions, parents, added, strict=True):
            if parent is not None:
                following = (n for n, each in enumerate(parent) if each.tag == insertion.before)
                parent.insert(next(following, len(parent)), element)
                cib.parent[element] = parent
                cib.register(element)
        return True

    def _renames(self, words: Sequence[str], cib: Index) -> dict[str, str] | None:
        """Return the stencil's names -> those of a command; None if the command does not fit."""
        if len(words) != len(self.words):
            return None
        renames = {}
        for position, (old, new) in enumerate(zip(self.words, words, strict=True)):
            if name := self.names.get(position):
                prefix = re.escape(old.removesuffix(name))
                found = re.fullmatch(rf"{prefix}([A-Za-z_][\w.-]*)", new, re.ASCII)
                if found is None:
                    return None
                renames[name] = found[1]
            elif new != old:
                slot = self.slots.get(position)
                if slot is None or not re.fullmatch(re.escape(slot.prefix) + slot.pattern, new):
                    return None
        alike = all(
            _context(cib, new, words, deep=old in self.changed) == self.contexts[old]
            for old, new in renames.items()
        )
        return renames if alike and len({*renames.values()}) == len(renames) else None

    def _renamed(self, name: str, renames: Mapping[str, str]) -> str:
        owner = self.owners[name]
        return renames[owner] + name.removeprefix(owner)

    def _filled(self, words: Sequence[str], renames: Mapping[str, str]) -> Element:
        added = deepcopy(self.added)
        elements = list(added.iter())
        for element in elements:
            for key in _referring(element):
                element.set(key, renames.get(element.attrib[key], element.attrib[key]))
            if name := own_id(element):
                element.set("id", self._renamed(name, renames))
        for position, slot in self.slots.items():
            element, value = elements[slot.number], words[position].removeprefix(slot.prefix)
            if slot.attribute == "interval":  # pcs puts it into the operation's id
                stem = own_id(element).removesuffix(element.attrib["interval"])
                element.set("id", stem + value)
            element.set(slot.attribute, value)
        return added

    def _parent(self, place: _Insertion, renames: Mapping[str, str], cib: Index) -> Element | None:
        if not place.anchor:
            return cib.configuration.find(place.path)
        anchor = cib.by_id.get(self._renamed(place.anchor, renames))
        owner = cib.by_id.get(renames[self.owners[place.anchor]])
        is_own = anchor is not None and any(each is owner for each in cib.lineage(anchor))
        return anchor.find(place.path) if anchor is not None and is_own else None


def learn(words: Sequence[str], before: Index, after: Index) -> Stencil | None:
    """Return the stencil of a command that pcs has run; None if its effect cannot be repeated."""
    try:
        found = list(_insertions(before.configuration, after.configuration, before, "", "."))
        added = Element("added")
        added.extend(_with_moved(element, before) for _, element in found)
        insertions = tuple(insertion for insertion, _ in found)
        if before.by_id.keys() - after.by_id.keys() or not any(map(own_id, added.iter())):
            return None
        if added.find(".//*[@class='stonith']") is not None:  # pcs validates its options
            return None
        slots = dict(_slots(words, added))
        names = dict(_names(words, slots, added, insertions, before))
        owners = _owners(added, insertions, {*names.values()}, before)
    except _UnsuitableError:
        return None
    anchors = {owners[each.anchor] for each in insertions if each.anchor}
    changed = frozenset(anchors | {own_id(each) for each in added.iter("moved")})
    if not changed <= {*names.values()}:
        return None
    contexts = {n: _context(before, n, words, deep=n in changed) for n in names.values()}
    shared = _shared(added, before)
    return Stencil(tuple(words), added, insertions, slots, names, owners, changed, contexts, shared)


def _key(element: Element) -> tuple[str, str]:
    return element.tag, element.get("id", "")


def _insertions(
    old: Element, new: Element, before: Index, anchor: str, path: str
) -> Iterator[tuple[_Insertion, Element]]:
    """Yield the new subtrees below an element that existed; raise on any other change."""
    had, has = ({_key(each): each for each in side} for side in (old, new))
    kept = [key for key in has if key in had]
    gone = (each for key, each in had.items() if key not in has)
    if old.attrib != new.attrib or kept != [key for key in had if key in has]:
        raise _UnsuitableError
    if len(has) != len(new) or not all(each.tag in _RESOURCES for each in gone):
        raise _UnsuitableError
    for position, child in enumerate(new):
        if _key(child) in had:
            below = (own_id(child), ".") if own_id(child) else (anchor, f"{path}/{child.tag}")
            yield from _insertions(had[_key(child)], child, before, *below)
            continue
        following = next((each for each in new[position:] if _key(each) in had), None)
        is_first = following is None or new.find(following.tag) is following
        if not is_first or own_id(child) in before.by_id:
            raise _UnsuitableError
        yield _Insertion(anchor, path, "" if following is None else following.tag), child


def _with_moved(element: Element, before: Index) -> Element:
    """Return a copy in which each element that existed is only a placeholder."""
    old = before.by_id.get(own_id(element))
    if old is None:
        copy = Element(element.tag, element.attrib)
        copy.extend(_with_moved(child, before) for child in element)
        return copy
    if [(e.tag, e.attrib) for e in old.iter()] != [(e.tag, e.attrib) for e in element.iter()]:
        raise _UnsuitableError
    return Element("moved", id=own_id(element))


def _fetch_moved(added: Element, cib: Index) -> None:
    for parent in added.findall(".//moved/.."):
        for position, child in enumerate(parent):
            if child.tag == "moved":
                parent[position] = existing = cib.by_id[own_id(child)]
                cib.parent[existing].remove(existing)


def _split(word: str) -> tuple[str, str]:
    pair = _PAIR.fullmatch(word)
    return (pair[1], pair[2]) if pair else ("", word)


def _slots(words: Sequence[str], added: Element) -> Iterator[tuple[int, _Slot]]:
    """Yield each word that exactly one attribute holds, and that no other word could have set."""
    elements = list(added.iter())
    free = {pair for held in added.iter("instance_attributes") for pair in held}
    found: dict[int, _Slot] = {}
    heading = ""  # the latest word that is not a pair, such as the name of an operation
    for position, word in enumerate(words):
        key, value = _split(word)
        heading = heading if key else word
        slots = [
            _Slot(number, *slot)
            for number, each in enumerate(elements)
            if (slot := _holding(each, key, value, heading, free=each in free))
        ]
        if key == "interval" and len([e for e in added.iter("op") if e.get("name") == heading]) > 1:
            continue  # pcs keeps the intervals of one action distinct
        if len(slots) == 1 and re.fullmatch(re.escape(slots[0].prefix) + slots[0].pattern, word):
            found[position] = slots[0]
    yield from ((n, slot) for n, slot in found.items() if [*found.values()].count(slot) == 1)


def _holding(
    element: Element, key: str, value: str, heading: str, *, free: bool
) -> tuple[str, str, str] | None:
    """Return attribute, prefix and pattern of a slot if the element holds a word."""
    prefix, given = f"{key}=" if key else "", element.attrib
    if element.tag == "nvpair" and (given.get("name"), given.get("value")) == (key, value):
        number = _COUNT if value.isdecimal() else _DURATION  # such as failure-timeout
        return "value", prefix, _OPTION if free else number
    if element.tag == "op" and (given.get("name"), given.get(key)) == (heading, value):
        in_id = key == "interval" and not len(element) and own_id(element).endswith(f"-{value}")
        return (key, prefix, _DURATION) if key == "timeout" or in_id else None
    if key in {"", "score"} and given.get("score") == value:
        return "score", prefix, f"-{_COUNT}" if value.startswith("-") else _COUNT
    if given.get("class") in _UNITS and (key, value) == ("", f"{given['class']}:{given['type']}"):
        return "type", f"{given['class']}:", _UNIT
    return None


def _referring(element: Element) -> list[str]:
    keys = ("id",) if element.tag in REFERENCES else _REFERRING
    return [key for key in keys if key in element.attrib]


def _names(
    words: Sequence[str],
    slots: Mapping[int, _Slot],
    added: Element,
    insertions: Sequence[_Insertion],
    before: Index,
) -> Iterator[tuple[int, str]]:
    """Yield the words that are ids which the effect creates, changes or refers to."""
    used = {each.attrib[key] for each in added.iter() for key in _referring(each)}
    used |= {own_id(each) for each in added.iter()}
    for anchor in (before.by_id[each.anchor] for each in insertions if each.anchor):
        used |= {own_id(each) for each in before.lineage(anchor)}
    seen = set()
    for position, (key, value) in enumerate(map(_split, words)):
        if value and value in used and position not in slots and (not key or key.endswith("id")):
            if value in seen:
                raise _UnsuitableError
            seen.add(value)
            yield position, value


def _owners(
    added: Element, insertions: Sequence[_Insertion], names: set[str], before: Index
) -> dict[str, str]:
    """Return each id of the effect -> the name from which pcs derived it."""
    owners: dict[str, str] = {}

    def visit(element: Element, owner: str) -> None:
        name = own_id(element)
        if name in names:
            owner = name
        elif name and not owner:  # a clone is named after its resource
            owner = max((each for each in names if name.startswith(each)), key=len, default="")
        if name and not (owner and name.startswith(owner)):
            raise _UnsuitableError
        owners[name] = owner
        for child in element:
            visit(child, owner)

    for insertion, element in zip(insertions, added, strict=True):
        owner = ""
        if insertion.anchor:
            lineage = map(own_id, before.lineage(before.by_id[insertion.anchor]))
            owner = next((name for name in lineage if name in names), "")
            if not owner or not insertion.anchor.startswith(owner):
                raise _UnsuitableError
            owners[insertion.anchor] = owner
        visit(element, owner)
    return owners


def _context(cib: Index, name: str, words: Sequence[str], *, deep: bool) -> object:
    """Return the kind of the element with this id, and with `deep` its structure; None if new."""
    element = cib.by_id.get(name)
    if element is None:
        return None
    place = [each.tag for each in cib.lineage(element)]
    return place, _structure(element, {_split(word)[0] for word in words}) if deep else None


def _structure(element: Element, keys: set[str]) -> object:
    """Return an element without ids, nested resources, and values that the command ignores."""
    if element.tag in {"operations", "instance_attributes"} and not keys - {""}:
        return element.tag
    ignored = {"id"} if element.get("name") in keys else {"id", "value"}
    ignored |= {"type"} if element.get("class") in _UNITS else set()
    ignored |= {"interval", "timeout"} - keys
    children: list[object] = []
    for child in element:
        found = child.tag if child.tag in _RESOURCES else _structure(child, keys)
        if children[-1:] != [found]:
            children.append(found)
    return element.tag, {k: v for k, v in element.items() if k not in ignored}, children


def _shared(added: Element, cib: Index) -> frozenset[str]:
    """Return the options whose value another resource has; pcs rejects that for unique ones."""
    return frozenset(option[1] for option in options(added) if cib.options[option])

"""Reports every part of a CIB and of corosync.conf that no table exported.

It names no table: what has no mark, and is not runtime state, is reported with a command that
recreates it in a cluster built from the spec.
"""

from collections.abc import Iterator, Mapping, Sequence, Set
from copy import deepcopy
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from muster_common.corosync.corosync_conf import Section
from muster_common.pacemaker import cib_reader, runtime
from muster_common.paths import COROSYNC_CONF
from muster_common.redaction import is_secret, redact_value
from muster_spec.cib import recreate
from muster_spec.cib.recreate import SETS
from muster_spec.cib.states import TEMPORARY_CONSTRAINTS
from muster_spec.cib.tracked import Mark
from muster_spec.protocol.cluster_export import Unsupported

# Ordered so that each command refers only to elements that already exist.
_SECTIONS = (
    *("crm_config", "rsc_defaults", "op_defaults", "nodes", "resources", "tags", "constraints"),
    *("fencing-topology", "alerts", "acls"),
)
_CONTAINERS = frozenset({*_SECTIONS, "operations", "network", "storage"})


@dataclass(frozen=True)
class Leftovers:
    """Walks a configuration.

    Attributes:
        marks: what the spec expresses.
        reasons: why it does not express an element, where that is known.
    """

    marks: Set[Mark]
    reasons: Mapping[Element, str]

    def of_cib(self, root: Element) -> Iterator[Unsupported]:
        """Yield the unexported parts of a CIB's configuration."""
        order = {tag: index for index, tag in enumerate(_SECTIONS)}
        for configuration in root.iterfind("configuration"):
            if configuration.attrib:
                part = Element(configuration.tag, configuration.attrib)
                yield self._report(part, "the configuration", recreate.with_cibadmin((root,), part))
            for section in sorted(configuration, key=lambda each: order.get(each.tag, len(order))):
                yield from self._visit((configuration,), section)

    def of_corosync(self, section: Element, path: Sequence[Element] = ()) -> Iterator[Unsupported]:
        """Yield the unexported parts of corosync.conf, given as `conf_as_element`."""
        where = ".".join(each.tag for each in path) + "".join(
            f" {section.get(key)}" for key in ("name", "subsys") if key in section.attrib
        )
        seen = set()
        for name, value in section.items():
            if (section, name) not in self.marks:
                option = f"{name}: {redact_value(name, value)}"
                commands = (*recreate.of_corosync(path, name),) if path else ()
                by_hand = f"$EDITOR {COROSYNC_CONF} && pcs cluster sync  # in {where}, set {option}"
                command = recreate.shown(*commands) or by_hand
                if command not in seen:
                    seen.add(command)
                    yield Unsupported(f"corosync {where} {name}", command)
        for child in section:
            yield from self.of_corosync(child, (*path, child))

    def _visit(self, path: Sequence[Element], found: Element) -> Iterator[Unsupported]:
        if found.tag in SETS:
            yield from self._set(path, found)
            return
        exported = (found, "") in self.marks or found.tag in _CONTAINERS
        if not exported and found.tag == "clone" and (inner := self._exported_child(found)):
            command = ("pcs", "resource", "clone", inner, found.get("id", ""), recreate.FORCE)
            yield self._report(found, _name(found), command)
        elif not exported:
            yield self._whole(path, found)
            return
        left = {k: v for k, v in found.items() if k != "id" and (found, k) not in self.marks}
        if left:
            part = Element(found.tag, {k: v for k, v in found.items() if k == "id"} | left)
            what = f"{', '.join(left)} of {_name(found)}"
            yield self._report(found, what, recreate.with_cibadmin(path, part))
        for child in sorted(found, key=lambda each: each.tag not in {"template", "acl_role"}):
            yield from self._visit((*path, found), child)

    def _exported_child(self, found: Element) -> str:
        return next((each.get("id", "") for each in found if (each, "") in self.marks), "")

    def _whole(self, path: Sequence[Element], found: Element) -> Unsupported:
        parent, name, what = path[-1], found.get("id", ""), _name(found)
        siblings = [*parent]
        before, after = siblings[: siblings.index(found)], siblings[siblings.index(found) + 1 :]
        if found.tag == "op":
            kept = (*before, *(each for each in after if (each, "") in self.marks))
            alike = [each for each in kept if each.get("name") == found.get("name")]
            own = recreate.operation(path[-2], found, alike)
            what = f"operation {found.get('name')} of {_name(path[-2])}"
        else:
            own = recreate.element(path, found)
        commands = [own or recreate.with_cibadmin(path, found)]
        if parent.tag == "group" and found.tag == "primitive":
            later = (each for each in after if each.tag == "primitive" and (each, "") in self.marks)
            if (following := next(later, None)) is not None:
                place = (parent.get("id", ""), name, "--before", following.get("id", ""))
                commands.append(("pcs", "resource", "group", "add", *place))
        moved = parent.tag == "constraints" and name.startswith(TEMPORARY_CONSTRAINTS)
        return self._report(found, what, *commands, temporary=moved)

    def _set(self, path: Sequence[Element], held: Element) -> Iterator[Unsupported]:
        """Yield the nvpairs in force one by one, and the others as their set."""
        owner, rest = path[-1], []
        in_force = cib_reader.in_force(owner.findall(held.tag))
        for pair in held.iterfind("nvpair"):
            if len(pair) or pair.attrib.keys() - {"id", "name", "value"}:
                rest.append(pair)
                continue
            if (pair, "") in self.marks:
                continue
            name, command = pair.get("name", ""), None
            is_in_force, overridden = in_force.get(name) == (held, pair), []
            if runtime.is_runtime(owner, held, pair):
                overridden = runtime.overridden(path, held, pair) if is_in_force else []
                if not overridden:
                    continue
            if is_in_force:
                command = recreate.pair(owner, held, pair, force=pair in self.reasons)
            if command is None:
                rest.append(pair)
                continue
            # An exception to a default or a schedule is configuration, like what it overrides.
            temporary = runtime.is_temporary(owner, held, pair) and not any(
                each.find("rule") is not None or each in path[0].findall("rsc_defaults/*")
                for each in overridden
            )
            yield self._report(pair, f"{name} of {_name(owner)}", command, temporary=temporary)
        unknown = [each for each in held if each.tag != "nvpair" and (each, "") not in self.marks]
        odd = held.attrib.keys() - {"id", "score"} or any(each.tag != "rule" for each in unknown)
        if rest or odd:
            part = self._ranked(owner, held, [*unknown, *rest])
            what = f"{_name(held)} of {_name(owner)}"
            yield self._report(held, what, recreate.with_cibadmin(path, part))

    def _ranked(self, owner: Element, held: Element, children: list[Element]) -> Element:
        """Return a new set that keeps its precedence beside the one that pcs writes (score 0)."""
        part = Element(held.tag, held.attrib)
        part.extend(deepcopy(each) for each in children)
        own = held.get("id", "")
        if (held, "") in self.marks or own.endswith((held.tag, "cib-bootstrap-options")):
            for each in part.iter():  # pcs may have given these ids to its own set
                each.attrib |= {"id": f"{each.get('id')}-extra"} if "id" in each.attrib else {}
        sets = cib_reader.by_precedence(owner.findall(held.tag))
        if len(sets) > 1:
            index, names = sets.index(held), {each.get("name") for each in children}
            outranked = any(
                pair.get("name") in names
                and ((pair, "") in self.marks or _is_set_by_pcs(owner, other, pair, held))
                for other in sets[: index + 1]
                for pair in other
            )
            part.set("score", str(-index - 1 if outranked else len(sets) - index))
        return part

    def _report(
        self, found: Element, what: str, *commands: cib_reader.Argv, temporary: bool = False
    ) -> Unsupported:
        secret = found.tag == "nvpair" and is_secret(found.get("name", ""))
        why = "it is a secret" if secret else self.reasons.get(found, "")
        return Unsupported(what, recreate.shown(*commands), "" if temporary else why, temporary)


def _is_set_by_pcs(owner: Element, other: Element, pair: Element, held: Element) -> bool:
    """Return True for a temporary setting outside `held`: it gets a pcs command of its own."""
    return other is not held and runtime.is_temporary(owner, other, pair)


def _name(found: Element) -> str:
    if found.tag == "crm_config":
        return "the cluster"
    kind = "stonith" if found.get("class") == "stonith" else found.tag
    return f"{kind} {found.get('uname') or found.get('id', '')}".strip()


def conf_as_element(section: Section, name: str = "corosync.conf") -> Element:
    """Return a section as XML: inner sections are elements, options are attributes."""
    found = Element(name, section.values)
    found.extend(conf_as_element(inner, key) for key, inner in section.sections)
    return found

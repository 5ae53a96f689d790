"""The commands that change a record in the CIB. Each has a condition, and is atomic. Pure."""

from copy import deepcopy
from xml.etree.ElementTree import Element

from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import REVISION_SUFFIX, VOLUME_SWITCHES
from muster_common.records.revision import Revision

_SECTION = "/cib/configuration/crm_config"


def has_value(entry: str, value: str) -> str:
    """Return the condition that the entry with this id has a value; "" for none."""
    if not value:
        return f"not({_SECTION}/*/nvpair[@id='{entry}'][@value!=''])"
    quoted = "concat('{}', '')".format(value.replace("'", "', \"'\", '"))
    return f"{_SECTION}/*/nvpair[@id='{entry}'][@value={quoted}]"


def has_stamp(revision: Revision) -> str:
    """Return the condition that no other revision has followed this one."""
    return has_value(revision.name + REVISION_SUFFIX, revision.stamp)


def put(revision: Revision, condition: str = "true()") -> live.Command:
    """Merge a revision into its record, or create that."""
    section = Element("crm_config")
    section.append(revision.to_element())
    return live.modify_at(f"{_SECTION}[{condition}]", section)


def restore_volumes(cib: Element, found: Revision, copy: Revision) -> list[live.Command]:
    """Undo what else has come back with older volume switches: devices, and withdrawn entries."""
    from muster_common.records import volume_switches  # a database's agent does not need it

    wanted, condition = deepcopy(cib), has_stamp(found)
    former, current = (
        [each for each in volume_switches.parse(revision.values) if each.new]
        for revision in (found, copy)
    )
    for each in reversed(former):  # a member that was cut off has committed a withdrawn one
        if all(other.at < each.at for other in current if other.disk == each.disk):
            volume_switches.set_volume(wanted, each.disk, each.old)
    known = volume_switches.parse_in_service(found.values)
    for disk, latest in volume_switches.parse_in_service(copy.values).items():
        if latest != known.get(disk):
            volume_switches.set_volume(wanted, disk, latest.new)
    path, commands = "configuration/resources/group", []
    for old, new in zip(cib.iterfind(path), wanted.iterfind(path), strict=True):
        if (change := _find_change(old, new)) is not None:
            commands += [live.modify_at(f"/cib/{path}[@id='{new.get('id')}'][{condition}]", change)]
    kept = {each.id for each in copy.entries}
    return commands + [
        live.delete_at(f"{_SECTION}/*[@id='{VOLUME_SWITCHES}']/*[@id='{each.id}'][{condition}]")
        for each in found.entries
        if each.id not in kept
    ]


def _find_change(old: Element, new: Element) -> Element | None:
    """Return only the changed values, with their ancestors, so that a merge reverts nothing."""
    if old.attrib != new.attrib:
        return new
    change = Element(new.tag, id=new.get("id", ""))
    change.extend([each for each in map(_find_change, old, new) if each is not None])
    return change if len(change) else None

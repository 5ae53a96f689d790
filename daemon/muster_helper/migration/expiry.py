"""Removes the failure timeouts that edition 2 computed.

With them a failed stop can expire before its fence succeeds, so that the resource runs twice. The
supervisor retries failures instead (ADR 51).
"""

from collections.abc import Mapping
from xml.etree.ElementTree import Element

from muster_common.pacemaker import cib_reader
from muster_helper.migration.editing import DEFAULTS, Editor, is_duration
from muster_spec.cib.pcs import interval
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar

_NAME = "failure-timeout"
_LEVEL = 2  # no other had them
_LEAST, _MARGIN = 150, 30  # seconds
_UNTIL_CLEANUP = frozenset({"block", "standby", "stop"})  # values of on-fail that expiry would undo


def remove(editor: Editor, spec: Spec) -> None:
    """Remove the cluster's timeout, and then those that exempted single resources from it."""
    if not _is_due(editor.cib, spec):
        return
    if usual := _find_computed(editor.cib, spec):
        editor.remove(editor.section("rsc_defaults"), DEFAULTS, _NAME)
    elif _NAME in cib_reader.defaults(editor.cib):
        return  # an administrator's timeout still needs the exemptions
    else:
        usual = _compute_default(spec)
    inheriting = _list_inheriting(editor)
    for resource in spec.resource:
        primitive = editor.primitives.get(resource.id)
        own = _compute_exemption(resource, usual)
        if primitive is None or own is None or _NAME in resource.meta or resource.id in inheriting:
            continue
        if is_duration(cib_reader.pairs(primitive, DEFAULTS).get(_NAME), own):
            editor.remove(primitive, DEFAULTS, _NAME)


def is_in_the_way(cib: Element, spec: Spec) -> bool:
    """Return True if a spec would need another timeout, or an exemption that the cluster lacks."""
    if not _is_due(cib, spec) or not (usual := _find_computed(cib, spec)):
        return False
    primitives = Editor(cib).primitives
    exempt = {
        name for name, each in primitives.items() if _NAME in cib_reader.pairs(each, DEFAULTS)
    }
    exempt.update(each.id for each in spec.resource if _NAME in each.meta)
    needing = {each.id for each in spec.resource if _compute_exemption(each, usual)}
    return usual != _compute_default(spec) or not needing <= exempt


def _is_due(cib: Element, spec: Spec) -> bool:
    return cib_reader.migration_level(cib) == _LEVEL and _NAME not in spec.resource_defaults


def _find_computed(cib: Element, spec: Spec) -> int:
    """Return the cluster's timeout in seconds, 0 if it is missing or an administrator's.

    The spec may have an edit that is not applied yet, so the CIB's operations can explain it too.
    """
    listed = {each.id for each in spec.resource}
    primitives = cib.iterfind("configuration/resources//primitive")
    stored = [op.attrib for x in primitives if x.get("id") in listed for op in x.iter("op")]
    stored.append(cib_reader.defaults(cib, cib_reader.OPERATION_DEFAULT))
    of_cib = max(_LEAST, *(_seconds(each, "timeout") + _MARGIN for each in stored))
    live = cib_reader.defaults(cib).get(_NAME)
    return next((x for x in (_compute_default(spec), of_cib) if is_duration(live, f"{x}s")), 0)


def _list_inheriting(editor: Editor) -> set[str]:
    """Return the resources that would get a timeout from a set with a rule, or from a parent."""
    pair = f"{DEFAULTS}/nvpair[@name='{_NAME}']"
    if editor.section("rsc_defaults").find(pair) is not None:
        return set(editor.primitives)
    parents = (each for each in editor.section("resources").iter() if each.find(pair) is not None)
    return {one.get("id", "") for each in parents for one in each.iterfind(".//primitive")}


def _compute_default(spec: Spec) -> int:
    operations = (
        *(options for resource in spec.resource for _, options in resource.actions),
        *(each.meta for each in spec.resource_op_defaults_set),
        spec.resource_op_defaults,
    )
    return max(_LEAST, *(_seconds(each, "timeout") + _MARGIN for each in operations))


def _compute_exemption(resource: Resource, usual: int) -> str | None:
    if any(options.get("on-fail") in _UNTIL_CLEANUP for _, options in resource.actions):
        return "0s"
    cycles = (_seconds(one, "interval") + _seconds(one, "timeout") for _, one in resource.actions)
    longest = max(cycles, default=0)
    return f"{2 * longest}s" if longest + _MARGIN > usual else None


def _seconds(options: Mapping[str, Scalar], key: str) -> int:
    found = interval("", {"interval": options.get(key, 0)})
    return found // 1000 if isinstance(found, int) else 0

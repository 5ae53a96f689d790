"""The steps that bring a CIB to its present form (ADR 97). Pure.

A step changes a value only if it still has its former default and the spec does not name it. It
changes nothing that would restart a resource; `muster_spec.plan.kept` lists those values.

To add a step, give it the next level, and raise `model.migration.LEVEL`. Levels up to 6 are the
editions of releases 0.2.0 to 0.6.0, which a CIB's mark implies.
"""

from collections.abc import Callable, Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster_common.health.checks import SERVICE_AGENT
from muster_common.model.migration import LEVEL
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import MARK, MIGRATION
from muster_helper.cluster.cib import unconfigured
from muster_helper.migration import expiry
from muster_helper.migration.editing import DEFAULTS, Editor, is_duration
from muster_spec.cib.resources import agent_of
from muster_spec.spec import agent_sets
from muster_spec.spec.property_names import NEW_NAMES
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.addresses import AddressAgent
from muster_spec.spec.sections.constraints import Order
from muster_spec.spec.sections.resources import is_unit
from muster_spec.tables import resource_ids
from muster_spec.tables.addresses.base import start_bans
from muster_spec.tables.constraints.relations import of_addresses
from muster_spec.tables.fencing import stonith
from muster_spec.tables.resources import services

_DISTRIBUTION_AGENTS = frozenset(
    {
        "stonith:fence_aws",
        *(f"ocf:heartbeat:{name}" for name in ("awsvip", "awseip", "aws-vpc-move-ip")),
    }
)


def is_outdated(cib: Element) -> bool:
    """Return True for a configured CIB that lacks a step."""
    return cib_reader.migration_level(cib) < LEVEL and not unconfigured(cib)


def migrated(cib: Element, spec: Spec) -> Element:
    """Return a copy of a CIB with the steps that it lacks; the CIB itself if it lacks none."""
    if not is_outdated(cib):
        return cib
    editor, level = Editor(deepcopy(cib)), cib_reader.migration_level(cib)
    for introduced, step in STEPS:
        if level < introduced:
            step(editor, spec)
    _record_level(editor, spec)
    return editor.cib


def _record_level(editor: Editor, spec: Spec) -> None:
    """Raise the mark where that selects the same agents: the commit fence requires it."""
    mark = cib_reader.stored_mark(editor.cib)
    agents = {agent_of(each) for each in editor.primitives.values()}
    keeps = mark <= agent_sets.NATIVE_UNITS and any(map(is_unit, agents))
    keeps |= mark == agent_sets.DISTRIBUTION and bool(agents & _DISTRIBUTION_AGENTS)
    is_same = mark > agent_sets.NATIVE_UNITS or (
        not keeps and agent_sets.mark(spec) == agent_sets.MUSTER
    )
    if is_same and mark < agent_sets.MUSTER and MARK not in spec.resource_defaults:
        editor.set(editor.section("rsc_defaults"), DEFAULTS, MARK, str(agent_sets.MUSTER))
    if cib_reader.migration_level(editor.cib) < LEVEL:
        editor.set(editor.section("rsc_defaults"), DEFAULTS, MIGRATION, str(LEVEL))


def _update_property(editor: Editor, spec: Spec, name: str, former: str | None) -> None:
    """Give a cluster property its present default; a `former` of None means that it was unset."""
    defaults = {each.name: each.value for each in stonith.cluster_options(spec, spec.cluster.size)}
    if name not in defaults or name in spec.property or name in spec.fencing.options:
        return
    live = cib_reader.properties(editor.cib)
    spelled = NEW_NAMES[name] if NEW_NAMES.get(name) in live else name
    if live.get(spelled) == former:
        editor.set(editor.section("crm_config"), "cluster_property_set", spelled, defaults[name])


def _retry_fences(editor: Editor, spec: Spec) -> None:
    _update_property(editor, spec, "stonith-max-attempts", "400")
    if (device := editor.primitives.get(resource_ids.fence_device(spec))) is not None:
        for each in stonith.DEVICE_META:
            if each.name not in cib_reader.pairs(device, DEFAULTS):
                editor.set(device, DEFAULTS, each.name, each.value)


def _shorten_address_starts(editor: Editor, spec: Spec) -> None:
    for address in spec.floating_ips:
        if address.agent is AddressAgent.MUSTER:
            for name in resource_ids.address_resources(address):
                if (primitive := editor.find(name, "ocf:muster:awsaddress")) is not None:
                    _shorten(primitive, "start")


def _shorten(primitive: Element, action: str) -> None:
    for operation in _list_operations(primitive, action):
        if is_duration(operation.get("timeout"), "180s"):
            operation.set("timeout", "120s")


def _ignore_dns_failures(editor: Editor, spec: Spec) -> None:
    """A failed name moved its group. These values work only together, so all must be untouched."""
    bans = {ban.resource: ban.id or "" for ban in start_bans(spec)}
    for name in (one for each in spec.dns_names for one in resource_ids.address_resources(each)):
        if (primitive := editor.find(name, "ocf:heartbeat:aws-vpc-route53")) is None:
            continue
        monitors = [*_list_operations(primitive, "monitor")]
        if len(monitors) != 1 or "on-fail" in monitors[0].attrib or editor.has(bans[name]):
            continue
        _shorten(primitive, "start")
        _shorten(primitive, "monitor")
        monitors[0].set("on-fail", "ignore")
        editor.add_operation(primitive, "monitor", "30s").set("on-fail", "ignore")
        if "critical" not in cib_reader.pairs(primitive, DEFAULTS):
            editor.set(primitive, DEFAULTS, "critical", "false")
        ban = SubElement(editor.section("constraints"), "rsc_location", id=bans[name], rsc=name)
        rule = SubElement(ban, "rule", id=editor.new_id(f"{bans[name]}-rule"), score="-INFINITY")
        SubElement(
            rule,
            "expression",
            id=editor.new_id(f"{bans[name]}-rule-expr"),
            operation="defined",
            attribute=f"fail-count-{name}#start_0",
        )


def _lengthen_unit_timeouts(editor: Editor, spec: Spec) -> None:
    for unit in spec.resource:
        primitive = editor.find(unit.id, SERVICE_AGENT)
        if primitive is None or not services.is_wrapped(unit, spec):
            continue
        for action in services.list_long_timeouts(unit, spec):
            # pcs gave the agent's recommendation only to an action that the spec does not list.
            former = None if action in unit.operations else services.RECOMMENDED_TIMEOUT
            for operation in _list_operations(primitive, action):
                if is_duration(operation.get("timeout"), former):
                    operation.set("timeout", services.LONG_TIMEOUT)


def _keep_database_address(editor: Editor, spec: Spec) -> None:
    names = resource_ids.cib_ids(spec)
    optional = {
        (names.get(each.first or "", each.first), "promote", each.then)
        for each in of_addresses(spec)
        if isinstance(each, Order) and each.kind == "Optional"
    }
    for order in editor.section("constraints").iterfind("rsc_order"):
        is_plain = not {"kind", "score"} & order.attrib.keys()
        if (
            is_plain
            and (order.get("first"), order.get("first-action"), order.get("then")) in optional
        ):
            order.set("kind", "Optional")


def _delay_transitions(editor: Editor, spec: Spec) -> None:
    _update_property(editor, spec, "transition-delay", None)


def _list_operations(primitive: Element, action: str) -> Iterator[Element]:
    return primitive.iterfind(f"operations/op[@name='{action}']")


# The level that introduced each.
STEPS: tuple[tuple[int, Callable[[Editor, Spec], None]], ...] = (
    (2, _retry_fences),
    (2, _shorten_address_starts),
    (2, _ignore_dns_failures),
    (3, expiry.remove),
    (4, _lengthen_unit_timeouts),
    (4, _keep_database_address),
    (6, _delay_transitions),
)

"""The hold that keeps a lost node's other resources stopped after a commit fence (ADR 94).

Such a fence proves nothing about them, but Pacemaker would start them elsewhere. A hold makes them
depend on a ticket that nobody grants, so Pacemaker enforces it without muster. Its policy is
`freeze`: a resource that turns out to be running is left alone.

A node's history cannot prove that it does not run a resource: it may have begun a start without
recording it. The only proof is that the resource is active on members that are present.

pcs can push a configuration that it has read before the hold. So the CIB's status has a *copy*,
which is written before the constraint, and deleted before it. muster's agents start nothing that
the copy names, and the constraint is written back from it.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker import cib_reader, live
from muster_common.pacemaker.attributes import FALLBACK, FENCE_HOLD
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.pacemaker.values import is_false
from muster_common.safety import commit_fence

_CONSTRAINTS = "configuration/constraints"
_STATES, _COPY = "status/tickets/ticket_state", "hold"  # that attribute has ticket and resources
_ENGINES = frozenset({"docker", "podman", "rkt"})
# Pacemaker takes a probe that finds no software or configuration for a stopped resource.
_INACTIVE = frozenset({("stop", "0"), ("monitor", "7"), ("monitor", "5"), ("monitor", "2")})
_PROMOTED = frozenset({("promote", "0"), ("monitor", "8")})
_ACTIVE = commit_fence.RUNNING | {("migrate_from", "0")}

Meta = Collection[tuple[str, str]]  # each name with every value that may be in force


class Hold(NamedTuple):
    """The resources that wait for the proof that a node is off.

    Attributes:
        token: identifies the fence that has written it last.
        since: when that fence began, in seconds since 1970.
        resources: primitives, clones and bundles.
    """

    target: str
    token: str
    since: float
    resources: frozenset[str] = frozenset()

    @property
    def constraint(self) -> str:
        """The id of its constraint."""
        return FENCE_HOLD + self.target

    @property
    def ticket(self) -> str:
        """The name of its ticket, which crm_mon shows too."""
        return f"{self.constraint}_{self.since:.0f}_{self.token}"


def read(cib: Element) -> dict[str, Hold]:
    """Return the holds in a CIB, by their targets."""
    holds = {}
    for each in cib.iterfind(f"{_CONSTRAINTS}/rsc_ticket"):
        found = _parse_ticket(each.get("ticket", ""))
        if found is not None and each.get("id") == found.constraint:
            names = frozenset(x.get("id", "") for x in each.iterfind("resource_set/resource_ref"))
            holds[found.target] = found._replace(resources=names)
    return holds


def read_copies(cib: Element) -> dict[str, Hold]:
    """Return the copies of holds by their targets. A copy outranks its constraint."""
    copies = {}
    for each in cib.iterfind(_STATES):
        ticket, *names = each.get(_COPY, "").split(" ")
        if (found := _parse_ticket(ticket)) is not None and each.get("id") == found.constraint:
            copies[found.target] = found._replace(resources=frozenset(names))
    return copies


def list_targets(tickets: Iterable[str]) -> list[str]:
    """Return the nodes that have a hold, from the tickets that crm_mon shows."""
    return sorted(each.target for each in map(_parse_ticket, tickets) if each is not None)


def _parse_ticket(name: str) -> Hold | None:
    rest, _, token = name.rpartition("_")
    constraint, _, since = rest.rpartition("_")
    if not (constraint.startswith(FENCE_HOLD) and since.isdecimal()):
        return None
    return Hold(constraint.removeprefix(FENCE_HOLD), token, float(since))


def list_held(cib: Element) -> dict[str, str]:
    """Return each held resource, and each primitive in one, with a node that it waits for."""
    holds = (*read(cib).values(), *read_copies(cib).values())
    targets = {name: each.target for each in holds for name in each.resources}
    return targets | {
        primitive.get("id", ""): targets[top.get("id", "")]
        for top in cib.iterfind("configuration/resources/*")
        if top.get("id") in targets
        for primitive in top.iter("primitive")
    }


def list_unheld(cib: Element, target: str, present: Collection[str]) -> frozenset[str]:
    """Return the resources that a lost node may run, and that its hold does not cover.

    Args:
        cib: with its status, before the fence has erased the node's history.
        target: the lost node.
        present: the names in Corosync's ring.
    """
    history, covered = _History(cib, target, present), commit_fence.list_covered(cib)
    names, known = set(), set(covered)
    for top in cib.iterfind("configuration/resources/*[@id]"):
        is_placed = False  # an earlier member of its group runs on a present node
        for resource in top.findall("primitive") if top.tag == "group" else (top,):
            known |= (own := _list_history_ids(resource))
            is_absent = own.isdisjoint(history.on_target)
            is_placed = (is_placed and is_absent and _is_chain(top)) or history.rules_out(resource)
            if not (is_placed or own <= covered):
                names.add(resource.get("id", ""))
    names |= {name for name in history.on_target - known if not name.startswith(PLACEHOLDER)}
    own_hold = read(cib).get(target)
    return frozenset(names - own_hold.resources if own_hold else names)


def list_waiting(cib: Element) -> frozenset[str]:
    """Return the resources that would be held if their node were lost."""
    return list_unheld(cib, "", ())


def is_plain_clone(meta: Meta, nodes: int) -> bool:
    """Return True if a clone runs alike on all nodes, so that none takes over from another."""
    return _is_everywhere(meta, nodes) and not _may_be_on(meta, "promotable")


def find_evaded(before: Element, after: Element) -> Hold | None:
    """Return a hold that a change of the configuration could defeat.

    A hold names its resources, so it does not cover the same service under a new id.
    """
    old, new = (
        {each.get("id") for each in cib.iterfind("configuration/resources//primitive")}
        for cib in (before, after)
    )
    is_extended = bool(new - old - commit_fence.list_covered(after))
    later = read(after)
    return next((x for x in read(before).values() if is_extended or later.get(x.target) != x), None)


def find_obstacle(cib: Element, unheld: Collection[str]) -> str:
    """Return why a fence must wait instead of holding these resources; "" if it need not."""
    configured = {each.get("id"): each for each in cib.iterfind("configuration/resources//*[@id]")}
    for name in sorted(unheld):
        if name not in configured:  # it could return under another id
            return f"the deleted resource {name} may still run there"
        # Its standbys would elect a successor while the primary still commits.
        if any(commit_fence.is_database(cib, x) for x in configured[name].iter("primitive")):
            return f"it may be the primary of a second database, {name}"
    if unheld and cib_reader.defaults(cib).get(FALLBACK):
        return f"the watchdog's reset must also end {min(unheld)}"
    return ""


def hold(
    cib: Element, target: str, resources: Collection[str], token: str, now: float
) -> live.Command:
    """Return the one write that extends a node's hold, and renews its token.

    It also raises `admin_epoch`, so that no returning member's CIB takes the hold back. It fails
    without quorum, or if that epoch has changed since `cib` was read.

    Args:
        cib: the live one.
        target: the lost node.
        resources: to add. Only a node that has a hold may have none.
        token: letters and digits that no other fence uses.
        now: when the fence began, in seconds since 1970.
    """
    return _write(cib, _extend(cib, Hold(target, token, int(now), frozenset(resources))), "true()")


def write_copy(
    cib: Element, target: str, resources: Collection[str], token: str, now: float
) -> live.Command:
    """Return the command that precedes `hold`, for the same arguments."""
    wanted = _extend(cib, Hold(target, token, int(now), frozenset(resources)))
    return live.set_ticket_attribute(wanted.constraint, _COPY, _format_copy(wanted))


def restore(cib: Element, copy: Hold) -> live.Command:
    """Return the command that writes a constraint back; it fails once the copy has changed."""
    wanted = copy._replace(resources=_list_configured(cib, copy.resources))
    return _write(cib, wanted, f"{_STATES}[@{_COPY}='{_format_copy(copy)}']")


def list_reverted(cib: Element) -> list[Hold]:
    """Return the copies whose constraint is missing, or is that of another fence."""
    tickets = {each.ticket for each in read(cib).values()}
    return [each for each in read_copies(cib).values() if each.ticket not in tickets]


def end(tools: live.Tools, hold: Hold) -> None:
    """Delete the copy, and then `release` the hold. Raises what the tools raise."""
    if tools.attempt(deletion := delete_copy(hold.target)).code not in {0, live.NO_SUCH_OBJECT}:
        tools.run(deletion)
    tools.run(release(hold))


def delete_copy(target: str) -> live.Command:
    """Return the command that deletes the copy of a node's hold."""
    return live.delete_ticket_state(FENCE_HOLD + target)


def release(hold: Hold) -> live.Command:
    """Return the command that deletes a constraint, unless a later fence has renewed it."""
    which = f"@id='{hold.constraint}' and @ticket='{hold.ticket}'"
    return live.delete_at(f"/cib/{_CONSTRAINTS}/rsc_ticket[{which}]")


def _format_copy(hold: Hold) -> str:
    return " ".join((hold.ticket, *sorted(hold.resources)))


def _extend(cib: Element, hold: Hold) -> Hold:
    """Repeat the earlier resources, because their hold may be released at this moment."""
    earlier = (each.get(hold.target, hold).resources for each in (read(cib), read_copies(cib)))
    return hold._replace(resources=hold.resources.union(_list_configured(cib, *earlier)))


def _list_configured(cib: Element, *names: frozenset[str]) -> frozenset[str]:
    """Omit deleted resources, which only a copy can name: the schema would refuse them."""
    known = {each.get("id") for each in cib.iterfind("configuration/resources//*")}
    return frozenset(name for each in names for name in each if name in known)


def _write(cib: Element, hold: Hold, condition: str) -> live.Command:
    epoch = int(cib.get("admin_epoch", "0"))
    change = Element("cib", admin_epoch=str(epoch + 1))
    constraints = SubElement(SubElement(change, "configuration"), "constraints")
    terms = {"id": hold.constraint, "ticket": hold.ticket, "loss-policy": "freeze"}
    members = SubElement(SubElement(constraints, "rsc_ticket", terms), "resource_set")
    members.set("id", f"{hold.constraint}_set")
    for name in sorted(hold.resources):
        SubElement(members, "resource_ref", id=name)
    path = f"/cib[@admin_epoch='{epoch}' and @have-quorum='1' and {condition}]"
    return live.modify_at(path, change)


class _History:
    """Where resources are active, by the ids that they have in the history."""

    def __init__(self, cib: Element, target: str, present: Collection[str]) -> None:
        self._cib = cib
        self.on_target: set[str] = set()
        self._promoted_on_target: set[str] = set()
        self._active: list[str] = []  # once for each instance on a present member
        self._promoted: list[str] = []
        for state in cib.iterfind("status/node_state"):
            is_joined = state.get("uname") in present and state.get("join") == "member"
            for each in state.iterfind("lrm/*/lrm_resource"):
                if state.get("uname") == target:
                    self._note_lost(each)
                elif is_joined:
                    self._note_present(each)

    def rules_out(self, resource: Element) -> bool:
        """Return True if Pacemaker has nothing of this resource to recover from the lost node."""
        names = _list_history_ids(resource)
        if resource.tag == "primitive":
            return self._runs_elsewhere(names, 1)
        if resource.tag == "bundle":  # its primitive's history is that of a guest node
            inner = {each.get("id", "") for each in resource.iter("primitive")}
            return self._runs_elsewhere(names - inner, 1)
        owners = (resource, *self._cib.iterfind("configuration/rsc_defaults"))
        # Pacemaker 2.1 reads a clone's instance attributes as meta attributes too.
        pairs = (each for owner in owners for each in owner.iterfind("*/nvpair"))
        meta = [(each.get("name", ""), each.get("value", "")) for each in pairs]
        nodes = len(cib_reader.node_names(self._cib))
        instances = max(_read_numbers(meta, ("clone-max",), nodes))
        if not (_is_everywhere(meta, nodes) or self._runs_elsewhere(names, instances)):
            return False
        if resource.tag == "clone" and not _may_be_on(meta, "promotable"):
            return True
        primaries = max(_read_numbers(meta, ("promoted-max", "master-max"), 1))
        is_complete = all(self._promoted.count(name) >= primaries for name in names)
        return is_complete and names.isdisjoint(self._promoted_on_target)

    def _runs_elsewhere(self, names: set[str], instances: float) -> bool:
        is_complete = all(self._active.count(name) >= instances for name in names)
        return is_complete and names.isdisjoint(self.on_target)

    def _note_lost(self, history: Element) -> None:
        name, (pending, last) = _strip_instance(history), commit_fence.read_actions(history)
        is_active = pending - {"monitor"} or (last != ("", "") and last not in _INACTIVE)
        if is_active and history.get("class") != "stonith":
            self.on_target.add(name)
        if not pending.isdisjoint({"promote", "demote"}) or last in _PROMOTED:
            self._promoted_on_target.add(name)

    def _note_present(self, history: Element) -> None:
        name, (pending, last) = _strip_instance(history), commit_fence.read_actions(history)
        # A start elsewhere follows the result of a stop or a demotion, except in a live migration.
        if "migrate_to" not in pending and (last in _ACTIVE or "start" in pending):
            self._active.append(name)
        if last in _PROMOTED or "promote" in pending:
            self._promoted.append(name)


def _is_everywhere(meta: Meta, nodes: int) -> bool:
    is_limited = min(_read_numbers(meta, ("clone-max",), nodes)) < nodes
    is_stacked = max(_read_numbers(meta, ("clone-node-max",), 1)) > 1
    return not (is_limited or is_stacked or _may_be_on(meta, "globally-unique"))


def _may_be_on(meta: Meta, key: str) -> bool:
    return not all(is_false(value) for name, value in meta if name == key)


def _read_numbers(meta: Meta, keys: Collection[str], default: int) -> Iterable[float]:
    values = (value for name, value in meta if name in keys)
    return [int(each) if each.isdecimal() else float("inf") for each in values] or [default]


def _is_chain(group: Element) -> bool:
    """Return True if each member starts only after the previous one, and on its node."""
    pairs = group.iterfind("meta_attributes/nvpair")
    return not any(each.get("name") in {"ordered", "collocated"} for each in pairs)


def _strip_instance(history: Element) -> str:
    return history.get("id", "").partition(":")[0]


def _list_history_ids(resource: Element) -> set[str]:
    names = {each.get("id", "") for each in resource.iter("primitive")}
    for engine in (each for each in resource if each.tag in _ENGINES):
        count = engine.get("replicas") or engine.get("promoted-max", "")
        replicas = range(max(int(count), 1) if count.isdecimal() else 1)
        names |= {f"{resource.get('id')}-{engine.tag}-{number}" for number in replicas}
        if resource.find("primitive") is not None:  # the connections to its guest nodes
            names |= {f"{resource.get('id')}-{number}" for number in replicas}
    return names

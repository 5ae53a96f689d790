"""The hold that keeps a lost node's other resources stopped after a commit fence (ADR 94). Pure.

Such a fence proves nothing about them, but Pacemaker would start them elsewhere. A hold makes them
depend on a ticket that nobody grants, so Pacemaker enforces it without muster. Its policy is
`freeze`: a resource that turns out to be running is left alone.

A node's history cannot prove that it does not run a resource: it may have begun a start without
recording it. The only proof is that the resource is active on members that are present.
"""

from collections.abc import Collection, Iterator
from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement

from muster_common.pacemaker import cib_reader, live
from muster_common.pacemaker.placeholder import PLACEHOLDER
from muster_common.pacemaker.values import is_false
from muster_common.safety import commit_fence

FENCE_HOLD = "muster-fence-hold-"
_CONSTRAINTS = "configuration/constraints"
_ENGINES = frozenset({"docker", "podman", "rkt"})
_INACTIVE = frozenset({("stop", "0"), ("monitor", "7")})
_PROMOTED = frozenset({("promote", "0"), ("monitor", "8")})
_ACTIVE = commit_fence.RUNNING | {("migrate_from", "0")}


class Hold(NamedTuple):
    """The resources that wait for the proof that a node is off.

    Attributes:
        token: identifies the fence that has written it last.
        since: the time of that write, in seconds since 1970.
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
        found = parse_ticket(each.get("ticket", ""))
        if found is not None and each.get("id") == found.constraint:
            names = frozenset(x.get("id", "") for x in each.iterfind("resource_set/resource_ref"))
            holds[found.target] = found._replace(resources=names)
    return holds


def parse_ticket(name: str) -> Hold | None:
    """Return the hold that a ticket belongs to, without its resources."""
    rest, _, token = name.rpartition("_")
    constraint, _, since = rest.rpartition("_")
    if not (constraint.startswith(FENCE_HOLD) and since.isdecimal()):
        return None
    return Hold(constraint.removeprefix(FENCE_HOLD), token, float(since))


def list_held(cib: Element) -> dict[str, str]:
    """Return each held resource, and each primitive in one, with a node that it waits for."""
    targets = {name: each.target for each in read(cib).values() for name in each.resources}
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
    for each in cib.iterfind("configuration/resources/*"):
        for resource in each.findall("primitive") if each.tag == "group" else (each,):
            known |= (own := _list_history_ids(resource))
            if not own <= covered and not history.rules_out(resource):
                names.add(resource.get("id", ""))
    names |= {name for name in history.on_target - known if not name.startswith(PLACEHOLDER)}
    own_hold = read(cib).get(target)
    return frozenset(names - own_hold.resources if own_hold else names)


def find_obstacle(cib: Element, unheld: Collection[str]) -> str:
    """Return why a fence must wait instead of holding these resources; "" if it need not."""
    from muster_common.pacemaker.attributes import FALLBACK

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
        now: seconds since 1970.
    """
    wanted, earlier = Hold(target, token, int(now)), read(cib).get(target)
    epoch = int(cib.get("admin_epoch", "0"))
    change = Element("cib", admin_epoch=str(epoch + 1))
    constraints = SubElement(SubElement(change, "configuration"), "constraints")
    terms = {"id": wanted.constraint, "ticket": wanted.ticket, "loss-policy": "freeze"}
    members = SubElement(SubElement(constraints, "rsc_ticket", terms), "resource_set")
    members.set("id", f"{wanted.constraint}_set")
    # The earlier ones are repeated, because their hold may be released at this moment.
    for name in sorted({*resources, *(earlier.resources if earlier else ())}):
        SubElement(members, "resource_ref", id=name)
    return live.modify_at(f"/cib[@admin_epoch='{epoch}' and @have-quorum='1']", change)


def release(hold: Hold) -> live.Command:
    """Return the command that deletes a hold, unless a later fence has renewed it."""
    which = f"@id='{hold.constraint}' and @ticket='{hold.ticket}'"
    return live.delete_at(f"/cib/{_CONSTRAINTS}/rsc_ticket[{which}]")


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
        if resource.tag != "clone":
            return self._runs_elsewhere(names, 1) and resource.find("primitive") is None

        def read_numbers(default: int, *keys: str) -> list[float]:
            values = list(self._read_meta(resource, keys))
            return [int(x) if x.isdecimal() else float("inf") for x in values] or [default]

        nodes = len(cib_reader.node_names(self._cib))
        limits = read_numbers(nodes, "clone-max")
        is_unique = self._may_be_on(resource, "globally-unique")
        is_everywhere = min(limits) >= nodes and max(read_numbers(1, "clone-node-max")) <= 1
        if (is_unique or not is_everywhere) and not self._runs_elsewhere(names, max(limits)):
            return False
        if not self._may_be_on(resource, "promotable"):
            return True
        primaries = max(read_numbers(1, "promoted-max", "master-max"))
        is_complete = all(self._promoted.count(name) >= primaries for name in names)
        return is_complete and names.isdisjoint(self._promoted_on_target)

    def _runs_elsewhere(self, names: set[str], instances: float) -> bool:
        is_complete = all(self._active.count(name) >= instances for name in names)
        return is_complete and names.isdisjoint(self.on_target)

    def _may_be_on(self, clone: Element, key: str) -> bool:
        return not all(map(is_false, self._read_meta(clone, (key,))))

    def _read_meta(self, clone: Element, keys: Collection[str]) -> Iterator[str]:
        """Yield every value that may be in force."""
        for owner in (clone, *self._cib.iterfind("configuration/rsc_defaults")):
            pairs = owner.iterfind("meta_attributes/nvpair")
            yield from (each.get("value", "") for each in pairs if each.get("name") in keys)
        # Pacemaker 2.1 reads these as instance attributes too, and pcs can write references.
        pairs = clone.iterfind("instance_attributes/nvpair")
        yield from (each.get("value", "") for each in pairs if each.get("name") in keys)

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


def _strip_instance(history: Element) -> str:
    return history.get("id", "").partition(":")[0]


def _list_history_ids(resource: Element) -> set[str]:
    names = {each.get("id", "") for each in resource.iter("primitive")}
    for engine in (each for each in resource if each.tag in _ENGINES):
        count = engine.get("replicas") or engine.get("promoted-max", "")
        replicas = range(max(int(count), 1) if count.isdecimal() else 1)
        names |= {f"{resource.get('id')}-{engine.tag}-{number}" for number in replicas}
    return names

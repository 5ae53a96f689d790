"""Validates a move: the resource must arrive and stay, and no other constraint may be removed.

`crm_resource --move` adds one constraint. With a destination, it also deletes a ban from that node
and the constraint of an earlier move.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from xml.etree.ElementTree import Element

from muster.cluster import names, under_way
from muster.cluster.programs import SECONDS, pacemaker
from muster.cluster.trusted import Trusted
from muster.errors import ClientError
from muster_common.messages.message import Problem
from muster_common.pacemaker import cib_reader, crm_mon, live
from muster_common.pacemaker.placement import read_placement
from muster_common.pacemaker.transition import Action
from muster_common.safety import fence_holds, last_choice, local_data, moves, only_copy


@dataclass(frozen=True)
class Move:
    """One move, resolved against the running cluster.

    Attributes:
        resource: the id that the constraint references; for a promoted instance, its clone.
        to: the destination; "" lets Pacemaker choose.
        source: the node that it leaves.
        promoted: whether the promoted role moves.
        primitives: the resources that must arrive.
        promotions: each resource that would be promoted, with the node. The move's constraint
            outweighs a negative promotion score, also through a colocation.
        left_behind: why a service that moves would lose its data.
        holds: those that keep such services on their node.
    """

    resource: Trusted
    to: Trusted
    source: str
    promoted: bool
    primitives: frozenset[str]
    promotions: tuple[tuple[Trusted, Trusted], ...] = ()
    left_behind: Problem | None = None
    holds: tuple[only_copy.Hold, ...] = ()

    @property
    def constraint(self) -> Trusted:
        """Return the id that crm_resource gives the constraint."""
        if self.to:
            return Trusted(f"cli-prefer-{self.resource}")
        return Trusted(f"cli-ban-{self.resource}-on-{self.source}")


def prepare(resource: Trusted, to: Trusted, now: float, warn: Callable[[str], object]) -> Move:
    """Return the move, once a simulation has shown that it works.

    Args:
        resource: a resource, group, clone or bundle.
        to: a node, or "".
        now: seconds since 1970.
        warn: called if crm_simulate fails, or a service would stop; the move then proceeds.

    Raises:
        ClientError: the resource would not arrive or would move back, or a constraint would be
            deleted.
    """
    cib, status = pacemaker().cib(), pacemaker().status()
    move = _resolved(cib, status, resource, to)
    related = _related(cib, move)[0]
    holds = [x for x in only_copy.read(cib) if x.node == move.source and x.resource in related]
    moving = only_copy.without(cib, holds)
    _make_way(moving, move, now)
    actions: list[Action] = []
    try:
        problem = _simulated(moving, move, actions)
    except ClientError as error:
        warn(f"cannot predict the move: {error.why}")
        problem = None
    if problem is not None:
        raise problem
    if lost := moves.lost_services(read_placement(status).resources, actions):
        warn(f"the move stops {', '.join(lost)}")
    promotions = moves.promotions(actions)
    if move.promoted and to and not promotions:  # not simulated
        promotions = [(resource, to)]
    # Without a simulation, at least the resource itself leaves.
    leaving = actions or [Action("move", name, move.source, to or "?") for name in move.primitives]
    holds = [x for x in holds if local_data.leaves(x.resource, x.node, leaving)]
    left_behind = local_data.move_objection(local_data.read(cib), leaving)
    return replace(
        move,
        promotions=tuple((Trusted(a), Trusted(b)) for a, b in promotions),
        left_behind=left_behind or next(map(only_copy.describe_move, holds), None),
        holds=tuple(holds),
    )


def prepare_release(resource: Trusted, to: Trusted, now: float) -> Move | None:
    """Return the move of a service that waits for the node with its files; None for any other.

    Raises:
        ClientError: the destination is no node, or a constraint would be deleted.
    """
    try:
        cib = pacemaker().cib()
    except ClientError:  # musterd says why, when it refuses the ordinary move
        return None
    parts = cib.iterfind("configuration/resources//*")
    named = (x for each in parts if each.get("id") == resource for x in each.iter("primitive"))
    primitives = {each.get("id", "") for each in named}
    own = (each for each in only_copy.read(cib) if each.resource in primitives)
    if not (holds := tuple(each for each in own if not only_copy.is_running(cib, each))):
        return None
    held = fence_holds.list_held(cib)
    targets = (held[each.resource] for each in holds if each.resource in held)
    under_way.require_no_fence_hold(f"start {resource}", targets)
    move = Move(
        resource,
        names.node(to, cib) if to else to,
        holds[0].node,
        promoted=False,
        primitives=frozenset(each.resource for each in holds),
        left_behind=only_copy.describe_move(holds[0]),
        holds=holds,
    )
    if to:
        _make_way(cib, move, now)
    return move


def await_start(move: Move, seconds: float) -> str:
    """Return the node on which a released service starts. Raises ClientError if it does not."""
    pacemaker(seconds + SECONDS).attempt(live.wait_for_idle(max(seconds, 1)))
    started = (each for each in crm_mon.resources(pacemaker().status()) if each.role == "Started")
    places = {each.id: each.nodes[0] for each in started if each.nodes and not each.failed}
    nodes = {places.get(name, "") for name in move.primitives}
    if "" in nodes or (move.to and nodes != {move.to}):
        raise ClientError(
            f"{move.resource} no longer waits for {move.source}, but does not run"
            + (f" on {move.to}" if move.to else ""),
            fix="muster status",
        )
    return min(nodes)


def _resolved(cib: Element, status: Element, resource: Trusted, to: Trusted) -> Move:
    found = [
        (top, each)
        for top in cib.iterfind("configuration/resources/*")
        for each in top.iter()
        if each.get("id") == resource
    ]
    if not found:  # deleted meanwhile: crm_resource reports it
        return Move(resource, to, "", False, frozenset())
    top, element = found[0]
    primitives = frozenset(each.get("id", "") for each in element.iter("primitive"))
    resources = crm_mon.resources(status)
    instances = [each for each in resources if each.primitive in primitives]
    promoted = [each for each in instances if each.role == "Promoted"]
    if top.tag == "bundle" and not promoted:  # the containers move, with their contents
        instances = [
            each
            for each in resources
            if each.parents and each.parents[0].id == top.get("id") and each.id not in primitives
        ]
        primitives = frozenset(each.id for each in instances)
    elif top.tag == "bundle":  # a role moves between guest nodes, which is not simulated
        return Move(resource, to, _first_node(promoted), True, frozenset())
    named = Trusted(top.get("id", "")) if promoted else resource
    return Move(named, to, _first_node(promoted or instances), bool(promoted), primitives)


def _first_node(instances: list[crm_mon.Resource]) -> str:
    return min((node for each in instances for node in each.nodes), default="")


def _make_way(cib: Element, move: Move, now: float) -> None:
    """Remove the expired constraints that crm_resource replaces; refuse if one is in force."""
    replaced = {move.constraint, f"cli-ban-{move.resource}-on-{move.to}"}
    for section in cib.iterfind("configuration/constraints"):
        for each in [one for one in section if one.get("id") in replaced]:
            if not _has_expired(each, now):
                name = each.get("id")
                raise ClientError(
                    f"{move.resource} was not moved",
                    why=f"the move would delete the constraint {name}",
                    fix=f"sudo pcs constraint delete {name}, if it is no longer needed",
                )
            section.remove(each)


def _has_expired(constraint: Element, now: float) -> bool:
    lifetime = constraint.find("rule/date_expression[@operation='lt']")
    date, _, rest = (lifetime.get("end", "") if lifetime is not None else "").partition(" ")
    try:
        return datetime.fromisoformat(f"{date}T{rest.replace(' ', '')}").timestamp() < now
    except ValueError:
        return False


def _simulated(cib: Element, move: Move, predicted: list[Action]) -> ClientError | None:
    """Return why the move is pointless, None if it is not; add its actions to `predicted`.

    Raises:
        ClientError: crm_simulate failed.
    """
    if not (move.source and move.primitives):
        return None
    node, score = (move.to, "INFINITY") if move.to else (move.source, "-INFINITY")
    subject = moves.Subject(move.primitives, move.source, move.promoted)
    wish = moves.preference(
        move.constraint, move.resource, node, promoted=move.promoted, score=score
    )
    cib = moves.with_constraint(cib, move.constraint, wish)
    actions, moved = pacemaker().step(cib)
    if move.promoted or any(one.action == "demote" for one in actions):
        more, moved = pacemaker().step(moved)  # a promotion may take a second transition
        actions += more
    predicted += actions
    arrived = moves.destination(subject, actions)
    if arrived in {"", move.source} or move.to not in {"", arrived}:
        where = move.to or "another node"
        why = f"Pacemaker would not run it on {where}"
        return _refusal(why, cib, move, move.to, move.source, arrives=False)
    if arrived in (stopping := last_choice.list_marked(cib)) and move.source not in stopping:
        return ClientError(
            f"{move.resource} was not moved",
            why=f"it would run on {arrived}, which EC2 is stopping",
            fix="choose another node, or wait until `muster status` no longer reports that stop",
        )
    moved = moves.with_constraint(moved, move.constraint, None)
    if back := moves.rebound(subject, arrived, moved, pacemaker().pending):
        way = "back" if back == move.source else "on"
        why = f"it would move {way} to {back} as soon as the move's constraint is removed"
        return _refusal(why, moved, move, arrived, back, arrives=True)
    return None


def _refusal(
    why: str, cib: Element, move: Move, shunned: str, preferred: str, *, arrives: bool
) -> ClientError:
    """Name what keeps the resource from one node, or draws it to another."""
    related, separations = _related(cib, move)
    locations = [*_locations(cib, move, related, shunned, preferred)]
    failures = [] if locations else _find_failures(cib, related, shunned, move.source)
    if failures:
        why += ", because " + ", ".join(f"{name} has failed on {node}" for name, node in failures)
        cleanups = (f"sudo pcs resource cleanup {name} node={node}" for name, node in failures)
        fix = f"correct the cause, which `muster status` shows; then: {'; '.join(cleanups)}"
    elif causes := locations or separations:
        why += f", because of the constraint {', '.join(causes)}"
        fix = f"change it in the spec, or: sudo pcs constraint delete {' '.join(causes)}"
    elif arrives:
        why += ", because its resource-stickiness is too low"
        fix = f"sudo pcs resource meta {move.resource} resource-stickiness=100"
    else:
        fix = "sudo crm_simulate -L --show-scores; look for failures and promotion scores"
    return ClientError(f"{move.resource} was not moved", why=why, fix=fix)


def _find_failures(cib: Element, related: set[str], to: str, source: str) -> list[tuple[str, str]]:
    """Return the resources with a fail count on a destination, each with that node."""
    failures = set()
    for state in cib.iterfind("status/node_state"):
        if (node := state.get("uname", "")) != source and to in {"", node}:
            counts = cib_reader.pairs(state, "transient_attributes/instance_attributes")
            for name in (name for name, count in counts.items() if count != "0"):
                if (failed := re.match("fail-count-([^:#]+)", name)) and failed[1] in related:
                    failures.add((failed[1], node))
    return sorted(failures)


def _related(cib: Element, move: Move) -> tuple[set[str], list[str]]:
    """Return the ids that are placed with the resource, and the negative colocations among them.

    A positive one only passes on another cause, and keeps an address with its service.
    """
    links = [
        ("", {each.get("id", "") for each in top.iter() if each.tag in names.RESOURCES})
        for top in cib.iterfind("configuration/resources/*")
    ]
    for each in cib.iterfind("configuration/constraints/rsc_colocation"):
        ends = {each.get("rsc", ""), each.get("with-rsc", "")} - {""}
        ends |= {ref.get("id", "") for ref in each.iter("resource_ref")}
        separates = any(part.get("score", "").startswith("-") for part in each.iter())
        links.append((each.get("id", "") if separates else "", ends))
    related = {str(move.resource)}
    while more := {name for _, ends in links if ends & related for name in ends} - related:
        related |= more
    return related, [name for name, ends in links if name and ends & related]


def _locations(
    cib: Element, move: Move, related: set[str], shunned: str, preferred: str
) -> Iterator[str]:
    for each in cib.iterfind("configuration/constraints/rsc_location"):
        named = {each.get("rsc", ""), *(ref.get("id", "") for ref in each.iter("resource_ref"))}
        applies = named & related or _matches(each.get("rsc-pattern"), related)
        if not applies or each.get("id") == move.constraint:
            continue
        if _is_for_failures(each) or each.get("id") in last_choice.list_written(cib):
            continue
        node = each.get("node") or _only_node(each)
        scores = (one.get("score", "") for one in each.iter())
        against = any(score.startswith("-") for score in scores)
        if not node or (against and shunned in {"", node}) or (not against and node == preferred):
            yield each.get("id", "")


def _only_node(location: Element) -> str:
    """Return the node of a rule such as crm_resource writes, "" for any other rule."""
    terms = location.findall(".//expression")
    named = location.find("rule/expression[@attribute='#uname'][@operation='eq']")
    return named.get("value", "") if named is not None and len(terms) == 1 else ""


def _is_for_failures(location: Element) -> bool:
    """Return True for muster's own bans after a failed start."""
    terms = location.iter("expression")
    return any(each.get("attribute", "").startswith("fail-count-") for each in terms)


def _matches(pattern: str | None, ids: set[str]) -> bool:
    if pattern is None:
        return False
    try:
        expression = re.compile(pattern.removeprefix("!"))
    except re.error:
        return True
    return any(bool(expression.search(name)) != pattern.startswith("!") for name in ids)

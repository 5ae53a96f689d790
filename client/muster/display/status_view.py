"""The status as one screen: problems and their fixes first, then everything else."""

from collections.abc import Callable, Iterator

from muster.display.layout import (
    BAD,
    FAINT,
    GAP,
    GOOD,
    ODD,
    STRONG,
    Cell,
    Column,
    Screen,
    common_start,
    host,
)
from muster_api.constants import ERROR, REMOTE
from muster_api.json_fields import Document, flag, number, part, rows, text, texts

KIND = 9  # columns of an event's kind
PHASE_PAINT = {"formed": GOOD, "failed": BAD, "waiting": ODD}
REPLICA_PAINT = {"promoted": GOOD, "ready": GOOD, "excluded": "", "behind": BAD, "waiting": BAD}
SILENT = 90.0  # seconds without a hello; members send one every 30
MOST = 4  # problems shown if the screen is too short for all
DOING = 36  # columns kept for a node's reason before other columns are dropped
UNIT_START = "sudo systemctl status musterd; sudo systemctl start musterd"

Section = Callable[[Document, Screen, bool], None]


def event(happened: Document, screen: Screen, clock: str = "") -> str:
    """Return an event as one line, wrapped where it is too long.

    Args:
        happened: the fields of `muster_api.models.Event`.
        screen: provides colours and width.
        clock: the time of day to show beside the seconds since musterd started.
    """
    kind, message, paint = text(happened, "kind"), text(happened, "message"), ""
    if kind == "phase":
        phase = text(happened, "phase")
        message, paint = f"{phase}: {message}", PHASE_PAINT.get(phase, STRONG)
    elif kind == "finding":
        paint = ODD
    elif kind == "step" and text(part(happened, "fields"), "step"):
        message = f"{text(part(happened, 'fields'), 'step')}: {message}"
    lead = f"{number(happened, 'seconds'):8.1f} s  " + (f"{clock:>8}  " if clock else "")
    lead = f"{lead}{kind:<{KIND - 1}} "
    first, *rest = screen.wrap(message, len(lead))
    lines = [screen.paint(lead, FAINT) + screen.paint(first, paint)]
    return "\n".join(lines + [" " * len(lead) + screen.paint(piece, paint) for piece in rest])


def status(
    document: Document, screen: Screen, *, unreachable: str = "", whole: bool = True
) -> list[str]:
    """Return the lines of `GET /v1/status`.

    Args:
        document: the fields of `muster_api.models.Status`.
        screen: provides colours and size.
        unreachable: why musterd does not respond, if this is the last status that it wrote.
        whole: list everything; otherwise summarize tables, then drop them, until the output fits
            the screen.
    """
    room = 0 if whole else screen.height
    drawn = _drawn(document, screen, unreachable, 0)
    for level in range(1, 2 * len(SECTIONS) + 1):
        if not room or len(drawn.lines) <= room:
            break
        drawn = _drawn(document, screen, unreachable, level)
    return drawn.lines


def _drawn(document: Document, screen: Screen, unreachable: str, level: int) -> Screen:
    """Return the screen at one level: each summarizes one more section, then drops one more."""
    drawn = screen.empty()
    folded = list(SECTIONS)[:level]
    left_out = list(SECTIONS)[: max(level - len(SECTIONS), 0)]
    _head(document, drawn, unreachable, most=MOST if left_out else 0)
    for name in reversed(SECTIONS):
        if name not in left_out:
            SECTIONS[name](document, drawn, name in folded)
    if omitted := [name for name in reversed(left_out) if rows(document, name)]:
        drawn.remark(f"`muster status --all` also shows {', '.join(omitted)}")
    return drawn


def _head(document: Document, screen: Screen, unreachable: str, most: int) -> None:
    """Add the cluster, this node's phase and its reason, and the problems."""
    if unreachable:
        _outdated(document, screen, unreachable)
    cluster, own = part(document, "cluster"), part(document, "self")
    name = text(cluster, "name") or "(no spec yet)"
    known = _known(document)
    screen.line("Cluster", name + (f": {', '.join(known)}" if known else ""))
    phase, since = text(document, "phase"), text(document, "since")
    ages = f" since {since} ({screen.ago(since)})" if since else ""
    screen.line("Phase", phase, PHASE_PAINT.get(phase, ""), ages)
    screen.line("Reason", text(document, "reason") or "-")
    # A problem that is also the phase's reason is listed below, with its fix.
    listed = {text(each, "code") for each in rows(document, "findings")} - {""}
    if text(document, "next") and text(document, "code") not in listed:
        screen.line("Next", text(document, "next"))
    if under_way := dict.fromkeys(text(each, "what") for each in rows(document, "activities")):
        screen.line("Under way", "; ".join(under_way), ODD)
    _findings(document, screen, most)
    _unseen(document, screen)
    if own:
        words = [text(own, key) for key in ("name", "instance_id", "address", "zone")]
        words += ["conductor"] if flag(own, "conductor") else []
        screen.line("This node", GAP.join(word for word in words if word))
    _fencing(document, screen)
    _restore_points(document, screen)


def _outdated(document: Document, screen: Screen, unreachable: str) -> None:
    """Add a warning that the status is old, and how to get a new one."""
    written = text(document, "written") or text(document, "since")
    screen.line("OUTDATED", f"musterd does not answer: {unreachable}", BAD)
    screen.line("", f"this is its last status, written {screen.ago(written)} ({written})", BAD)
    screen.line("", f"next: {UNIT_START}")
    if text(document, "phase") == "formed":
        screen.line("", "the cluster runs without musterd; see it with: sudo pcs status")
    screen.lines.append("")


def _known(document: Document) -> list[str]:
    """Return the cluster's state in short phrases."""
    cluster, nodes = part(document, "cluster"), rows(document, "nodes")
    size = int(number(cluster, "size"))
    if not text(cluster, "uuid"):
        return [f"{len(nodes)} of {size} nodes found"] if size and nodes else []
    if _is_blind(document):
        return ["state unknown on this node"]
    # The fencing map lists the members; other nodes only have the tag, and wait to join.
    ids = part(part(document, "fencing"), "map").values() or {text(n, "instance_id") for n in nodes}
    members = [node for node in nodes if text(node, "instance_id") in ids]
    online = sum(flag(node, "online") for node in members)
    known = [f"{online} of {len(members)} nodes online"]
    remotes = [node for node in nodes if text(node, "role") == REMOTE]
    if remotes:
        known.append(f"{sum(flag(each, 'online') for each in remotes)} of {len(remotes)} remote")
    if others := len(nodes) - len(members) - len(remotes):
        known.append(f"{others} more with the tag")
    if flag(cluster, "quorate"):
        known.append("quorate")
    elif text(document, "phase") == "formed":
        known.append("NOT quorate")
    return known + ([f"DC {text(cluster, 'dc')}"] if text(cluster, "dc") else [])


def _is_blind(document: Document) -> bool:
    """Return True if a hang hides the cluster from this node: the others may well be online."""
    codes = {text(finding, "code") for finding in rows(document, "findings")}
    return not codes.isdisjoint({"stack-hung", "cluster-view-missing"})


def _findings(document: Document, screen: Screen, most: int) -> None:
    """List the problems, each with its fix; at most `most`, unless that is 0."""
    found = rows(document, "findings")
    if not found:
        if text(document, "phase") == "formed":
            screen.line("Problems", "none", GOOD)
        return
    errors = sum(text(each, "severity") == ERROR for each in found)
    counts = [_count(errors, "error"), _count(len(found) - errors, "warning")]
    screen.line("Problems", ", ".join(filter(None, counts)), BAD if errors else ODD)
    for each in found[: most or None]:
        severity, fix = text(each, "severity"), text(each, "cure")
        head = (severity.ljust(len("warning")), BAD if severity == ERROR else ODD)
        screen.item(head, text(each, "what"), f"fix: {fix}" if fix else "")
    if most and len(found) > most:
        screen.remark(f"and {len(found) - most} more")


def _unseen(document: Document, screen: Screen) -> None:
    """Add the latest incidents since the history was last acknowledged."""
    found = rows(document, "unseen")
    if found:
        more = f", and {len(found) - 1} more" if len(found) > 1 else ""
        screen.line("Happened", text(found[0], "what") + more, ODD)
        screen.remark(f"fix: {text(found[0], 'cure')}")


def _count(number_of: int, word: str) -> str:
    return f"{number_of} {word}{'s' if number_of > 1 else ''}" if number_of else ""


def _nodes(document: Document, screen: Screen, folded: bool) -> None:
    """Add the nodes, with their common region in the heading."""
    nodes, own = rows(document, "nodes"), text(part(document, "self"), "instance_id")
    if not nodes:
        return
    is_formed = text(document, "phase") == "formed"
    shown = [node for node in nodes if not (folded and _well(node))]
    region = common_start([text(node, "zone") for node in nodes])
    screen.heading("Nodes", f"in {region}" if region else "")
    names = [(text(node, "name") or "-", "") for node in shown]
    states = [_state(node, formed=is_formed) for node in shown]
    columns = [
        Column("NAME", names, brief=host),
        Column("STATE", [("unknown", ODD)] * len(shown) if _is_blind(document) else states),
        Column("LAST SEEN", [_heard(node, own, screen) for node in shown]),
    ]
    doing: list[Cell] = [
        # This node's own reason is already shown above.
        ("" if _well(node) or text(node, "instance_id") == own else text(node, "reason"), "")
        for node in shown
    ]
    if any(words for words, _ in doing):
        columns.append(Column("REASON", doing, least=DOING))
    zones = [(text(node, "zone").removeprefix(region) or "-", "") for node in shown]
    columns += [
        Column("ADDRESS", [(text(node, "address") or "-", "") for node in shown], drop=2),
        Column("ZONE", zones, drop=1),
        # A node without a name yet is known by its id only.
        Column(
            "INSTANCE",
            [(text(node, "instance_id"), "") for node in shown],
            drop=3 if ("-", "") not in names else 0,
        ),
    ]
    if shown:
        room = screen.table(columns).get("REASON", 0)
        for node, (words, _) in zip(shown, doing, strict=True):
            # Show in full why a node is missing.
            if len(words) > room and text(node, "phase") in {"", "failed"}:
                screen.item((text(node, "name") or text(node, "instance_id"), BAD), words)
    _rest(screen, len(nodes) - len(shown), len(nodes), "online")


def _rest(screen: Screen, hidden: int, total: int, state: str) -> None:
    """Add how many rows are hidden, and how to see them."""
    if hidden:
        which = f"all {total}" if hidden == total > 1 else f"{hidden} of {total}"
        screen.remark(f"{which} {state} (`muster status --all` lists them)")


def _well(node: Document) -> bool:
    idle = flag(node, "standby") or flag(node, "maintenance")
    return flag(node, "online") and text(node, "phase") in {"formed", ""} and not idle


def _state(node: Document, *, formed: bool) -> Cell:
    """Return a node's phase, or online or offline once its cluster is formed."""
    phase = text(node, "phase")
    remote = [REMOTE] if text(node, "role") == REMOTE else []
    if flag(node, "online"):
        idle = [word for word in ("standby", "maintenance") if flag(node, word)]
        words = [*([] if phase in {"formed", ""} else [phase]), "online", *idle]
        return ", ".join([*words, *remote]), ODD if idle else GOOD
    if text(node, "state") == "unclean":
        return "UNCLEAN", BAD
    if phase == "formed" or (formed and phase == "founding"):
        return "OFFLINE", BAD
    return phase or "-", PHASE_PAINT.get(phase, "")


def _heard(node: Document, own: str, screen: Screen) -> Cell:
    """Return the age of a node's last hello, coloured if it is old."""
    if own and text(node, "instance_id") == own:
        return "this node", ""
    stamp = text(node, "last_heard")
    return screen.ago(stamp, short=True), ODD if screen.older(stamp, SILENT) else ""


def _fencing(document: Document, screen: Screen) -> None:
    """Add the stonith device, and how and when fencing was proven."""
    fencing = part(document, "fencing")
    device, targets = text(fencing, "device"), part(fencing, "map")
    if not device and not targets:
        return
    words = [f"{device} ({text(fencing, 'agent')})" if device else "no device is running yet"]
    proofs = [proof for proof in rows(fencing, "proved") if text(proof, "node") in targets]
    for how in sorted({text(proof, "how") for proof in proofs}):
        times = sorted(text(proof, "at") for proof in proofs if text(proof, "how") == how)
        words.append(f"{len(times)} of {len(targets)} proven by {how} {screen.ago(times[0])}")
    if not proofs:
        words.append(f"0 of {len(targets)} proven")
    if text(fencing, "fallback") == "watchdog":
        armed = sum(flag(node, "armed") for node in rows(document, "nodes"))
        words.append(f"watchdog armed on {armed} of {len(targets)}")
    screen.line("Fencing", "; ".join(words))


def _restore_points(document: Document, screen: Screen) -> None:
    """Add the age of each store's newest restore point."""
    points = rows(document, "restore_points")
    ages = (
        f"{text(each, 'store')}: {screen.ago(text(each, 'time')) if text(each, 'time') else 'none'}"
        for each in points
    )
    if points:
        is_overdue = any(flag(each, "overdue") for each in points)
        screen.line("Backed up", "; ".join(ages), ODD if is_overdue else "")


def _addresses(document: Document, screen: Screen, folded: bool) -> None:
    """Add the floating addresses with their holders according to Pacemaker, EC2 and the kernel."""
    addresses = rows(document, "addresses")
    if text(document, "phase") != "formed":  # an unassigned address is normal until then
        addresses = [each for each in addresses if any(part(each, "views").values())]
    shown = [address for address in addresses if not (folded and flag(address, "agrees"))]
    if not addresses:
        return
    screen.heading("Addresses")
    texts = []
    for address in shown:
        elastic = text(address, "elastic_ip")
        texts.append(text(address, "private_ip") + (f" ({elastic})" if elastic else ""))
    shown_texts = [(words, "") for words in texts]
    first = Column("ADDRESS", shown_texts, brief=lambda words: words.partition(" ")[0])
    if shown:
        screen.table([first, *_views(shown, ("pacemaker", "ec2", "kernel"))])
    _rest(screen, len(addresses) - len(shown), len(addresses), "in place")


def _views(shown: list[Document], views: tuple[str, ...]) -> Iterator[Column]:
    """Yield a column for each source's view of a location, and one for whether they agree."""
    for key in views:
        nodes = [(text(part(each, "views"), key) or "-", "") for each in shown]
        yield Column(key.upper(), nodes, brief=host)
    yield Column("AGREE", [("yes", GOOD) if flag(one, "agrees") else ("NO", BAD) for one in shown])


def _names(document: Document, screen: Screen, folded: bool) -> None:
    """Add the DNS names, with their targets according to Pacemaker, Route 53 and the resolver."""
    names = rows(document, "names")
    shown = [name for name in names if not (folded and flag(name, "agrees"))]
    # Until the cluster is formed, they point to its first leader.
    if not names or text(document, "phase") != "formed":
        return
    screen.heading("DNS names")
    if shown:
        first = Column("NAME", [(text(name, "name"), "") for name in shown])
        screen.table([first, *_views(shown, ("pacemaker", "route53", "resolver"))])
    _rest(screen, len(names) - len(shown), len(names), "in place")


def _balancers(document: Document, screen: Screen, folded: bool) -> None:
    """Add the ports behind load balancers, with their nodes according to both sides."""
    balancers = rows(document, "balancers")
    shown = [each for each in balancers if not (folded and flag(each, "agrees"))]
    if not balancers or text(document, "phase") != "formed":
        return
    screen.heading("Load balancers")
    if shown:
        pacemaker, balancer, agree = _views(shown, ("pacemaker", "balancer"))
        for index, each in enumerate(shown):
            if "balancer" not in part(each, "views"):
                balancer.cells[index], agree.cells[index] = ("not read", ODD), ("-", "")
        ports = Column("PORT", [(f"{number(each, 'port'):.0f}", "") for each in shown])
        groups = Column("TARGET GROUP", [(text(e, "target_group"), "") for e in shown], drop=1)
        screen.table([ports, groups, pacemaker, balancer, agree])
    _rest(screen, len(balancers) - len(shown), len(balancers), "in place")


def _resources(document: Document, screen: Screen, folded: bool) -> None:
    """Add the resources."""
    resources = [_with_actual_role(each, document) for each in rows(document, "resources")]
    shown = [each for each in resources if not (folded and _resource_state(each)[1] == GOOD)]
    if not resources:
        return
    screen.heading("Resources")

    def cells(key: str) -> list[Cell]:
        return [(text(each, key) or "-", "") for each in shown]

    nodes = [(text(each, "node") or text(each, "lost_on") or "-", "") for each in shown]
    columns = [
        Column("ID", cells("id")),
        Column("AGENT", cells("agent"), brief=lambda agent: agent.rpartition(":")[2], drop=2),
        Column("GROUP", cells("group"), drop=1),
        Column("STATE", [_resource_state(each) for each in shown]),
        Column("NODE", nodes, brief=host),
    ]
    if any(text(each, "health") for each in shown):
        columns.append(Column("CHECK", cells("health")))
    if shown:
        screen.table(columns)
    _rest(screen, len(resources) - len(shown), len(resources), "started")


def _with_actual_role(resource: Document, document: Document) -> Document:
    """Pacemaker calls an instance unpromoted while its agent waits, perhaps without a server."""
    own = (text(resource, "id"), text(resource, "node"), "waiting")
    keys = ("resource", "node", "state")
    is_waiting = any(tuple(text(x, key) for key in keys) == own for x in rows(document, "replicas"))
    is_started = text(resource, "state") == "Started"
    return {**resource, "state": "Waiting"} if is_waiting and is_started else resource


def _resource_state(resource: Document) -> Cell:
    """Return a resource's state, with its role in a promotable clone, and who holds it."""
    state, role = text(resource, "state") or "-", text(resource, "role")
    words = [role if state == "Started" and role else state]
    if text(resource, "lost_on"):
        words = [state if state == "Failed" else "Unknown", "node lost"]
    words += ["disabled"] if flag(resource, "disabled") else []
    words += ["unmanaged"] if resource.get("managed") is False else []
    paint = {"Started": GOOD, "Failed": BAD}.get(state, BAD if text(resource, "lost_on") else ODD)
    return ", ".join(words), ODD if len(words) > 1 and paint == GOOD else paint


def _replicas(document: Document, screen: Screen, folded: bool) -> None:
    """Add the replicas of the promotable resources, and whether each could take over."""
    replicas = rows(document, "replicas")
    shown = [each for each in replicas if not (folded and _replica_state(each)[1] == GOOD)]
    if not replicas:
        return
    screen.heading("Replicas")

    def cells(key: str) -> list[Cell]:
        return [(text(each, key) or "-", "") for each in shown]

    takeover = ["-" if text(e, "state") == "promoted" else text(e, "can_take_over") for e in shown]
    columns = [
        Column("RESOURCE", cells("resource")),
        Column("NODE", cells("node"), brief=host),
        Column("STATE", [_replica_state(each) for each in shown]),
        Column("CAN TAKE OVER", [(word, "") for word in takeover]),
        Column("SCORE", cells("score"), drop=1),
    ]
    bans = [", ".join(texts(each, "bans")) for each in shown]
    if any(bans):
        columns.append(Column("BANNED BY", [(ids or "-", "") for ids in bans], drop=2))
    if any(text(each, "note") for each in shown):
        columns.append(Column("NOTE", cells("note")))
    if shown:
        screen.table(columns)
    _rest(screen, len(replicas) - len(shown), len(replicas), "promoted or ready")


def _replica_state(replica: Document) -> Cell:
    state = text(replica, "state") or "-"
    if flag(replica, "settling") and state != "copying":
        return f"{state}, settling", ODD
    return state, REPLICA_PAINT.get(state, ODD)


# On a short screen these are summarized, then dropped, in this order.
SECTIONS: dict[str, Section] = {
    "replicas": _replicas,
    "resources": _resources,
    "names": _names,
    "balancers": _balancers,
    "addresses": _addresses,
    "nodes": _nodes,
}

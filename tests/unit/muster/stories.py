"""A three-node founding as one node's events; the first node is the leader."""

from muster_api.json_fields import Document

START = 1_767_225_850.25  # 2026-01-01T00:04:10.25Z: when this node's musterd started
OTHERS = {"ip-10-0-0-12": "i-0123456789abcde2f", "ip-10-0-0-13": "i-0123456789abcde3f"}

# Codes of what a founder waits for.
FILES, DC, TAKEN_UP, STARTING = "wait-files", "wait-dc", "wait-configuration", "wait-resources"


def stamp(seconds: float) -> str:
    """Return a time after musterd's start, cut to whole seconds, as musterd does."""
    minute, second = divmod(int(START % 3600 + seconds), 60)
    return f"2026-01-01T00:{minute:02}:{second:02}Z"


def event(seconds: float, kind: str, phase: str, message: str, **fields: str) -> Document:
    """Return an event."""
    return {
        "at": stamp(seconds),
        "kind": kind,
        "message": message,
        "phase": phase,
        "seconds": seconds,
        "fields": fields,
    }


def action(seconds: float, phase: str, name: str, took: float) -> Document:
    fields = {"action": name, "took": f"{took:.3f}"}
    return event(seconds, "action", phase, f"{name} is done: {took:.1f} s", **fields)


def step(seconds: float, verb: str, why: str, phase: str = "founding") -> Document:
    return event(seconds, "step", phase, why, step=verb)


def phase(seconds: float, name: str, reason: str, code: str) -> Document:
    return event(seconds, "phase", name, reason, code=code)


def node(
    seconds: float, name: str, said: str, reason: str, code: str = "", step: str = ""
) -> Document:
    fields = {"node": name, "instance_id": OTHERS[name], "said": said, "code": code, "step": step}
    return event(seconds, "node", "founding", f"{name}: {said}: {reason}", **fields)


def founding() -> list[Document]:
    """Return the events from the start of musterd to `formed`."""
    decided = "lay: cluster 8f14e45f is decided"
    formed = "web is formed and quorate, every member is online"
    second, third = OTHERS
    return [
        phase(0.0, "starting", "reading the instance metadata", "phase-reading-metadata"),
        action(0.4, "starting", "identity", 0.38),
        action(0.5, "starting", "spec", 0.09),
        phase(0.5, "starting", "reading the cluster token", "phase-reading-token"),
        action(0.9, "starting", "token", 0.41),
        action(1.1, "waiting", "survey", 0.5),
        event(1.1, "phase", "waiting", "preparing this node", step="prepare"),
        step(1.1, "prepare", "the node is not ready for a cluster yet", "waiting"),
        action(1.4, "waiting", "instances", 0.2),
        action(2.9, "waiting", "prepare", 1.8),
        phase(2.9, "waiting", "2 of 3 founders are there", "ec2-instances-too-few"),
        node(3.1, second, "waiting", "2 of 3 founders are there", "ec2-instances-too-few"),
        node(4.9, third, "waiting", "preparing this node", step="prepare"),
        action(6.4, "waiting", "instances", 0.2),
        phase(6.5, "electing", "the 3 founders are agreeing on a leader", "phase-electing"),
        node(6.6, second, "electing", "the 3 founders are agreeing on a leader", "phase-electing"),
        node(6.7, third, "electing", "the 3 founders are agreeing on a leader", "phase-electing"),
        event(6.9, "election", "electing", "this node leads term 1"),
        event(7.1, "election", "electing", "decided: cluster 8f14e45f of three"),
        event(7.1, "phase", "founding", decided, step="lay"),
        step(7.1, "lay", "cluster 8f14e45f is decided"),
        node(7.3, second, "founding", decided, step="lay"),
        node(7.4, third, "founding", decided, step="lay"),
        action(8.3, "founding", "lay", 1.2),
        phase(8.3, "founding", "waiting for ip-10-0-0-13 to write the cluster's files", FILES),
        node(8.4, second, "founding", "start: 2 of 3 founders are ready", step="start"),
        step(8.5, "start", "2 of 3 founders are ready"),
        node(9.0, third, "founding", "start: 3 of 3 founders are ready", step="start"),
        action(12.0, "founding", "start", 3.5),
        step(12.1, "build", "the cluster has no resources yet"),
        node(12.2, second, "founding", "waiting for Pacemaker to elect its DC", DC),
        node(12.6, third, "founding", "trust: pcs does not know every member yet", step="trust"),
        action(14.4, "founding", "build", 2.3),
        phase(14.4, "founding", "waiting for Pacemaker to elect its DC", DC),
        step(15.6, "configure", "members are online, resources are not configured"),
        action(15.9, "founding", "configure", 0.3),
        phase(15.9, "founding", "waiting for Pacemaker to take up its resources", TAKEN_UP),
        node(16.0, second, "founding", "trust: pcs does not know every member yet", step="trust"),
        node(17.0, third, "founding", "waiting for vip-10-0-0-68 to start", STARTING),
        step(17.5, "trust", "pcs does not know every member yet"),
        action(20.1, "founding", "trust", 2.6),
        step(20.1, "probe-fencing", "fencing is not proven from this node yet"),
        node(21.0, second, "founding", "waiting for vip-10-0-0-68 to start", STARTING),
        action(24.0, "founding", "probe-fencing", 3.9),
        phase(24.0, "founding", "waiting for vip-10-0-0-68 to start", STARTING),
        event(31.2, "election", "founding", "cluster 8f14e45f is formed"),
        phase(31.2, "formed", formed, "phase-formed"),
        node(31.3, second, "formed", formed, "phase-formed"),
        node(31.5, third, "formed", formed, "phase-formed"),
    ]


def until(seconds: float) -> list[Document]:
    """Return the events up to a moment of the founding."""
    return [told for told in founding() if float(str(told["seconds"])) <= seconds]


def later(seconds: float) -> list[Document]:
    """Return the events of a musterd that started later and did the same."""
    return [{**told, "at": stamp(float(str(told["seconds"])) + seconds)} for told in founding()]

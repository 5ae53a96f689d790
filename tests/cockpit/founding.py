"""A founding as seen by its first node: batches of events, with the status after each."""

from dataclasses import asdict, replace

from tests.unit.muster.conftest import formed, node, own, waiting

from muster_api import models

HEARD = "2026-01-01T00:00:30Z"
NAMES = {number: f"ip-10-0-0-1{number}" for number in (1, 2, 3)}
Fields = dict[str, object]
Scene = tuple[list[Fields], Fields]


def event(seconds: float, kind: str, phase: str, message: str, **fields: str) -> Fields:
    """Return an event of the node whose musterd started at midnight."""
    at = f"2026-01-01T00:{int(seconds) // 60:02}:{int(seconds) % 60:02}Z"
    return asdict(models.Event(at, kind, message, phase, seconds, fields))


def said(seconds: float, number: int, phase: str, step: str = "", code: str = "") -> Fields:
    """Return the event that another node now says something else."""
    fields = {
        "node": NAMES[number],
        "instance_id": node(number, "", online=False, heard="").instance_id,
    }
    fields |= {"said": phase, "step": step, "code": code, "doing": step}
    message = f"{NAMES[number]}: {phase}: {step or code}"
    return event(seconds, "node", phase, message, **fields)


def _status(phase: str, reason: str, phases: tuple[str, ...], **cluster: object) -> Fields:
    nodes = [
        node(number, each, online=False, heard=HEARD, reason=reason)
        for number, each in enumerate(phases, 1)
    ]
    status = replace(waiting(), phase=phase, reason=reason, next="", findings=(), self=own())
    known = replace(status.cluster, **cluster)  # type: ignore[arg-type]
    return asdict(replace(status, nodes=tuple(nodes), cluster=known))


ALONE: Scene = (
    [
        event(0.1, "phase", "starting", "reading who this node is"),
        event(0.4, "action", "starting", "read the spec: 0.2 s", action="spec", took="0.2"),
        event(2.0, "phase", "waiting", "1 of 3 instances carry the tag", code="phase-too-few"),
    ],
    _status("waiting", "1 of 3 instances carry the tag muster:cluster=web", ("waiting",)),
)
PREPARING: Scene = (
    [
        event(4.0, "step", "waiting", "pcsd starts", step="prepare"),
        said(5.0, 2, "waiting", "prepare"),
        said(9.0, 3, "waiting", "prepare"),
        event(11.0, "action", "waiting", "prepare is done: 7 s", action="prepare", took="7"),
        event(14.0, "phase", "electing", "the founders elect a leader", code="phase-electing"),
        said(14.2, 2, "electing", code="phase-electing"),
        said(14.3, 3, "electing", code="phase-electing"),
    ],
    _status("electing", "the 3 founders are electing a leader", ("electing",) * 3),
)
FOUNDING: Scene = (
    [
        event(16.0, "election", "electing", "decided: a cluster of three"),
        event(16.1, "step", "founding", "the cluster's keys are written", step="lay"),
        said(16.2, 2, "founding", "lay"),
        said(16.3, 3, "founding", "lay"),
        event(21.0, "step", "founding", "corosync and pacemaker start", step="start"),
        said(21.5, 2, "founding", "start"),
        said(24.0, 3, "founding", "start"),
        event(30.0, "step", "founding", "the cluster has no resources yet", step="build"),
    ],
    _status("founding", "the cluster has no resources yet", ("founding",) * 3, uuid="8f14e45f"),
)
FORMED: Scene = (
    [
        said(33.0, 2, "founding", "probe-fencing"),
        said(33.5, 3, "founding", "probe-fencing"),
        event(36.0, "step", "founding", "fencing is not proven yet", step="probe-fencing"),
        event(41.0, "phase", "formed", "web is formed and quorate", code="phase-formed"),
        said(41.5, 2, "formed"),
        said(42.0, 3, "formed"),
    ],
    asdict(formed()),
)

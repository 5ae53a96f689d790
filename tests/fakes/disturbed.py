"""A cluster in which one thing is under way, as crm_mon, musterd, root and the supervisor see it.

The first node looks, the second is the target of an action, and the last is the disturbed one.
"""

import time
from dataclasses import fields, replace
from xml.etree.ElementTree import Element, SubElement

from tests.unit.musterd.operations.members import says, with_remote

from muster_common.model.cluster import Phase
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.reports.supervision import Supervision
from muster_common.pacemaker import attributes, cluster_state
from muster_common.safety.activity import MARKED, Kind
from muster_spec.spec.schema import Replace, ReplaceMode
from muster_supervisor.observation import Observation, Options, Placement, Ring, Signal
from samples import NAMES, wanting

OWN, TARGET, DISTURBED = NAMES[:3]

_FLAGS = {
    Kind.OFFLINE: {"online": "false"},
    Kind.START_OR_STOP: {"shutdown": "true"},
    Kind.STANDBY: {"standby": "true"},
}
_ATTRIBUTES = {
    Kind.LEAVE: (attributes.LEAVES, "true"),
    Kind.STOP_PENDING: (attributes.STOP_PENDING, "stopping 1"),
    Kind.REBOOT: (attributes.REBOOTS, RebootMark(Stage.DRAINED, 1, "anna").text),
    Kind.EVENT: (attributes.REBOOTS, RebootMark.of_event("e-1", 1).at(Stage.DRAINED).text),
}


def status(kind, names=NAMES[:3], expires_in=60):
    """Return crm_mon's XML; the kind None is a calm cluster."""
    root = Element("pacemaker-result")
    summary, nodes = SubElement(root, "summary"), SubElement(root, "nodes")
    SubElement(summary, "current_dc", name=OWN, with_quorum=_flag(kind is not Kind.NO_QUORUM))
    SubElement(summary, "last_update", time=time.ctime())
    options = {
        "maintenance-mode": _flag(kind is Kind.MAINTENANCE),
        "stonith-enabled": _flag(kind is not Kind.FENCING_OFF),
    }
    SubElement(summary, "cluster_options", options)
    for name in names:
        flags = _FLAGS.get(kind, {}) if name == DISTURBED else {}
        SubElement(nodes, "node", {"name": name, "online": "true"} | flags)
    if kind is Kind.REMOTE_AWAY:
        SubElement(nodes, "node", name=NAMES[3], online="false", type="remote")
    if kind is Kind.FENCE:  # Pacemaker still shows the node as online
        history = SubElement(root, "fence_history")
        SubElement(history, "fence_event", target=DISTURBED, action="reboot", status="pending")
    own = SubElement(SubElement(root, "node_attributes"), "node", name=DISTURBED)
    mark = (
        (attributes.UNDER_WAY + kind, f"{time.time() + expires_in:.0f}") if kind in MARKED else ()
    )
    if pair := _ATTRIBUTES.get(kind, mark):
        SubElement(own, "attribute", name=pair[0], value=pair[1])
    return root


def in_musterd(state, kind, **more):
    """Return a state of musterd with the disturbance added."""
    if kind is Kind.MANUAL_MODE:
        return wanting(state, replace=Replace(mode=ReplaceMode.MANUAL))
    if kind is Kind.HANG:
        return replace(state, supervision=Supervision(hung_peers=(DISTURBED,)))
    if kind in {Kind.JOIN, Kind.UNHEARD}:
        return says(state, 3, phase=Phase.JOINING if kind is Kind.JOIN else Phase.STARTING)
    state = with_remote(state) if kind is Kind.REMOTE_AWAY else state
    names = [one.name for one in state.members]
    calm, seen = (cluster_state.read(status(one, names, **more)) for one in (None, kind))
    changes = {
        each.name: getattr(seen, each.name)
        for each in fields(seen)
        if getattr(seen, each.name) != getattr(calm, each.name)
    }
    changes["reboots"] = {**state.cluster.reboots, **seen.reboots}
    cluster = replace(state.cluster, **changes)
    return replace(state, cluster=cluster, clock_offset=time.time() - state.now)


def observation(kind, *sections):
    """Return what the DC's supervisor sees; `sections` are added to crm_mon's XML."""
    shown = status(kind)
    shown.extend(sections)
    peer = {Kind.HANG: Signal.HUNG, Kind.MAINTENANCE: Signal.MAINTENANCE}.get(kind, Signal.OK)
    return Observation(
        0,
        0,
        options=Options(kind is Kind.MAINTENANCE, fencing=kind is not Kind.FENCING_OFF),
        ring=Ring(1, {1: 1, 2: 1, 3: 1}, 3, 2, True),
        names=dict(enumerate(NAMES[:3], 1)),
        signals={1: Signal.OK, 2: Signal.OK, 3: peer},
        status=shown,
        placement=Placement(1, frozenset(), False),
    )


def _flag(value):
    return str(value).lower()

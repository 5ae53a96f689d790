"""The modelled cluster as Pacemaker's and Corosync's tools show it to the fence agent."""

from xml.sax.saxutils import quoteattr

from greenlet import getcurrent

from muster_common.corosync.quorumtool import Membership
from muster_sim.postgresql.records import NAME

_CIB = """<cib admin_epoch="0" epoch="1"><configuration>
<crm_config><cluster_property_set><nvpair name="{name}" value={record}/></cluster_property_set>
</crm_config><nodes>{nodes}</nodes><resources>
<primitive id="fence" class="stonith" type="fence_muster"/>
<clone id="db-clone"><meta_attributes><nvpair name="notify" value="true"/></meta_attributes>
<primitive id="db" class="ocf" provider="muster" type="postgresql"><instance_attributes>
<nvpair name="min_copies" value="{min_copies}"/></instance_attributes></primitive></clone>
{service}</resources><constraints>{holds}</constraints>
<rsc_defaults><meta_attributes><nvpair name="muster-edition" value="{mark}"/></meta_attributes>
</rsc_defaults></configuration><status>{states}</status></cib>"""
_STATUS = """<pacemaker-result><summary><current_dc name="dc" with_quorum="true"/></summary>
<nodes>{nodes}</nodes><fence_history>{events}</fence_history></pacemaker-result>"""
_NODE = '<node name="{}" id="{}" online="{}" unclean="{}"/>'
_PENDING = (
    '<fence_event target="{0}" action="reboot" status="pending" client="pacemaker-controld.1"/>'
)
_SERVICE = 'id="app" class="ocf" provider="muster" type="service"'
_STATE = """<node_state id="{id}" uname="{name}" in_ccm="{is_present}" crmd="{crmd}" join="{join}"
expected="{expected}"><lrm><lrm_resources>{history}</lrm_resources></lrm></node_state>"""
_HISTORY = f"""<lrm_resource {_SERVICE}><lrm_rsc_op id="app_last_0" call-id="9" interval="0"
operation="{{}}" rc-code="0" op-status="0"/></lrm_resource>"""


def get_id(name):
    return ord(name) - ord("a") + 1


def read_membership():
    """Stand in for `cluster.membership`."""
    node = getcurrent().node
    cluster = node.world.cluster
    votes = {get_id(name): 1 for name in cluster.list_ring(node)}
    needed = len(cluster.seats) // 2 + 1
    flags = frozenset({"Quorate"} if len(votes) >= needed else ())
    ring = cluster.get_ring_number(node)
    return Membership(ring, bool(flags), flags, votes, get_id(node.name), len(votes), needed)


def format_ring(number, names):
    """Return the least output of corosync-quorumtool."""
    fields = f"Node ID: 1\nRing ID: 1.{number:x}\nQuorate: Yes\nFlags: Quorate\n"
    rows = "".join(f" {get_id(name)} 1 {name}\n" for name in sorted(names))
    return f"{fields}Total votes: 1\nQuorum: 1\n{rows}"


def format_cib(world, node):
    cluster, service = world.cluster, world.service
    cib = cluster.get_own_seat(node).minority or cluster.cib
    return _CIB.format(
        name=NAME,
        record=quoteattr(cib.text),
        nodes="".join(f'<node id="{get_id(name)}" uname="{name}"/>' for name in world.nodes),
        min_copies=world.min_copies,
        service=f"<primitive {_SERVICE}/>" if service else "",
        holds="".join(service.holds.values()) if service else "",
        mark=6 if world.is_migrated else 5,
        states="".join(_format_state(world, name) for name in world.nodes),
    )


def format_status(world):
    """Return the output of crm_mon."""
    nodes = (
        _NODE.format(
            name,
            get_id(name),
            str(seat.is_online and not seat.is_lost).lower(),
            str(seat.is_lost or seat.is_unclean).lower(),
        )
        for name, seat in world.cluster.seats.items()
    )
    events = map(_PENDING.format, sorted(world.fencer.requests))
    return _STATUS.format(nodes="".join(nodes), events="".join(events))


def _format_state(world, name):
    seat, service = world.cluster.seats[name], world.service
    is_present = name in world.cluster.list_present()
    has_history = seat.is_service_probed
    return _STATE.format(
        id=get_id(name),
        name=name,
        is_present=str(is_present).lower(),
        crmd="online" if is_present else "offline",
        join="member" if is_present else "down",
        expected="member" if seat.is_expected else "down",
        history=_HISTORY.format("start" if service.holder == name else "stop")
        if has_history
        else "",
    )

"""The model's CIB in the XML of cibadmin, crm_mon and crm_simulate."""

import time
from xml.etree.ElementTree import fromstring, tostring

from muster_sim.supervised.cib import GROUP_OF, GROUPS, Cib, History, Member, Operation

ADDRESS = "10.0.0.100"
_AGENTS = {"vip": "ocf:muster:awsaddress", "site": "systemd:site", "db": "systemd:db"}
_STATES = {
    "online": 'online="true"',
    "offline": 'online="false"',
    "unclean": 'online="false" unclean="true"',
    "pending": 'online="true" pending="true"',
    "shutdown": 'online="true" shutdown="true"',
}


def _pairs(tag, values):
    pairs = "".join(f'<nvpair name="{name}" value="{value}"/>' for name, value in values.items())
    return f"<{tag}>{pairs}</{tag}>"


def _read_pairs(element, path):
    return {each.get("name"): each.get("value") for each in element.iterfind(f"{path}/nvpair")}


def _flag(value):
    return str(bool(value)).lower()


def _primitive(cib, name):
    standard, *provider, agent = _AGENTS[name].split(":")
    named = f' provider="{provider[0]}"' if provider else ""
    options = _pairs("instance_attributes", {"ip": ADDRESS}) if name == "vip" else ""
    if name == "db" and cib.failure_timeout:
        options = _pairs("meta_attributes", {"failure-timeout": cib.failure_timeout})
    monitor = '<operations><op name="monitor" interval="10s" timeout="20s"/></operations>'
    head = f'<primitive id="{name}" class="{standard}"{named} type="{agent}">'
    return f"{head}{options}{monitor}</primitive>"


def _operation(name, operation, expected):
    task, interval, call, rc, at = operation
    return (
        f'<lrm_rsc_op id="{name}" operation="{task}" interval="{interval}" call-id="{call}"'
        f' rc-code="{rc}" op-status="0" transition-key="1:1:{expected}:x" last-rc-change="{at}"/>'
    )


def _node_state(name, member):
    histories = "".join(
        f'<lrm_resource id="{resource}">'
        + (_operation(f"{resource}_last_0", each.last, 0) if each.last else "")
        + (_operation(f"{resource}_last_failure_0", each.failure, 0) if each.failure else "")
        + ('<lrm_rsc_op id="pending" op-status="-1"/>' if each.pending else "")
        + "</lrm_resource>"
        for resource, each in member.histories.items()
    )
    return (
        f'<node_state uname="{name}" state="{member.state}"><transient_attributes>'
        f"{_pairs('instance_attributes', member.transient)}</transient_attributes>"
        f"<lrm><lrm_resources>{histories}</lrm_resources></lrm></node_state>"
    )


def cib_xml(cib, version=0, *, with_status=True):
    nodes = "".join(
        f'<node uname="{name}">{_pairs("instance_attributes", member.permanent)}</node>'
        for name, member in cib.members.items()
    )
    groups = "".join(
        f'<group id="{group}">{"".join(_primitive(cib, each) for each in members)}</group>'
        for group, members in GROUPS.items()
    )
    properties = _pairs("cluster_property_set", {"maintenance-mode": _flag(cib.maintenance)})
    defaults = _pairs("meta_attributes", {"resource-stickiness": 100})
    constraints = "".join(tostring(each, "unicode") for each in cib.constraints)
    states = "".join(_node_state(*each) for each in cib.members.items()) if with_status else ""
    return (
        f'<cib epoch="{cib.epoch}" num_updates="{version}" have-quorum="{int(cib.quorate)}">'
        f"<configuration><crm_config>{properties}</crm_config><nodes>{nodes}</nodes><resources>"
        f'<primitive id="fence" class="stonith" type="fence_muster"/>{groups}</resources>'
        f"<constraints>{constraints}</constraints><rsc_defaults>{defaults}</rsc_defaults>"
        f"</configuration><status>{states}</status></cib>"
    )


def parse_cib(text):
    root = fromstring(text)
    members = {
        node.get("uname"): Member(permanent=_read_pairs(node, "instance_attributes"))
        for node in root.iter("node")
    }
    for state in root.iter("node_state"):
        member = members[state.get("uname")]
        member.state = state.get("state")
        member.transient = _read_pairs(state, "transient_attributes/instance_attributes")
        for resource in state.iter("lrm_resource"):
            history = member.histories[resource.get("id")] = History()
            for each in resource.iterfind("*[@op-status='0']"):
                numbers = map(each.get, ("interval", "call-id", "rc-code", "last-rc-change"))
                operation = Operation(each.get("operation"), *map(int, numbers))
                setattr(history, "failure" if "failure" in each.get("id") else "last", operation)
    return Cib(
        members,
        list(root.find("configuration/constraints")),
        quorate=root.get("have-quorum") == "1",
        maintenance=_read_pairs(root, ".//cluster_property_set")["maintenance-mode"] == "true",
    )


def _resource(cib, name):
    nodes = cib.active(name)
    histories = [each.histories[name] for each in cib.members.values() if name in each.histories]
    pending = {each.pending for each in histories}
    role = "Started" if nodes else "Stopped"
    role = "Starting" if "start" in pending else "Stopping" if "stop" in pending else role
    return (
        f'<resource id="{name}" resource_agent="{_AGENTS[name]}" role="{role}"'
        f' failed="{_flag(any(each.is_failed for each in histories))}"'
        f' managed="{_flag(not cib.maintenance)}">'
        + "".join(f'<node name="{node}"/>' for node in nodes)
        + "</resource>"
    )


def _history(member, resource):
    history, count = member.histories[resource], member.fail_count(resource)
    shown = [
        ("probe" if (each.task, each.interval) == ("monitor", 0) else each.task, each.call)
        for each in filter(None, (history.last, history.failure))
    ]
    shown += [(history.pending, -1)] if history.pending else []
    operations = "".join(
        f'<operation_history task="{task}" call="{call}"/>' for task, call in shown
    )
    counted = f' fail-count="{count}"' if count else ""
    return f'<resource_history id="{resource}"{counted}>{operations}</resource_history>'


def status_sections(cib, wall):
    """Return what crm_mon and crm_simulate both print."""
    nodes = attributes = histories = failures = ""
    for name, member in cib.members.items():
        flags = f'standby="{_flag(member.is_on_standby)}" is_dc="{_flag(name == cib.dc)}"'
        nodes += f'<node name="{name}" {_STATES[member.state]} {flags} type="member"/>'
        shown = "".join(
            f'<attribute name="{key}" value="{value}"/>'
            for key, value in (member.permanent | member.transient).items()
            if not key.startswith(("fail-count-", "last-failure-", "standby"))
        )
        if shown and member.state not in {"offline", "unclean"}:
            attributes += f'<node name="{name}">{shown}</node>'
        own = "".join(_history(member, each) for each in GROUP_OF if each in member.histories)
        histories += f'<node name="{name}">{own}</node>'
        failures += "".join(
            f'<failure op_key="{resource}_{failure.task}_{failure.interval}" node="{name}"'
            f' call="{failure.call}"/>'
            for resource, history in member.histories.items()
            if (failure := history.failure)
        )
    groups = "".join(
        f'<group id="{group}">{"".join(_resource(cib, each) for each in members)}</group>'
        for group, members in GROUPS.items()
    )
    bans = "".join(
        f'<ban id="{name}" resource="{group}" node="{node}" weight="{score}"/>'
        for group in GROUPS
        for name, node, score in cib.scores(group, wall)
        if score < 0
    )
    return (
        f"<nodes>{nodes}</nodes><resources>{groups}</resources>"
        f"<node_attributes>{attributes}</node_attributes><node_history>{histories}</node_history>"
        f"<failures>{failures}</failures><bans>{bans}</bans>"
    )


def crm_mon_xml(cib, sections, wall):
    dc = f'present="{_flag(cib.dc)}" name="{cib.dc}" with_quorum="{_flag(cib.quorate)}"'
    options = f'stonith-enabled="true" maintenance-mode="{_flag(cib.maintenance)}"'
    return (
        f'<pacemaker-result><summary><current_dc {dc}/><last_update time="{time.ctime(wall)}"/>'
        f"<cluster_options {options}/></summary>{sections}</pacemaker-result>"
    )


def transition_xml(steps):
    """Join the stop and the start of each resource, as crm_simulate does."""
    stops = {each.resource: each.node for each in steps if each.action == "stop"}
    starts = {each.resource: each.node for each in steps if each.action == "start"}
    fences = (each.node for each in steps if each.action == "fence")
    actions = "".join(f'<node_action task="fence (reboot)" node="{node}"/>' for node in fences)
    for resource in filter((stops | starts).get, GROUP_OF):
        source, target = stops.get(resource), starts.get(resource)
        name = "stop" if not target else "start" if not source else "restart"
        how = f'action="{name}" node="{source or target}"'
        if source and target and source != target:
            how = f'action="move" source="{source}" dest="{target}"'
        actions += f'<rsc_action resource="{resource}" {how}/>'
    return f'<r><actions>{actions}</actions><status code="0"/></r>'

"""`repair`: root inspects the cluster and applies the repair rules.

musterd only triggers the inspection; it specifies no action and no member.
"""

from functools import partial

from pydantic import ValidationError

from muster_common import atomic_files
from muster_common.model.placement import NodeCondition
from muster_common.model.repair import RepairResult
from muster_common.pacemaker.attributes import RETIRING
from muster_helper.checks.guards import own_spec, unless_of_cluster
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import pcs_cluster, pcs_tokens, stonith_device, votequorum
from muster_helper.membership import lost_node, purge_stale_nodes, repair_facts
from muster_helper.repair.evaluate import evaluate
from muster_helper.repair.facts import Facts
from muster_helper.repair.memory import Memory
from muster_helper.repair.rules import Action, Decision
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import RepairParams
from muster_spec.protocol.members import Member
from muster_spec.shapes import adapter
from muster_spec.tables.fencing import fence_agents


def repair(host: Host, params: RepairParams) -> RepairResult:
    """Perform the repair that the rules select. Idempotent."""
    found = Snapshot(host, params.identity, local=True)
    unless_of_cluster(found, params.identity)
    spec = own_spec(host, params.identity, params.tags)
    if not found.running or not fence_agents.stops_instances(spec):
        return RepairResult()
    facts = repair_facts.gather(found, spec, params)
    path = host.paths.state / f"repair-{params.identity.uuid}.json"

    def store(memory: Memory) -> bool:
        try:
            atomic_files.replace(path, adapter(Memory).dump_json(memory), 0o600)
        except OSError:
            return False
        return True

    try:
        memory = adapter(Memory).validate_json(host.read(path) or "{}")
    except ValidationError:
        memory = Memory()  # without evidence the rules wait
    return evaluate(facts, memory, store, partial(_perform, found, facts))


def _perform(found: Snapshot, facts: Facts, decision: Decision) -> bool:
    host, targets = found.host, decision.targets
    match decision.action:
        case Action.UNBLOCK:
            _confirm(host, facts, targets)
            votequorum.cancel_wait_for_all(host)
        case Action.REMOVE:
            _confirm(host, facts, targets)
            _remove(found, targets)
        case Action.RELOAD:
            pcs_cluster.run(host, "sync")
            pcs_cluster.run(host, "reload", "corosync")
            _purge(found)
        case Action.START:
            return host.start_instance(targets[0].instance_id, host.region())
        case Action.RESTART:
            # Pacemaker's fencer needs no quorum, and its history makes musterd start the instance.
            host.say(f"Pacemaker is fencing {targets[0].name}, which hangs")
            stonith_device.fence(host, targets[0].name)
        case Action.RETIRE:
            # Root tries the start itself: it does not trust musterd's report that starts have
            # failed.
            host.start_instance(targets[0].instance_id, host.region())
            pcs_cluster.set_attribute(host, targets[0].name, RETIRING, "true")
        case Action.REINSTATE:
            for member in targets:
                pcs_cluster.set_attribute(host, member.name, RETIRING, None)
    return True


def _confirm(host: Host, facts: Facts, targets: tuple[Member, ...]) -> None:
    """Confirm to Pacemaker that the members are off, or it would fence them on gaining quorum."""
    for member in targets:
        if facts.cluster.node(member.name).state is not NodeCondition.OFFLINE:
            lost_node.confirm(host, member.name, member.instance_id)
    host.reach("repair:middle")


def _remove(found: Snapshot, targets: tuple[Member, ...]) -> None:
    """Remove the members from corosync.conf in one change, which lowers the expected votes.

    `expel` then finds them left over in the fencing map, and completes the removal.
    """
    host, names = found.host, [member.name for member in targets]
    pcs_tokens.forget(host, names)  # pcs must not contact the addresses' new owners
    host.say(f"removing {', '.join(names)} from corosync.conf on every member")
    pcs_cluster.run(host, "node", "remove", *names, "--skip-offline", "--force")
    _purge(found)


def _purge(found: Snapshot) -> None:
    for sentence in purge_stale_nodes.forget(found.host, found.again().nodes):
        found.host.say(sentence)

"""Steps that the tests of faults share, on a cluster of `kinds.web`."""

import time

from kinds.web import GROUP
from muster_common import patience
from muster_common.pacemaker import crm_mon
from observe import ids

MUSTERD = "musterd-status.socket musterd-admin.socket musterd"
DENIED = {"code": "UnauthorizedOperation", "status": 403}
TURN = patience.SUPERVISOR_TURN.scaled(0.2)


def spare_of(cluster):
    """Return a node that is neither the holder nor the DC."""
    return cluster.others(cluster.holder(), cluster.dc())[0]


def promoted(cluster):
    """Return the node with the promoted instance, or None."""
    instances = (each for each in crm_mon.resources(cluster.state()) if each.role == "Promoted")
    return next((cluster.named(name) for each in instances for name in each.nodes), None)


def failed_on(cluster, resource, task=None):
    """Return the names of the nodes on which an operation of the resource has failed."""
    return {
        one.get("node")
        for one in cluster.state().iterfind("failures/failure")
        if one.get("op_key").startswith(f"{resource}_") and task in {None, one.get("task")}
    }


def place(cluster, node, resource=GROUP):
    """Move a resource to a node, and leave no constraint behind."""
    tool = f"crm_resource --resource {resource}"
    if node.hostname not in cluster.run(node, f"{tool} --locate").split():
        cluster.run(node, f"{tool} --move --node {node.hostname}")
        cluster.settle()
        cluster.run(node, f"{tool} --clear")


def terminate(cluster, *nodes):
    """Terminate nodes, and no longer expect them in the cluster."""
    for node in ids(nodes):
        cluster.lab.terminate(node, wait=False)
    cluster.nodes = cluster.others(*nodes)


def served_by(cluster, nodes, timeout=120):
    """Wait until one of the nodes answers the client."""
    now, names = time.time(), {node.hostname for node in nodes}

    def answers():
        at, name = cluster.visits.answers()[-1]
        return at > now and name in names

    cluster.until(answers, f"one of {sorted(names)} serves", timeout)


def booted_again(cluster, node, leader, timeout=120):
    """Wait until a node has booted with another first process than `leader`."""
    lab, name = cluster.lab, node.instance_id
    cluster.until(lambda: lab.node(name).leader not in {None, leader}, "it boots again", timeout)
    lab.wait_boot(name)


def disturbances_of(cluster, node, mark):
    """Return the disturbances on one node."""
    return [one for one in cluster.disturbances(mark) if one.startswith(f"{node.hostname}:")]


def went_down(cluster, mark):
    """Return the nodes that are off, or have booted since the mark."""
    boots = cluster.mark().boots
    return [n for n in cluster.nodes if boots.get(n.instance_id) != mark.boots[n.instance_id]]


def stays(holds, seconds):
    """Assert a condition for the time in which a rule would act, and two more turns.

    The supervisor logs nothing for a turn in which it does nothing, so there is no event to await.
    """
    end = time.monotonic() + max(seconds, 0) + 2 * TURN
    while time.monotonic() < end:
        assert holds()
        time.sleep(TURN)
    assert holds()

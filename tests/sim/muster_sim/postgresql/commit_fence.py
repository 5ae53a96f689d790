"""A model of fence_muster around the real agents' confirmations, and of EC2's late stop."""

from functools import partial

from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.programs import StepError
from muster_common.model.fence_exchange import Request, digest
from muster_sim.postgresql.kernel import Group


def race(world, node, stop_seconds):
    """Return once EC2 would have stopped a lost node, or the members have cast it out."""
    kernel, cluster = world.kernel, world.cluster
    seat, pause = cluster.seats[node.name], 0.5
    stopped_at = kernel.now + stop_seconds * world.random.choice((1, 8, 8))
    while cluster.seats[node.name] is seat and kernel.now < stopped_at:
        if ask(world, node) and cluster.seats[node.name] is seat:
            cluster.cast_out(node)
            kernel.later(max(0, stopped_at - kernel.now), partial(_stop, world, node))
            kernel.later(world.random.choice((0.5, 3, 15, 60)), partial(_return, world, node, seat))
            return
        kernel.sleep(pause := min(2 * pause, 5))


def ask(world, target):
    """Return True if all members of one ring confirm that a node can commit nothing."""
    kernel, cluster, confirmed = world.kernel, world.cluster, set()
    request = Request(target.name, cluster.ring, digest(cluster.cib.text), "")
    present = cluster.list_present()

    def answer(node):
        if not world.is_migrated:  # each member reads the mark by itself
            return
        try:
            refusal.confirm(node.create_server(), request)
        except (StepError, OSError) as declined:
            world.tell(node, f"declines: {declined}")
        else:
            confirmed.add(node.name)

    groups = [
        kernel.start(Group(node, "refuse"), partial(answer, node), world.random.uniform(0.05, 0.5))
        for node in world.nodes.values()
        if node.name in present and node.is_on
    ]
    kernel.wait(lambda: not any(group.is_alive for group in groups), 8)
    return bool(present) and confirmed == present and cluster.ring == request.ring


def _return(world, node, seat):
    world.kernel.wait(lambda: not node.is_paused)
    if node.is_on and world.cluster.outcasts.get(node.name) is seat:
        world.cluster.readmit(node, has_winning_cib=world.random.random() < 0.3)


def _stop(world, node):
    world.tell(node, "EC2's stop lands")
    node.power_off()
    world.cluster.lose(node)
    world.note_fence(node)

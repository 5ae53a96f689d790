"""What happens to a cluster. Each fault takes the world and a node, and ends by itself."""

from muster_sim.postgresql.database import DIRECTORY, SEGMENT, Entry

_ACTIONS = ("promote", "demote", "stop", "start")
_JOBS = ("standby.lock", "balance.lock", "tune.lock", "repoint.lock")


def _for_a_while(world, undo, longest=30):
    world.kernel.later(world.random.uniform(1, longest), undo)


# --- nodes and the network ---


def cut_power(world, node):
    if node.is_on:
        world.commit()
        node.power_off()
        world.cluster.lose(node)
        world.kernel.later(world.random.uniform(5, 40), lambda: world.boot(node))


def fail_host(world, node):
    """Cut the power of a node that boots only after EC2's stop."""
    if node.is_on:
        world.commit()
        node.power_off()
        world.cluster.lose(node)


def reboot(world, node):
    world.cluster.shut_down(node)


def fail_host_during_reboot(world, node):
    reboot(world, node)
    other = world.random.choice([each for each in world.nodes.values() if each is not node])
    world.kernel.later(world.random.uniform(0, 6), lambda: inflict(world, fail_host, other))


def flap(world, node):
    """Cut a node off a few times, briefly."""

    def repeat():
        for _ in range(world.random.randint(1, 3)):
            seat = world.cluster.seats[node.name]
            inflict(world, isolate, node)
            world.kernel.sleep(world.random.choice((3.2, 3.5, 6, 10)))
            world.cluster.heal(node, seat)
            world.kernel.sleep(world.random.uniform(0.5, 7))

    world.kernel.later(0, repeat)


def cut_all_power(world, _node):
    for node in world.nodes.values():
        cut_power(world, node)


def cut_corosync(world, node):
    """Take a node out of the ring, until it is fenced or somebody restarts it."""
    seat = world.cluster.seats[node.name]

    def restart():
        if world.cluster.seats[node.name] is seat:
            cut_power(world, node)

    if node.is_on:
        world.cluster.lose(node)
        world.kernel.later(40, restart)


def isolate(world, node):
    node.is_isolated = node.is_on
    cut_corosync(world, node)


def cut_corosync_and_hang(world, node):
    """The node's Pacemaker demotes nothing, and the standbys can still reach its server."""
    node.is_hung = node.is_on
    cut_corosync(world, node)


def pause(world, node, seconds=None):
    """Suspend the whole machine, perhaps in the middle of a job."""
    if node.is_on and not node.is_paused:
        node.is_paused, node.is_hung = True, world.random.random() < 0.5
        if node.postmaster is not None:
            node.postmaster.is_frozen = True
        cut_corosync(world, node)
        seconds = seconds or world.random.uniform(4, 30)
        world.kernel.later(seconds, lambda: node.is_paused and world.cluster.resume(node))


def pause_while_voters_change(world, node):
    if (primary := world.find_primary()) is not None and primary.node is not node:
        kill_server(world, node)
        world.kernel.later(world.random.uniform(0, 5), lambda: inflict(world, pause, primary.node))


def cut_power_after_refusal(world, node):
    def observe(group):
        if is_refusal := group.name == "refuse":
            delay = world.random.choice((0, 0.1, 0.5))
            world.kernel.later(delay, lambda: inflict(world, cut_power, group.node))
        return is_refusal

    world.traps.append(observe)
    cut_corosync_and_hang(world, primary.node if (primary := world.find_primary()) else node)


def block_port(world, node):
    """Cut the database's connections between two nodes, but not Corosync's."""
    pair = frozenset((node.name, world.random.choice(sorted(world.nodes.keys() - {node.name}))))
    if pair not in world.cut:
        world.cut.add(pair)
        _for_a_while(world, lambda: world.cut.discard(pair))


def delay_wal(world, node):
    node.lag = world.random.uniform(0.5, 8)
    _for_a_while(world, lambda: setattr(node, "lag", 0.0))


def delay_attributes(world, _node):
    world.cluster.attribute_delay = world.random.uniform(1, 8)
    _for_a_while(world, lambda: setattr(world.cluster, "attribute_delay", 0.2), 60)


def fill_volume(world, node):
    node.is_full, node.has_spare_segment = True, world.random.random() < 0.5
    _for_a_while(world, lambda: setattr(node, "is_full", False), 40)


def kill_job(world, node):
    if running := [group for group in node.jobs.values() if group.is_alive]:
        world.kernel.end(world.random.choice(running))


# --- servers ---


def kill_server(world, node):
    world.commit()
    if node.postmaster is not None:
        node.postmaster.end("killed by a fault")


def kill_backend(_world, node):
    if node.postmaster is not None:
        node.postmaster.lose_backend()


def freeze_server(world, node):
    if node.postmaster is not None:
        node.postmaster.is_frozen = True
        world.kernel.later(world.random.choice((4, 45, 90)), node.postmaster.thaw)


def delay_replay(world, node):
    if node.postmaster is not None and node.postmaster.is_in_recovery:
        node.postmaster.replay_delay = world.random.uniform(3, 70)


def run_batch(world, _node):
    """Keep a transaction with many savepoints open, across a checkpoint on every server."""
    if (primary := world.find_primary()) is None or primary.has_batch:
        return

    def finish():
        if primary.has_batch and primary.is_writable:
            primary.has_batch = False
            primary.write(Entry.SNAPSHOT)

    primary.has_batch = True
    primary.checkpoint()
    world.kernel.later(0.5, lambda: [each.checkpoint() for each in world.list_servers()])
    world.kernel.later(world.random.uniform(20, 90), finish)


def outrun_standbys(world, _node):
    """Write more WAL than the slots may hold, and remove it."""
    if (primary := world.find_primary()) is not None:
        for _ in range(2 * SEGMENT):
            primary.write(Entry.COMMIT)
        primary.checkpoint()
        primary.data.oldest = (primary.data.checkpoint - 1) // SEGMENT * SEGMENT


def damage_primary(world, _node):
    """Spoil a page that only a copy reads, until an administrator repairs it."""
    if (primary := world.find_primary()) is not None:
        primary.data.has_bad_page = True
        _for_a_while(world, lambda: setattr(primary.data, "has_bad_page", False), 90)


# --- administrators ---


def move(world, node):
    """Ask for a switchover, and withdraw that early or late."""
    world.cluster.prefer(node.name)
    world.kernel.later(world.random.choice((0.5, 1.5, 10, 10)), lambda: world.cluster.prefer(None))


def move_service(world, _node):
    if world.service:
        world.service.is_moving = True
        world.cluster.prefer(world.cluster.preferred)


def migrate(world, _node):
    world.is_migrated = True


def change_settings(world, _node):
    name, values = world.random.choice(
        (("shared_buffers", ("64MB", "256MB")), ("max_connections", ("50", "100", "200")))
    )
    world.settings = tuple(
        sorted((dict(world.settings) | {name: world.random.choice(values)}).items())
    )


# --- at most one of these in a life: they destroy data ---


def lose_node(world, node):
    world.gone.add(node.name)
    lose_volume(world, node)


def replace_node(world, node):
    lose_volume(world, node)
    node.copies.stored, node.winning_cib = {}, None


def lose_volume(world, node):
    cut_power(world, node)
    node.files.remove(DIRECTORY)
    world.has_lost_volume = True


def damage_standby(world, node):
    if node.postmaster is not None and node.postmaster.is_in_recovery:
        node.database.is_damaged = world.has_lost_volume = True


def delete_wal(world, node):
    """Empty a standby's pg_wal, as somebody might to free space."""
    if node.postmaster is not None and node.postmaster.is_in_recovery:
        node.postmaster.end("its WAL is deleted")
        node.database.oldest, world.has_lost_volume = len(node.database.wal), True


# --- faults between two steps of an action or a job ---


def ambush(world, _node):
    """Strike after a step of the next action or job of some kind."""
    choose = world.random.choice
    name = choose((*_ACTIONS, *_JOBS, "promote", "promote", "standby.lock"))
    left = world.random.randint(1, 12 if name == "standby.lock" else 7)
    fault = choose((None, None, cut_power, kill_server, fill_volume, isolate, *[pause] * 3))
    _set_trap(world, name, left, fault)


def ambush_switchover(world, node):
    """Lose a node at some step of a switchover, or of the second service's move."""
    choose = world.random.choice
    name = choose(("demote", "promote", "promote", "promote", "service"))
    fault = choose((fail_host, flap, cut_corosync, cut_corosync_and_hang, pause, pause))
    _set_trap(world, name, world.random.randint(1, 4), fault)
    move_service(world, node) if name == "service" else move(world, node)


def _set_trap(world, name, left, fault):
    choose = world.random.choice
    hits_other = fault is not None and world.random.random() < 0.3

    def observe(group):
        nonlocal left
        left -= group.name == name
        if left == 0:
            world.kernel.later(choose((0, 0, 0.05)), lambda: strike(group))
        return left == 0

    def strike(group):
        if fault is None:
            world.tell(group.node, f"FAULT: {name} is killed")
            world.disturbed_at = world.kernel.now
            world.kernel.end(group)
        else:
            inflict(world, fault, choose([*world.nodes.values()]) if hits_other else group.node)

    world.traps.append(observe)


# --- sequences that chance rarely produces; unlike the others, these return only at their end ---


def pause_candidate_until_fenced(world, node):
    """It returns at once, and goes on with its promotion."""
    if _pause_candidate(world, node, steps=0):
        world.cluster.resume(node)
        _return(world, node)


def pause_candidate_that_catches_up(world, node):
    """It writes its record after the successor's, and returns with the winning CIB, alone."""
    node.lag = 8
    _for_a_while(world, lambda: setattr(node, "lag", 0.0))
    world.commit()
    if not _pause_candidate(world, node, steps=1):
        return
    node.lag = 0.0
    commits = len(world.commits)
    _watch(world, lambda: len(world.commits) > commits, 15)
    world.cluster.resume(node)
    world.kernel.sleep(4)
    others = [each for each in world.nodes.values() if each is not node]
    pairs = [_block(world, node, each) for each in others]
    world.commit()
    world.kernel.sleep(0.5)
    for each in others:
        inflict(world, kill_server, each)
    _return(world, node, has_winning_cib=True)
    world.cluster.prefer(node.name)
    _watch(world, lambda: world.find_primary() is not None, 60)
    world.cluster.prefer(None)
    world.cut.difference_update(pairs)


def cut_off_primary_with_a_voter(world, node):
    """Of five nodes, one stops voting, so that a single standby completes a commit."""
    primary, cluster = world.find_primary(), world.cluster
    if primary is None or len(world.nodes) < 5:
        return
    voter = world.random.choice([x for x in world.nodes.values() if x not in {node, primary.node}])
    pair = _block(world, node, primary.node)
    if _watch(world, lambda: cluster.cib.record.voters.acks == 1, 30):
        inflict(world, cut_corosync_and_hang, primary.node)
        inflict(world, cut_corosync_and_hang, voter)
        if _watch(world, lambda: voter.is_deposed and primary.node.is_deposed, 10):
            _return(world, voter)
    world.cut.discard(pair)


def _pause_candidate(world, node, steps):
    """Return True once a node has been paused after some steps of its promotion, and fenced."""

    def is_due():
        seat = world.cluster.seats[node.name]
        return seat.pending == "promote" and seat.action.steps >= steps

    world.cluster.prefer(node.name)
    if is_promoting := _watch(world, is_due, 30):
        world.tell(node, "FAULT: pause")
        pause(world, node, 30)
    world.cluster.prefer(None)
    return is_promoting and _watch(world, lambda: node.is_deposed, 10)


def _watch(world, condition, seconds):
    """Like `Kernel.wait`, but quick enough to act inside a promotion."""
    until = world.kernel.now + seconds
    while not condition() and world.kernel.now < until:
        world.kernel.sleep(0.02)
    return condition()


def _return(world, node, *, has_winning_cib=False):
    if node.is_on and world.cluster.get_own_seat(node).is_lost:
        world.cluster.readmit(node, has_winning_cib=has_winning_cib)


def _block(world, node, other):
    world.cut.add(pair := frozenset((node.name, other.name)))
    return pair


def inflict(world, fault, node):
    world.tell(node, f"FAULT: {fault.__name__}")
    world.disturbed_at = world.kernel.now
    fault(world, node)


FAILOVERS = (cut_power, cut_all_power, isolate, kill_server, freeze_server, move, change_settings)
SURVIVALS = (
    *(cut_corosync, cut_corosync_and_hang, cut_power_after_refusal),
    *(pause, pause_while_voters_change, flap, ambush_switchover),
)
HOST_FAULTS = (fail_host, reboot, fail_host_during_reboot, flap, ambush_switchover, move_service)
AIMED = (
    pause_candidate_until_fenced,
    pause_candidate_that_catches_up,
    cut_off_primary_with_a_voter,
)
NUISANCES = (
    *(block_port, delay_wal, delay_attributes, fill_volume, kill_job, kill_backend, delay_replay),
    *(run_batch, outrun_standbys, damage_primary),
)
LOSSES = (lose_node, replace_node, lose_volume, damage_standby, delete_wal)

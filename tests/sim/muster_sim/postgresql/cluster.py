"""Corosync and Pacemaker for one promotable clone: membership, fencing, the CIB and transitions."""

from dataclasses import dataclass, field, replace
from functools import lru_cache, partial

from greenlet import getcurrent

from muster_agent import ocf
from muster_agent.postgresql.election.mandate import ANNOUNCED
from muster_agent.postgresql.pacemaker import (
    NEVER,
    REPLICA,
    SCORE,
    Member,
    Pacemaker,
    View,
    to_revision,
)
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.rules import Record
from muster_common.corosync.quorumtool import RING_STEP
from muster_common.pacemaker.attributes import RING_BOUND, STOP_PENDING
from muster_common.records.revision import Revision
from muster_common.records.snapshot import Snapshot
from muster_common.replicas.model import TOPIC
from muster_sim.postgresql import documents
from muster_sim.postgresql.database import RUN
from muster_sim.postgresql.files import at
from muster_sim.postgresql.kernel import Group
from muster_sim.postgresql.records import NAME, SimKeeper, supervise
from muster_sim.supervised.clock import Event

_TOKEN = 3.0  # seconds until Corosync notices a loss; no message is delivered meanwhile
_TIMEOUTS = {"start": 60, "stop": 120, "promote": 300, "demote": 120, "monitor": 30}
_THRESHOLD = 3  # migration-threshold
STOPPED, UNPROMOTED, PROMOTED = "Stopped", "Unpromoted", "Promoted"
_parse_record = lru_cache(Record.loads)


@dataclass
class Cib:
    revision: Revision = field(default=Revision(NAME))
    scores: dict = field(default_factory=dict)
    transient: dict = field(default_factory=dict)  # by node, then by name

    @property
    def text(self):
        return "".join(each.value for each in self.revision.entries)

    @property
    def record(self):
        return _parse_record(self.text) if self.text else None

    @record.setter
    def record(self, record):
        """Change it deliberately, so that no member takes that back."""
        new = to_revision(NAME, record) if record else Revision(NAME)
        self.revision = new.numbered(self.revision.number, 0)

    def merge(self, revision):
        self.revision = Revision(*(x or y for x, y in zip(revision, self.revision, strict=True)))

    def copy(self):
        transient = {name: dict(values) for name, values in self.transient.items()}
        return Cib(self.revision, dict(self.scores), transient)


@dataclass
class Seat:
    """What Pacemaker knows of a node and its instance."""

    is_online: bool = False
    is_expected: bool = False  # it has to be fenced if it is missing
    is_lost: bool = False  # Corosync has noticed that it is missing
    role: str | None = None  # None until the probe
    has_failed: bool = False
    failures: int = 0
    failed_at: float = 0.0
    action: Group | None = None
    monitor_at: float | None = None
    minority: Cib | None = None  # its own CIB, while it is cut off
    published_at: float = 0.0
    pending: str = ""  # the action, but for a recurring one, that has no result yet
    stale_until: float = 0.0  # after a pause, its Corosync still shows the former ring
    former_ring: tuple = ()  # its number and members
    is_unclean: bool = False  # a stop has failed
    is_leaving: bool = False  # it has asked to shut down
    service_action: Group | None = None
    is_service_probed: bool = False


class SimView(View):
    def read_majority(self, number):
        node = getcurrent().node
        ring = documents.read_membership()
        return node.world.cluster.list_ring(node) if ring.quorate and ring.ring == number else set()

    def is_settled(self):
        node = getcurrent().node
        return node.world.cluster.is_settled(node)


class SimPacemaker(Pacemaker):
    @property
    def keeper(self):
        return SimKeeper(getcurrent().node)

    def _to_view(self, root, copies):
        return root if root.copies is copies else replace(root, copies=copies)

    def read_change_mark(self):
        return len(getcurrent().node.world.cluster.history)

    def read_status(self):
        return None

    def predict_successor(self):
        return getcurrent().node.world.cluster.choose(without=self.node) or ""

    def request_fence(self, _view, name):
        cluster = getcurrent().node.world.cluster
        cluster.seats[name].is_expected = True
        cluster._touch()

    def publish(self, name, value):
        getcurrent().node.world.cluster.publish(name + self.resource, value)

    def note(self, view, topic, value):
        name = f"{REPLICA}{self.resource}{TOPIC}{topic}"
        if view is None or (view.members[self.node].attributes.get(name) or None) != value:
            getcurrent().node.world.cluster.publish(name, value)

    def set_score(self, node, score, view=None):
        if view is None or view.members[node].attributes.get(SCORE + self.resource) != score:
            self._change(f"score of {node}: {score}", lambda cib: cib.scores.update({node: score}))

    def _put(self, revision, expected):
        def modify(cib):
            if expected != cib.text:
                raise StepError("cibadmin: No such device or address")
            cib.merge(revision)

        self._change(f"{revision.entries[0].value} {revision.stamp}", modify)

    def _change(self, text, change):
        getcurrent().node.world.cluster.change(text, change)


class SimCluster:
    connect = SimPacemaker

    def __init__(self, world):
        self.world, self.kernel, self.random = world, world.kernel, world.random
        self.cib, self.seats = Cib(), {name: Seat() for name in world.nodes}
        self.history = [(0.0, Cib())]  # the configuration after each change
        self.outcasts = {}  # name -> the former seat of a node that has outlived its fence
        self.ring = 1
        self.preferred = None  # as after `muster move`
        self.attribute_delay, self.failure_timeout = 0.2, 330.0
        self._stalled_until, self._view, self._changed = 0.0, None, Event(self.kernel)
        self._controller = self.kernel.start(Group(None, "controller"), self._control)

    # --- membership ---

    @property
    def is_quorate(self):
        return 2 * len(self.list_present()) > len(self.seats)

    def list_present(self):
        return {name for name, seat in self.seats.items() if seat.is_online and not seat.is_lost}

    def get_own_seat(self, node):
        return self.outcasts.get(node.name) or self.seats[node.name]

    def list_ring(self, node):
        """Return the members that a node's own Corosync shows."""
        if not (seat := self.get_own_seat(node)).is_lost:
            return self.list_present()
        return seat.former_ring[1] if self.kernel.now < seat.stale_until else {node.name}

    def get_ring_number(self, node):
        if not (seat := self.get_own_seat(node)).is_lost:
            return self.ring
        return seat.former_ring[0] + RING_STEP * (self.kernel.now >= seat.stale_until)

    def is_barred(self, name):
        """Return True if Pacemaker would not run the database on a node."""
        seat = self.seats[name]
        return seat.failures >= _THRESHOLD or seat.is_unclean or seat.is_leaving

    def await_token(self):
        """Return once Corosync delivers the caller's messages."""
        while self.kernel.now <= self._stalled_until:
            self.kernel.sleep(self._stalled_until - self.kernel.now + 0.01)
        if (left := self.get_own_seat(getcurrent().node).stale_until - self.kernel.now) > 0:
            self.kernel.sleep(left)

    def is_settled(self, node):
        if self.kernel.now < self.get_own_seat(node).stale_until:
            return True
        seats = self.seats.values()
        is_missing = any(seat.is_lost and seat.is_expected for seat in seats)
        return self.is_quorate and not is_missing and not self.get_own_seat(node).is_lost

    def join(self, node):
        """Add a node that has booted. A fence that is pending for it goes on."""
        self._forget(node)
        node.is_on = True
        self.ring += RING_STEP
        self.outcasts.pop(node.name, None)
        self.seats[node.name] = Seat(is_online=True, is_expected=True)
        self.world.tell(node, "joins")
        self._mark_pending_stop(node)
        self.kernel.start(Group(node, "supervisor"), partial(supervise, node))
        if node.winning_cib is not None:
            self.revert(node.winning_cib)
            node.winning_cib = None
        self._touch()

    def readmit(self, node, *, has_winning_cib=False):
        """Let a lost node return without a boot. Fenced or not, Pacemaker takes it for healthy."""
        former = self.outcasts.pop(node.name, None) or self.seats[node.name]
        node.is_isolated = node.is_hung = False
        self.ring += RING_STEP
        self._forget(node)
        self.seats[node.name] = Seat(
            is_online=True,
            is_expected=True,
            action=former.action,
            service_action=former.service_action,
        )
        self.cib.transient[node.name] = former.minority.transient.get(node.name, {})
        self.world.tell(node, "returns")
        self._mark_pending_stop(node)
        self.world.counts["returns without a boot"] += 1
        if has_winning_cib:
            self.revert(former.minority)
        self._touch()

    def _mark_pending_stop(self, node):
        """Do what the node's supervisor does once it has asked EC2."""

        def publish():
            if node.name in self.world.fencer.stopping:
                self.publish(STOP_PENDING, "stopping")

        self.kernel.start(Group(node, "supervisor"), publish, self.random.uniform(1, 3))

    def resume(self, node):
        """End a pause."""
        self.get_own_seat(node).stale_until = self.kernel.now + _TOKEN
        node.is_paused = False
        if node.postmaster is not None:
            node.postmaster.thaw()

    def lose(self, node):
        """Notice, after a while, that a node has crashed or is cut off."""
        seat = self.seats[node.name]
        if not seat.is_online or seat.is_lost:
            return

        def notice():
            if self.seats[node.name] is seat and not seat.is_lost:
                seat.former_ring = self.ring, self.list_present()
                seat.is_lost, seat.minority = True, self.cib.copy()
                self.ring += RING_STEP
                self._touch()
                if node.is_on:
                    self.kernel.later(0, partial(self._give_up, node, seat))

        self._stalled_until = self.kernel.now + _TOKEN
        self.kernel.later(_TOKEN, notice)

    def _give_up(self, node, seat):
        """Stop the instance of a node without quorum."""
        self.kernel.wait(lambda: seat.action is None or not seat.action.is_alive)
        while self.get_own_seat(node) is seat and (node.is_paused or self._is_unaware(node, seat)):
            if not node.is_paused:
                self._execute(node, "monitor", is_heard=False)
            self.kernel.sleep(2)
        for action in ("demote", "stop") if seat.role == PROMOTED else ("stop",):
            if self.get_own_seat(node) is seat and node.is_on:
                self._execute(node, action, is_heard=False)
        self._await_service(seat)
        if self.get_own_seat(node) is seat and self.world.service:
            self.world.service.running.discard(node.name)

    def _await_service(self, seat):
        self.kernel.wait(lambda: seat.service_action is None or not seat.service_action.is_alive)

    def _is_unaware(self, node, seat):
        return node.is_hung or self.kernel.now < seat.stale_until

    def cast_out(self, node):
        """End a fence, and leave the node running."""
        self.world.tell(node, "cannot commit")
        self.world.counts["fences of commits"] += 1
        if not (seat := self.seats[node.name]).is_lost:  # it hears of its fence, and reboots
            node.power_off()
            self.note_fence(node)
            self.world.restart_later(node)
            return
        self.outcasts[node.name] = seat
        node.is_deposed, node.has_mandate = node.is_on, False
        self._forget(node)

    def expel(self, name):
        """End a node's Corosync, and with it its Pacemaker. Its supervisor starts them again."""
        node, seat = self.world.nodes[name], self.seats[name]
        if name in self.list_present() and not node.is_hung:
            self.world.tell(node, "is expelled")
            self.world.counts["expulsions"] += 1
            node.is_hung = True
            self.lose(node)
            self.kernel.later(25, partial(self.heal, node, seat))

    def heal(self, node, seat):
        """End the cut of a node that has had this seat since."""
        self.kernel.wait(lambda: not node.is_paused)
        if node.is_on and self.get_own_seat(node) is seat and seat.is_lost:
            self.readmit(node, has_winning_cib=self.random.random() < 0.3)

    def note_fence(self, node):
        """End the fence of a node that is off."""
        self.world.tell(node, "is fenced")
        self._remove(node)

    def _remove(self, node):
        self.ring += RING_STEP * (node.name in self.list_present())
        self._forget(node)

    def _forget(self, node):
        self.seats[node.name] = Seat()
        self.cib.transient.pop(node.name, None)
        if self.world.service:
            self.world.service.forget(node.name)
        self._touch()

    # --- the CIB ---

    def read(self, node):
        if (seat := self.get_own_seat(node)).minority is not None:
            online = set(self.seats) if self._is_unaware(node, seat) else {node.name}
            return self._make_view(seat.minority, online, {node.name: seat})
        if self._view is None:
            self._view = self._make_view(self.cib, self.list_present(), self.seats)
        return self._view

    def _make_view(self, cib, online, known):
        members = {}
        for name, seat in self.seats.items():
            values = dict(cib.transient.get(name, ()))
            values |= {f"{SCORE}db": cib.scores[name]} if name in cib.scores else {}
            values |= {f"{RING_BOUND}db": "true"} if self.world.nodes[name].is_ring_bound else {}
            needs_fence = seat.is_lost and not seat.is_expected and seat.pending == "demote"
            members[name] = Member(
                name, name in online, seat.is_expected, values, needs_fence=needs_fence
            )
        copies = Snapshot(
            [cib.revision] if cib.revision != Revision(NAME) else [],
            {name: members[name].attributes for name in online},
            len(members),
            is_quorate=2 * len(online) > len(members),
        )
        promoted = frozenset(
            name
            for name, seat in known.items()
            if seat.role == PROMOTED and not seat.pending and not seat.has_failed
        )
        return SimView("postgres", members, cib.record, False, cib.text, copies, promoted)

    def revert(self, older):
        """Replace the configuration, and leave the status."""
        if older.revision != self.cib.revision:
            self.world.counts["reverted records"] += 1
            self.world.tell(None, f"the record goes back to {older.revision.stamp}")
        self.cib.revision, self.cib.scores = older.revision, dict(older.scores)
        self._save()

    def _save(self):
        self.history.append((self.kernel.now, Cib(self.cib.revision, dict(self.cib.scores))))
        self._touch()

    def change(self, text, change):
        node = getcurrent().node
        self.await_token()
        outcome = change(self.get_own_seat(node).minority or self.cib)
        self.world.tell(node, text)
        self._save()
        node.take_step()
        return outcome

    def publish(self, name, value):
        """Hand an attribute to attrd, which writes it later, in order."""
        node = getcurrent().node
        seat = self.get_own_seat(node)

        def write():
            if self.kernel.now <= self._stalled_until:
                self.kernel.sleep(self._stalled_until - self.kernel.now + 0.01)
            if self.get_own_seat(node) is seat:
                values = (seat.minority or self.cib).transient.setdefault(node.name, {})
                values.pop(name, None) if value is None else values.update({name: value})
                self._view = None

        delay = self.random.uniform(0.01, self.attribute_delay)
        seat.published_at = max(seat.published_at + 0.001, self.kernel.now + delay)
        self.kernel.later(seat.published_at - self.kernel.now, write)
        node.take_step()

    def _touch(self):
        self._view = None
        self._changed.set()

    # --- transitions ---

    def halt(self):
        """Leave the servers to themselves: end the controller, the monitors and the jobs."""
        self.kernel.end(self._controller)
        for name, seat in self.seats.items():
            seat.monitor_at = None
            for group in self.kernel.list_groups(self.world.nodes[name]):
                if group.name != "supervisor":
                    self.kernel.end(group)

    def _control(self):
        while True:
            self._changed.clear()
            if not (self._run_transition() if self.is_quorate else self._stop_without_quorum()):
                self._changed.wait(5)
            self.kernel.sleep(self.random.uniform(0.02, 0.3))

    def _stop_without_quorum(self):
        for name, seat in self.seats.items():
            if not (seat.is_lost or seat.is_unclean) and seat.role in {PROMOTED, UNPROMOTED}:
                self._recover(self.world.nodes[name], seat)
                return True
        return False

    def _run_transition(self):
        """Take the most urgent step. Return False if there is none."""
        nodes, seats = self.world.nodes, self.seats
        self._expire_failures()
        if self.kernel.now < self._stalled_until:
            return True
        if unclean := [name for name, seat in seats.items() if seat.is_lost or seat.is_unclean]:
            self.world.fencer.fence(unclean)
            return True
        for name, seat in seats.items():
            if seat.is_online and self.world.service and not seat.is_service_probed:
                self._await_service(seat)
                self.world.service.probe(name)
                seat.is_service_probed = True
                return True
            if seat.is_online and seat.role is None:
                self._execute(nodes[name], "monitor", is_probe=True)
                return True
        for name, seat in seats.items():
            if seat.has_failed:
                self._recover(nodes[name], seat)
                return True
        for name, seat in seats.items():
            if seat.role == STOPPED and not self.is_barred(name):
                self._execute(nodes[name], "start")
                return True
        service = self.world.service
        return self._move_role() or bool(service and service.take_step()) or self._release()

    def shut_down(self, node):
        """Have a node leave in order, and boot again."""
        self.seats[node.name].is_leaving = node.name in self.list_present()
        self._touch()

    def _release(self):
        for name, seat in self.seats.items():
            if seat.is_leaving and (node := self.world.nodes[name]).is_on:
                if seat.role != STOPPED:
                    self._recover(node, seat)
                    return True
                self.world.tell(node, "leaves")
                node.power_off()
                self._remove(node)
                self.world.restart_later(node)
                return True
        return False

    def _expire_failures(self):
        for seat in self.seats.values():
            if not seat.has_failed and self.kernel.now > seat.failed_at + self.failure_timeout:
                seat.failures = 0

    def _recover(self, node, seat):
        if seat.role == PROMOTED:
            self._execute(node, "demote")
        if self._execute(node, "stop") not in {None, ocf.SUCCESS}:
            seat.is_unclean = True

    def prefer(self, name):
        self.preferred = name
        self._touch()

    def choose(self, without=None):
        """Return the node to promote."""
        ranks = {
            name: (name == self.preferred, int(score) + 100 * (seat.role == PROMOTED))
            for name, seat in self.seats.items()
            if seat.role in {UNPROMOTED, PROMOTED} and not seat.has_failed and name != without
            if not seat.is_leaving
            if (score := self.cib.scores.get(name, NEVER)) != NEVER
        }
        return max(ranks, key=ranks.get, default=None)

    def _move_role(self):
        nodes, chosen = self.world.nodes, self.choose()
        promoted = [name for name, seat in self.seats.items() if seat.role == PROMOTED]
        current = min(promoted, key=lambda name: name == chosen, default=None)
        if len(promoted) > 1:
            self._execute(nodes[current], "demote")
            return True
        if chosen == current:
            return False
        if current is not None:
            self.kernel.sleep(self.random.uniform(0.1, 2))  # the address stops
            if self._is_aborted(chosen):
                return True
            if self._execute(nodes[current], "demote", candidate=chosen or "") != ocf.SUCCESS:
                return True
            if chosen is None or self._is_aborted(chosen):
                return True
        self._notify("pre", chosen, current)
        self._announce(nodes[chosen])
        self.kernel.sleep(self.random.uniform(0.05, 0.3))
        if not self._is_aborted(chosen) and self._execute(nodes[chosen], "promote") == ocf.SUCCESS:
            self._notify("post", chosen, current)
        return True

    def _announce(self, node):
        """Wait for the candidate's part of that notification."""
        seat = self.seats[node.name]
        self.kernel.wait(lambda: not node.is_paused or seat.is_lost)
        if not seat.is_lost and RUN in node.files.contents:
            node.has_mandate = True
            printed = documents.format_ring(self.ring, self.list_present())
            node.files.put(f"{RUN}/{ANNOUNCED}", printed.encode())

    def _is_aborted(self, chosen):
        """A change aborts a transition, but sometimes only after its next action has begun."""
        if not self.is_quorate or any(seat.is_lost for seat in self.seats.values()):
            return True
        if chosen is not None and self.seats[chosen].role != UNPROMOTED:
            return True
        return self.choose() != chosen and self.random.random() < 0.7

    def _notify(self, kind, promoted, demoted):
        """Do what packaging/ocf/postgresql does before and after a promotion."""
        for name, seat in self.seats.items():
            node = self.world.nodes[name]
            if not seat.is_lost and (kind == "post" or name == promoted):
                node.files.remove(f"{RUN}/yielding")
            if name in {promoted, demoted} or seat.is_lost:
                continue
            if RUN in node.files.contents and f"{RUN}/promoted" not in node.files.contents:
                job = node.runtime.job(at(RUN) / "repoint.lock")
                job.start(partial(node.perform, "notify", 20, candidate=promoted))

    # --- actions ---

    def _execute(self, node, action, *, is_heard=True, **arguments):
        """Run an action after the node's current one. Return None if no result arrives."""
        seat, statuses, done = self.get_own_seat(node), [], Event(self.kernel)
        is_recurring = action == "monitor" and not arguments

        def is_gone():
            return self.get_own_seat(node) is not seat or (is_heard and seat.is_lost)

        def perform():
            statuses.append(node.perform(action, _TIMEOUTS[action], **arguments))
            done.set()

        if not is_recurring:
            seat.monitor_at = None
        while not is_gone() and (not node.is_on or (seat.action and seat.action.is_alive)):
            self.kernel.sleep(0.2)
        if is_gone() or not seat.is_online:
            return None
        if not is_recurring:
            if is_heard:
                seat.pending, self._view = action, None
            self.world.tell(node, f"{action}{' (probe)' if action == 'monitor' else ''}")
        group = seat.action = self.kernel.start(Group(node, action), perform, 0.05)
        deadline = self.kernel.now + _TIMEOUTS[action]
        while not statuses and not is_gone() and self.kernel.now < deadline:
            done.wait(1)
            if not statuses and not group.is_alive and node.is_on:  # somebody has killed it
                break
        if is_gone():
            return None
        self.kernel.end(group) if not statuses else None
        status = statuses[0] if statuses else ocf.ERR_GENERIC
        if is_heard:
            self._note_result(node, seat, action, status)
        return status

    def _note_result(self, node, seat, action, status):
        roles = {ocf.SUCCESS: UNPROMOTED, ocf.RUNNING_PROMOTED: PROMOTED, ocf.NOT_RUNNING: STOPPED}
        if action == "monitor":
            has_failed = status not in roles or seat.role not in {None, roles[status]}
            if not has_failed and seat.role is not None:
                return
            is_promoted = status in {ocf.RUNNING_PROMOTED, ocf.FAILED_PROMOTED}
            seat.role = PROMOTED if is_promoted else seat.role or roles.get(status, UNPROMOTED)
        else:
            has_failed = status != ocf.SUCCESS
            seat.role = {"stop": STOPPED, "promote": PROMOTED}.get(action, UNPROMOTED)
        seat.pending = ""
        seat.has_failed = has_failed or (seat.has_failed and action != "stop")
        if has_failed:
            self.world.tell(node, f"{action} has failed with {status}")
            seat.failures += _THRESHOLD if action == "start" else 1
            seat.failed_at, seat.monitor_at = self.kernel.now, None
        elif seat.role != STOPPED and not seat.has_failed:
            seat.monitor_at = self.kernel.now
            self.kernel.later(0.05, partial(self._monitor, node, seat, self.kernel.now))
        self._touch()

    def _monitor(self, node, seat, since):
        while seat.monitor_at == since and self._execute(node, "monitor") is not None:
            self.kernel.sleep(3 if seat.role == PROMOTED else 5)

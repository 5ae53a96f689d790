"""The machines, their services and their faults, and the Pacemaker that manages them."""

import os
import shutil
from functools import lru_cache
from itertools import count
from xml.etree.ElementTree import Element

from muster_common.host import cluster_mark
from muster_common.host.paths import Paths
from muster_common.model.reports.supervision import REPORT_FILE
from muster_common.pacemaker.transition import Action
from muster_common.paths import CRM_MON_FILE
from muster_sim.supervised import cib as model
from muster_sim.supervised import formats
from muster_sim.supervised.cib import GROUP_OF, GROUPS, Cib, History, Member
from muster_sim.supervised.clock import Clock, Event

# All times are in seconds.
BOOT, FENCE, TOKEN, JOIN = 40.0, 12.0, 4.0, 3.0
DEADTIME = 20.0  # before the first election of a cluster
ACTION, TIMEOUT = 2.0, 100.0  # of a start or a stop
UUID = "ab" * 16
_FOLDERS = ("etc/systemd/system", "var/lib/muster-supervisor", "var/lib/pacemaker/cib")


class _Paths(Paths):
    below = lru_cache(maxsize=256)(Paths.below)  # pathlib would take a fifth of the time


class Node:
    """A machine. A boot ends `hang` and the stalls, but not the faults of the network."""

    def __init__(self, name, number, root):
        self.name, self.number, self.paths = name, number, _Paths(root / name)
        self.address = f"10.0.0.{number}"
        self.is_up = self.in_ring = self.corosync_stopped = False
        self.hang = ""  # of Pacemaker: "suspended" or "stuck"
        self.stalled = set()  # mount points
        self.drops_address = self.hides_address = False  # from everybody, or from its peers only
        self.scheduler_hangs = False
        self.lacks_memory = False  # /dev/shm is full
        self.ended = ""  # why pacemakerd has exited with 100: "error" or "fenced"
        self.started_at = 1.0  # its pacemakerd
        self.running = set()
        self.host = None  # of its supervisor

    @property
    def responds(self):
        """Whether its Pacemaker carries out actions."""
        return self.has_pacemaker and "/" not in self.stalled

    @property
    def has_pacemaker(self):
        return self.in_ring and not (self.hang or self.ended)


class World:
    """`supervise` starts a node's supervisor."""

    def __init__(self, root, names, chance, supervise):
        self.clock, self.chance, self._supervise = Clock(), chance, supervise
        self.nodes = {name: Node(name, at, root) for at, name in enumerate(names, 1)}
        self.cib = Cib({name: Member() for name in names})
        self.quorum = 1 if len(names) == 2 else len(names) // 2 + 1
        self.unstartable, self.slow_start = set(), 0.0
        self.work = {}  # planned work that is under way -> its node
        self.private = {}  # attribute -> node -> value
        self.version, self.is_idle, self.transcript = 0, True, []
        self._elects_at = 0.0
        self._calls, self._sections = count(1), None
        self._scheduled, self._flushed = Event(self.clock), Event(self.clock)
        for node in self.nodes.values():
            self._install(node)
        for thread in (self._control, self._monitor, self._write_files):
            self.clock.spawn(thread)

    def tell(self, text):
        self.transcript.append(f"{self.clock.now:7.1f} {text}")

    # --- the truth ---

    def ring(self):
        return [node for node in self.nodes.values() if node.in_ring]

    def server(self, group):
        """Return the node on which a service works for its clients, None if it does not work."""
        for node in self.nodes.values():
            is_cut_off = group == "web" and node.drops_address
            if node.running >= set(GROUPS[group]) and not (node.stalled or is_cut_off):
                return node
        return None

    def could_serve(self, node):
        """Return True also for a node that has yet to join."""
        return node.responds and not (node.stalled or self.cib.members[node.name].is_on_standby)

    def is_ready(self, node):
        return self.could_serve(node) and self.cib.members[node.name].state == "online"

    # --- what Pacemaker shows ---

    def changed(self, *, configuration=False):
        self.version, self._sections = self.version + 1, None
        self.cib.epoch += configuration
        self._scheduled.set()
        self._flushed.set()

    def status(self):
        self._sections = self._sections or formats.status_sections(self.cib, self.clock.wall)
        return formats.crm_mon_xml(self.cib, self._sections, self.clock.wall)

    def set_attribute(self, node, name, value, *, permanent=False):
        member = self.cib.members[node]
        attributes = member.permanent if permanent else member.transient
        if attributes.get(name) != value:
            attributes.pop(name, None)
            attributes |= {} if value is None else {name: value}
            self.changed(configuration=permanent)

    def set_location(self, name, group, node, score):
        """Set a constraint; the score None deletes it."""
        self.cib.constraints = [each for each in self.cib.constraints if each.get("id") != name]
        if score is not None:
            self.cib.constraints.append(
                Element("rsc_location", id=name, rsc=group, node=node, score=score)
            )
        self.changed(configuration=True)

    def _write_files(self):
        """Be muster-watch, and the writer of cib.xml. A node that hangs keeps its old files."""
        epochs = {}
        while True:
            self._flushed.wait(1e6)
            self.clock.sleep(0.5)
            self._flushed.clear()
            for node in self.ring():
                if node.has_pacemaker:
                    self._write(node.paths.below(CRM_MON_FILE), self.status())
                if node.responds and epochs.get(node) != self.cib.epoch:
                    epochs[node] = self.cib.epoch
                    self._write(node.paths.cib, formats.cib_xml(self.cib, with_status=False))

    def _write(self, path, text):
        path.write_text(text)
        os.utime(path, (self.clock.wall, self.clock.wall))

    # --- machines ---

    def _install(self, node):
        paths = node.paths
        for folder in (*map(paths.below, _FOLDERS), paths.corosync_conf.parent, paths.state):
            folder.mkdir(parents=True, exist_ok=True)
        nodes = "".join(
            f" node {{\n name: {one.name}\n nodeid: {one.number}\n ring0_addr: {one.address}\n }}\n"
            for one in self.nodes.values()
        )
        paths.corosync_conf.write_text(
            f"totem {{\n cluster_uuid: {UUID}\n}}\nnodelist {{\n{nodes}}}\n"
        )
        cluster_mark.write(paths, UUID)

    def boot(self, node):
        self.tell(f"{node.name} boots")
        shutil.rmtree(node.paths.below("/run"), ignore_errors=True)
        for file in (REPORT_FILE, CRM_MON_FILE, "/run/systemd/units"):
            node.paths.below(file).parent.mkdir(parents=True, exist_ok=True)
        node.is_up = node.in_ring = True
        self._ring_changed()
        self.start_pacemaker(node)

    def end_stack(self, node, why="error"):
        """Pacemakerd exits for good, and takes Corosync along. Services keep running."""
        self.tell(f"Pacemaker on {node.name} has ended: {why}")
        self.clock.kill(node)
        node.hang, node.ended = "", why
        self.work = {work: owner for work, owner in self.work.items() if owner is not node}
        self.leave_ring(node)
        node.host.notice_change()

    def start_corosync(self, node):
        """A new DC neither fences a node in its ring, nor starts anything before it has joined."""
        if not node.in_ring:
            if all(each.ended or not each.in_ring for each in self.nodes.values()):
                self.cib.members[node.name].state = "pending"
            node.in_ring = True
            self._ring_changed()

    def restart_pacemaker(self, node):
        if all(each.ended or not each.in_ring for each in self.nodes.values()):
            self._elects_at, self.cib.dc = self.clock.now + DEADTIME, ""
            for each in self.ring():  # the CIB's status is gone
                self.cib.members[each.name].state = "pending"
        node.ended = ""
        self.start_pacemaker(node, with_supervisor=False)

    def start_pacemaker(self, node, *, with_supervisor=True):
        node.started_at = self.clock.now + 1.0
        if with_supervisor:
            self._supervise(node)
        member = self.cib.members[node.name]
        if member.state != "unclean" or not node.running:
            member.state, member.transient = "pending", {}
        self.changed()

        def join():
            self.clock.wait(lambda: self.cib.dc and self.nodes[self.cib.dc].responds)
            self.clock.sleep(JOIN)
            if member.state == "pending":
                member.state, member.histories = "online", {}
                self.changed()

        self.clock.spawn(join, owner=node)
        self._elect()

    def kill_pacemaker(self, node):
        """Services keep running. The DC may fence the node before its Pacemaker is back."""
        node.hang, member = "", self.cib.members[node.name]
        if len(self.ring()) > 1 and self.chance.random() < 0.5:
            member.state = "unclean"
        if self.cib.dc == node.name:
            self.cib.dc = ""
        self.start_pacemaker(node)

    def power_off(self, node, *, is_clean=False):
        """EC2 or musterd starts the node again."""
        self.tell(f"{node.name} is off")
        self.clock.kill(node)
        self.clock.kill(node.host)
        node.is_up = node.corosync_stopped = node.lacks_memory = False
        node.ended = ""
        node.hang, node.stalled, node.running = "", set(), set()
        self.work = {work: owner for work, owner in self.work.items() if owner is not node}
        if is_clean:
            self.cib.members[node.name] = Member(permanent=self.cib.members[node.name].permanent)
        self.leave_ring(node)
        self.clock.spawn(self.boot, node, delay=BOOT)

    def leave_ring(self, node):
        def notice():
            member = self.cib.members[node.name]
            member.state = "offline" if member.state == "offline" else "unclean"
            self._ring_changed()

        if node.in_ring:
            node.in_ring = False
            self.clock.spawn(notice, delay=TOKEN)

    def _ring_changed(self):
        self.cib.quorate = len(self.ring()) >= self.quorum
        self._elect()
        self.changed()
        for node in self.ring():
            if node.host:
                node.host.notice_change()

    def _elect(self):
        if not self.cib.dc or not self.nodes[self.cib.dc].in_ring:
            members = self.cib.members
            able = (n for n in self.ring() if n.has_pacemaker and self.clock.now >= self._elects_at)
            voters = [n.name for n in able if members[n.name].state != "unclean"]
            self.cib.dc = self.chance.choice(voters) if voters else ""

    # --- Pacemaker ---

    def _control(self):
        """Be the DC: one action at a time, and a new plan after each."""
        while True:
            self._scheduled.wait(5.0)
            self._scheduled.clear()
            self._elect()
            if not self.cib.dc or not self.nodes[self.cib.dc].responds:
                continue
            if any(self.cib.members[each.name].state == "pending" for each in self.ring()):
                continue
            self._expire_failures()
            steps = model.plan(self.cib, self.clock.wall)
            steps = (
                [each for each in steps if each.action == "fence"]
                or model.probes(self.cib)
                or steps
            )
            self.is_idle = not steps
            if steps:
                self._fence(steps[0]) if steps[0].action == "fence" else self._execute(steps[0])
                self.changed()

    def _fence(self, step):
        self.tell(f"Pacemaker fences {step.node}")
        node = self.nodes[step.node]
        if node.is_up:
            self.power_off(node)
        self.clock.sleep(FENCE)
        if not node.is_up:
            self._record(step, model.OK)

    def _execute(self, step):
        node, member = self.nodes[step.node], self.cib.members[step.node]
        history = member.histories.setdefault(step.resource, History())
        history.pending = step.action
        if step.action != "monitor":
            self.tell(f"Pacemaker: {step.action} {step.resource} on {step.node}")
            self.changed()
        is_slow = (step.action, step.resource) == ("start", "site")
        self.clock.sleep(0.1 if step.action == "monitor" else ACTION + self.slow_start * is_slow)

        def is_cancelled():
            return (
                not node.in_ring
                or self.cib.members[node.name].histories.get(step.resource) is not history
            )

        def is_answered():
            return node.responds and (step.action == "monitor" or not node.stalled)

        if not self.clock.wait(lambda: is_answered() or is_cancelled(), TIMEOUT):
            self.tell(f"{node.name} has not answered")
            member.state, history.pending = "unclean", ""
        elif is_cancelled():
            history.pending = ""
            self.clock.sleep(TOKEN)
        elif step.action == "monitor":
            self._record(step, model.OK if step.resource in node.running else model.NOT_RUNNING)
        elif step.action == "start" and step.resource in self.unstartable:
            self._record(step, model.ERROR)
        else:
            (node.running.add if step.action == "start" else node.running.discard)(step.resource)
            self._record(step, model.OK)

    def _record(self, step, rc):
        model.record(self.cib, step, rc, next(self._calls), self.clock.wall)

    def _expire_failures(self):
        for member in self.cib.members.values() if self.cib.failure_timeout else ():
            history = member.histories.get("db", History())
            if history.failure and self.clock.wall - history.failure.at > self.cib.failure_timeout:
                history.failure = None
                model.forget(member, "db")
                self.changed()

    def _monitor(self):
        """A recurring monitor reports a failure once, as Pacemaker's executor does."""
        reported = set()
        while True:
            self.clock.sleep(model.MONITOR / 1000)
            for node in self.ring():
                for resource in sorted(GROUP_OF.keys() - node.running) if node.responds else ():
                    history = self.cib.members[node.name].histories.get(resource, History())
                    is_watched = history.is_active and not (history.pending or history.is_failed)
                    if is_watched and history.last not in reported and not self.cib.maintenance:
                        reported.add(history.last)
                        self._record(Action("recurring", resource, node.name), model.NOT_RUNNING)
                        self.changed()

"""Plays rounds on a cluster, and writes what happened into a folder."""

import itertools
import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import datetime
from functools import partial
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_bench.commits import PAUSE, Commits
from muster_chaos import checker, holds, schedules
from muster_chaos.actions import ACTIONS, Effect
from muster_chaos.checker import ChaosError, Event, History, Impairment, Violation
from muster_chaos.schedules import Round, Step
from muster_chaos.target import RefusedError, Target
from muster_chaos.witnesses import Witnesses, existing
from muster_chaos.workloads import Workload
from muster_common.messages.stores.postgresql import RESTORE_AWAITED
from muster_lab.client import Lab
from muster_lab.views import Node
from observe import ids

RECOVERY = 300.0  # seconds from the end of the last step until the cluster must be healthy
DETECTION = 14.0  # seconds in which Corosync loses a node, and the other members' statuses show it
TAKEOVER = 90.0  # seconds in which the service must return while a fault lasts
CLEANUP = 120.0  # seconds after the recovery; the claim of a killed drill lasts for 90
RETURN = 180.0  # seconds from the landing of a node's stop until it runs Pacemaker again
# Beyond the steps of a round, a hold waits for late ones, for a boot and a write, and two landings.
_LATE_STEPS, _BOOT = TAKEOVER + 30, 60.0
_HOLD = _LATE_STEPS + DETECTION + _BOOT + checker.RESUMPTION + 2 * RETURN
# The lab's answers when another step has changed the node first. Any other one is an error.
_OVERTAKEN = (
    "not running|running already|lost power|no disk is mounted|is stalled|cannot run anything"
    "|did not end within|cannot find a machine|is (stopp|pending|shutting|terminated)"
)


class Run:
    """A cluster under its client and the witnesses. `history` is that of the last round."""

    def __init__(self, workload: Workload, seen: Witnesses, commits: Commits, folder: Path) -> None:
        self.lab, self.workload, self.seen, self.commits = seen.lab, workload, seen, commits
        self.folder = folder
        self.history: History | None = None
        self.over = threading.Event()
        self._rounds: list[Round] = []
        self._unmonitored: list[tuple[float, float]] = []
        self._held: tuple[float, float] | None = None

    def play(self, steps: Round, recovery: float = RECOVERY) -> list[Violation]:
        """Run a round, wait for the recovery, and return the checker's verdict."""
        self._rounds.append(steps)
        self.seen.note("round", text=", ".join(map(str, steps)))
        self.save()
        began = time.time()
        self.wait(lambda: min(self.seen.last_seen[k] for k in checker.WITNESSES) > began, 10)
        perform = self._perform_held if self.workload.setup.holds_stops else self.perform
        targets, takeover = perform(steps, recovery)
        calm = time.time()
        planned = all(ACTIONS[step.action].kind == "work" for step in steps)
        pause = checker.STEADY if planned else DETECTION  # no earlier status may count
        self.over.wait(pause)
        ended, statuses = self.recover(recovery - pause)
        self.seen.collect(began)
        if self.workload.is_shared and self.seen.last_seen.get("mount", 0) < began:
            raise ChaosError("the round has recorded no mount")
        for target in targets:
            for fault in target.after_recovery():
                self.seen.note("bad-fallback", target.id, fault)
        holder, reading, online = self.node("holder").instance_id, None, 0
        try:
            state = self.lab.run(holder, "crm_mon", "--output-as=xml", timeout=30).stdout
            online = state.count(' online="true"')
            reading = self.workload.read(self.lab, holder)
            self._await_no_token(holder)
        except MachineError as error:
            self.seen.note("unreadable", holder, str(error))
        self.history = History(
            began=began,
            calm=calm,
            ended=ended,
            planned=planned,
            nodes=ids(existing(self.lab)),
            online=online,
            writes=self.commits.acknowledged(),
            reading=reading,
            statuses=[status for status in statuses if status.at > began],
            witnessed=frozenset(k for k, at in self.seen.last_seen.items() if at > began),
            events=[event for event in self.seen.events if event.at > began],
            unmonitored=tuple(self._unmonitored),
            takeover=takeover,
            transactions=self.workload.list_transactions(),
            held=self._held,
            impairments=[*_list_impairments(steps, targets)],
        )
        return self._note(checker.check(self.history))

    def restore(self, recovery: float = RECOVERY) -> list[Violation]:
        """Replace all nodes at once, and judge the database that is restored from the archive."""
        lab, workload, archived = self.lab, self.workload, time.time()
        self.seen.note("round", text="the loss of all nodes")
        segment = workload.switch_segment(lab, self.node("holder").instance_id)
        self.wait(lambda: workload.has_archived(lab, f"{segment}-"), recovery)
        if not workload.has_archived(lab, f"{segment}-"):
            return self._note([Violation("no-archiving", archived, f"the archive lacks {segment}")])
        lab.save_logs(self.folder / "logs")
        for node in existing(lab):
            lab.terminate(node.instance_id)
        lab.launch(workload.kind.size, **workload.kind.options)
        self.over.wait(DETECTION)
        if refusal := self._restore_on_request(recovery):
            return self._note([Violation("no-restore", archived, refusal)])
        ended, statuses = self.recover(recovery)  # two copies
        writes, reading = self.commits.acknowledged(), None
        if reasons := checker.unrecovered(ids(existing(lab)), writes, statuses, ended):
            self.seen.note("unreadable", text="; ".join(reasons))
        else:
            reading = workload.read(lab, self.node("holder").instance_id)
        writes += workload.list_transactions()
        due = sum(row.at < archived for row in writes)
        self.seen.note("restore", text=f"{due} writes to compare, after {ended - archived:.0f} s")
        return self._note(checker.check_restore(writes, archived, reading))

    def _restore_on_request(self, seconds: float) -> str:
        """Run the command that the new cluster must wait for. Return what has gone wrong."""
        node, answers = existing(self.lab)[0].instance_id, ["status asks for no restore"]

        def is_awaited() -> bool:
            with suppress(MachineError):  # it still boots
                shown = self.lab.run(node, "muster", "status", "--json", check=False).stdout
                return RESTORE_AWAITED.code in shown
            return False

        def has_switched() -> bool:
            if not is_awaited():
                return False
            ran = self.lab.run(node, "muster", "data", "restore", "--yes", check=False, timeout=600)
            answers.append(ran.stdout + ran.stderr)
            return "replayed commit" in answers[-1]  # the founding's last actions hold it

        self.wait(has_switched, seconds)
        return "" if "replayed commit" in answers[-1] else answers[-1] or "the command is silent"

    def _note(self, violations: list[Violation]) -> list[Violation]:
        for each in violations:
            self.seen.note("VIOLATION", text=f"{each.code}: {each.text}", at=each.at)
        return violations

    def _await_no_token(self, holder: str) -> None:
        self.wait(lambda: not self.workload.has_token(self.lab, holder), CLEANUP)
        if self.workload.has_token(self.lab, holder):
            self.seen.note("left-token", holder, f"a drill's token is left after {CLEANUP:.0f} s")

    def perform(self, steps: Round, patience: float) -> tuple[list[Target], tuple | None]:
        """Carry out the steps; return their targets, and the period for a takeover."""
        deadline = time.time() + max(step.at + step.seconds for step in steps) + patience
        pool, takeover = ThreadPoolExecutor(len(steps)), None
        tasks = [pool.submit(self._step, step, deadline) for step in steps]
        pool.shutdown(wait=False)  # an interrupt must not wait for a command
        targets = [task.result() for task in tasks]
        if any(step.lasting for step in steps):
            since = time.time() + 1  # an answer may be on its way
            self.wait(lambda: self.commits.acknowledged()[-1].at > since, TAKEOVER + 1)
            takeover = since, time.time()
        for step, target in zip(steps, targets, strict=True):
            if step.lasting:
                self._end(step, target, time.time() + patience)
        return targets, takeover

    def _perform_held(self, steps: Round, patience: float) -> tuple[list[Target], tuple | None]:
        """Do the same while EC2 carries out no stop; land them once writes succeed, or are late."""
        began = time.time()
        for node in existing(self.lab):
            self.lab.hold_stops(node.instance_id)
        pool = ThreadPoolExecutor(1)
        task = pool.submit(self.perform, steps, patience + _HOLD)
        pool.shutdown(wait=False)
        # A step may wait for a node that only its stop brings back.
        self.wait(task.done, max(step.at + step.seconds for step in steps) + _LATE_STEPS)
        if task.done():
            task.result()
        self.over.wait(DETECTION)
        since = time.time()
        self.wait(lambda: self.commits.acknowledged()[-1].at > since, _BOOT + checker.RESUMPTION)
        self._held = began, time.time()
        self._land_stops()
        return task.result()

    def _land_stops(self) -> None:
        """Land one at a time, and those of live nodes last, so that they cost no quorum."""
        stopping = [node for node in existing(self.lab) if node.state == "stopping"]
        for node in existing(self.lab):
            if node.instance_id not in ids(stopping):
                self.lab.land_stops(node.instance_id)
        for node in sorted(stopping, key=lambda node: node.instance_id in self.seen.members):
            self.seen.note("landing", node.instance_id)
            self.lab.land_stops(node.instance_id)
            self.wait(partial(self._has_returned, node), RETURN)

    def _has_returned(self, node: Node) -> bool:
        is_running = self.lab.node(node.instance_id).state == "running"
        return is_running and node.instance_id in self.seen.members

    def _step(self, step: Step, deadline: float) -> Target:
        self.over.wait(step.at)
        action, began = ACTIONS[step.action], time.time()
        target = Target(self.lab, self.workload, self.seen, self.node(step.role), step.seconds)
        self.seen.note("begin", target.id, step.action)
        if self._attempt(step, action.begin, target, deadline if action.insists else None):
            self.seen.note("done", target.id, step.action)
            self.over.wait(began + step.seconds - time.time())
        if not step.lasting:
            self._end(step, target, max(deadline, time.time() + 60))
        if action.unmonitored:
            self._unmonitored.append((began, time.time()))
        return target

    def _end(self, step: Step, target: Target, deadline: float) -> None:
        if (end := ACTIONS[step.action].end) and self._attempt(step, end, target, deadline):
            self.seen.note("end", target.id, step.action)
        target.ended = time.time()

    def _attempt(self, step: Step, effect: Effect, target: Target, deadline: float | None) -> bool:
        """Return True if it was done; with a deadline, a refused effect is repeated until then."""
        while not self.over.is_set():
            try:
                _ = target.run(effect) if isinstance(effect, str) else effect(target)
            except (RefusedError, MachineError) as error:
                if isinstance(error, MachineError) and not re.search(_OVERTAKEN, str(error)):
                    raise
                is_late = deadline is not None and time.time() > deadline
                kind = "abandoned" if is_late else "refused"
                self.seen.note(kind, target.id, f"{step.action}: {error}")
                if is_late or deadline is None:
                    break
                self.over.wait(5)
            else:
                return True
        return False

    def node(self, role: str) -> Node:
        """Return the node that had a role last; `other` is neither the holder nor the DC."""
        names, nodes = {"holder": self.seen.holder, "dc": self.seen.dc}, existing(self.lab)
        if role == "other":
            return min(nodes, key=lambda node: node.hostname in names.values())
        return max(nodes, key=lambda node: node.hostname == names[role])

    def wait(self, wanted: Callable[[], object], seconds: float) -> None:
        """Wait until something is true, or the time is over."""
        deadline = time.time() + seconds
        while not wanted() and time.time() < deadline:
            self.seen.verify()
            time.sleep(0.5)

    def recover(self, seconds: float) -> tuple[float, list[checker.Status]]:
        """Wait for a recovery; return the time of the last look, and the statuses until then."""
        deadline = time.time() + seconds
        while True:
            self.seen.verify()
            now, statuses = time.time(), list(self.seen.statuses)
            nodes, writes = ids(existing(self.lab)), self.commits.acknowledged()
            if now > deadline or not checker.unrecovered(nodes, writes, statuses, now):
                return now, statuses
            time.sleep(1)

    def save(self) -> None:
        """Write the schedule and the timeline so far."""
        times = [*(row.at for row in self.commits.acknowledged()), time.time()]
        outages = [
            Event(before, "outage", text=f"no write for {after - before:.1f} s")
            for before, after in itertools.pairwise(times)
            if after - before > PAUSE
        ]
        text = "".join(
            f"{datetime.fromtimestamp(at).astimezone():%T.%f} {kind:10} {node} {text}\n"
            for at, kind, node, text in sorted([*self.seen.events, *outages])
        )
        for node in self.lab.nodes():
            text = text.replace(node.instance_id, f"{node.number}-{node.hostname}")
        (self.folder / "timeline.txt").write_text(text, encoding="utf-8")
        schedule = schedules.dumps(self.workload.setup, self._rounds)
        (self.folder / "schedule.json").write_text(schedule, encoding="utf-8")


def _list_impairments(steps: Round, targets: list[Target]) -> Iterator[Impairment]:
    for step, target in zip(steps, targets, strict=True):
        if (reach := holds.find_reach(step.action)) != "none":
            yield Impairment(target.id if reach == "node" else "", target.began, target.ended)


@contextmanager
def running(lab: Lab, workload: Workload, folder: Path) -> Iterator[Run]:
    """Start the clients and witnesses of a healthy cluster; leave the report in `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    seen = Witnesses(lab, workload)
    with seen.watching(), workload.client(lab, folder) as commits:
        run = Run(workload, seen, commits, folder)
        try:
            run.recover(60)
            if not (
                commits.acknowledged() and seen.dc and seen.last_seen.keys() >= {*checker.WITNESSES}
            ):
                raise ChaosError(f"the client or a witness sees no service; see {folder}")
            yield run
        finally:
            run.over.set()
            run.save()
            with suppress(MachineError):
                lab.repair_disks()
            lab.save_logs(folder / "logs")
            calls = "".join(f"{call}\n" for call in lab.calls(service="ec2"))
            (folder / "logs" / "ec2.log").write_text(calls, encoding="utf-8")

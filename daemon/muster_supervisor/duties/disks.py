"""Checks this node's disks, tells the peers, and gives the node up if they agree (ADR 67).

`work` uses only memory, /run, /proc, Corosync's sockets and a signal. Whatever needs a program or
a file on a disk runs as a `_Job`.
"""

import signal
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from math import inf

from muster_common.errors import HelperError
from muster_common.host.systemd import COROSYNC
from muster_common.model.reports import supervision
from muster_common.model.reports.disks import Alarm, DiskHold, NodeDisks, Trouble
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import DISK_STANDBY
from muster_common.safety.holds import Action
from muster_supervisor import liveness
from muster_supervisor.disks import health, notes, rules
from muster_supervisor.disks.check import Check
from muster_supervisor.disks.judge import Judge
from muster_supervisor.disks.notes import Note, Remedy, Verdict
from muster_supervisor.disks.survey import Survey
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

# All times are in seconds.
SURVEY = 30.0
REPEAT, FORGET = 10.0, 35.0  # a note that does not change
LINGER = 15.0  # the alarms of a node that has left, until Pacemaker shows that it is lost
REVIEW = 5.0  # a hold; a remedy's verdict is renewed in every turn
DELIVERY = 0.5  # for the last note before Corosync is suspended
FENCE_PAUSE = 180.0  # if the node is still there, Corosync has been resumed
_GROUP = b"muster-disks"
_QUIET = Note()


class _Job:
    """Runs one call at a time beside the duty."""

    def __init__(self, host: Host) -> None:
        self._host, self._is_running, self._began = host, False, -inf

    def start(self, function: Callable[[], None], pause: float) -> None:
        """Call a function, unless the previous call is running or began less than a pause ago."""
        now = self._host.monotonic()
        if not self._is_running and now - self._began >= pause:
            self._is_running, self._began = True, now
            try:
                self._host.spawn(partial(self._run, function))
            except RuntimeError:
                self._is_running = False

    def _run(self, function: Callable[[], None]) -> None:
        try:
            function()
        except HelperError as error:
            self._host.log(f"disks: {error}")
        finally:
            self._is_running = False


class DiskWatch(Duty):
    """Each member plays both parts: it asks about its own disks, and judges its peers' requests."""

    name = "disks"
    starts_at_once = True

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._check, self._survey, self._judge = Check(host), Survey(host), Judge(host)
        self._channel = host.channel(_GROUP)
        self._surveying, self._judging, self._switching = _Job(host), _Job(host), _Job(host)
        self._heard: dict[int, tuple[float, Note]] = {}
        self._verdicts: tuple[Verdict, ...] = ()
        self._sent, self._sent_at = _QUIET, -inf
        self._standby_wanted_at = host.monotonic()
        self._left_at = -inf
        self._logged = ""

    def work(self, seen: Observation) -> float:
        """Run one turn of the check."""
        now = self.host.monotonic()
        is_remounted = self._check.turn(now)
        self._surveying.start(self._find_uses, 0.0 if is_remounted else SURVEY)
        in_doubt = self._check.in_doubt()
        if any(disk.is_system for disk in in_doubt):
            self.host.feed_watchdog()  # the loop may be blocked, and a restart would be too
        peers = self._receive(seen, now)
        is_alert = bool(in_doubt) or any(note.is_in_doubt for note in peers.values())
        is_steady = is_alert and seen.fault is None and self._check.is_steady(now)
        self._judge_peers(seen, peers if is_steady else {})
        request = self._check.request()
        answer = rules.agreed(self._channel.own_id, peers, now) if request else None
        is_due = request is not None and request == self._check.request(lost=True)
        ungrown = (
            Alarm(point, Trouble.UNGROWN, is_critical=False)
            for point in self.host.report.current.ungrown
        )
        note = Note(
            alarms=(*self._check.alarms(), *ungrown),
            is_in_doubt=bool(in_doubt),
            is_steady=is_steady,
            request=request,
            hold=answer if is_due and isinstance(answer, DiskHold) else "",
            is_on_standby=self._follow_standby(seen, answer if is_due else None, now),
            is_leaving=is_due and answer is Remedy.FENCE and now - self._left_at >= FENCE_PAUSE,
            verdicts=self._verdicts if is_steady else (),
        )
        self._report(seen, note, peers)
        self._send(note, now, health.ALERT_TURN / 2 if is_alert else REPEAT)
        if note.is_leaving:
            self._leave(now)
        return health.ALERT_TURN if is_alert else health.INTERVAL

    def _find_uses(self) -> None:
        self._check.uses = self._survey.uses()

    def _receive(self, seen: Observation, now: float) -> dict[int, Note]:
        for peer, message in self._channel.receive():
            _, last = self._heard.pop(peer, (now, _QUIET))
            if message is None:
                self._heard[peer] = now - FORGET + LINGER, Note(last.alarms)
            elif (note := notes.decode(message)) is not None:
                self._heard[peer] = now, note
                if note.is_leaving:
                    self._record(seen, peer, note)
        self._heard = {peer: one for peer, one in self._heard.items() if now - one[0] < FORGET}
        # A peer that has fallen silent keeps its alarms for a while, but proves nothing.
        return {
            peer: note if now - at < health.FRESH else replace(note, is_steady=False)
            for peer, (at, note) in self._heard.items()
        }

    def _judge_peers(self, seen: Observation, peers: dict[int, Note]) -> None:
        def judge() -> None:
            self._verdicts = self._judge.verdicts(seen, peers)

        if not any(note.request for note in peers.values()):
            self._verdicts = ()
            return
        # Nothing is urgent once a node is held or on standby.
        settled = {peer for peer, note in peers.items() if note.hold or note.is_on_standby}
        approved = {one.node for one in self._verdicts if one.answer == Remedy.FENCE}
        is_urgent = approved or any(
            note.request and peer not in settled for peer, note in peers.items()
        )
        self._judging.start(judge, health.GAP if is_urgent else REVIEW)

    def _follow_standby(
        self, seen: Observation, answer: Remedy | DiskHold | None, now: float
    ) -> bool:
        """Begin or end this node's standby, and return whether it has one.

        It ends when the disks have recovered, and also when no healthy peer supports it any more.
        """
        if answer is Remedy.STANDBY:
            self._standby_wanted_at = now
        if seen.status is None:
            return False
        has_standby = seen.own_name in crm_mon.attribute_values(seen.status, DISK_STANDBY)
        if has_standby and answer in {Remedy.FENCE, DiskHold.MAINTENANCE, DiskHold.FENCING}:
            self._standby_wanted_at = now
        if has_standby and self._check.request() and not seen.allows(Action.USE_BAD_DISK):
            self._standby_wanted_at = now
        if answer is Remedy.STANDBY and not has_standby:
            self._switching.start(partial(self._switch, (DISK_STANDBY, "standby"), "on"), REPEAT)
        elif has_standby and (self._check.is_steady(now) or self._is_standby_unsupported(now)):
            self._switching.start(partial(self._switch, ("standby", DISK_STANDBY), None), REPEAT)
        return has_standby

    def _is_standby_unsupported(self, now: float) -> bool:
        """Allow for a restarted supervisor, which must first find the disk bad again."""
        return now - self._standby_wanted_at > 2 * health.GIVE_UP

    def _switch(self, names: tuple[str, ...], value: str | None) -> None:
        """Change transient attributes in order; an administrator's standby is a permanent one."""
        self.host.log(f"disks: this node {'goes on' if value else 'returns from'} standby")
        for name in names:
            live.Tools(self.host.run, ANSWER).run(live.publish(name, value))

    def _leave(self, now: float) -> None:
        """Fall silent, so that the peers fence this node as they would a hung one."""
        self._left_at = now
        self.host.log("disks: suspending Corosync, so that this node is fenced")
        self.host.sleep(DELIVERY)
        self.host.signal(COROSYNC, tuple(liveness.COROSYNC), signal.SIGSTOP)

    def _record(self, seen: Observation, peer: int, note: Note) -> None:
        """Keep the reason for a peer's fence, whose own journal is about to lose it."""
        mounts = " and ".join(each.mount for each in note.alarms if each.is_critical)
        others = (node for node, (_, one) in self._heard.items() if one.is_steady)
        reporter = min((self._channel.own_id, *others))
        parts = (seen.name_of(peer), mounts, seen.name_of(reporter))
        fault, remedy = supervision.Fault.DISK_FAILED, supervision.Remedy.FENCE
        self.host.report.record(supervision.Repair(self.host.wall(), fault, remedy, parts))

    def _report(self, seen: Observation, own: Note, peers: dict[int, Note]) -> None:
        troubles = ", ".join(f"{each.mount}: {each.trouble}" for each in own.alarms)
        if troubles != self._logged:
            self._logged = troubles
            self.host.log(f"disks: {troubles or 'all are well'}")
        named = [(seen.own_name or self.host.hostname(), own)]
        named += [(seen.name_of(peer), note) for peer, note in sorted(peers.items())]
        disks = tuple(
            NodeDisks(name, note.alarms, note.hold, note.is_on_standby)
            for name, note in named
            if note.alarms or note.is_on_standby
        )
        self.host.report.update(disks=disks)

    def _send(self, note: Note, now: float, repeat: float) -> None:
        if note != self._sent or (note != _QUIET and now - self._sent_at >= repeat):
            is_sent = self._channel.send(notes.encode(replace(note, stamp=now)))
            self._sent, self._sent_at = (note, now) if is_sent else (self._sent, self._sent_at)

"""Serves a drill's requests for its token, and removes a token that a drill has left (ADR 62)."""

from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.model.work_mark import WorkMark
from muster_common.pacemaker import crm_mon, data_request, live
from muster_common.pacemaker.attributes import DRILL, DRILL_DATA, DRILL_REPLY, UNDER_WAY
from muster_common.pacemaker.data_request import NO_DRILL, PATIENCE, Answer, Reply, Request, Verb
from muster_common.safety import activity
from muster_common.safety.activity import Kind
from muster_common.safety.holds import Action
from muster_supervisor.duty import Duty
from muster_supervisor.host import ANSWER, Host
from muster_supervisor.observation import Observation

OPTION = "--drill-data"
# The unit's name keeps a second request out while one is blocked on a disk.
_RUN = (
    *("systemd-run", "--unit=muster-drill-data", "--collect", "--quiet", "--service-type=oneshot"),
    *(f"--property=TimeoutStartSec={PATIENCE}", "/usr/libexec/muster/muster-supervisor", OPTION),
)
_POLL = 1.0  # seconds between two looks for a request, which is not in the status
_RETRY = 60.0  # seconds after a removal has failed


class DrillData(Duty):
    """Looks for a left token once in each store: after its own start, and after each drill."""

    name = "drill-data"

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._tools = live.Tools(host.run, ANSWER)
        self._served = ""  # the last request
        self._clean: frozenset[str] = frozenset()
        self._retry_at = 0.0

    def is_due(self, seen: Observation) -> bool:
        """Return True during a drill, and while something may be left of one."""
        if seen.status is None:
            return False
        return self._has_drill(seen.status) or bool(self._served or self._unchecked(seen))

    def work(self, seen: Observation) -> float | None:
        """Serve a running drill, or clean up after one."""
        if seen.status is None:
            return None
        may_act = seen.allows(Action.DRILL_DATA, activity.of_status(seen.status))
        if self._has_drill(seen.status):
            self._clean, self._retry_at = frozenset(), 0.0
            if may_act:
                self._serve(seen.own_name)
            return _POLL
        if may_act and not self._is_claimed():
            self._clean_up(seen)
        return None

    def _has_drill(self, status: Element) -> bool:
        values = crm_mon.attribute_values(status, UNDER_WAY + Kind.DRILL)
        marks = (WorkMark.parse(Kind.DRILL, node, text) for node, text in values.items())
        return any(mark and mark.is_valid(self.host.wall()) for mark in marks)

    def _is_claimed(self) -> bool:
        """A drill's mark may lapse during a recovery, but its claim does not."""
        expiries = (text.partition(":")[0] for text in self._tools.published(DRILL).values())
        return any(each.isdecimal() and int(each) > self.host.wall() for each in expiries)

    def _unchecked(self, seen: Observation) -> frozenset[str]:
        if seen.status is None or self.host.monotonic() < self._retry_at:
            return frozenset()
        return data_request.held(seen.status, seen.own_name) - self._clean

    def _serve(self, node: str) -> None:
        for value in self._tools.published(DRILL_DATA).values():
            request = Request.parse(value, self.host.wall())
            if request is None or value == self._served:
                continue
            if request.verb is Verb.HELLO:
                self._reply(value, Reply(Answer.DONE, Verb.LOOK))
            elif request.node == node and (why := self._run(value)):
                self._reply(value, Reply(Answer.FAILED, why))
            self._served = value

    def _reply(self, request: str, reply: Reply) -> None:
        self._tools.run(live.publish(DRILL_REPLY, reply.format(request), private=True))

    def _clean_up(self, seen: Observation) -> None:
        if self._served:
            self._tools.run(live.publish(DRILL_REPLY, None, private=True))
            self._served = ""
        if names := self._unchecked(seen):
            request = Request(Verb.REMOVE, NO_DRILL, seen.own_name, tuple(sorted(names)))
            if why := self._run(request.format(self.host.wall())):
                self._retry_at = self.host.monotonic() + _RETRY
                self.host.log(f"{self.name}: cannot look for a drill's token: {why}")
            else:
                self._clean |= names

    def _run(self, request: str) -> str:
        """Have `drill_token` perform a request; return why it has not, or ""."""
        began = self.host.monotonic()
        try:
            ran = self.host.run((*_RUN, request), timeout=PATIENCE + ANSWER)
            why = ran.words() if ran.code else ""
        except HelperError as error:
            why = str(error)
        is_late = why and self.host.monotonic() - began >= PATIENCE
        return f"the storage did not respond within {PATIENCE} s" if is_late else why

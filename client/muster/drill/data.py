"""Shows that a service keeps its data.

A token, written before each step and read after it, shows that the storage follows the service.
The files that the service has open show that it uses that storage, and the same data on it.
"""

import secrets
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Protocol

from muster.drill import continuity, elsewhere, health
from muster.errors import ClientError
from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ResourceState
from muster_common.model.reports import unconfirmed
from muster_common.model.reports.local_data import LocalData
from muster_common.pacemaker import data_request, kill_request
from muster_common.pacemaker.data_request import Answer, Reply, Request, Store, Verb
from muster_common.pacemaker.file_usage import FileUsage

_POLL = 0.5  # seconds, as are the following
_SLOW = 5.0  # until the user is told what the drill waits for

Replies = Callable[[], Mapping[str, Reply]]
"""Returns node -> its reply so far."""


class Members(Protocol):
    """The cluster and the clock. What reads or changes raises ClientError."""

    def now(self) -> float:
        """Return seconds since 1970, from a clock that is never set."""

    def sleep(self, seconds: float) -> None:
        """Wait."""

    def state(self) -> ClusterState:
        """Return Pacemaker's view."""

    def asking(self, request: Request) -> AbstractContextManager[Replies]:
        """Keep a request to the supervisors while the block runs."""


class Fate(StrEnum):
    """What became of the data in one step, or in all."""

    KEPT = "kept"
    LOST = "lost"
    UNPROVEN = "unproven"


class Evidence(StrEnum):
    """What shows that the data was kept."""

    TOKEN = "token"  # noqa: S105 - no secret
    FILES = "files"  # the service has opened its files again on another node
    DATABASE = "database"  # the token was a row in it


@dataclass(frozen=True)
class Finding:
    """What a drill has shown about the data.

    Attributes:
        problem: why it is not `KEPT`.
        evidence: None unless it is.
        notes: why the evidence is only the token, and where else the service writes.
    """

    fate: Fate = Fate.UNPROVEN
    problem: Problem | None = field(default_factory=messages.DRILL_NO_DATA)
    evidence: Evidence | None = None
    notes: Problems = ()


class DataError(Exception):
    """The storage does not work, or the data is not on it, so no step may begin."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.code)
        self.problem = problem


class Proof:
    """The tokens and looks of one drill. Nothing is written unless all members could remove it."""

    def __init__(
        self,
        service: str,
        primitives: tuple[str, ...],
        stores: Sequence[Store],
        cluster: Members,
        waits: Callable[[Problem], None],
    ) -> None:
        self._stores, self._cluster, self._waits = stores, cluster, waits
        self._final = None if stores else Finding()  # nothing more is written or read
        self._primitives, self._files = primitives, continuity.Trail(service, stores)
        self._unobserved: Problem | None = None
        self._warnings: dict[str, Problem] = {}
        self._unconfirmed: Problems = ()  # at the latest look
        self.is_misplaced = False  # the service has data that does not follow it
        self._token = self._writer = ""
        self._may_be_left = self._has_moved = self._is_unread = False

    @property
    def finding(self) -> Finding:
        """The result so far."""
        notes = (*self._unconfirmed, *self._warnings.values())
        if self._final is not None:
            return replace(self._final, notes=notes)
        if self._is_unread:
            return Finding(problem=messages.DRILL_DATA_UNREAD(), notes=notes)
        if not self._has_moved:
            return Finding(problem=messages.DRILL_DATA_STAYED(), notes=notes)
        if self._unobserved:
            return Finding(problem=self._unobserved, notes=notes)
        if not self._files.directories:
            return Finding(Fate.KEPT, None, Evidence.DATABASE)
        if doubt := self._files.doubt:
            return Finding(Fate.KEPT, None, Evidence.TOKEN, (doubt, *notes))
        return Finding(Fate.KEPT, None, Evidence.FILES, notes)

    def review(self, reports: Collection[LocalData]) -> Problem | None:
        """Take the supervisors' reports; return the first error, once. It ends the drill."""
        warnings = elsewhere.find_warnings(reports, self._primitives)
        self._warnings |= {warning.what: warning for warning in warnings}
        errors = elsewhere.find_errors(reports, self._primitives)
        if self.is_misplaced or not errors:
            return None
        self.is_misplaced = True
        if self.finding.fate is Fate.LOST:
            return None
        self._final = Finding(problem=errors[0])
        return errors[0]

    def write(self) -> bool:
        """Write a new token; return False if there was nothing to do. Raises DataError."""
        if self._final is not None:
            return False
        self._token = secrets.token_hex(8)
        if self._writer or self._greet():
            if not self._writer and (problem := self._look()):  # later steps have the last look
                raise DataError(problem)
            self._writer, reply = self._ask(Verb.WRITE)
            self._is_unread = True
            self._may_be_left |= reply.answer is not Answer.DENIED or len(self._stores) > 1
            if problem := self._give_up(Verb.WRITE, self._writer, reply):
                raise DataError(problem)
        return True

    def read(self) -> tuple[Fate | None, Problem | None]:
        """Return what became of the data in a step, and the problem if that fails it."""
        if self._final is not None or not self._writer:
            return None, None
        node, reply = self._ask(Verb.READ)
        if reply.answer is Answer.MISSING:
            lost = messages.DRILL_DATA_LOST(place=reply.detail, before=self._writer, after=node)
            self._final = Finding(Fate.LOST, lost)
            return Fate.LOST, lost
        if reply.answer is not Answer.DONE:
            return None, self._give_up(Verb.READ, node, reply)
        self._is_unread = False
        self._has_moved |= node != self._writer
        if problem := self._look():
            return (Fate.LOST if self.finding.fate is Fate.LOST else None), problem
        return Fate.KEPT, None

    def remove(self) -> Problems:
        """Remove the token; return a problem if it may be left."""
        if not self._may_be_left:
            return ()
        with suppress(ClientError):
            is_free = not health.is_taken_over(self._cluster.state())
            if is_free and self._ask(Verb.REMOVE)[1].answer is Answer.DONE:
                return ()
        places = " and ".join(store.place for store in self._stores)
        return (messages.DRILL_TOKEN_LEFT(places=places),)

    def _greet(self) -> bool:
        """Return True if all members answer; otherwise the data stays unproven."""
        try:
            members = self._cluster.state().online
            replies = self._await(Request(Verb.HELLO, self._token), members, kill_request.VALID)
        except ClientError as error:
            problem = messages.DRILL_ACTION_FAILED(problem=error.what, why=error.why, fix=error.fix)
            raise DataError(problem) from error
        if silent := sorted(set(members) - replies.keys()):
            self._final = Finding(problem=messages.DRILL_DATA_UNSUPPORTED(nodes=", ".join(silent)))
        return not silent

    def _look(self) -> Problem | None:
        """See which files the service uses now; return the problem that ends the drill."""
        if not self._files.directories:
            return None
        node, reply = self._ask(Verb.LOOK)
        if reply.answer is Answer.DENIED:
            self._unobserved = messages.DRILL_FILES_UNSUPPORTED(node=node, why=reply.detail)
            return None
        usage = FileUsage.parse(reply.detail, node) if reply.answer is Answer.DONE else None
        if usage is not None:
            self._unconfirmed = tuple(map(unconfirmed.describe, usage.unconfirmed))
        if usage is None:
            why = "its reply is not understood" if reply.answer is Answer.DONE else reply.detail
            self._unobserved = messages.DRILL_FILES_UNSEEN(node=node, why=why)
            self._final = Finding(problem=self._unobserved)
        elif not self.review(usage.findings) and (problem := self._files.extend(node, usage)):
            self._final = Finding(Fate.LOST, problem)
        return self._final.problem if self._final else None

    def _give_up(self, verb: Verb, node: str, reply: Reply) -> Problem | None:
        """End the proof unless the request was done; return the problem if it fails the step."""
        if reply.answer is Answer.DONE:
            return None
        is_denied = reply.answer is Answer.DENIED
        message = messages.DRILL_DATA_DENIED if is_denied else messages.DRILL_DATA_FAILED
        problem = message(verb=verb, node=node, why=reply.detail)
        self._final = Finding(problem=problem)
        return None if is_denied else problem

    def _ask(self, verb: Verb) -> tuple[str, Reply]:
        """Return the node that has the stores, and its reply."""
        names, node = tuple(store.resource for store in self._stores), "any node"
        try:
            state = self._cluster.state()
            if not (holder := _holder(state, names[0])):
                return node, Reply(Answer.FAILED, f"{names[0]} does not run")
            if state.node(node := holder).is_remote:
                return node, Reply(Answer.DENIED, "a remote node has no supervisor")
            request = Request(verb, self._token, node, names)
            if verb is Verb.LOOK:
                request = request._replace(resources=self._primitives, paths=self._files.paths)
            replies = self._await(request, [node], kill_request.VALID + data_request.PATIENCE)
        except ClientError as error:
            return node, Reply(Answer.FAILED, error.what)
        return node, replies.get(node, Reply(Answer.FAILED, "its supervisor did not answer"))

    def _await(
        self, request: Request, nodes: Collection[str], seconds: float
    ) -> Mapping[str, Reply]:
        cluster, began = self._cluster, self._cluster.now()
        with cluster.asking(request) as replies:
            while not (found := replies()).keys() >= {*nodes} and cluster.now() < began + seconds:
                if cluster.now() > began + _SLOW:
                    self._waits(messages.DRILL_WAITING(activity="waiting for the supervisors"))
                cluster.sleep(_POLL)
        return found


def _holder(state: ClusterState, resource: str) -> str:
    """Return the node on which a mount is started, or a database is promoted."""
    nodes = (
        each.node
        for each in state.resources
        if each.id.partition(":")[0] == resource and each.state is ResourceState.STARTED
        if each.role == "Promoted" or not each.clone
    )
    return next(nodes, "")

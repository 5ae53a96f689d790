"""Calls muster-helper over its socket: one JSON line a verb, several on one connection."""

import asyncio
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from pydantic import ValidationError
from typing_extensions import override

from muster_common.errors import HelperError
from muster_common.messages import phases as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import Comparison
from muster_common.model.repair import RepairResult
from muster_common.model.steps import Verb
from muster_spec.protocol.cluster_export import ClusterExport
from muster_spec.protocol.helper_protocol import (
    ANSWER_LIMIT,
    Done,
    Params,
    ProbeResult,
    SharedSpec,
    ValidateResult,
)
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.shapes import adapter
from musterd.interfaces.ports import Helper

SOCKET = Path("/run/muster/helper.sock")
# Timeout of each verb in seconds; the helper's unit stops it at 1860 s.
TIMEOUTS: Mapping[Verb, float] = {
    Verb.SURVEY: 60.0,
    Verb.PREPARE: 240.0,  # clearing the distribution's stub cluster takes 26 s by itself
    Verb.VALIDATE: 240.0,  # as build
    Verb.LAY: 60.0,
    Verb.TRUST: 120.0,
    Verb.START: 240.0,
    Verb.BUILD: 240.0,
    Verb.CONFIGURE: 240.0,
    Verb.PROBE_FENCING: 240.0,  # agents run in sequence, each with its own timeout
    Verb.FENCE: 590.0,  # EC2 can take minutes to stop a hung system
    Verb.OFFER: 120.0,
    Verb.ADMIT: 600.0,  # pcs contacts every member, and some may be slow
    Verb.EXPEL: 1800.0,  # resources may take 20 minutes to leave a member
    Verb.WITHDRAW: 120.0,  # stops Pacemaker Remote on a former remote node
    Verb.ADD_REMOTE: 600.0,  # as admit
    Verb.REMOVE_REMOTE: 1800.0,  # as expel
    Verb.COMPARE: 240.0,  # as build
    Verb.APPLY: 1800.0,  # may include a restart of the whole cluster
    Verb.DRAIN: 1800.0,  # as expel
    Verb.REBOOT: 60.0,  # only initiates the reboot
    Verb.RESUME: 60.0,
    Verb.EXPORT: 120.0,  # queries each agent's metadata
    Verb.TAKE_SPEC: 60.0,
    Verb.SHARE_SPEC: 60.0,
    Verb.INHERIT_SPEC: 120.0,  # queries EC2 and a member's pcsd
    Verb.SHARE_FILES: 120.0,  # as inherit-spec
    Verb.RESTORE_FILES: 480.0,  # may also start pcsd, and restart the cluster on this node
    Verb.ADOPT: 300.0,  # as configure, and a fencing device starts
    Verb.AVOID: 60.0,
    Verb.MIGRATE: 240.0,
    Verb.TAKE_OVER: 1800.0,  # as drain
    Verb.DEPART: 1800.0,  # the DC drains itself
    Verb.REPAIR: 600.0,  # as admit
}
# systemd resets connections over its limit, and counts each until its process has exited.
_PAUSES = (0.2, 0.5, 1.0, 2.0)  # seconds before retrying after a reset
_FAREWELL = 5.0  # seconds that a helper may take to exit after its response
# Starting a helper costs more than most verbs, so it is reused, but no root process of ours stays
# around when idle. The unit's RuntimeMaxSec= counts from the connection.
_IDLE, _OLDEST = 15.0, 60.0  # seconds since the last response; since connecting
Result = TypeVar("Result")


@dataclass(frozen=True)
class _Failure:
    refused: bool
    what: str
    why: str = ""
    cure: str = ""
    code: str = ""
    params: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class _Connection:
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    made: float  # seconds, by the loop's clock

    async def end(self) -> None:
        """Wait until the helper has exited, so that the next connection stays within the limit."""
        try:
            self.writer.write_eof()
            async with asyncio.timeout(_FAREWELL):
                while await self.reader.read(ANSWER_LIMIT):
                    continue
        except (TimeoutError, OSError):
            return  # its response is still valid
        finally:
            self.writer.close()


class SocketHelper(Helper):
    """Sends verbs sequentially; fencing probes and validation run in parallel with them.

    Comparisons have a separate queue. Any member of group muster can request one, so a change waits
    for at most one comparison.

    Args:
        path: of the helper's socket.
        timeouts: seconds per verb.
    """

    def __init__(self, path: Path = SOCKET, *, timeouts: Mapping[Verb, float] = TIMEOUTS) -> None:
        self._path = path
        self._timeouts = timeouts
        self._turn = asyncio.Lock()
        self._comparing = asyncio.Lock()
        self._probing = asyncio.Lock()
        self._validating = asyncio.Lock()
        self._kept: _Connection | None = None  # of the last serialized verb
        self._leaving: asyncio.TimerHandle | None = None

    @override
    async def survey(self, params: Params) -> NodeFacts:
        return await self._ask(Verb.SURVEY, params, NodeFacts, _nobody_listens)

    @override
    async def change(self, verb: Verb, params: Params, progress: Callable[[str], None]) -> Done:
        return await self._ask(verb, params, Done, progress)

    @override
    async def validate(self, params: Params) -> ValidateResult:
        turn = self._validating
        return await self._ask(Verb.VALIDATE, params, ValidateResult, _nobody_listens, turn)

    @override
    async def probe(self, params: Params) -> ProbeResult:
        turn = self._probing
        return await self._ask(Verb.PROBE_FENCING, params, ProbeResult, _nobody_listens, turn)

    @override
    async def repair(self, params: Params, progress: Callable[[str], None]) -> RepairResult:
        return await self._ask(Verb.REPAIR, params, RepairResult, progress)

    @override
    async def compare(self, params: Params) -> Comparison:
        async with self._comparing:
            return await self._ask(Verb.COMPARE, params, Comparison, _nobody_listens)

    @override
    async def share(self, params: Params) -> SharedSpec:
        return await self._ask(Verb.SHARE_SPEC, params, SharedSpec, _nobody_listens)

    @override
    async def share_files(self, params: Params) -> SharedSpec:
        return await self._ask(Verb.SHARE_FILES, params, SharedSpec, _nobody_listens)

    @override
    async def export(self, params: Params) -> ClusterExport:
        return await self._ask(Verb.EXPORT, params, ClusterExport, _nobody_listens)

    async def _ask(
        self,
        verb: Verb,
        params: Params,
        shape: type[Result],
        progress: Callable[[str], None],
        turn: asyncio.Lock | None = None,
    ) -> Result:
        async with turn or self._turn:
            try:
                async with asyncio.timeout(self._timeouts[verb]):
                    result = await self._persist(verb, params, progress, keeps=turn is None)
            except TimeoutError as error:
                seconds = f"{self._timeouts[verb]:.0f}"
                slow = messages.HELPER_SLOW(verb=verb, seconds=seconds)
                raise HelperError(slow, refused=False) from error
            except OSError as error:
                why = error.strerror or error
                silent = messages.HELPER_UNREACHABLE(verb=verb, socket=self._path, why=why)
                raise HelperError(silent, refused=False) from error
        try:
            return adapter(shape).validate_python(result)
        except ValidationError as error:
            raise _strange(verb, f"a result with {error.error_count()} validation errors") from None

    async def _persist(
        self, verb: Verb, params: Params, progress: Callable[[str], None], *, keeps: bool
    ) -> object:
        """Run the exchange, and retry if the connection is reset before a response."""
        for pause in _PAUSES:
            try:
                return await self._converse(verb, params, progress, keeps=keeps)
            except (ConnectionResetError, BrokenPipeError):
                await asyncio.sleep(pause)
        return await self._converse(verb, params, progress, keeps=keeps)

    async def _converse(
        self, verb: Verb, params: Params, progress: Callable[[str], None], *, keeps: bool
    ) -> object:
        connection = await self._connection() if keeps else await self._connect()
        try:
            connection.writer.write(_request(verb, params))
            await connection.writer.drain()
            while True:
                answer = await _line(connection.reader, verb)
                if isinstance(sentence := answer.get("progress"), str):
                    progress(sentence)
                else:
                    break
        except BaseException:
            connection.writer.close()
            raise
        if keeps and answer.get("more") is True:
            self._kept = connection
            self._leaving = asyncio.get_running_loop().call_later(_IDLE, self._leave)
        else:
            await connection.end()
        if answer.get("ok") is True:
            return answer.get("result", {})
        raise _failed(verb, answer)

    async def _connection(self) -> _Connection:
        """Return the connection of the last verb, if its helper still serves it, or a new one."""
        kept, self._kept = self._kept, None
        if self._leaving is not None:
            self._leaving.cancel()
        if kept is None:
            return await self._connect()
        age = asyncio.get_running_loop().time() - kept.made
        if age < _OLDEST and not kept.reader.at_eof():
            return kept
        await kept.end()
        return await self._connect()

    async def _connect(self) -> _Connection:
        made = asyncio.get_running_loop().time()
        return _Connection(
            *await asyncio.open_unix_connection(self._path, limit=ANSWER_LIMIT), made
        )

    def _leave(self) -> None:
        if self._kept is not None:
            self._kept.writer.close()  # the helper exits
            self._kept = None


def _nobody_listens(_sentence: str) -> None:
    return


def _request(verb: Verb, params: Params) -> bytes:
    said = adapter(type(params)).dump_python(params, mode="json")
    return json.dumps({"verb": verb, "params": said}).encode() + b"\n"


async def _line(reader: asyncio.StreamReader, verb: Verb) -> dict[str, object]:
    try:
        line = await reader.readline()
    except ValueError as error:
        raise _strange(verb, f"a line of more than {ANSWER_LIMIT} bytes") from error
    if not line.endswith(b"\n"):
        raise HelperError(messages.HELPER_DIED(verb=verb), refused=False)
    try:
        answer = json.loads(line)
    except ValueError:
        answer = None
    if not isinstance(answer, dict):
        raise _strange(verb, "a line that is not a JSON object")
    return answer


def _failed(verb: Verb, answer: dict[str, object]) -> HelperError:
    try:
        failure = adapter(_Failure).validate_python(answer)
    except ValidationError:
        return _strange(verb, "an incomplete failure report")
    problem = Problem(failure.code, failure.what, failure.why, failure.cure, params=failure.params)
    return HelperError(problem, refused=failure.refused)


def _strange(verb: Verb, said: str) -> HelperError:
    return HelperError(messages.HELPER_OF_OTHER_VERSION(verb=verb, answer=said), refused=False)

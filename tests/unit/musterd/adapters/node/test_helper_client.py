"""The muster-helper client turns any response, or the lack of one, into a result or an error."""

import asyncio
import json
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import pytest

from muster_common.errors import HelperError
from muster_common.host.paths import Paths
from muster_common.messages.host import REQUEST_INVALID
from muster_common.model.steps import Verb
from muster_helper.__main__ import serve
from muster_helper.connection import Caller
from muster_spec.protocol.helper_protocol import (
    ANSWER_LIMIT,
    Done,
    PrepareParams,
    ProbeParams,
    ProbeResult,
    SurveyParams,
    WireMember,
)
from muster_spec.protocol.helper_protocol import Identity as WireIdentity
from muster_spec.protocol.node_facts import CorosyncConfig
from muster_spec.spec.schema import Tags
from musterd.adapters.node.helper_client import TIMEOUTS, SocketHelper
from refused import refused

PLAN = "ab" * 32
FACTS = {
    "instance_id": "i-00000000000000001",
    "name": "a",
    "versions": {"pcs": "0.11.5"},
    "missing": [],
    "corosync": "absent",
    "corosync_detail": "",
    "corosync_digest": "",
    "keys_digest": "",
    "cib": False,
    "prepared": True,
    "laid": False,
    "trusted": False,
    "enabled": False,
    "running": False,
    "built": False,
}
Answering = Callable[[bytes], Awaitable[tuple[SocketHelper, list[dict[str, object]]]]]


@pytest.fixture
async def answering(tmp_path: Path) -> AsyncIterator[Answering]:
    """Serve one fixed answer; returns the adapter and the list of requests it gets."""
    servers: list[asyncio.Server] = []

    async def start(answer: bytes) -> tuple[SocketHelper, list[dict[str, object]]]:
        asked: list[dict[str, object]] = []

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            asked.append(json.loads(await reader.readline()))
            writer.write(answer)
            if answer != b"":
                writer.close()
            else:  # silence, until the other side gives up
                await reader.read()
                writer.close()

        path = tmp_path / "helper.sock"
        servers.append(await asyncio.start_unix_server(serve, path))
        return SocketHelper(path, timeouts=dict.fromkeys(Verb, 1.0)), asked

    yield start
    for server in servers:
        server.close()


def lines(*answers: dict[str, object]) -> bytes:
    return b"".join(json.dumps(answer).encode() + b"\n" for answer in answers)


async def test_a_survey_becomes_facts(answering: Answering) -> None:
    helper, asked = await answering(lines({"ok": True, "result": FACTS}))
    facts = await helper.survey(SurveyParams(tags=Tags(cluster="web", size=3)))
    assert facts.corosync is CorosyncConfig.ABSENT
    assert facts.prepared
    params = {"identity": None, "tags": {"cluster": "web", "size": 3}, "agent_set": 6}
    assert asked == [{"verb": "survey", "params": params | {"terminated": []}}]


async def test_progress_arrives_before_the_result(answering: Answering) -> None:
    helper, asked = await answering(
        lines(
            {"progress": "starting pcsd"},
            {"progress": "writing the AWS profile"},
            {"ok": True, "result": {"changed": ["pcsd runs"]}},
        )
    )
    heard: list[str] = []
    done = await helper.change(Verb.PREPARE, PrepareParams(), heard.append)
    assert done == Done(("pcsd runs",))
    assert heard == ["starting pcsd", "writing the AWS profile"]
    params = {"tags": {"cluster": None, "size": None}, "agent_set": 6, "is_formed": False}
    assert asked == [{"verb": "prepare", "params": params}]


async def test_probe_returns_each_members_status(answering: Answering) -> None:
    helper, asked = await answering(lines({"ok": True, "result": {"statuses": {"a": "on"}}}))
    member = WireMember("i-00000000000000001", "a", "10.0.0.1")  # type: ignore[arg-type]
    identity = WireIdentity("web", "ab" * 16, (member, member), 10_000)
    assert await helper.probe(ProbeParams(identity, Tags())) == ProbeResult({"a": "on"})
    assert asked[0]["verb"] == "probe-fencing"


async def test_a_comparison_of_a_thousand_resources_is_taken(answering: Answering) -> None:
    cure = "`pcs resource create web ocf:heartbeat:nginx configfile=/etc/nginx/nginx.conf`" * 4
    told = {"what": "resource web", "live": "", "wanted": "x", "drift": True, "cure": cure}
    helper, _ = await answering(
        lines({"ok": True, "result": {"digest": PLAN, "differences": [told] * 1000}})
    )
    assert len((await helper.compare(SurveyParams())).differences) == 1000


@pytest.mark.system
async def test_a_refusal_arrives_as_the_problem_that_the_helper_raised(
    answering: Answering, tmp_path: Path
) -> None:
    (tmp_path / "request").write_text("not json\n")
    with (tmp_path / "request").open() as given, (tmp_path / "answer").open("w") as taken:
        serve(Caller(given.fileno(), taken.fileno()), Paths(tmp_path))
    helper, _ = await answering((tmp_path / "answer").read_bytes())
    with refused(REQUEST_INVALID) as caught:
        await helper.change(Verb.PREPARE, PrepareParams(), lambda _: None)
    problem = caught.value.problem
    assert problem == REQUEST_INVALID(**problem.params)


@pytest.mark.parametrize(
    ("answer", "said"),
    [
        (lines({"progress": "half way"}), "without a response"),
        (b'{"ok": tr', "without a response"),
        (b"Segmentation fault\n", "not a JSON object"),
        (b"[]\n", "not a JSON object"),
        (b"x" * (ANSWER_LIMIT + 1) + b"\n", f"{ANSWER_LIMIT} bytes"),
        (lines({"ok": False}), "incomplete failure report"),
        (lines({"ok": True, "result": {"changed": 7}}), "1 validation errors"),
        (b"", "in 1 s"),
    ],
    ids=["ended", "torn", "text", "list", "long", "bare failure", "other result", "silent"],
)
async def test_unexpected_response_is_an_error(
    answering: Answering, answer: bytes, said: str
) -> None:
    helper, _ = await answering(answer)
    with pytest.raises(HelperError) as caught:
        await helper.change(Verb.PREPARE, PrepareParams(), lambda _: None)
    assert said in str(caught.value)
    assert not caught.value.refused
    assert caught.value.fix


async def test_missing_socket_is_reported_with_its_unit(tmp_path: Path) -> None:
    with pytest.raises(HelperError) as caught:
        await SocketHelper(tmp_path / "none.sock").survey(SurveyParams())
    assert "muster-helper.socket" in caught.value.fix


async def test_a_change_waits_for_one_comparison_at_most(tmp_path: Path) -> None:
    """Group muster may ask for plans without end, and a node that is to start must not wait."""
    asked: list[str] = []
    looking, release = asyncio.Event(), asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        asked.append(json.loads(await reader.readline())["verb"])
        looking.set()
        await release.wait()
        result = {"digest": PLAN} if asked[-1] == "compare" else {}
        writer.write(lines({"ok": True, "result": result}))
        writer.close()

    server = await asyncio.start_unix_server(serve, tmp_path / "helper.sock")
    helper = SocketHelper(tmp_path / "helper.sock")
    plans = [asyncio.create_task(helper.compare(SurveyParams())) for _ in range(5)]
    await looking.wait()
    start = asyncio.create_task(helper.change(Verb.START, PrepareParams(), lambda _: None))
    await asyncio.sleep(0)  # it queues up
    release.set()
    await asyncio.gather(start, *plans)
    server.close()
    assert asked == ["compare", "start", *["compare"] * 4]


async def test_verbs_are_serialized(tmp_path: Path) -> None:
    at_once, most = 0, 0
    release = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal at_once, most
        at_once += 1
        most = max(most, at_once)
        await reader.readline()
        await release.wait()
        at_once -= 1
        writer.write(lines({"ok": True, "result": {}}))
        writer.close()

    server = await asyncio.start_unix_server(serve, tmp_path / "helper.sock")
    helper = SocketHelper(tmp_path / "helper.sock")
    both = asyncio.gather(
        *(helper.change(Verb.PREPARE, PrepareParams(), lambda _: None) for _ in range(2))
    )
    release.set()
    assert await both == [Done(), Done()]
    server.close()
    assert most == 1


async def test_connection_is_reused_and_closed_when_idle(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    served: list[int] = []  # requests of each connection
    left = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        count = 0
        while await reader.readline():
            count += 1
            writer.write(lines({"ok": True, "result": {"statuses": {}}, "more": True}))
        served.append(count)
        writer.close()
        if len(served) == 2:
            left.set()

    server = await asyncio.start_unix_server(serve, tmp_path / "helper.sock")
    helper = SocketHelper(tmp_path / "helper.sock")
    for idle in (15.0, 15.0, 0.01):
        monkeypatch.setattr("musterd.adapters.node.helper_client._IDLE", idle)
        await helper.change(Verb.PREPARE, PrepareParams(), lambda _: None)
    member = WireMember("i-00000000000000001", "a", "10.0.0.1")  # type: ignore[arg-type]
    identity = WireIdentity("web", "ab" * 16, (member, member), 10_000)
    await helper.probe(ProbeParams(identity, Tags()))  # it may run beside another verb
    await left.wait()
    server.close()
    assert sorted(served) == [1, 3]


@pytest.mark.parametrize(("resets", "succeeds"), [(1, True), (2, True), (3, False)])
async def test_rejected_surplus_connection_is_retried(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, resets: int, succeeds: bool
) -> None:
    monkeypatch.setattr("musterd.adapters.node.helper_client._PAUSES", (0.0, 0.0))
    loop, path = asyncio.get_running_loop(), tmp_path / "helper.sock"

    async def serve(listener: socket.socket) -> None:
        for _ in range(resets):
            connection, _ = await loop.sock_accept(listener)
            connection.close()  # with unread bytes, as systemd does
        connection, _ = await loop.sock_accept(listener)
        with connection:
            connection.setblocking(False)
            await loop.sock_recv(connection, 65_536)
            await loop.sock_sendall(connection, lines({"ok": True, "result": {}}))

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen()
        listener.setblocking(False)
        serving = asyncio.create_task(serve(listener))
        changing = SocketHelper(path).change(Verb.PREPARE, PrepareParams(), lambda _: None)
        if succeeds:
            assert await changing == Done()
        else:
            with pytest.raises(HelperError):
                await changing
        serving.cancel()
        await asyncio.wait({serving})


async def test_the_answer_counts_when_the_helper_has_gone(tmp_path: Path) -> None:
    gone = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readline()
        writer.write(lines({"ok": True, "result": {}}))
        await writer.drain()
        gone.set()
        writer.close()

    server = await asyncio.start_unix_server(serve, tmp_path / "helper.sock")
    helper = SocketHelper(tmp_path / "helper.sock")
    await helper.change(Verb.PREPARE, PrepareParams(), lambda _: None)
    assert gone.is_set()
    server.close()


def test_every_verb_has_a_time_limit() -> None:
    assert set(TIMEOUTS) == set(Verb)

"""A whole daemon: invalid messages from members change nothing, and tokens can be rotated.

Peers do not send plans; the founding decision is the plan. So the equivalent of an unauthorized
plan is a proposal or a leadership claim that comes from a non-leader, has a past term, is a
duplicate, reaches a node with its own cluster, or arrives after the founding.
"""

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import aiohttp
import pytest

from fake_host import Disk
from muster_common import patience
from muster_common.errors import PeerError
from muster_common.messages.peers import CALLER_NOT_MEMBER
from muster_common.messages.phases import USURPER_IGNORED
from muster_fuzz.daemon import (
    FIRST,
    OWN,
    SECOND,
    Daemon,
    Founder,
    decision,
    hello_of,
    host_with,
    whole_daemon,
)
from musterd.actions import observe
from musterd.actions.action_spec import Action
from musterd.adapters.node.record_file import FileStore
from musterd.adapters.peers.client import HttpPeers
from musterd.election.messages import (
    Accepted,
    Decided,
    Durable,
    Lead,
    Message,
    Propose,
    ProposeReply,
    VoteReply,
    VoteRequest,
)
from musterd.interfaces import peer_protocol
from musterd.interfaces.peer_protocol import Envelope
from musterd.interfaces.ports import Record
from musterd.lifecycle.discovery import READ_EVERY
from musterd.lifecycle.readiness import CLIMB_EVERY, REACH
from musterd.security import cluster_token
from musterd.security.tls import Tls
from musterd.state.node_state import Topic

if TYPE_CHECKING:
    from tests.security.conftest import MakeCaller

TOKEN = cluster_token.make_token(bytes(range(32)))
NEWER = cluster_token.make_token(bytes(32))
OTHER = "cd" * 16  # the uuid of a founding that the leader did not propose


def secret(issue: cluster_token.Token, *believed: cluster_token.Token) -> str:
    return json.dumps({"v": 1, "issue": issue.text(), "trust": [t.text() for t in believed]})


async def greet(daemon: Daemon, caller: HttpPeers, own_id: str) -> None:
    await caller.hello(OWN, "127.0.0.1", hello_of(own_id))
    await daemon.engine.ping()


async def say(daemon: Daemon, caller: HttpPeers, message: Message) -> None:
    """Deliver a message, and return when the daemon has acted on it."""
    await caller.send(OWN, "127.0.0.1", message, message.term)
    await daemon.engine.ping()


# --- the wrong hand ---------------------------------------------------------------------------


@asynccontextmanager
async def led_by_first(
    tmp_path: Path, make_caller: "MakeCaller"
) -> AsyncIterator[tuple[Daemon, HttpPeers, HttpPeers]]:
    """A founder that voted for the first one and accepted its proposal in term 1."""
    async with whole_daemon(tmp_path, Founder(secret(TOKEN, TOKEN))) as daemon:
        await daemon.until(lambda status: bool(status.nodes) and daemon.port > 0)
        first = await make_caller(daemon.port, own_id=FIRST)
        second = await make_caller(daemon.port, own_id=SECOND)
        await daemon.until(lambda _: daemon.engine.member_addresses(FIRST) is not None)
        await greet(daemon, first, FIRST)
        await greet(daemon, second, SECOND)
        await daemon.until(lambda status: status.phase == "electing")
        wish = decision()
        await say(daemon, first, VoteRequest(1, wish.roster, wish.spec_digest))
        await say(daemon, first, Propose(1, wish, read_all=False))
        remembered = FileStore(daemon.record).load()
        assert remembered is not None
        assert remembered.durable == Durable(1, FIRST, Accepted(1, wish))
        yield daemon, first, second


async def test_only_the_leader_of_the_term_is_accepted(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    async with led_by_first(tmp_path, make_caller) as (daemon, first, second):
        before = daemon.remembered()
        usurped: tuple[Message, ...] = (
            Propose(1, decision(OTHER), read_all=True),
            Lead(1),
            Decided(1, decision(OTHER)),
        )
        for message in usurped:
            await say(daemon, second, message)
        ignored = USURPER_IGNORED(instance=SECOND, term=1, leader=FIRST).sentence
        assert [said for said in daemon.said() if said == ignored] == [ignored] * 3
        stale: tuple[Message, ...] = (
            Propose(0, decision(OTHER), read_all=True),
            VoteRequest(1, decision().roster, decision().spec_digest),  # the vote is given
            VoteReply(1, granted=True),
            ProposeReply(1, accepted=True),
            Decided(0, decision(OTHER)),  # news of a decision that was never accepted here
        )
        for message in stale:
            await say(daemon, second, message)
        assert daemon.remembered() == before
        assert daemon.around.host.verbs == []
        await say(daemon, first, Decided(1, decision()))  # from the leader it is one
        assert daemon.remembered() != before


async def test_a_repeated_request_changes_nothing(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    """Byte for byte: from outside TLS forbids it, a member may."""
    async with led_by_first(tmp_path, make_caller) as (daemon, _first, _second):
        before, said = daemon.remembered(), len(daemon.said())
        body = peer_protocol.message_body(Propose(1, decision(), read_all=False))
        data = peer_protocol.encode(Envelope(1, "db", FIRST, OWN, 1, "0" * 32, "message", body))
        credentials, _ = await Tls().load(TOKEN, "db", FIRST, time.time())
        connector = aiohttp.TCPConnector(force_close=True)
        async with aiohttp.ClientSession(connector=connector) as session:
            for _ in range(3):
                async with session.post(
                    f"https://127.0.0.1:{daemon.port}/peer/v1/message",
                    ssl=credentials.client,
                    server_hostname=OWN,
                    data=data,
                ) as response:
                    assert response.status == 204
        await daemon.engine.ping()
        assert daemon.remembered() == before
        assert len(daemon.said()) == said


async def test_maximum_term_leaves_room_for_further_elections(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    async with led_by_first(tmp_path, make_caller) as (daemon, first, second):
        last = 2**53 - 1
        propose = Propose(last, decision(), read_all=True)
        for message in (VoteReply(last, granted=False), Lead(last), propose):
            await say(daemon, second, message)
        term = daemon.engine.election().durable.term
        assert 1 < term < last // 1000
        # Who is cut off for long is followed all the same, in steps.
        ahead = VoteRequest(term + 3 * REACH, decision().roster, decision().spec_digest)
        for _ in range(3):
            await daemon.later(CLIMB_EVERY)
            await say(daemon, first, ahead)
        accepted = Accepted(1, decision())
        assert daemon.engine.election().durable == Durable(ahead.term, FIRST, accepted)


async def test_on_a_node_with_a_cluster_of_its_own_nothing_is_voted_or_written(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    around = Founder(secret(TOKEN, TOKEN), host=host_with(Disk(foreign="'theirs'")))
    async with whole_daemon(tmp_path, around) as daemon:
        await daemon.until(lambda status: status.phase == "failed" and daemon.port > 0)
        await daemon.until(lambda _: daemon.engine.member_addresses(FIRST) is not None)
        first = await make_caller(daemon.port, own_id=FIRST)
        await greet(daemon, first, FIRST)
        wish = decision()
        await say(daemon, first, VoteRequest(1, wish.roster, wish.spec_digest))
        await say(daemon, first, Propose(1, wish, read_all=True))
        remembered = FileStore(daemon.record).load() or Record(Durable())
        assert remembered.durable.voted_for == ""
        assert remembered.durable.accepted is None
        assert around.host.verbs == []


async def test_election_messages_are_refused_after_the_founding(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    formed(tmp_path)
    async with whole_daemon(tmp_path, Founder(secret(TOKEN, TOKEN))) as daemon:
        await daemon.until(lambda _: daemon.port > 0)
        before = daemon.remembered()
        first = await make_caller(daemon.port, own_id=FIRST)
        for message in (
            Propose(9, decision(OTHER), read_all=True),
            VoteRequest(9, decision().roster, "d"),
            Lead(9),
            Decided(9, decision(OTHER)),
        ):
            with pytest.raises(PeerError, match="409"):
                await first.send(OWN, "127.0.0.1", message, message.term)
        await greet(daemon, first, FIRST)  # who it is, it still tells
        assert daemon.remembered() == before
        assert daemon.around.host.verbs == []


async def test_unknown_callers_trigger_no_ec2_calls(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    stranger_id = "i-0000000000000000f"
    async with whole_daemon(tmp_path, Founder(secret(TOKEN, TOKEN))) as daemon:
        await daemon.until(lambda _: daemon.port > 0)
        await daemon.until(lambda _: daemon.engine.member_addresses(FIRST) is not None)
        stranger = await make_caller(daemon.port, own_id=stranger_id)
        hello = replace(hello_of(FIRST), instance_id=stranger_id)
        reads, began = daemon.around.ec2_reads, daemon.clock.monotonic()
        for _ in range(100):  # over two of its periods, or more on a busy machine
            daemon.clock.ahead += 2 * READ_EVERY / 100
            with pytest.raises(PeerError, match=CALLER_NOT_MEMBER(peer=stranger_id).what):
                await stranger.hello(OWN, "127.0.0.1", hello)
        periods = (daemon.clock.monotonic() - began) // READ_EVERY
        assert daemon.around.ec2_reads - reads <= periods + 1


# --- rotation on a running, formed cluster ----------------------------------------------------


def formed(folder: Path) -> None:
    """Leave the record of a node whose cluster is formed."""
    durable = Durable(3, FIRST, None, replace(decision(), seed=""))
    FileStore(folder / "record.json").save(Record(durable, formed=True))


async def refused(caller: HttpPeers) -> None:
    with pytest.raises(PeerError):
        await caller.hello(OWN, "127.0.0.1", hello_of(FIRST))


async def test_tokens_are_exchanged_on_a_formed_cluster_without_a_restart(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    formed(tmp_path)
    around = Founder(secret(TOKEN, TOKEN))
    async with whole_daemon(tmp_path, around) as daemon:
        await daemon.until(lambda _: daemon.port > 0)
        port = daemon.port
        older = await make_caller(port, own_id=FIRST)
        newer = await make_caller(port, own_id=FIRST, token=NEWER)
        newer._tls.hear(cluster_token.Tokens(NEWER, (NEWER, TOKEN)))  # itself trusts both already
        await newer.open(NEWER.text(), "db", FIRST)
        await greet(daemon, older, FIRST)
        # 1: both are trusted. The old node hears of it because a peer's authority is unknown.
        around.secret = secret(TOKEN, TOKEN, NEWER)
        await refused(newer)
        assert around.secret_reads == 1  # not within the minute
        await daemon.later(patience.TOKEN_REREAD.seconds)
        await taken_up(daemon, 2)
        await greet(daemon, newer, FIRST)
        await greet(daemon, older, FIRST)
        # 2 and 3: the new one issues, the old one goes. Heard of at the next calm look.
        around.secret = secret(NEWER, NEWER)
        await daemon.later(observe.TOKEN_EVERY)
        await taken_up(daemon, 3)
        await refused(older)
        await greet(daemon, newer, FIRST)
        assert daemon.port == port
        assert around.host.verbs == []


async def taken_up(daemon: Daemon, reads: int) -> None:
    """Wait until the source was read that often, and its tokens are in use."""
    async with asyncio.timeout(30):
        reading = Action(observe.TOKEN, Topic("token"), 0.0)
        while daemon.around.secret_reads < reads or reading in daemon.engine._under_way:
            await daemon.engine.ping()
            await asyncio.sleep(0)


async def test_later_source_failure_keeps_the_token(
    tmp_path: Path, make_caller: "MakeCaller"
) -> None:
    formed(tmp_path)
    around = Founder(secret(TOKEN, TOKEN), host=host_with(Disk(uuid=decision().uuid)))
    async with whole_daemon(tmp_path, around) as daemon:
        await daemon.until(lambda _: daemon.port > 0)
        older = await make_caller(daemon.port, own_id=FIRST)
        for broken in ("", "garbage", '{"v": 1}'):
            around.secret = broken
            await daemon.later(observe.TOKEN_EVERY)
            await taken_up(daemon, around.secret_reads + 1)
            await greet(daemon, older, FIRST)
        status = daemon.engine.status()
        assert status.phase == "formed"
        assert any("malformed" in finding.what for finding in status.findings)


async def test_without_a_token_the_port_stays_shut(tmp_path: Path) -> None:
    around = Founder("")
    async with whole_daemon(tmp_path, around) as daemon:
        await daemon.until(lambda status: "AccessDenied" in status.reason)
        assert daemon.engine.status().phase == "waiting"
        assert daemon.port == 0

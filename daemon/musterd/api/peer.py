"""The HTTP API for other nodes: six routes, behind TLS, membership and address."""

import asyncio
from dataclasses import replace

from aiohttp import web

from muster_common.errors import MusterError, PeerError
from muster_common.messages.cluster.spreading import SPEC_NOT_SHARED
from muster_common.messages.peers import ALREADY_FORMED, REQUEST_MALFORMED
from musterd.api.auth import admit, check_envelope, contradiction
from musterd.api.problem_details import Handler, as_problems, problem_response
from musterd.api.refusal_log import CALL, Refusals
from musterd.interfaces import peer_protocol, peer_sizes
from musterd.interfaces.engine_api import PeerDoor
from musterd.interfaces.peer_protocol import BODY_LIMIT, MISDIRECTED, Envelope, Kind, Offered

BODY_SECONDS = 3.0  # aiohttp has no timeout for the rest of a body
KEPT_SECONDS = 55.0  # after this, the connection closes with the next response

_DOOR = web.AppKey("door", PeerDoor)
_REFUSALS = web.AppKey("refusals", Refusals)


def peer_application(door: PeerDoor, refusals: Refusals) -> web.Application:
    """Create the application for the peer port."""
    application = web.Application(
        client_max_size=BODY_LIMIT, middlewares=[_keep, as_problems, _refuse]
    )
    application[_DOOR] = door
    application[_REFUSALS] = refusals
    application.router.add_post("/peer/v1/hello", _hello)
    application.router.add_post("/peer/v1/message", _message)
    application.router.add_post("/peer/v1/probe", _probe)
    application.router.add_post("/peer/v1/offer", _offer)
    application.router.add_post("/peer/v1/status", _status)
    application.router.add_post("/peer/v1/spec", _spec)
    application.router.add_post("/peer/v1/files", _files)
    return application


@web.middleware
async def _keep(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Limit a connection's lifetime, and refuse one established with another token.

    The caller is looked up in the members at each request (`admit`); the handshake is not repeated.
    """
    call = CALL.get()
    if call.asked and not call.is_current():
        response: web.StreamResponse = web.Response(status=MISDIRECTED)
        response.force_close()
        return response
    call.asked = True
    response = await handler(request)
    if asyncio.get_running_loop().time() - call.since > KEPT_SECONDS:
        response.force_close()
    return response


@web.middleware
async def _refuse(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Respond 403 to callers that are not admitted and 400 to malformed requests, and log both."""
    try:
        return await handler(request)
    except PeerError as error:
        status, kind, problem = 403, "forbidden", error.problem
    except ValueError as error:
        status, kind, problem = 400, "malformed", REQUEST_MALFORMED(why=error)
    request.app[_REFUSALS].log(problem)
    # The caller reports only `detail`.
    return problem_response(status, replace(problem, why=problem.sentence), kind)


async def _hello(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "hello")
    theirs = peer_protocol.read_hello(envelope.body)
    if theirs.instance_id != peer:
        raise contradiction(peer, "node")
    if theirs.address not in (door.member_addresses(peer) or ()):
        # The founding decision contains these addresses.
        raise contradiction(peer, "address")
    ours = await door.hello(theirs)
    return _answer(door, peer, envelope, peer_protocol.hello_body(ours))


async def _probe(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "probe")
    found = await door.probe(peer, peer_protocol.read_probe(envelope.body))
    return _answer(door, peer, envelope, peer_protocol.probed_body(found))


async def _offer(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "offer")
    if envelope.body:
        raise ValueError("the body of an offer must be empty")
    return _answer(door, peer, envelope, peer_protocol.offered_body(Offered(door.offer(peer))))


async def _spec(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "spec")
    wanted = peer_protocol.read_spec_wanted(envelope.body)
    try:
        shared = await door.share_spec(peer, wanted.challenge)
    except MusterError as error:  # the caller reports only `detail`
        status = 409 if error.code == SPEC_NOT_SHARED.code else 503
        return problem_response(status, replace(error.problem, why=error.sentence), "spec")
    return _answer(door, peer, envelope, peer_protocol.spec_body(shared))


async def _files(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "files")
    wanted = peer_protocol.read_spec_wanted(envelope.body)
    try:
        shared = await door.share_files(peer, wanted.challenge)
    except MusterError as error:
        return problem_response(503, replace(error.problem, why=error.sentence), "files")
    return _answer(door, peer, envelope, peer_protocol.spec_body(shared))


async def _status(request: web.Request) -> web.Response:
    """Respond with this node's `muster status`, for a cluster-wide report."""
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "status")
    if envelope.body:
        raise ValueError("the body of a status request must be empty")
    status = peer_sizes.for_peer(door.status())
    return _answer(door, peer, envelope, peer_protocol.status_body(status))


def _answer(door: PeerDoor, peer: str, asked: Envelope, body: dict[str, object]) -> web.Response:
    answer = Envelope(
        v=peer_protocol.VERSION,
        cluster=asked.cluster,
        sender=door.own_id(),
        to=peer,
        term=asked.term,
        id=asked.id,
        type=asked.type,
        body=body,
    )
    return web.Response(body=peer_protocol.encode(answer), content_type="application/json")


async def _message(request: web.Request) -> web.Response:
    door = request.app[_DOOR]
    peer, envelope = await _read(request, "message")
    message = peer_protocol.read_message(envelope.body)
    if message.term != envelope.term:
        raise ValueError("the envelope and the message have different terms")
    if door.formed():
        return problem_response(409, ALREADY_FORMED(), "formed")
    await door.receive(peer, message)
    return web.Response(status=204)


async def _read(request: web.Request, kind: Kind) -> tuple[str, Envelope]:
    """Admit the peer, then read its envelope.

    Raises:
        PeerError: it is not admitted.
        ValueError: the request is malformed.
        HTTPException: this node has no identity yet, or the body does not come in time.
    """
    door = request.app[_DOOR]
    if not door.own_id() or not door.cluster_name():
        raise web.HTTPServiceUnavailable(reason="this node does not know its own identity yet")
    peer = await admit(request, door)
    try:
        async with asyncio.timeout(BODY_SECONDS):
            content = await request.read()
    except TimeoutError:
        raise web.HTTPRequestTimeout from None
    envelope = peer_protocol.decode(content)
    check_envelope(envelope, peer, door)
    if envelope.type != kind:
        raise ValueError(f"expected a {kind}, received a {envelope.type}")
    return peer, envelope

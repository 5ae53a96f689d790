"""`postgresql refuse` and `postgresql resign`. They read the options from the CIB."""

from collections.abc import Sequence
from xml.etree import ElementTree

from muster_agent import cluster, ocf
from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.pacemaker import TOOLS
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.server import Server
from muster_common.host.paths import Paths
from muster_common.model.fence_exchange import Request
from muster_common.pacemaker import cib_reader, live
from muster_common.pacemaker.attributes import FENCE_WAITS
from muster_common.postgresql import options as postgresql_options
from muster_common.redaction import redact
from muster_common.safety import commit_fence, fence_holds

_LONGEST = 300  # characters of a reason


def run(words: Sequence[str]) -> int:
    """Perform one of the two, and return its exit status."""
    try:
        if request := Request.decode(" ".join(words).encode()):
            answer(TOOLS, TOOLS.node_name(), request)
        elif [*words] != ["resign"]:
            return ocf.ERR_ARGS
        elif (ring := cluster.membership()) is None or not ring.quorate:
            saved = ElementTree.fromstring(Paths().cib.read_bytes())  # noqa: S314 - root's
            server = _find_server(saved, "localhost")  # Pacemaker may hang
            properties = cib_reader.pairs(saved, cib_reader.PROPERTIES)
            refusal.resign(server, Record.loads(properties.get(server.pacemaker.record_name, "")))
    except (StepError, OSError, ValueError, ElementTree.ParseError) as failed:
        log(f"cannot {' '.join(words[:2])}: {failed}")
        return ocf.ERR_GENERIC
    return ocf.SUCCESS


def answer(tools: live.Tools, node: str, request: Request) -> None:
    """Return if this node confirms. Otherwise publish why not, and raise StepError or OSError."""
    cib = tools.cib(local=True)
    try:
        _require_hold(tools, cib, node, request.target)
        refusal.confirm(_find_server(cib, node), request)
    except (StepError, OSError) as declined:
        why = " ".join(redact(str(declined)).split())[:_LONGEST]
        tools.attempt(live.publish(FENCE_WAITS + request.target, why))
        raise


def _require_hold(tools: live.Tools, cib: ElementTree.Element, node: str, target: str) -> None:
    states = cib.iterfind("status/node_state")
    ring = cluster.membership()
    present = {
        x.get("uname", "") for x in states if ring and x.get("id", "") in map(str, ring.votes)
    }
    if unheld := fence_holds.list_unheld(cib, target, present):
        raise StepError(f"nothing holds {min(unheld)} yet, which it may run")
    if target in fence_holds.read(cib):
        # A controller that answers has been told of the hold, and has aborted its transition.
        tools.run(live.query_controller(node))


def _find_server(cib: ElementTree.Element, node: str) -> Server:
    database, obstacles = commit_fence.find_database(cib), commit_fence.obstacles(cib)
    if database is None or obstacles:
        raise StepError("; ".join(obstacles))
    resource, given = database.get("id", ""), cib_reader.pairs(database, "instance_attributes")
    # Any other option may be invalid while the server runs with its former value.
    needed = {name: given.get(name, "") for name in ("directory", "port")}
    return Server(resource, node, postgresql_options.parse(lambda x: needed.get(x, ""), resource))

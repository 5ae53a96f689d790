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
from muster_common.pacemaker import cib_reader
from muster_common.postgresql import options as postgresql_options
from muster_common.safety import commit_fence


def run(words: Sequence[str]) -> int:
    """Perform one of the two, and return its exit status."""
    try:
        if request := Request.decode(" ".join(words).encode()):
            refusal.confirm(_find_server(TOOLS.cib(local=True), TOOLS.node_name()), request)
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


def _find_server(cib: ElementTree.Element, node: str) -> Server:
    database, obstacles = commit_fence.find_database(cib), commit_fence.obstacles(cib)
    if database is None or obstacles:
        raise StepError("; ".join(obstacles))
    resource, given = database.get("id", ""), cib_reader.pairs(database, "instance_attributes")
    # Any other option may be invalid while the server runs with its former value.
    needed = {name: given.get(name, "") for name in ("directory", "port")}
    return Server(resource, node, postgresql_options.parse(lambda x: needed.get(x, ""), resource))

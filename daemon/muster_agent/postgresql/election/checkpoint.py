"""Writes the primary's changed pages to disk before its address stops, while clients are served.

Pacemaker stops the address before the demotion, and sends its notifications alongside that stop.
So the address's agent is the only one that can act in time.
"""

import time
from collections.abc import Iterator
from contextlib import suppress
from xml.etree.ElementTree import Element

from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.server import Server
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.values import is_true
from muster_common.postgresql import options as postgresql_options

_QUICK = 1.0  # seconds; clients have changed little during a checkpoint that took less
_ROUNDS = 3
_RECENT = 60.0  # seconds for which a stop is taken to be the result of a failure


def before_stop(address: str, node: str, deadline: float) -> None:
    """Checkpoint the primaries that an address serves. A failure only slows their shutdown."""
    with suppress(StepError, postgresql_options.OptionError):
        for server in served(pacemaker.TOOLS.cib(), address, node, time.time()):
            if not (mode := server.markers.read_mode()).is_promoted or mode.has_failed:
                continue
            for _ in range(_ROUNDS):
                began = time.monotonic()
                server.query("CHECKPOINT", timeout=max(deadline - began, 0.1))
                if (took := time.monotonic() - began) < _QUICK:
                    break
                log(f"{server.resource}: a checkpoint before {address} stops took {took:.0f} s")


def served(cib: Element, address: str, node: str, now: float) -> Iterator[Server]:
    """Yield the databases that an address is colocated with; none if its stop is urgent."""
    state = f"status/node_state[@uname='{node}']/transient_attributes/instance_attributes"
    for name, value in cib_reader.pairs(cib, state).items():
        has_failed = name.startswith(f"last-failure-{address}#") and value.isdecimal()
        if (has_failed and int(value) > now - _RECENT) or (name[:7], value) == ("#health", "red"):
            return
    if not is_true(cib.get("have-quorum", "")):
        return
    links = [
        {each.get("rsc"), each.get("with-rsc"), *_ids(each, "resource_ref")}
        for each in cib.iterfind("configuration/constraints/rsc_colocation")
    ]
    resources = cib.findall("configuration/resources/*")
    own = {name for top in resources if address in (ids := _ids(top)) for name in ids}
    for top in resources:
        primitive = top.find("primitive[@provider='muster'][@type='postgresql']")
        if primitive is not None and any(each & own and each & _ids(top) for each in links):
            yield _server(primitive, node)


def _ids(element: Element, tag: str = "*") -> set[str]:
    return {each.get("id", "") for each in element.iter(tag)} - {""}


def _server(primitive: Element, node: str) -> Server:
    resource, given = primitive.get("id", ""), cib_reader.pairs(primitive, "instance_attributes")
    located = {name: given.get(name, "").strip() for name in ("directory", "port")}
    options = postgresql_options.parse(lambda name: located.get(name, ""), resource)
    return Server(resource, node, options)

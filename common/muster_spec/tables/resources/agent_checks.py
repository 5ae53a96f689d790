"""Validates the spec against the metadata of the installed agents.

pcs makes the same checks, but only while it builds the CIB, after the founders are elected. These
reject no more than pcs 0.11 does.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping

from muster_common import address_options
from muster_common.messages.message import Problem
from muster_common.messages.stores import postgresql as of_postgresql
from muster_common.messages.stores import postgresql_settings as of_settings
from muster_common.messages.tables import resources as messages
from muster_common.messages.tables.common import OPTION_UNKNOWN
from muster_common.messages.tables.fencing import AGENT_REFUSES_OPTION
from muster_common.pacemaker.values import TRUE
from muster_common.postgresql import options as postgresql_options
from muster_common.postgresql.settings import mistakes
from muster_common.redaction import command_line
from muster_spec.cib.pcs import pairs, scalar
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables.checks import at, validate_each
from muster_spec.tables.facts import Metadata

# Shell agents take these besides their own (ocf-shellfuncs, ocf_start_trace).
_TRACING = frozenset({"trace_ra", "trace_file"})
# Options of an operation (Pacemaker Explained, "Resource Operations"); OCF_CHECK_LEVEL is for the
# agent.
OPERATION_OPTIONS = frozenset(
    {
        *("OCF_CHECK_LEVEL", "description", "enabled", "id", "interval", "interval-origin"),
        *("name", "on-fail", "record-pending", "role", "start-delay", "timeout"),
    }
)
# Pacemaker itself passes these to a fence agent (fence agent API); muster adds the region.
_FILLED_IN = frozenset({"action", "method", "plug", "port", "region"})
# A unit has no parameters, and no metadata of its own (Pacemaker, systemd_unit_metadata).
UNIT = Metadata(
    frozenset(), frozenset(), frozenset({"start", "stop", "status", "monitor", "meta-data"})
)


def validate(spec: Spec, known: Mapping[str, Metadata]) -> tuple[Problem, ...]:
    """Return the options and operations of `[[resource]]` that the agent rejects or requires.

    Args:
        spec: the wanted cluster.
        known: agent as the spec names it -> its metadata. Other agents are skipped: a separate
            check reports those that are not installed.
    """

    def check(resource: Resource) -> Iterable[Problem]:
        found = [*_validate(resource, known[resource.agent])] if resource.agent in known else []
        return found or [*_validate_address(resource), *_validate_postgresql(resource)]

    return tuple(validate_each("resource", spec.resource, check))


def takes(metadata: Metadata, option: str) -> bool:
    """Return True if a resource agent accepts an option."""
    return option in metadata.parameters or (option in _TRACING and bool(metadata.parameters))


def missing_fencing_options(
    where: str, agent: str, options: Collection[str], required: Collection[str]
) -> tuple[Problem, ...]:
    """Return which required parameters of a fence agent have no value.

    Args:
        where: the spec section with the options.
        agent: its name.
        options: those that the spec gives.
        required: those that its metadata requires.
    """
    missing = ", ".join(sorted(set(required) - _FILLED_IN - set(options)))
    if not missing:
        return ()
    describe = f"pcs stonith describe {agent}"
    return (messages.OPTION_MISSING(where=where, names=missing, agent=agent, describe=describe),)


def _validate_address(resource: Resource) -> Iterator[Problem]:
    """Yield what muster's address agent would refuse, by its own parser."""
    if resource.agent != address_options.AGENT:
        return
    address = address_options.parse(lambda name: scalar(resource.options.get(name, "")))
    where = f"[[resource]] {resource.id}"
    for name, why in address_options.mistakes(address):
        problem = AGENT_REFUSES_OPTION(where=where, name=name, agent=resource.agent, why=why)
        yield from at(f"options.{name}", problem)


def _validate_postgresql(resource: Resource) -> Iterator[Problem]:
    """Yield what muster's PostgreSQL agent would refuse, by its own parser."""
    if resource.agent != postgresql_options.AGENT:
        return
    clone = resource.clone if isinstance(resource.clone, dict) else {}
    meta = {name: scalar(value).lower() for name, value in clone.items()}
    is_single = {meta.get(name, "1") for name in ("promoted-max", "clone-node-max")} == {"1"}
    if not (is_single and {meta.get("promotable"), meta.get("notify")} <= TRUE):
        yield from at("clone", of_postgresql.CLONE_INVALID(resource=resource.id))
    for name in sorted(resource.options.keys() - {*postgresql_options.NAMES, *_TRACING}):
        known = ", ".join(postgresql_options.NAMES)
        unknown = of_settings.DATABASE_OPTION_UNKNOWN(resource=resource.id, name=name, known=known)
        yield from at(f"options.{name}", unknown)
    try:
        options = postgresql_options.parse(
            lambda name: scalar(resource.options.get(name, "")), resource.id
        )
        refused = [("settings", why) for why in mistakes(dict(options.settings))]
    except postgresql_options.OptionError as invalid:
        refused = [(invalid.option, invalid.why)]
    for name, why in refused:
        where = f"[[resource]] {resource.id}"
        problem = AGENT_REFUSES_OPTION(where=where, name=name, agent=resource.agent, why=why)
        yield from at(f"options.{name}", problem)


def _validate(resource: Resource, metadata: Metadata) -> Iterator[Problem]:
    where, agent = f"[[resource]] {resource.id}", resource.agent
    describe = f"pcs resource describe {agent}"
    unknown = ", ".join(sorted(resource.options.keys() - metadata.parameters - _TRACING))
    if unknown and metadata.parameters:
        yield OPTION_UNKNOWN(where=where, names=unknown, agent=agent, describe=describe)
    elif unknown:
        yield messages.UNIT_OPTIONS(where=where, names=unknown, agent=agent)
    missing = ", ".join(sorted(metadata.required - resource.options.keys()))
    if missing:
        yield messages.OPTION_MISSING(where=where, names=missing, agent=agent, describe=describe)
    for name, options in resource.actions:
        if name not in metadata.actions:
            known = ", ".join(sorted(metadata.actions))
            yield messages.OPERATION_UNKNOWN(where=where, name=name, agent=agent, known=known)
        odd = sorted(options.keys() - OPERATION_OPTIONS)
        if odd:
            yield messages.OPERATION_OPTION_UNKNOWN(
                where=f"{where} operations.{name}",
                options=command_line(pairs({each: options[each] for each in odd})),
                known=", ".join(sorted(OPERATION_OPTIONS)),
            )

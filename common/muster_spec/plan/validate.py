"""Validates a spec. Pure: it works offline, and checks more the more facts it is given."""

from collections.abc import Iterator

from muster_common.messages.message import Problem
from muster_common.messages.spec import TOO_MANY_ENTRIES
from muster_common.messages.tables.common import CIB_ID_TWICE
from muster_spec.spec.schema import Spec
from muster_spec.spec.service_mistakes import MOST_CONSTRAINTS, MOST_RESOURCES
from muster_spec.tables.checks import at
from muster_spec.tables.facts import NO_FACTS, Facts
from muster_spec.tables.registry import TABLES


def validate(spec: Spec, facts: Facts = NO_FACTS) -> tuple[Problem, ...]:
    """Return every problem of a spec, each with its dotted spec key in `params["key"]`."""
    if too_large := tuple(_too_large(spec)):
        return too_large
    found = (problem for each in TABLES for problem in each.validate(spec, facts))
    return (*found, *_duplicate_ids(spec))


def _too_large(spec: Spec) -> Iterator[Problem]:
    sizes = (
        ("resource", len(spec.resource), MOST_RESOURCES),
        ("constraint", len(spec.constraint), MOST_CONSTRAINTS),
    )
    for table, count, most in sizes:
        if count > most:
            yield from at(f"{table}.{most}", TOO_MANY_ENTRIES(table=table, count=count, most=most))


def _duplicate_ids(spec: Spec) -> Iterator[Problem]:
    """Yield a problem for each id that is used twice: the whole CIB has one namespace."""
    keys: dict[str, list[str]] = {}
    for each in TABLES:
        for key, name in each.ids(spec):
            keys.setdefault(name, []).append(key)
    for name, used in keys.items():
        if len(used) > 1:
            yield from at(used[-1], CIB_ID_TWICE(name=name, count=len(used)))

"""Turns a valid spec into pcs commands."""

from muster_common.model.config_diff import PcsCommand, Scope
from muster_spec.spec.schema import Spec
from muster_spec.tables.facts import Facts
from muster_spec.tables.registry import TABLES


def commands(spec: Spec, facts: Facts, *scopes: Scope) -> tuple[PcsCommand, ...]:
    """Return the commands that build the CIB offline, then those of the additional scopes."""
    found = [command for each in TABLES for command in each.create(spec, facts)]
    return tuple(each for scope in (Scope.CIB, *scopes) for each in found if each.scope is scope)

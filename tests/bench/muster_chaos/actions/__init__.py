"""The table of faults and of an administrator's ordinary work."""

from muster_chaos.actions import aws, cib, data, machines, processes, upkeep, variants
from muster_chaos.actions.action import ROLES, Action, Effect

__all__ = ["ACTIONS", "ROLES", "Action", "Effect"]

ACTIONS: dict[str, Action] = {
    name: action
    for module in (machines, processes, aws, variants, cib, upkeep, data)
    for name, action in module.ACTIONS.items()
}

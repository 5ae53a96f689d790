"""Spells a plan's commands for this node's pcs, so that a person can type what the plan prints."""

import re
from collections.abc import Sequence
from dataclasses import replace

from muster_common.model.config_diff import PlannedCommand
from muster_helper.system.node import Host

_STONITH_OP = ("pcs", "stonith", "op")


def respell(host: Host, commands: Sequence[PlannedCommand]) -> tuple[PlannedCommand, ...]:
    """Return the commands with `resource op` where pcs lacks `stonith op`; see `PcsRunner`."""
    if all(each.line[:3] != _STONITH_OP for each in commands):
        return tuple(commands)
    usage = host.run(("pcs", "stonith", "--help"), timeout=60).out
    if "Usage: pcs stonith" not in usage or re.search(r"(?m)^ +op add ", usage):
        return tuple(commands)
    return tuple(
        replace(each, argv=("resource", *each.argv[1:])) if each.line[:3] == _STONITH_OP else each
        for each in commands
    )

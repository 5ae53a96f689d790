"""A plan prints only commands that the node's pcs has."""

from types import SimpleNamespace

import pytest

from muster_common.model.config_diff import PlannedCommand
from muster_helper.maintenance.pcs_dialect import respell

USAGE = "Usage: pcs stonith [commands]...\n    update <stonith id>\n        see 'op add'\n"
REMOVAL = PlannedCommand(("stonith", "op", "remove", "fence", "monitor"), "why")
UPDATE = PlannedCommand(("stonith", "update", "fence", "op", "monitor"), "why")


@pytest.mark.parametrize(
    ("usage", "group"),
    [(USAGE, "resource"), (f"{USAGE}    op add <stonith id>\n", "stonith"), ("", "stonith")],
)
def test_operations_of_a_fence_device_are_changed_as_pcs_allows(usage, group):
    host = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(out=usage))
    removal, update = respell(host, [REMOVAL, UPDATE])
    assert (removal.argv, update) == ((group, *REMOVAL.argv[1:]), UPDATE)


def test_other_plans_start_no_pcs():
    assert respell(None, [UPDATE]) == (UPDATE,)

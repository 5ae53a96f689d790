"""Pacemaker ends on all nodes under a running service, whose node then leaves before its join."""

import pytest

from incidents import served_by, went_down
from kinds.web import TRIO
from muster_common.pacemaker.placeholder import PLACEHOLDER
from stack_ends import KILL_COROSYNC, PENDING, RESUME, SUSPEND
from writers import one_writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

SERVICE = {"who": r"\S*python3 -m http.server 80"}
PLACEHOLDERS = f"cibadmin --query --local | grep {PLACEHOLDER} || true"


def test_pending_holder_that_is_cut_off_is_fenced(cluster):
    holder, mark = cluster.holder(), cluster.mark()
    others = cluster.others(holder)
    with one_writer(cluster.lab, SERVICE):
        cluster.everywhere(SUSPEND)
        for node in (holder, *others):
            cluster.run(node, KILL_COROSYNC)
        for node in others:
            cluster.run(node, RESUME)
        cluster.until(lambda: cluster.run(others[0], PENDING), "the new DC waits for the holder")
        cluster.lab.partition(holder.instance_id)
        served_by(cluster, others)
        cluster.lab.heal()
        cluster.healthy(240)
        assert went_down(cluster, mark) == [holder]
        assert not any(cluster.everywhere(PLACEHOLDERS))

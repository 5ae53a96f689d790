"""A primary that its standbys have refused still reaches the archive (ADR 94)."""

from dataclasses import replace

import pytest

from muster_agent.postgresql.election import refusal
from muster_agent.postgresql.pacemaker import Pacemaker, View
from muster_agent.postgresql.settings import configuration
from muster_common.model.fence_exchange import Request, digest
from postgresql_archive import await_archive, elect, replace_all_nodes
from postgresql_servers import wait_for

pytestmark = [pytest.mark.long, pytest.mark.system, pytest.mark.timeout(600)]


@pytest.mark.usefixtures("repository", "sandbox")
def test_restore_ignores_the_wal_that_the_old_primary_has_archived_since(agents, monkeypatch):
    a, b, c = agents.a, agents.b, agents.c
    agents.set("record", replace(agents.record, is_fenceable=True).dumps())
    for each in (b, c):
        configuration.follow(each, agents.record)
    agents.commit(a, 1)
    agents.set("offline-a", "true")
    with monkeypatch.context() as patch:
        patch.setattr(Pacemaker, "read", lambda _: replace(agents.view(), promoted={"a"}))
        patch.setattr(View, "read_majority", lambda *_: {"b", "c"})
        for each in (b, c):
            refusal.confirm(each, Request("a", 7, digest(""), "1"))
    wait_for(lambda: not a.standbys())
    successor = elect(agents, b, c)
    agents.monitor_until(successor.standbys, b, c)
    agents.commit(successor, 2)
    await_archive(successor)
    for _ in range(4):  # its timeline becomes the longer one
        a.query("SET synchronous_commit = local; INSERT INTO public.t VALUES (0)")
        await_archive(a)
    assert agents.rows(replace_all_nodes(agents)) == [1, 2]

"""A new cluster whose nodes all start from one snapshot of a data volume, with real servers."""

import subprocess

import pytest

from postgresql_archive import elect

pytestmark = [pytest.mark.long, pytest.mark.system, pytest.mark.timeout(600)]


def test_copies_of_the_primarys_volume_become_one_database_with_every_row(agents):
    members = a, b, c = agents.a, agents.b, agents.c
    agents.commit(a, 1)
    system_id = agents.record.system_id
    agents.crash(*members)
    for each in (b, c):
        each.directory.rename(each.directory.with_name(f"lost-{each.node}"))
        subprocess.run(["cp", "--archive", a.directory, each.directory], check=True)
    agents.set("record", None)

    agents.boot(*members)
    agents.commit(elect(agents, *members), 2)
    agents.monitor_until(lambda: all(agents.rows(each) == [1, 2] for each in members), *members)
    assert agents.record.system_id == system_id

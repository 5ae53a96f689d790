"""The deletion of replaced data and the backup drill, with real servers and pgBackRest."""

import json

import pytest
from tests.postgresql.test_postgresql_restore import now
from tests.postgresql.test_postgresql_restore import operator as operator

from muster.cli import main as cli
from muster.cluster import names

pytestmark = [pytest.mark.slow, pytest.mark.system, pytest.mark.timeout(1500)]


def test_undo_has_every_row_of_deleted_second_copies(agents, operator):
    members = agents.a, agents.b, agents.c
    agents.commit(agents.a, 1)
    moment = now()
    agents.commit(agents.a, 2)
    assert operator.type("restore", "--time", moment, "--yes") == 0
    agents.monitor_until(lambda: all(agents.rows(each) == [1] for each in members), *members)

    assert operator.type("cleanup", "--yes") == operator.type("list", "--replaced", "--json") == 0
    [store] = json.loads(operator.output)["stores"]
    assert [each["node"] for each in store["replaced"] if each["other_copy"]] == [*"abc"]
    assert operator.type("cleanup", "--replaced", "--yes") == 0
    assert [path for each in members for path in each.directory.glob("replaced-*")] == []
    assert (operator.type("undo", "--yes"), agents.rows(agents.a)) == (0, [1, 2])


def test_drill_examines_the_archive_and_leaves_no_copy(agents, operator, tmp_path, monkeypatch):
    monkeypatch.setattr(names, "cluster", lambda: "db")
    operator.node = "a"
    agents.commit(agents.a, 1)
    assert cli.main(["drill", "--backup", "--yes", f"--output={tmp_path}/report"]) == 0
    [proof] = json.loads((tmp_path / "report.json").read_text())["backups"]
    assert (proof["lost_seconds"] is not None, bool(proof["checks"])) == (True, True)
    assert ([*agents.a.directory.glob("*/data")], agents.rows(agents.a)) == ([], [1])

"""An archive that an earlier release has written restores with the right rows."""

import shutil

import pytest

import released_archive
from postgresql_archive import lose_all_nodes
from postgresql_restores import Operator

pytestmark = [pytest.mark.slow, pytest.mark.system, pytest.mark.timeout(1500)]


@pytest.fixture
def major():
    """The release's fakes run only the host's PostgreSQL."""


@pytest.mark.parametrize(
    "release",
    [
        pytest.param("2caf553e", id="0.5.0"),
        pytest.param("72565398", id="0.6.0", marks=pytest.mark.long),
    ],
)
def test_new_nodes_restore_its_end_its_undo_a_time_and_a_label(
    release, agents, repository, monkeypatch, tmp_path, request
):
    operator = Operator(agents, monkeypatch)
    request.addfinalizer(operator.stop_copies)
    agents.crash(agents.a, agents.b, agents.c)
    shutil.rmtree(repository)
    moment = released_archive.write(release, repository, tmp_path)

    members = lose_all_nodes(agents)
    assert operator.type("restore", "--yes") == 0
    primary = getattr(agents, agents.record.primary)
    assert agents.rows(primary) == [1, 4]
    for words, rows in (
        (("undo",), [1, 2, 3]),
        (("restore", "--time", moment), [1, 2]),
        (("restore", "--point", "first"), [1]),
    ):
        assert (operator.type(*words, "--yes"), agents.rows(primary)) == (0, rows)
    agents.commit(primary, 5)
    agents.monitor_until(lambda: all(agents.rows(each) == [1, 5] for each in members), *members)

"""Each restore that succeeds has exactly the rows of its time; each refusal changes nothing.

See tests/fakes/restore_lives.py. Odd seeds use Debian 13's pgBackRest.
"""

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

import by_commit
import newer_pgbackrest
from muster_agent.postgresql import programs
from postgresql_archive import add_archive
from postgresql_restores import Operator
from postgresql_versions import NEWER, OLDEST
from restore_lives import Life, make_unreliable

pytestmark = [pytest.mark.system, pytest.mark.timeout(3600)]


@pytest.fixture
def life(seed, major, agents, monkeypatch):
    if major in NEWER or (seed % 2 and major != OLDEST):
        newer_pgbackrest.use(monkeypatch)
    with TemporaryDirectory(dir="/tmp") as folder:
        shutil.chown(folder, programs.USER)
        outage = make_unreliable(Path(folder), monkeypatch)
        repository, operator = add_archive(agents, monkeypatch), Operator(agents, monkeypatch)
        yield Life(seed, operator, repository, outage, monkeypatch)
        operator.stop_copies()


@pytest.mark.slow
@pytest.mark.parametrize("seed", [36])
def test_short_life(life):
    life.run(restores=3)
    assert life.outcomes["restored"]


@pytest.mark.long
@pytest.mark.parametrize("seed", by_commit.seeds(3), ids="seed{}".format)
def test_life(life):
    life.run(restores=8)
    print(life.outcomes)
    assert life.outcomes["restored"]

"""Each restore that succeeds has exactly the rows of its time; each refusal changes nothing.

See tests/fakes/restore_lives.py. Odd seeds use Debian 13's pgBackRest.
"""

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp

import pytest

import newer_pgbackrest
import postgresql_servers
from muster_agent.postgresql import programs
from postgresql_archive import add_archive
from postgresql_restores import Operator
from restore_lives import Life, make_unreliable

pytestmark = [pytest.mark.system, pytest.mark.timeout(3600)]


@pytest.fixture(autouse=True)
def in_memory(monkeypatch):
    def make_root():
        shutil.chown(root := mkdtemp(prefix="muster-pg-", dir="/dev/shm"), programs.USER)
        return Path(root)

    if shutil.disk_usage("/dev/shm").free > 4 << 30:
        monkeypatch.setattr(postgresql_servers, "make_root", make_root)


@pytest.fixture
def life(seed, agents, monkeypatch):
    if seed % 2:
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
@pytest.mark.soak
@pytest.mark.parametrize("seed", range(25), ids="seed{:02}".format)
def test_life(life):
    life.run(restores=8)
    print(life.outcomes)
    assert life.outcomes["restored"]

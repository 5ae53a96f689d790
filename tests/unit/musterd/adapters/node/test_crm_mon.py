"""crm_mon's output file: partial writes are tolerated, and changes are detected."""

import asyncio
import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from musterd.adapters.node.crm_mon import CrmMonFile

DATA = Path(__file__).parents[3] / "muster_common/pacemaker"
RUNNING = (DATA / "crm_mon-2.1.5.xml").read_bytes()


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "muster-watch" / "crm_mon.xml"


def test_missing_file_gives_no_state(path: Path) -> None:
    assert CrmMonFile(path).state() is None


def test_a_file_being_rewritten_is_read_as_it_was(path: Path) -> None:
    path.parent.mkdir()
    path.write_bytes(RUNNING)
    cluster = CrmMonFile(path)
    whole = cluster.state()
    assert whole is not None
    for torn in (b"", RUNNING[:700], RUNNING[:-10]):
        path.write_bytes(torn)
        assert cluster.state() == whole
    path.unlink()
    assert cluster.state() is None
    path.write_bytes(b"")
    assert cluster.state() is None  # what was before the stop is not remembered


def rewrite(path: Path, content: bytes = RUNNING) -> None:
    """Write in place, as crm_mon does."""
    with path.open("r+b" if path.exists() else "wb") as file:
        file.truncate()
        file.write(content)


def vanish(path: Path) -> None:
    """Take away file and folder, as systemd does when Pacemaker stops."""
    path.unlink()
    path.parent.rmdir()


async def quiet(cluster: CrmMonFile) -> bool:
    """Return True if nothing is heard for a while."""
    try:
        await asyncio.wait_for(cluster.changed(), 1)
    except TimeoutError:
        return True
    return False


async def test_changes_are_noticed_when_the_folder_is_recreated(path: Path) -> None:
    cluster = CrmMonFile(path)
    assert cluster.state() is None
    assert await quiet(cluster)
    for _ in range(2):
        path.parent.mkdir()
        for _ in range(2):
            rewrite(path)
            await asyncio.wait_for(cluster.changed(), 60)
            assert cluster.state() is not None
        assert await quiet(cluster)
        vanish(path)
        await asyncio.wait_for(cluster.changed(), 60)
        assert cluster.state() is None


async def test_the_end_of_a_rewrite_is_noticed(path: Path) -> None:
    path.parent.mkdir()
    rewrite(path, RUNNING[:700])
    cluster = CrmMonFile(path)
    assert cluster.state() is None
    rewrite(path)
    await asyncio.wait_for(cluster.changed(), 60)
    assert cluster.state() is not None


def test_local_addresses_come_from_the_kernel() -> None:
    cluster = CrmMonFile()
    assert cluster.holds("127.0.0.1")
    assert not cluster.holds("192.0.2.1")


def test_file_of_a_hung_pacemaker_gives_no_state(tmp_path):
    view, report = tmp_path / "crm_mon.xml", tmp_path / "report.json"
    view.write_bytes(RUNNING)
    cluster = CrmMonFile(view, report)
    for content, has_state, running in (
        ("{}", True, True),
        ('{"fault": "pacemaker-hung", "parts": ["pacemakerd"]}', False, True),
        ("{", True, False),
    ):
        report.write_text(content)
        assert (cluster.state() is not None, cluster.supervision().running) == (has_state, running)


@pytest.mark.parametrize(("age", "is_outdated"), [(None, False), (30, False), (60, True)])
def test_a_view_that_the_supervisor_no_longer_verifies_is_outdated(
    tmp_path, monkeypatch, age, is_outdated
):
    view, report, stamp = (tmp_path / name for name in ("view", "report.json", "view-verified"))
    view.write_bytes(RUNNING)
    report.write_text("{}")
    monkeypatch.setattr(
        "musterd.adapters.node.crm_mon.time", SimpleNamespace(monotonic=lambda: 1e3)
    )
    if age is not None:
        stamp.touch()
        os.utime(stamp, (1e3 - age, 1e3 - age))
    cluster = CrmMonFile(view, report)
    assert cluster.state() is not None
    assert cluster.supervision().is_view_outdated is is_outdated

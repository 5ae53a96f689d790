"""The record of killed units, which the agents of all resources on a node share."""

import threading

import pytest

from muster_agent import cluster, ocf
from muster_agent.service import kills
from muster_common.host import unit_state
from muster_common.model.reports import unit_reports
from muster_common.model.reports.kill_causes import Kill


@pytest.fixture
def record(tmp_path, monkeypatch):
    monkeypatch.setattr(ocf, "STATE", str(tmp_path / "state"))
    monkeypatch.setattr(unit_state, "KILLS_FILE", str(tmp_path / "kills"))
    return tmp_path / "kills"


def units(value):
    return [each.unit for each in unit_reports.parse_values({"": value})]


def kill_two(monkeypatch, overlap):
    """Kill a second unit during the first one's report; return the published values."""
    published = []
    second = threading.Thread(target=kills.report, args=("b.service", Kill.UNRESPONSIVE))

    def publish(_name, value):
        published.append(value)
        if len(published) == 1:
            second.start()
            second.join(overlap)

    monkeypatch.setattr(cluster, "publish", publish)
    kills.report("a.service", Kill.UNRESPONSIVE)
    second.join()
    return published


def test_simultaneous_kills_are_both_recorded(record, monkeypatch):
    monkeypatch.setattr(kills, "_PATIENCE", 600.0)
    published = kill_two(monkeypatch, overlap=0.3)
    assert units(published[-1]) == units(record.read_text()) == ["b.service", "a.service"]


@pytest.mark.usefixtures("record")
def test_blocked_agent_does_not_block_another_stop(monkeypatch):
    monkeypatch.setattr(kills, "_PATIENCE", 0.05)
    assert units(kill_two(monkeypatch, overlap=None)[-1]) == ["b.service"]

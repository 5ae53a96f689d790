"""The file that shortens a test cluster's pauses, and what it must never shorten."""

import os
import subprocess
import sys

import pytest

from muster_common import patience
from muster_common.host import time_scale
from muster_common.model.reports.retries import RetryMark
from muster_supervisor.retry import rules

# Code whose times are proof or timeouts.
UNSCALED = (
    "muster_agent",
    "muster_common.aws",
    "muster_common.corosync",
    "muster_common.host.runner",
    "muster_common.lease",
    "muster_helper.repair",
    "muster_spec",
    "muster_supervisor.addresses.witness",
    "muster_supervisor.liveness",
    "musterd.election",
)
IMPORT_ALL = """
import importlib, pkgutil, sys
for name in sys.argv[1:]:
    folders = getattr(importlib.import_module(name), "__path__", [])
    for module in pkgutil.walk_packages(folders, f"{name}."):
        importlib.import_module(module.name)
print(*sys.modules)
"""


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "etc/muster/time-scale"
    path.parent.mkdir(parents=True)
    path.write_text("0.2\n")
    for each in (path, *path.parents[:2]):
        each.chmod(0o755)
    assert time_scale.read(tmp_path) == 0.2
    return path


@pytest.mark.parametrize(
    "content", [b"", b"0", b"-0.2", b"5", b"nan", b"inf", b"fast", b"\xff", b"0." + b"2" * 99]
)
def test_bad_content_is_ignored(file, tmp_path, content):
    file.write_bytes(content)
    assert time_scale.read(tmp_path) == 1


@pytest.mark.parametrize("make", [lambda _: None, os.mkdir, os.mkfifo])
def test_only_a_regular_file_counts(file, tmp_path, make):
    file.unlink()
    make(file)
    assert time_scale.read(tmp_path) == 1


@pytest.mark.parametrize("mode", [0o775, 0o757, 0o1777])
@pytest.mark.parametrize("part", ["etc/muster/time-scale", "etc/muster", "etc"])
@pytest.mark.usefixtures("file")
def test_a_file_that_others_can_change_is_ignored(tmp_path, part, mode):
    (tmp_path / part).chmod(mode)
    assert time_scale.read(tmp_path) == 1


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give a file away")
def test_an_unprivileged_daemon_ignores_its_own_file(file, tmp_path, monkeypatch):
    os.chown(file, 1234, 0)
    monkeypatch.setattr(os, "getuid", lambda: 1234)
    assert time_scale.read(tmp_path) == 1


def test_every_period_has_a_floor():
    periods = [one for one in vars(patience).values() if isinstance(one, patience.Period)]
    assert periods
    for period in periods:
        assert 5 <= period.scaled(1e-9) < period.seconds == period.usual


def test_the_rules_follow_the_factor(monkeypatch):
    usual = rules.retry_pause(RetryMark(retries=2))
    monkeypatch.setattr(patience.Period, "factor", 0.5)
    assert rules.retry_pause(RetryMark(retries=2)) == usual / 2


def test_proofs_and_timeouts_cannot_see_the_factor():
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    command = [sys.executable, "-c", IMPORT_ALL, *UNSCALED]
    loaded = subprocess.check_output(command, env=environment, text=True).split()
    assert "muster_agent.watchdog.feeder" in loaded
    assert patience.__name__ not in loaded

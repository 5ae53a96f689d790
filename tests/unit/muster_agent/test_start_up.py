"""The imports of a monitor action: each costs CPU time every ten seconds on every cluster."""

import subprocess
import sys
from pathlib import Path

DAEMON = Path(__file__).resolve().parents[3] / "daemon"
LOADED = f"""
import sys
sys.path[:0] = [{str(DAEMON)!r}]
import muster_agent.__main__
print(*sys.modules)
"""
HEAVY = {"dataclasses", "http.client", "pathlib", "re", "ssl", "subprocess", "typing"}


def test_a_monitor_loads_neither_libraries_nor_the_catalogue() -> None:
    command = [sys.executable, "-IS", "-c", LOADED]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    loaded = set(done.stdout.split())
    assert "muster_agent.monitor" in loaded
    assert loaded & HEAVY == set()
    assert not [name for name in loaded if name.startswith("muster_common")]


def test_a_fence_loads_nothing_that_only_its_failure_or_a_proxy_needs() -> None:
    command = [sys.executable, "-IS", "-c", LOADED.replace("__main__", "fence")]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    loaded = set(done.stdout.split())
    assert "muster_agent.power" in loaded
    assert loaded & {"argparse", "pathlib", "subprocess", "muster_agent.tunnel"} == set()

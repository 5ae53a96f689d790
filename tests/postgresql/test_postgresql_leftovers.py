"""The tests' own servers leave no shared memory behind: the host has only 4,096 segments."""

import re
from pathlib import Path

import pytest

import postgresql_servers
from muster_agent.postgresql import processes

pytestmark = pytest.mark.system


def shared_memory_of(server):
    """Return the id of its System V segment, and its files in /dev/shm."""
    segment = (server.data / "postmaster.pid").read_text().splitlines()[6].split()[1]
    pids = processes.find(server.resource, server.data)
    maps = "".join(Path(f"/proc/{pid}/maps").read_text() for pid in pids)
    return segment, {Path(name) for name in re.findall(r"/dev/shm/PostgreSQL\.\d+", maps)}


def test_killed_servers_leave_no_shared_memory(monkeypatch):
    with postgresql_servers.members(monkeypatch) as members:
        members.create(members.b, database=1)
        used = [shared_memory_of(each) for each in (members.a, members.b)]
        members.b.kill()
    segments = [line.split()[1] for line in Path("/proc/sysvipc/shm").read_text().splitlines()]
    for segment, files in used:
        assert segment not in segments
        assert files
        assert not any(each.exists() for each in files)

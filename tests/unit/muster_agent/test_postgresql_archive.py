"""The archive's rules and its archive_command. The lab tests run the real pgBackRest."""

import os
import subprocess

import pytest

from muster_agent.postgresql.archive import pgbackrest
from muster_common.aws import imds

ENDS_ARCHIVER = 126


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("s3://data/a/b", ("data", "a/b")),
        ("s3://my-data/a/", ("my-data", "a")),
        ("s3://data", ("data", "")),
    ],
)
def test_url_is_split(url, expected):
    assert pgbackrest.parse_archive(url) == expected


@pytest.mark.parametrize(
    "url",
    ["data/a", "s3://", "s3://Data/a", "s3://data/a//b", "s3://data/../b", "s3://data/a\nb=c"],
)
def test_malformed_url_is_refused(url):
    with pytest.raises(ValueError, match=r"\w"):
        pgbackrest.parse_archive(url)


class Server:
    """A data directory, and an archive_command whose pgbackrest is a script."""

    def __init__(self, folder):
        self.folder, self.status = folder, folder / "pg_wal/archive_status"
        self.status.mkdir(parents=True)
        self.archive = pgbackrest.Archive(
            "s3://data/db",
            retention=4,
            config=folder / "a b%p.conf",
            data=folder,
            socket_directory=folder,
            port=5432,
            run=None,
        )
        self.program("stat", f"echo {1 << 40}")
        (folder / "elected").touch()

    def program(self, name, script):
        (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / name).chmod(0o755)

    def push(self, script, *, state="ready", backlog=1, file="1"):
        """Return the exit status, and whether pgbackrest ran."""
        self.program("pgbackrest", f"touch ran; {script}")
        (self.folder / "postmaster.pid").write_text(f"1\n{state:8}\n")
        for number in range(backlog):
            (self.status / f"{number}.ready").touch()
        command = self.archive.settings()["archive_command"].replace("%%", "%")
        command = command.removesuffix("%p") + file
        environment = {"PATH": f"{self.folder}:{os.environ['PATH']}"}
        done = subprocess.run(
            ["sh", "-c", command], cwd=self.folder, env=environment, timeout=30, check=False
        )
        return done.returncode, (self.folder / "ran").exists()


@pytest.fixture
def server(tmp_path, monkeypatch):
    def unreachable(*_):
        raise ConnectionRefusedError

    monkeypatch.setattr(imds, "create_connection", unreachable)
    made = Server(tmp_path)
    with pytest.raises(ConnectionRefusedError):
        made.archive.configure()
    return made


@pytest.mark.parametrize(
    ("script", "state", "backlog", "expected"),
    [
        ("exit 0", "ready", 9, (0, True)),
        ("exit 127", "ready", 9, (1, True)),
        ("sleep 2.5", "ready", 1, (0, True)),
        ("exit 0", "stopping", 1, (0, True)),
        ("exit 1", "stopping", 1, (ENDS_ARCHIVER, True)),
        ("exec sleep 60", "stopping", 1, (ENDS_ARCHIVER, True)),
        ("exit 0", "stopping", 9, (ENDS_ARCHIVER, False)),
    ],
)
def test_only_a_shutdown_cuts_archiving_short(server, script, state, backlog, expected):
    assert server.push(script, state=state, backlog=backlog) == expected


@pytest.mark.parametrize(
    ("backlog", "free", "expected"), [(9, 8, (0, False)), (9, 9, (1, True)), (4, 0, (1, True))]
)
def test_wal_is_dropped_once_the_backlog_exceeds_the_free_space(server, backlog, free, expected):
    server.program("stat", f"echo {free} '*' {16 << 20}")
    assert server.push("exit 1", backlog=backlog) == expected


def test_only_an_elected_server_archives(server):
    (server.folder / "elected").unlink()
    assert server.push("exit 0") == (1, False)
    assert server.push("exit 0", state="stopping") == (ENDS_ARCHIVER, False)
    (server.folder / "elected").touch()
    assert server.push("exit 0") == (0, True)


@pytest.mark.parametrize(
    ("status", "file", "expected"), [(45, "1.partial", 0), (45, "1", 1), (49, "1.partial", 1)]
)
def test_only_a_partial_segment_may_differ_from_the_archived_one(server, status, file, expected):
    assert server.push(f"exit {status}", file=file) == (expected, True)

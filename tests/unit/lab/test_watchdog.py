"""The lab's watchdog."""

import os

from muster_lab import watchdog
from muster_lab.watchdog import Timer


def test_requests_a_reset_when_feeding_stops(tmp_path):
    reader, writer = os.pipe()
    os.write(writer, b"1\n")
    reset = watchdog.run(reader, tmp_path / "log")
    os.close(reader)
    os.close(writer)
    [armed] = watchdog.events(tmp_path / "log")
    assert (armed.kind, reset.kind, reset.fed, reset.timeout) == ("armed", "reset", armed.at, 1)


def test_any_byte_restarts_the_timeout():
    timer = Timer()
    assert timer.write(b"15\n") == "armed"
    assert not timer.elapse(14)
    assert timer.write(b"\0") is None
    assert not timer.elapse(14)
    assert timer.elapse(1)


def test_magic_character_disarms_until_the_next_feed():
    timer = Timer()
    timer.write(b"15\n")
    assert timer.write(b"15\nV") == "disarmed"
    assert not timer.elapse(1000)
    assert timer.write(b"\0") == "armed"


def test_a_freeze_counts():
    timer = Timer()
    timer.write(b"15\n")
    assert timer.elapse(100)

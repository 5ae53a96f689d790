"""The lab's watchdog. The reset is always injected, so no test can reboot anything."""

import os
from dataclasses import replace

import pytest

from muster_lab import watchdog
from muster_lab.watchdog import Surroundings, Timer

NODE = Surroundings(
    namespace="pid:[4026532500]",
    namespace_of_init="pid:[4026532500]",
    container="systemd-nspawn",
    hypervisor="ec2abcde-lab",
    can_write_sysrq=False,
    reads_fifo=True,
)
HOST = "pid:[4026531836]"
ELSEWHERE = {
    "host namespace": replace(NODE, namespace=HOST, namespace_of_init=HOST),
    "unknown namespace": replace(NODE, namespace="", namespace_of_init=""),
    "foreign proc": replace(NODE, namespace="pid:[4026532501]"),
    "other container manager": replace(NODE, container="docker"),
    "other nspawn container": replace(NODE, hypervisor=""),
    "writable sysrq": replace(NODE, can_write_sysrq=True),
    "real device": replace(NODE, reads_fifo=False),
}


@pytest.fixture
def run(tmp_path):
    """Run the watchdog after one feed; return its exit code, its resets and its events."""
    reader, writer = os.pipe()
    os.write(writer, b"1\n")

    def until_it_ends(surroundings):
        resets, log = [], tmp_path / "log"
        code = watchdog.run(reader, log, surroundings, lambda: resets.append(True))
        return code, len(resets), [each.kind for each in watchdog.events(log)]

    yield until_it_ends
    os.close(reader)
    os.close(writer)


def test_resets_a_node_that_stops_feeding(run):
    assert run(lambda: NODE) == (0, 1, ["armed", "reset"])


@pytest.mark.parametrize("place", ELSEWHERE)
def test_refuses_outside_a_lab_node(run, place):
    assert run(lambda: ELSEWHERE[place]) == (1, 0, [])


def test_refuses_on_the_machine_that_runs_the_tests(run):
    assert run(lambda: replace(watchdog.observe(), reads_fifo=True)) == (1, 0, [])


def test_checks_its_surroundings_again_before_the_reset(run):
    assert run(iter([NODE, ELSEWHERE["writable sysrq"]]).__next__) == (1, 0, ["armed"])


def test_any_byte_restarts_the_timeout():
    timer = Timer()
    assert timer.write(b"15\n") == "armed"
    assert not timer.elapse(14, pauses=False)
    assert timer.write(b"\0") is None
    assert not timer.elapse(14, pauses=False)
    assert timer.elapse(1, pauses=False)


def test_magic_character_disarms_until_the_next_feed():
    timer = Timer()
    timer.write(b"15\n")
    assert timer.write(b"15\nV") == "disarmed"
    assert not timer.elapse(1000, pauses=False)
    assert timer.write(b"\0") == "armed"


@pytest.mark.parametrize("pauses", [False, True])
def test_a_freeze_counts_unless_the_clock_pauses(pauses):
    timer = Timer()
    timer.write(b"15\n")
    assert timer.elapse(100, pauses=pauses) is not pauses

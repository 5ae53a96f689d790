"""Runs parts side by side: two with nodes, and one without at a low priority."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import suppress

from fake_ec2.ports import MachineError
from muster_gate.results import FAILED, NOT_RUN, PASSED, WHOLE, Entry, Part
from muster_lab.client import Lab
from muster_lab.layout import RUN
from muster_lab.priority import BACKGROUND

PYTEST = [sys.executable, "-m", "pytest", "-p", "muster_gate.plugin"]
LAB_LANES, SIDE_LANE = ("a", "b"), "c"
HEAVY = "terraform"  # beside two labs, these parts come close to their timeouts
GRACE = 60.0  # seconds for an interrupted part to take its lab down


def choose(lane: str, waiting: list[Part], running: Mapping[str, Part]) -> Part | None:
    """Return the part for a free lane, or None if it must wait."""
    if lane in LAB_LANES and (labs := [part for part in waiting if part.boots_nodes]):
        return labs[0]
    if any(part.command for part in running.values()):
        return None  # CI uses every processor, and builds in the same folders
    plain = (part for part in waiting if not part.boots_nodes)
    return next((part for part in plain if lane in LAB_LANES or HEAVY not in part.name), None)


class Job:
    """The process of a part. It inherits the `lock`, so that no second run starts beside it."""

    def __init__(self, part: Part, lane: str, lock: int) -> None:
        self.part, self._began = part, time.monotonic()
        self._kept: bytes | None = None  # the results at the time of an interruption
        self._lab = os.environ.get("MUSTER_LAB", "rc") + lane
        self._remove_labs()
        todo = part.remaining()
        part.file("todo").write_text("\n".join(todo), "utf-8")
        files = sorted({test.partition("::")[0] for test in todo})
        pytest = [*PYTEST, "-v", "--tb=short", "-m", "long", f"--gate-todo={part.file('todo')}"]
        priority = () if part.boots_nodes else BACKGROUND
        settings = {"MUSTER_LAB": self._lab, "MUSTER_LOGS": str(part.folder / "logs")}
        with part.file("log").open("ab") as log:
            self.process = subprocess.Popen(
                part.command or [*priority, *pytest, *files],
                env={**os.environ, **settings, "PYTHONUNBUFFERED": "1"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,  # Linux may divide the processors by session
                pass_fds=[lock],
            )
        _say(f"{part.name}: started")

    def send(self, number: int) -> None:
        """Send a signal to its processes."""
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def interrupt(self) -> None:
        """Ask it to end. Later results do not count: the signal itself can fail a test."""
        file = self.part.file("jsonl")
        self._kept = file.read_bytes() if file.exists() else b""
        self.send(signal.SIGINT)

    def finish(self) -> None:
        """Wait for its end, record that, and remove what it has left."""
        with suppress(subprocess.TimeoutExpired):
            self.process.wait(GRACE)
        self.send(signal.SIGKILL)
        part, code = self.part, self.process.wait()
        interrupted = self._kept is not None
        if self._kept is not None:
            part.file("jsonl").write_bytes(self._kept)
        is_explained = code == 0 or (code == 1 and FAILED in part.outcomes().values())
        is_complete = is_explained and (part.command or not part.remaining())
        outcome = NOT_RUN if interrupted else PASSED if is_complete else FAILED
        seconds = round(time.monotonic() - self._began, 1)
        reason = f"exit code {code}; see {os.path.relpath(part.file('log'))}"
        Entry(part.name, WHOLE, outcome, seconds, reason).append_to(part.file("jsonl"))
        verdict = "interrupted" if interrupted else "passed" if part.has_passed() else "FAILED"
        _say(f"{part.name}: {verdict} after {seconds / 60:.1f} min")
        self._remove_labs()

    def _remove_labs(self) -> None:
        for folder in RUN.glob(f"{self._lab}*"):
            try:
                Lab(folder.name).down()
            except MachineError as error:  # the other parts can still run
                _say(str(error))


def run(parts: list[Part], lock: int, check: Callable[[], object]) -> None:
    """Run what remains of the parts, in their order. `check` may raise to end the run."""
    waiting = [part for part in parts if part.remaining()]
    jobs: dict[str, Job] = {}
    try:
        while waiting or jobs:
            for lane in (*LAB_LANES, SIDE_LANE):
                if lane in jobs and jobs[lane].process.poll() is not None:
                    jobs.pop(lane).finish()
                    check()
                running = {name: job.part for name, job in jobs.items()}
                if lane not in jobs and (part := choose(lane, waiting, running)):
                    waiting.remove(part)
                    jobs[lane] = Job(part, lane, lock)
            time.sleep(0.1)
    finally:
        for job in jobs.values():
            job.interrupt()
        for job in jobs.values():
            job.finish()


def _say(text: str) -> None:
    print(time.strftime("%T"), text, flush=True)

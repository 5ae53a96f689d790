"""The pytest side of the lab: the `cluster` fixture, the order of tests, and what every lab gets.

A test fails if the kernel killed a process for its memory. After a failure, the nodes' logs are in
$MUSTER_LOGS (default: build/lab-logs). The lab is imported late, because most tests need none.
"""

import os
import re
import sys
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest

LOGS = Path(os.environ.get("MUSTER_LOGS") or Path(__file__).parents[3] / "build" / "lab-logs")
# These start first, so that the two lanes of the gate end together.
LONGEST = ("tests/terraform/", "tests/lab/chaos/", "tests/lab/postgresql/", "tests/lab/deployment/")


class Labs:
    """The labs of this process, and its one shared cluster."""

    def __init__(self):
        self.item = None  # the current test
        self.following = None
        self.baseline = None  # of the shared cluster
        self._shared = ExitStack()
        self._reported = {}  # for each lab that is up, the number of kills that are known
        self._kills = []

    @contextmanager
    def watching(self, lab):
        """Keep a lab's evidence before it is taken down."""
        self._reported[lab] = 0
        try:
            yield
        except (Exception, KeyboardInterrupt, pytest.fail.Exception):
            self.save_logs()
            raise
        finally:
            self._read_kills()
            del self._reported[lab]

    def note(self, name, value):
        """Add a fact to the current test's reports."""
        if self.item:
            self.item.user_properties.append((name, value))

    def save_logs(self, suffix=""):
        """Save the logs of all labs under the current test's name."""
        for lab in self._running() if self.item else ():
            name = re.sub(r"[^\w.-]+", "-", self.item.nodeid.removeprefix("tests/"))[:200]
            folder = LOGS / (name + suffix) / lab.layout.name
            try:
                lab.save_logs(folder)
            except Exception as error:  # noqa: BLE001 - it must not hide the test's own failure
                print(f"cannot save the logs: {error}", file=sys.stderr)
            self.note("logs", str(folder))

    def check_memory(self):
        """Fail if a process was killed for its memory since the last check."""
        self._read_kills()
        kills, self._kills = self._kills, []
        if kills and not self.item.get_closest_marker("out_of_memory"):
            pytest.fail(f"killed for exceeding a memory limit: {kills}", pytrace=False)

    def acquire(self, kind):
        """Return the shared cluster, after founding it if there is none."""
        from baseline import Baseline
        from clusters import found

        if self.baseline is None:
            with ExitStack() as stack:
                began = time.monotonic()
                formed = stack.enter_context(found(kind))
                # A restoration is worth as long as a founding takes on this machine.
                self.baseline = Baseline(formed, min(max(60, time.monotonic() - began), 120))
                self._shared = stack.pop_all()
        return self.baseline.cluster

    def restore(self):
        """Restore the shared cluster, or else take it down."""
        try:
            self.baseline.restore()
        except BaseException as error:
            self.note("unrestored", f"{type(error).__name__}: {error}")
            self.save_logs("-restoration")
            self.release()
            if not isinstance(error, Exception):
                raise

    def release(self):
        """Take the shared cluster down, if there is one."""
        baseline, self.baseline = self.baseline, None
        with self._shared, suppress(Exception):  # the nodes of a deferred call may be gone
            if baseline:
                baseline.cluster.deadline = time.monotonic()
                baseline.lab.repair_disks()
                baseline.cluster.deferred.close()

    def _running(self):
        return [lab for lab in self._reported if lab.running()]

    def _read_kills(self):
        for lab in self._running():
            kills = lab.oom_kills()
            self._kills += kills[self._reported[lab] :]
            self._reported[lab] = len(kills)


LABS = Labs()


def kind_of(item):
    """Return the kind of the shared cluster that a test uses, or None."""
    marker = item and item.get_closest_marker("kind")
    return marker.args[0] if marker and "cluster" in item.fixturenames else None


@pytest.fixture
def cluster(request):
    """The shared cluster of the test's `kind` marker, in the state of its founding."""
    kind = kind_of(request.node)
    assert kind, "a test that uses `cluster` needs pytest.mark.kind(...)"
    yield LABS.acquire(kind)
    if kind_of(LABS.following) is kind and not request.node.get_closest_marker("destructive"):
        LABS.restore()
    else:
        LABS.release()


def pytest_configure(config):
    if hasattr(config, "workerinput"):  # two files may give their labs the same suffix
        lane = config.workerinput["workerid"].removeprefix("gw")
        os.environ["MUSTER_LAB"] = os.environ.get("MUSTER_LAB", "test") + lane


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    """Run the tests of each kind together, the destructive ones last, and then all others.

    With `--dist loadgroup`, one worker gets a whole kind, or the other tests of a file.
    """

    def group(item):
        kind = kind_of(item)
        return kind.name if kind else item.nodeid.partition("::")[0]

    if has_lanes := config.getoption("loadgroup", False):
        for item in items:
            item.add_marker(pytest.mark.xdist_group(group(item)))
    yield
    first = {group(item) for item in items if has_lanes and item.nodeid.startswith(LONGEST)}

    def position(item):
        kind, is_last = kind_of(item), bool(item.get_closest_marker("destructive"))
        return group(item) not in first, *((0, kind.name, is_last) if kind else (1,))

    items.sort(key=position)
    for item in filter(kind_of, items):  # its time may include a founding
        own = item.get_closest_marker("timeout")
        item.add_marker(pytest.mark.timeout(max(1200, own.args[0] if own else 0)))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    LABS.item = item
    if LABS.baseline and LABS.baseline.cluster.kind is not kind_of(item):
        LABS.release()  # the last test of its kind was skipped
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    yield
    LABS.check_memory()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem):
    LABS.following = nextitem
    yield
    LABS.following = None
    LABS.check_memory()


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.failed:
        LABS.save_logs()
        if folder := dict(item.user_properties).get("logs"):
            report.sections.append(("the nodes' logs", folder))
    return report


def pytest_keyboard_interrupt():
    LABS.following = None
    LABS.save_logs()


def pytest_sessionfinish():
    LABS.release()


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.getreports(""):
        if why := dict(report.user_properties).get("unrestored"):
            terminalreporter.line(f"not restored after {report.nodeid}: {why[:1000]}")

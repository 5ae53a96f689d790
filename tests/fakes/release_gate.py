"""A pytest plugin for `make release-check`: a test that is skipped has shown nothing, and fails."""

import pytest

HOST_LIMITATION = "host limitation: "  # begins the reason of a skip that is allowed


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _fail_if_skipped((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return _fail_if_skipped((yield))


def pytest_runtest_logreport(report):
    if report.failed:  # pytest prints it only at the end, which may be an hour away
        print(f"\n--- {report.nodeid} ({report.when})\n{report.longreprtext}", flush=True)


def _fail_if_skipped(report):
    if report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2]
        if HOST_LIMITATION not in reason:
            report.outcome, report.longrepr = "failed", reason
    return report

"""A report has the end of a journal that is too long for it."""

import pytest

from muster.report import machine


@pytest.mark.parametrize(("since", "expected"), [(2, "7\n8\n9\n"), (8, "8\n9\n")])
def test_newest_entries_are_kept(monkeypatch, since, expected):
    def journalctl_252(*words):
        times = range(since, 10)[:3] if f"--since=@{since}" in words else range(7, 10)
        return "".join(f"{each}\n" for each in times)

    monkeypatch.setattr(machine, "LINES", 3)
    monkeypatch.setattr(machine, "output", journalctl_252)
    assert machine._journal(since, ["pacemaker"]) == expected

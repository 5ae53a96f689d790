"""The program that the package's scripts run at an upgrade."""

import pytest

from muster_common.host.paths import Paths
from muster_helper.migration import __main__ as program


@pytest.mark.parametrize("error", [OSError("read-only file system"), KeyError("unforeseen")])
def test_failed_step_is_reported_and_the_others_run(tmp_path, monkeypatch, capsys, error):
    done = []

    def convert(_paths):
        raise error

    paths = Paths(tmp_path)
    monkeypatch.setattr(program, "STEPS", (done.append, convert, done.append))
    assert not program.migrate(paths)
    assert done == [paths, paths]
    said = capsys.readouterr().err
    assert f"step convert failed: {error}" in said
    assert "run /usr/libexec/muster/muster-migrate" in said
    assert ("Traceback" in said) is isinstance(error, KeyError)


def test_node_without_a_cluster_stays_as_it_is(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("muster_common.host.mounts.of_stores", lambda _: [])
    assert program.migrate(Paths(tmp_path))
    assert list(tmp_path.iterdir()) == []
    assert capsys.readouterr() == ("", "")


def test_argument_runs_no_step(monkeypatch):
    done = []
    monkeypatch.setattr(program, "STEPS", (done.append,))
    monkeypatch.setattr("sys.argv", ["muster-migrate", "--help"])
    assert (program.main(), done) == (2, [])

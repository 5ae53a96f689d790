"""The generated pages depend only on the sources. Their cache is tested with a stand-in."""

from dataclasses import replace

import pytest

from muster_packages import pages
from muster_packages.checkout import digest
from muster_packages.errors import PackagingError

GENERATOR = """
import pathlib, sys
folder = pathlib.Path(sys.argv[1])
folder.mkdir()
name = (folder.parents[1] / "docs/name").read_text()
(folder / name).touch()
sys.exit("no such page" if name == "broken" else 0)
"""


def test_the_builders_environment_changes_nothing(sources, tmp_path, monkeypatch):
    expected = digest([pages.build(sources)])
    (tmp_path / "pandoc/templates").mkdir(parents=True)
    (tmp_path / "pandoc/templates/default.man").write_text("another template")
    unusual = {"FORCE_COLOR": "1", "COLUMNS": "30", "LC_ALL": "C", "XDG_DATA_HOME": str(tmp_path)}
    for name, value in unusual.items():
        monkeypatch.setenv(name, value)
    pages._generate(sources, tmp_path / "pages")
    assert digest([tmp_path / "pages"]) == expected


@pytest.fixture
def build(sources, tmp_path, monkeypatch):
    monkeypatch.setattr(pages, "install_tools", lambda _: tmp_path / "none")
    for folder in ("docs", pages.GENERATOR):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / pages.GENERATOR / "packaged.py").write_text(GENERATOR)

    def build(name):
        (tmp_path / "docs/name").write_text(name)
        return sorted(each.name for each in pages.build(replace(sources, root=tmp_path)).iterdir())

    return build


def test_only_a_changed_input_generates_them_again(build, tmp_path):
    build("one")
    (tmp_path / "build/pages/kept").touch()
    assert build("one") == ["kept", "one"]
    assert build("two") == ["two"]


def test_a_failure_is_reported_and_its_output_is_never_used(build):
    build("one")
    for _ in range(2):
        with pytest.raises(PackagingError, match="no such page"):
            build("broken")
    assert build("one") == ["one"]

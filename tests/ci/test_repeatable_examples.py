"""Property tests get the same examples in every worker, whatever it has run before."""

import sys
from importlib.util import module_from_spec, spec_from_file_location

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st


def examples():
    drawn = []

    @settings(max_examples=500)
    @given(st.integers(1_000_000, 2_000_000))
    def collect(number):
        drawn.append(number)

    collect()
    return drawn


def test_examples_do_not_depend_on_imported_modules(tmp_path, monkeypatch):
    if not settings().derandomize:
        pytest.skip("the profile asks for new examples")
    before = examples()
    source = tmp_path / "limits.py"
    source.write_text(f"LIMITS = {list(range(1_234_000, 1_234_100))}\n")
    spec = spec_from_file_location("limits", source)
    monkeypatch.setitem(sys.modules, "limits", module_from_spec(spec))
    assert examples() == before

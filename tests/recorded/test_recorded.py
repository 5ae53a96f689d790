"""Digests, commands, exports and plans change only on purpose: running clusters depend on them."""

import pytest

from recordings import FOLDER, NAMES, recording


@pytest.mark.parametrize("name", NAMES)
def test_the_output_is_as_recorded(name):
    assert recording(name) == (FOLDER / f"{name}.txt").read_text(encoding="utf-8")

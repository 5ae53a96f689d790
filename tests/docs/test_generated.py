"""Generated files match the current output of `make pages`."""

import pytest

from muster_pages.catalogue import PAGES, ROOT


@pytest.mark.parametrize("name", PAGES)
def test_the_page_is_current(name: str) -> None:
    assert (ROOT / name).read_text(encoding="utf-8") == PAGES[name](), "type `make pages`"

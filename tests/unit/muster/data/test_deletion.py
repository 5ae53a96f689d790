"""A confirmed deletion of replaced data goes ahead only if it loses what was described."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from muster.data import deletion
from muster.data.model import ReplacedData
from muster.errors import ClientError

DATA = ReplacedData("replaced-1", "a", 1799575200, 270 << 20, "before-1")


def delete(monkeypatch, **change):
    """Return the ids that are deleted if the data changes after its description."""
    reads, deleted = iter([[DATA], [replace(DATA, **change)]]), []
    kind = SimpleNamespace(
        list_replaced=lambda *_: next(reads),
        delete_replaced=lambda _site, _store, data: deleted.append(data.id),
    )
    monkeypatch.setattr(deletion.kinds, "load", lambda _: kind)
    store = SimpleNamespace(name="db", kind="postgresql")
    deletion.plan(SimpleNamespace(say=print), store, ()).perform()
    return deleted


def test_blocks_that_the_file_system_allocates_later_do_not_prevent_it(monkeypatch):
    assert delete(monkeypatch, size=DATA.size + 4096) == [DATA.id]


@pytest.mark.parametrize("change", [{"other_copy": ""}, {"obstacle": "a server runs on it"}])
def test_lost_copy_or_new_use_prevents_it(monkeypatch, change):
    with pytest.raises(ClientError, match="no longer as it was described"):
        delete(monkeypatch, **change)

"""The service agent reads the start guard that the supervisor writes for a unit's data."""

import math
from unittest.mock import Mock

import pytest

from muster_agent import cluster, ocf
from muster_agent.service import guard, stopping, unit_actions
from muster_common.errors import AgentError
from muster_common.host import unit_state
from muster_common.messages.stores.data import UNIT_LACKS_FILES, UNIT_LACKS_MOUNT
from muster_supervisor.units import guards

UNIT = "db.service"


@pytest.fixture
def data(tmp_path, monkeypatch):
    """A guarded directory with one file, beside that of a drill."""
    monkeypatch.setattr(unit_state, "GUARDS", str(tmp_path))
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    (folder := tmp_path / "data").mkdir()
    for name in (".muster-drill", ".rows"):
        (folder / name).touch()
    guards.write(tmp_path, {UNIT: guards.render_mounts(["/", str(folder)], [str(folder)])})
    return folder


def start():
    """Return the code of a fatal refusal, None if the start goes on to systemd."""
    unit = Mock(pause=lambda _: False, state=Mock(side_effect=StopIteration))
    unit.name = UNIT
    with pytest.raises((AgentError, StopIteration)) as raised:
        unit_actions.start(unit, None)
    assert getattr(raised.value, "status", ocf.ERR_CONFIGURED) == ocf.ERR_CONFIGURED
    return getattr(raised.value, "code", None)


def stop(monkeypatch, *, is_disabled):
    monkeypatch.setattr(cluster, "disabled", lambda: is_disabled)
    monkeypatch.setattr(stopping, "_Stop", Mock())
    unit = Mock(related=lambda *_: (), deadline=math.inf)
    unit.name = UNIT
    stopping.stop(unit, None)


def test_unit_needs_its_mount(data):
    unmounted = guard.find_unmounted(UNIT)
    assert (unmounted.code, unmounted.params["directory"]) == (UNIT_LACKS_MOUNT.code, str(data))
    assert guard.find_unmounted("other.service") is None
    guards.write(data.parent, {UNIT: guards.render_mounts([str(data)], abandoned=[str(data)])})
    assert start() == UNIT_LACKS_MOUNT.code


def test_directory_that_is_emptied_while_its_unit_is_disabled_is_refused(data, monkeypatch):
    stop(monkeypatch, is_disabled=True)
    (data / ".rows").unlink()
    for _ in range(2):
        assert start() == UNIT_LACKS_FILES.code
        stop(monkeypatch, is_disabled=True)
    (data / "restored").touch()
    assert start() is None
    (data / "restored").unlink()
    assert start() is None


def test_hidden_file_does_not_stand_for_deleted_ones(data, monkeypatch):
    (data / "table").touch()
    stop(monkeypatch, is_disabled=True)
    (data / "table").unlink()
    assert start() == UNIT_LACKS_FILES.code


def test_spool_restarts_while_it_is_empty(data, monkeypatch):
    stop(monkeypatch, is_disabled=False)
    (data / ".rows").unlink()  # by a consumer, during the recovery
    assert start() is None
    stop(monkeypatch, is_disabled=True)
    assert start() is None


@pytest.mark.parametrize("is_released", [True, False])
def test_start_waits_for_the_supervisor_to_drop_a_removed_directory(
    tmp_path, monkeypatch, is_released
):
    monkeypatch.setattr(unit_state, "GUARDS", str(tmp_path))
    file = tmp_path / "web.service.d" / unit_state.GUARD
    file.parent.mkdir()
    file.write_text(f"{unit_state.IS_MOUNTED}={tmp_path}/removed\n")
    pauses = []

    def pause(seconds):
        pauses.append(seconds)
        if is_released and len(pauses) == 3:
            file.unlink()
        return True

    assert guard.await_release("web.service", pause) is is_released
    assert sum(pauses) <= guard.RELEASE
    if is_released:
        assert (guard.await_release("web.service", pause), len(pauses)) == (False, 3)

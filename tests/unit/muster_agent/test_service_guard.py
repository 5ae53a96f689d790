"""The service agent reads the start guard that the supervisor writes for a unit's data."""

import pytest

from muster_agent.service import guard
from muster_common.host import unit_state
from muster_common.messages.data import UNIT_LACKS_FILES, UNIT_LACKS_MOUNT
from muster_supervisor.units import guards


def test_unit_needs_its_mount_and_any_file_but_the_drills(tmp_path, monkeypatch):
    monkeypatch.setattr(unit_state, "GUARDS", str(tmp_path))
    assert (guard.find_emptied("db.service"), guard.find_unmounted("db.service")) == (None, None)
    (data := tmp_path / "data").mkdir()
    (data / ".muster-drill").touch()
    guards.write(tmp_path, {"db.service": guards.render_mounts(["/", str(data)], [str(data)])})
    unmounted = guard.find_unmounted("db.service")
    assert (unmounted.code, unmounted.params["directory"]) == (UNIT_LACKS_MOUNT.code, str(data))
    assert guard.find_emptied("db.service").code == UNIT_LACKS_FILES.code
    (data / ".config").mkdir()
    assert guard.find_emptied("db.service") is None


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

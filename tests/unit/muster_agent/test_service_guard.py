"""The service agent reads the start guard that the supervisor writes for a unit's data."""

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

"""A restore whose surroundings change between its steps. The copy is made without an archive."""

import pytest

from muster_agent.postgresql.archive.catalog import Backup
from muster_agent.postgresql.directory import storage, tablespaces
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore import data_steps, restoration
from muster_agent.postgresql.restore.copies import INCOMING, RestoredCopy
from muster_agent.postgresql.restore.examination import Findings
from muster_agent.postgresql.restore.sandbox import Sandbox
from muster_agent.postgresql.restore.source import Request, Source
from muster_agent.postgresql.rules import Position
from muster_agent.postgresql.timelines import History


def test_copy_is_not_installed_while_the_volume_of_a_tablespace_is_missing(members, monkeypatch):
    a, volume = members.a, members.root / "volume"
    copy, location = RestoredCopy(a, INCOMING), volume / "space"
    monkeypatch.setattr(Sandbox, "stop", lambda _: None)
    members.run("mkdir", "--parents", location)
    a.query(f"CREATE TABLESPACE space LOCATION '{location}'")
    members.stop(a)
    storage.make_directory(copy.server.data)
    members.run("cp", "-aT", a.data, copy.server.data)
    [present] = tablespaces.contents(a.data, location)
    members.run("mkdir", "--parents", copy.locate(location) / present.name / "restored")
    record = restoration.store_plan(a, members.record, 1)

    # The node has rebooted after the commit, and the volume is late.
    (members.root / "etc").mkdir()
    (fstab := members.root / "etc/fstab").write_text(f"/dev/xvdf {volume} ext4 nofail\n")
    detached = volume.rename(members.root / "detached")
    members.run("mkdir", volume)
    with pytest.raises(storage.LocationError):
        restoration.complete(a, record)

    detached.rename(volume)
    fstab.unlink()
    assert restoration.complete(a, record)
    assert (present / "restored").exists()


def test_restore_that_has_promised_a_way_back_ends_with_its_primary(members, monkeypatch):
    def build_while_the_primary_crashes(source, *_, **__):
        server, copy = source.server, source.copy
        server.kill()
        storage.make_directory(copy.server.data)
        members.run("cp", "-aT", server.data, copy.server.data)
        return None, Findings(Backup("full", True, 0, Position(1, 0)))

    committed = []
    known = (members.record, None, History(1), History(1).name_segment(1, 1 << 20))
    monkeypatch.setattr(
        Source, "read", lambda *given, **_: Source(*given, *known, owner=None, is_lost=False)
    )
    monkeypatch.setattr(Source, "build", build_while_the_primary_crashes)
    monkeypatch.setattr(restoration, "_commit", lambda *arguments: committed.append(arguments))
    data_steps.prepare(members.a, Request(time=0, accepts_defects=True))  # no standby runs
    with pytest.raises(StepError):
        restoration.switch_without_primary(members.a)
    assert not committed

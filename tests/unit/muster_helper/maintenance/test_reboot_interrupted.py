"""A planned reboot whose helper is killed before or after any effect: the node reboots once."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from fake_member import FakeMember
from fake_node import EMPTY_CIB, IDENTITY, LAY, MEMBERS
from muster.cluster.cluster_change import ask_reboot
from muster_common.host.runner import RunResult
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.maintenance.reboot_node import drain, reboot, resume
from muster_spec.protocol.helper_protocol import RebootParams, StartParams
from reaper import Killed, Reaper

OWN = MEMBERS[0].name
PROGRAM = "/usr/local/sbin/patch"
STEPS = 6  # more than a reboot has, also if one is repeated


class Rebooting(FakeMember):
    """A member that really boots again, with the unit's note that the program has ended."""

    def boot(self, words: Sequence[str]) -> RunResult:
        """Play systemd-run with the unit, up to the next boot."""
        *_, program, ended, boot = words
        assert program == PROGRAM
        Path(ended).write_text(boot)
        file = self.root / "proc/sys/kernel/random/boot_id"
        file.write_text(f"boot-{len(self.ran('systemd-run')) + 1}\n")
        return RunResult(0, "", "")

    @property
    def planned(self) -> RebootMark | None:
        """How far the cluster's configuration says the reboot is."""
        return cib.reboot_mark(Snapshot(self.host()).cib, OWN)


def member(folder: Path) -> Rebooting:
    """The member that root has asked to reboot."""
    node = Rebooting(folder, quorate=True, nodes={one.name: {"online": "true"} for one in MEMBERS})
    (node.root / "proc/sys/kernel/random").mkdir(parents=True)
    (node.root / "proc/sys/kernel/random/boot_id").write_text("boot-1\n")
    lay(node.host(), LAY)
    start(node.host(), StartParams(IDENTITY))
    program = node.root / PROGRAM.lstrip("/")
    program.parent.mkdir(parents=True)
    program.touch(0o755)
    node.live = EMPTY_CIB.format(epoch=1, nodes="")
    node.answers["systemd-run"] = node.boot
    node(ask_reboot(OWN, "anna", 1.0, PROGRAM), timeout=1.0)
    return node


def go_on(node: Rebooting) -> None:
    """Ask for one step after another, by the mark, as musterd does."""
    params = RebootParams(IDENTITY, OWN)
    for _ in range(STEPS):
        mark = node.planned
        if mark is None:
            return
        if mark.stage is Stage.ASKED:
            drain(node.host(), params)
        elif mark.stage is Stage.REBOOTING and mark.boot_id != Snapshot(node.host()).boot_id:
            resume(node.host(), params)
        else:
            reboot(node.host(), params)
    raise AssertionError(f"the reboot does not end: {node.planned}")


@pytest.mark.parametrize("after", [False, True])
def test_a_reboot_killed_at_every_effect_happens_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, after: bool
) -> None:
    untouched = member(tmp_path / "untouched")
    reaper = Reaper(untouched, monkeypatch)
    with reaper.armed(-1, after=False):
        go_on(untouched)
    assert reaper.count >= 6  # standby, three marks, the unit, back
    for at in range(reaper.count):
        node = member(tmp_path / f"{at}")
        with Reaper(node, monkeypatch).armed(at, after=after), pytest.raises(Killed):
            go_on(node)
        go_on(node)
        assert node.nodes[OWN]["standby"] == "false", f"killed at effect {at}"
        assert len(node.ran("systemd-run")) == 1, f"killed at effect {at}"

"""Standby, moves, maintenance and reboots: musterd checks, and root changes the cluster."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.unit.muster.conftest import NOW, Musterd, counted, printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.cluster import watch_file
from muster_api.json_fields import Document
from muster_common import polling
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.pacemaker.attributes import ACKNOWLEDGED, REBOOTS
from played_pacemaker import SHOWN, helper, pacemaker

RUNNING = {
    "id": "a1",
    "verb": "standby",
    "state": "running",
    "asked_by": "uid 0",
    "at": "2026-01-01T00:00:00Z",
    "detail": "waiting for vip to leave db2",
    "member": "db2",
}
DONE = {**RUNNING, "state": "done", "detail": "done"}


@pytest.fixture
def ran(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file with the commands that were run, one a line; all of them are harmless here."""
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return pacemaker(tmp_path, monkeypatch)


def accept(musterd: Musterd, **changes: str) -> None:
    """Have musterd accept the next request."""
    musterd.raw["/v1/maintenance"] = counted({**RUNNING, **changes}, "202 Accepted")


@pytest.mark.parametrize(
    ("words", "asked", "member", "command"),
    [
        ("standby i-02", "standby&target=i-02", "db2", "pcs node standby db2"),
        ("maintenance on", "maintenance-on&target=", "", "pcs property set maintenance-mode=true"),
        ("maintenance off db2", "maintenance-off&target=db2", "db2", "pcs node unmaintenance db2"),
    ],
)
def test_root_runs_the_shown_command_after_musterds_check(
    musterd: Musterd,
    context: Context,
    ran: Path,
    words: str,
    asked: str,
    member: str,
    command: str,
) -> None:
    accept(musterd, member=member)
    assert cli.main(words.split(), context) == 0
    assert f"POST /v1/maintenance?work={asked}&to= HTTP/1.1" in musterd.asked
    assert ran.read_text().splitlines() == [command]
    assert printed(context.out).splitlines() == [f"+ {command}"]


@pytest.mark.parametrize("answer", ["--all", "db3", ""])
@pytest.mark.parametrize(
    ("words", "command"),
    [
        ("standby i-02", "pcs node standby db2"),
        ("maintenance on db9", "pcs node maintenance db9"),
        ("maintenance on", "pcs property set maintenance-mode=true"),
        ("reboot i-09", "crm_attribute --node db9 "),
        ("reboot --cancel i-01", "crm_attribute --node db1 "),
        ("move pg i-02", "crm_resource --move --resource pg-clone --node db2 --promoted "),
    ],
)
def test_root_acts_on_the_typed_name_regardless_of_musterds_response(
    musterd: Musterd, context: Context, ran: Path, words: str, command: str, answer: str
) -> None:
    accept(musterd, member=answer, state="done")
    musterd.status["nodes"] = [{"name": answer, "instance_id": "i-02", "online": True}]
    assert cli.main(words.split(), context) == 0
    assert ran.read_text().startswith(command)


@pytest.mark.parametrize("words", ["standby db7", "standby i-07", "reboot -- --all", "move db7"])
def test_a_name_that_the_cib_lacks_is_refused(
    musterd: Musterd, context: Context, ran: Path, words: str
) -> None:
    accept(musterd)
    assert cli.main(words.split(), context) == 1
    assert not ran.exists()


def test_the_helper_resolves_an_instance_that_no_fence_device_maps(
    musterd: Musterd, context: Context, ran: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    accept(musterd, member="db1")
    helper(ran.parent, monkeypatch, {"nodes": [{"name": "db2"}]})
    assert cli.main(["standby", "i-07"], context) == 0
    assert ran.read_text() == "pcs node standby db2\n"


def test_nothing_runs_if_musterd_refuses(musterd: Musterd, context: Context, ran: Path) -> None:
    problem = {"title": "standby db2 must wait", "detail": "db3 is away", "remedy": "bring it back"}
    musterd.raw["/v1/maintenance"] = counted(problem, "409 Conflict")
    assert cli.main(["standby", "db2"], context) == 1
    assert "bring it back" in printed(context.err)
    assert not ran.exists()


@pytest.mark.parametrize("words", ["unstandby db2", "move web db1", "reboot db2", "leave db2"])
@pytest.mark.parametrize("outdated", [SHOWN.replace('standby="true"', 'standby="false"'), "<pace"])
def test_musterd_is_asked_once_its_view_is_current(
    musterd, context, ran, monkeypatch, words, outdated
):
    watched, asked_early = ran.with_name("crm_mon.xml"), []
    watched.write_text(outdated)

    def catch_up(_seconds):
        asked_early.append([line for line in musterd.asked if line.startswith("POST")])
        watched.write_text(SHOWN)

    monkeypatch.setattr(watch_file, "FILE", watched)
    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=lambda: 0, sleep=catch_up))
    cli.main(words.split(), context)
    assert asked_early == [[]]
    assert any(line.startswith("POST") for line in musterd.asked)


def test_view_that_never_catches_up_blocks_no_command(musterd, context, ran, monkeypatch):
    watched = ran.with_name("crm_mon.xml")
    watched.write_text("<pace")
    monkeypatch.setattr(watch_file, "FILE", watched)
    monkeypatch.setattr(watch_file, "SECONDS", 0.0)
    accept(musterd)
    assert cli.main(["unstandby", "db2"], context) == 0
    assert "pcs node unstandby db2" in ran.read_text()


def test_one_of_two_concurrent_standbys_is_reverted(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    """Two members' daemons have each allowed one, before either shows in the cluster."""
    accept(musterd, member="db1")  # crm_mon shows db2 on standby
    assert cli.main(["standby", "db1"], context) == 1
    assert ran.read_text().splitlines() == ["pcs node standby db1", "pcs node unstandby db1"]
    assert "db2 became unavailable at the same time" in printed(context.err)


def test_unstandby_also_ends_a_planned_reboot(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    accept(musterd)
    assert cli.main(["unstandby", "db2"], context) == 0
    assert ran.read_text().splitlines() == [
        f"crm_attribute --node db2 --name {REBOOTS} --delete",
        "pcs node unstandby db2",
    ]


def test_waiting_prints_the_progress(musterd: Musterd, context: Context, ran: Path) -> None:
    accept(musterd)
    musterd.raw["/v1/operations/a1"] = counted(DONE)
    assert cli.main(["standby", "db2", "--wait"], context) == 0
    assert printed(context.out).splitlines()[1:] == [RUNNING["detail"], "done"]
    assert ran.exists()


def restarted(musterd: Musterd) -> None:
    """Have musterd forget the operation."""
    problem = {"title": "there is no operation a1", "detail": "", "remedy": ""}
    musterd.raw["/v1/operations/a1"] = counted(problem, "404 Not Found")


def test_waiting_outlasts_a_restart_of_musterd(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    accept(musterd)
    musterd.later["/v1/maintenance"] = counted(DONE, "202 Accepted")
    restarted(musterd)
    assert cli.main(["standby", "db2", "--wait"], context) == 0
    assert printed(context.out).splitlines()[1:] == [RUNNING["detail"], "done"]
    assert ran.read_text().splitlines() == ["pcs node standby db2"]


def test_a_move_outlasts_a_restart_of_musterd(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    def web(node: str) -> list[Document]:
        return [{"id": "vip", "group": "web", "state": "Started", "node": node}]

    musterd.status |= {"nodes": [{"name": "db3", "instance_id": "i-03"}], "resources": web("db2")}
    accept(musterd, member="web")
    restarted(musterd)
    assert cli.main(["move", "web", "i-03", "--timeout", "1"], context) == 3
    musterd.status["resources"] = web("db3")
    assert cli.main(["move", "web", "i-03", "--timeout", "9"], context) == 0
    assert "--node db3" in ran.read_text()


def test_without_a_node_pacemaker_chooses_where_to_move(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    musterd.status["nodes"] = [{"name": "db1", "instance_id": "i-01", "reason": ""}]
    accept(musterd, state="done", member="web")
    assert cli.main(["move", "web"], context) == 0
    assert "--node" not in ran.read_text()


@pytest.mark.parametrize("address", ["10.0.0.100", "192.0.2.7"])
def test_an_address_stands_for_its_group(
    musterd: Musterd, context: Context, ran: Path, address: str
) -> None:
    accept(musterd, state="done", member="web")
    assert cli.main(["move", address, "db3"], context) == 0
    assert "POST /v1/maintenance?work=move&target=web&to=db3 HTTP/1.1" in musterd.asked
    assert "--resource web --node db3" in ran.read_text()


def test_the_constraint_of_a_move_is_removed_even_if_it_fails(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    accept(musterd, state="done", member="web")
    move = "crm_resource --move --resource web --node db3 --lifetime PT10M"
    clear = 'cibadmin --delete --scope constraints --xml-text <rsc_location id="cli-prefer-web"/>'
    assert cli.main(["move", "web", "db3"], context) == 0
    assert ran.read_text().splitlines() == [move, clear]
    Path(f"{ran}.broken").touch()
    assert cli.main(["move", "web", "db3"], context) == 1
    assert ran.read_text().splitlines() == [move, clear] * 2


def test_all_members_are_marked_for_their_reboot(
    musterd: Musterd, context: Context, ran: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SUDO_USER", "anna b")
    musterd.status["nodes"] = [{"name": name, "online": True} for name in ("db1", "db2")]
    accept(musterd, member="")
    assert cli.main(["reboot", "--all", "--run", "/usr/local/sbin/patch"], context) == 0
    for node, line in zip(("db1", "db2"), ran.read_text().splitlines(), strict=True):
        start = f"crm_attribute --node {node} --name {REBOOTS} --update "
        found = RebootMark.parse(line.removeprefix(start))
        assert found is not None
        assert (found.stage, found.by, found.program) == (
            Stage.ASKED,
            "anna_b",
            "/usr/local/sbin/patch",
        )


@pytest.mark.parametrize(
    "words", [["reboot"], ["reboot", "db1", "--all"], ["reboot", "db1", "--run", "patch now"]]
)
def test_invalid_reboot_arguments_are_a_usage_error(
    context: Context, ran: Path, words: list[str]
) -> None:
    assert cli.main(words, context) == 2
    assert not ran.exists()


def test_the_history_is_acknowledged_on_every_online_member(
    musterd: Musterd, context: Context, ran: Path
) -> None:
    musterd.status["nodes"] = [
        {"name": name, "online": name != "db3"} for name in ("db1", "db2", "db3")
    ]
    assert cli.main(["history", "--acknowledge"], context) == 0
    assert ran.read_text().splitlines() == [
        f"crm_attribute --node {name} --name {ACKNOWLEDGED} --update {NOW:.0f}"
        for name in ("db1", "db2")
    ]


def test_status_names_unacknowledged_fences(musterd: Musterd, context: Context) -> None:
    musterd.status["unseen"] = [
        {"severity": "warning", "what": f"{name} was lost", "cure": "read it"}
        for name in ("db2", "db3")
    ]
    assert cli.main(["status"], context) == 0
    assert "db2 was lost, and 1 more" in printed(context.out)

"""`muster history` merges all entries about one lost node into one incident, from any source."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from tests.unit.muster import pictures
from tests.unit.muster.conftest import NOW, Musterd, context_in, printed
from tests.unit.muster.nights import PERSON, VIP, A, B, C, event, failover
from tests.unit.muster.pictures import GOLDEN

from data_cibs import STORE, create_cib, write_entry
from muster.cli import main as cli
from muster.cli.context import Context
from muster.cli.times import parse_since
from muster.history.incidents import Event, Fence, incidents
from muster.history.text import sentence
from muster_common.messages.stores.data import FRESH_STARTED
from muster_common.records.data_ledger import LedgerEntry


def test_failover_is_one_entry_with_its_parts() -> None:
    [one] = incidents(failover())
    assert (one.kind, one.node, one.cause, one.at) == ("failover", C, "unclean", NOW)
    assert [one.fenced, one.back] == pytest.approx([9.8, 75.0])
    assert [(each.name, each.node) for each in one.started] == [(VIP, A), ("db", B)]
    assert [each.after for each in one.started] == pytest.approx([14.2, 14.9])


def test_a_repair_is_a_line_with_its_reason() -> None:
    fields = {"node": A, "code": "mended", "what": "Pacemaker was restarted", "why": "it hung"}
    [one] = incidents([Event(NOW, "repair", fields)])
    assert (one.kind, one.node, one.cause) == ("repair", A, "mended")
    assert sentence(one) == "Pacemaker was restarted: it hung"


def test_a_second_loss_of_a_node_is_a_second_happening() -> None:
    first, second = incidents([*failover(), *failover(600)])
    assert second.at - first.at == 600
    assert [len(one.started) for one in (first, second)] == [2, 2]


def test_late_reported_loss_is_joined_with_its_failover() -> None:
    lost, fenced, taken, _, back = failover()
    late = Event(taken.at + 1, lost.kind, lost.fields)
    for others in ([fenced, taken], [taken, fenced], [fenced], [taken]):
        [one] = incidents([*others, late, back])
        assert one.cause == "unclean"


def test_an_address_that_was_late_belongs_to_the_node_that_is_back_already() -> None:
    lost, fenced, taken, _, back = failover()
    [one] = incidents([lost, fenced, back, Event(NOW + 80, taken.kind, taken.fields)])
    assert [each.name for each in one.started] == [VIP]


def test_a_failover_whose_begin_this_node_missed_counts_from_the_outage() -> None:
    [one] = incidents(failover()[2:3])
    assert one.kind == "failover"
    assert one.at == pytest.approx(NOW)


def test_promotion_long_after_a_loss_is_a_separate_entry() -> None:
    later = event(900, "promoted", resource="db", source=C, to=B)
    assert [one.kind for one in incidents([*failover(), later])] == ["failover", "promoted"]


def test_pacemakers_fences_are_added_unless_the_journal_has_them() -> None:
    known = Fence(C, "reboot", succeeded=True, at=NOW + 9, by=PERSON)
    missed = Fence(A, "reboot", succeeded=True, at=NOW - 500, by="pacemaker-controld")
    failed = Fence(C, "reboot", succeeded=False, at=NOW + 5, reason="no data")
    found = incidents(failover(by=""), [known, missed, failed])
    assert [(one.kind, one.node) for one in found] == [
        ("fenced", A), ("failover", C), ("fence-failed", C),
    ]  # fmt: skip
    assert found[1].by == PERSON


@pytest.mark.parametrize("width", [0, 80])
def test_text_matches_the_golden_file(width: int) -> None:
    name = f"history{f'-{width}' if width else ''}.txt"
    assert pictures.history_of_a_night(width) == (GOLDEN / name).read_text(encoding="utf-8")


FENCES = f"""<pacemaker-result><fence_history status="0">
  <fence_event status="success" action="reboot" target="{C}" client="{PERSON}.7" origin="{A}"
    delegate="{B}" completed="2026-01-01 00:04:00Z"/>
  <fence_event status="failed" action="reboot" target="{B}" client="x" origin="{A}"
    exit-reason="no data" completed="2026-01-01 01:04:00.500000 +01:00"/>
  <fence_event status="pending" action="reboot" target="{B}" client="x" origin="{A}"/>
</fence_history></pacemaker-result>"""


def entry(told: Event) -> str:
    """Return an event as `journalctl --output=json` prints it."""
    stamp = str(int(told.at * 1e6))
    fields = {f"MUSTER_{key.upper()}": value for key, value in told.fields.items()}
    message = f"what happened kind={told.kind}"
    return json.dumps(
        {"__REALTIME_TIMESTAMP": stamp, "MESSAGE": message, "MUSTER_KIND": told.kind, **fields}
    )


def machine(monkeypatch: pytest.MonkeyPatch, events: list[Event]) -> list[list[str]]:
    """Have journalctl and crm_mon say this; return the commands that were run."""
    asked: list[list[str]] = []
    lines = "".join(f"{entry(told)}\n" for told in events).encode()

    def run(words: Any, **_: object) -> subprocess.CompletedProcess[bytes]:
        asked.append(list(words))
        said = lines if words[0] == "journalctl" else FENCES.encode()
        return subprocess.CompletedProcess(words, 0, said, b"")

    monkeypatch.setattr(subprocess, "run", run)
    begins = events[0].at if events else None
    monkeypatch.setattr("muster.client.journal.begins", lambda: begins)
    return asked


def test_the_verb_reads_the_journal_and_pacemaker(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Musterd need not run."""
    asked = machine(monkeypatch, failover())
    context = context_in(tmp_path)
    assert cli.main(["history", "--json"], context) == 0
    document = json.loads(printed(context.out))
    told = [(one["kind"], one["node"], one["at"][:19]) for one in document["happenings"]]
    assert told == [
        ("fenced", C, "2026-01-01T00:04:00"),
        ("fence-failed", B, "2026-01-01T00:04:00"),
        ("failover", C, "2026-01-01T00:05:00"),
    ]
    assert "_SYSTEMD_UNIT=musterd.service" in asked[0]


def test_the_verb_shows_a_fresh_start_that_the_cib_remembers(tmp_path, monkeypatch):
    cib, used = create_cib(), LedgerEntry("/db", STORE, "/db", ("db",), ("db.service",), ("0bad",))
    write_entry(cib, used.give_up("local", NOW))
    machine(monkeypatch, failover())
    monkeypatch.setattr("muster.history.sources.query_cib", lambda: cib)
    context = context_in(tmp_path)
    assert cli.main(["history", "--json"], context) == 0
    told = json.loads(printed(context.out))["happenings"]
    [fresh_start] = (each for each in told if each["cause"] == FRESH_STARTED.code)
    assert "/db" in fresh_start["sentence"]


def test_since_keeps_entries_that_ended_later(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine(monkeypatch, [*failover(-7000), *failover(-30)])
    context = context_in(tmp_path)
    context.wall = lambda: NOW + 600
    assert cli.main(["history", "--since", "10min", "--json"], context) == 0
    [one] = json.loads(printed(context.out))["happenings"]
    assert one["kind"] == "failover"


def test_history_falls_back_to_musterds_events_without_the_journal(
    musterd: Musterd, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine(monkeypatch, [])
    musterd.publish("lost", kind="lost")
    assert cli.main(["history", "--json"], context) == 0
    document = json.loads(printed(context.out))
    assert "stopped" in [one["kind"] for one in document["happenings"]]
    assert document["begins"] == ""
    assert document["gaps"]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("30min", NOW - 1800),
        ("2d", NOW - 172_800),
        ("today", NOW - 300),
        ("yesterday", NOW - 300 - 86_400),
        ("2026-01-01", NOW - 300),
        ("2026-01-01T01:05+01:00", NOW),
        ("noon", None),
        ("5", None),
        ("9999999d", None),
    ],
)
def test_time_formats_are_parsed(words: str, expected: float | None) -> None:
    assert parse_since(words, NOW) == expected


def test_no_time_is_refused(context: Context) -> None:
    assert cli.main(["history", "--since", "later"], context) == 1
    assert "next:" in printed(context.err)


def test_the_outage_and_the_length_of_the_fence_are_taken_as_measured():
    lost, fenced, taken, _, back = failover()
    measured = Event(fenced.at, fenced.kind, {**fenced.fields, "seconds": "2.6"})
    ended = event(17, "outage", address=VIP, source=C, to=A, seconds="21.0")
    [one] = incidents([lost, measured, taken, ended, back])
    assert (one.fenced, one.started[0].after, one.started[0].outage) == (2.6, 14.2, 21.0)
    assert "fenced after 2.6 s" in sentence(one)
    assert "after an outage of 21.0 s" in sentence(one)


def test_a_repair_that_musterd_repeats_at_its_start_is_one_line():
    fields = {"code": "mended", "what": "restarted", "when": f"{NOW - 5}"}
    [one] = incidents([Event(NOW, "repair", fields), Event(NOW + 900, "repair", fields)])
    assert one.at == NOW - 5


def test_duplicate_or_late_fence_report_is_one_line():
    fields = {"node": C, "completed": "then", "seconds": "50.0"}
    events = [event(0, "lost", node=C), Event(NOW + 1, "fenced", fields)]
    events.append(Event(NOW + 99, "fenced", fields))
    [one] = incidents(events, [Fence(C, "reboot", succeeded=True, at=NOW)])
    assert (one.at, one.fenced) == (NOW - 49, 50.0)


def test_fence_that_pacemaker_has_stamped_again_is_one_entry():
    lost, fenced, taken, _, back = failover()
    stamps = [
        Event(
            fenced.at + late, "fenced", {**fenced.fields, "completed": f"2026-01-01 00:05:1{late}Z"}
        )
        for late in (0, 1)
    ]
    [one] = incidents([lost, *stamps, taken, back])
    assert (one.kind, one.cause) == ("failover", "unclean")


def test_fence_that_its_node_reports_after_a_slow_boot_is_one_entry_with_its_cause():
    fields = {"node": C, "completed": "2026-01-01 00:05:00Z"}
    cause = {"node": C, "when": str(NOW), "resource": "db", "action": "stop", "reason": "busy"}
    events = [Event(NOW + 80, "fence-cause", cause), Event(NOW + 90, "fenced", fields)]
    [one] = incidents(events, [Fence(C, "reboot", succeeded=True, at=NOW)])
    assert (one.at, one.cause) == (NOW, "failed-action")


def test_refused_command_is_not_listed_as_requested() -> None:
    asked = [event(at, "work", work="standby", target=node) for at, node in enumerate((A, A, B))]
    refused = event(3, "work-refused", work="standby", target=A, why="it has the last copy")
    assert [sentence(one) for one in incidents([*asked, refused])] == [
        "requested here: standby ip-10-0-0-11",
        "refused here: standby ip-10-0-0-11: it has the last copy",
        "requested here: standby ip-10-0-0-12",
    ]

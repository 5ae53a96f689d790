"""For each rule, histories that break it, and near misses that do not."""

from dataclasses import replace

import pytest

from faults import cells
from muster_bench.commits import Row
from muster_chaos.checker import (
    WITNESSES,
    ChaosError,
    Event,
    History,
    Impairment,
    Reading,
    Restore,
    Status,
    allow_for_restore,
    check,
    check_restore,
)
from muster_chaos.witnesses import lacks_shutdown

ALL = frozenset(range(200))


def writes(silent=()):
    return [Row(second, second) for second in range(200) if second not in silent]


def statuses(unhealthy=(), on="abc"):
    return [
        Status(at, node, "an error" if at in unhealthy and node in on else "")
        for at in range(200)
        for node in "abc"
    ]


def events(*lines):
    return [Event(50, *line.split()) for line in lines]


def restored(*missing):
    """The snapshot is from between 20 and 25, and takes effect at 50."""
    return {"reading": Reading(200, ALL.difference(*missing), restores=[Restore(20, 25, 50)])}


GOOD = History(
    0, 100, 200, True, "abc", 3, writes(), Reading(200, ALL), statuses(), frozenset(WITNESSES)
)
OUTAGE = {"writes": writes(range(11, 90))}


def held(*impairments, silent=range(21, 150), members=(), until=180):
    """No write succeeds from 20 to 150, while stops are held. `members` are (time, node, text)."""
    return {
        "held": (0, until),
        "planned": False,
        "writes": writes(silent),
        "statuses": statuses(silent),
        "impairments": [Impairment(*each) for each in impairments],
        "events": [Event(at, "member", node, text) for at, node, text in members],
        "witnessed": GOOD.witnessed | {"member", "application", "mount"},
    }


BROKEN = [
    ("waits-for-stop", held()),
    ("waits-for-stop", held(("a", 20, 200))),
    ("waits-for-stop", held(("a", 20, 30), members=[(20, "a", "none")])),
    ("waits-for-stop", held(("a", 20, 200), ("b", 10, 25))),
    ("waits-for-stop", held(("a", 20, 200), members=[(10, "b", "none"), (25, "b", "runs")])),
    ("waits-for-stop", held(("a", 20, 200), ("", 145, 160))),
    ("waits-for-stop", held(("a", 20, 200), until=145)),  # the stop has ended the outage
    ("lost-write", {"reading": Reading(200, ALL - {7})}),
    ("lost-write", {"reading": Reading(200, frozenset())}),
    ("lost-write", {"reading": Reading(200, ALL - {7}), "began": 50}),
    ("lost-write", {"reading": Reading(200, ALL, is_consistent=False)}),
    ("lost-write", {"transactions": [Row(900, 50)]}),
    ("lost-write", restored(range(19, 53))),
    ("lost-write", restored(range(22, 53), [55])),
    ("lost-write", restored(range(22, 150))),
    ("unrestored", restored()),
    ("unrestored", restored(range(22, 40))),
    ("two-writers", {"events": events("overlap"), "planned": False}),
    ("two-mounts", {"events": events("two-mounts"), "planned": False}),
    ("no-mount", {"events": events("no-mount"), "planned": False}),
    ("lost-write", {"events": events("lost-token"), "planned": False}),
    ("left-token", {"events": events("left-token"), "planned": False}),
    ("bad-fallback", {"events": events("bad-fallback"), "planned": False}),
    ("false-health", OUTAGE),
    ("false-health", {**OUTAGE, "statuses": statuses(range(42, 90))}),
    ("false-health", {**OUTAGE, "statuses": statuses(range(11, 70))}),
    ("false-health", {**OUTAGE, "statuses": statuses(range(11, 90), on="ab")}),
    ("false-health", {**OUTAGE, "unmonitored": [(5, 40), (88, 99)]}),
    ("no-recovery", {"statuses": statuses([197], on="c")}),
    ("no-recovery", {"writes": writes(range(190, 200)), "reading": None}),
    ("no-recovery", {"nodes": "abd"}),
    ("no-recovery", {"online": 2}),
    ("no-recovery", {"events": events("abandoned")}),
    ("no-takeover", {**OUTAGE, "statuses": statuses(range(90)), "takeover": (11, 89)}),
    ("needless-fence", {"events": events("fence a")}),
    ("needless-fence", {"events": events("reboot-request a", "reset a", "reboot a")}),
    ("needless-fence", {"events": events("reboot-request a", "reboot b")}),
    ("needless-fence", {"events": events("reboot-request a", "reboot a", "reboot a")}),
    ("needless-kill", {"events": events("kill a")}),
]
NEAR_MISSES = {
    "a late write without a stop": held(("a", 20, 200), silent=range(21, 140)),
    "two nodes are broken": held(("a", 20, 200), ("b", 20, 200)),
    "a second node has returned late": held(("a", 20, 200), ("b", 20, 40)),
    "a second node still boots": held(
        ("a", 20, 200), members=[(9, "b", "none"), (40, "b", "runs")]
    ),
    "a second node stays off": held(("a", 20, 200), ("b", 20, 22), members=[(21, "b", "none")]),
    "each majority has a new fault": held(("a", 20, 70), ("b", 75, 80), ("c", 85, 90)),
    "a fault of all nodes": held(("", 60, 70)),
    "a short fault within a long one": held(("", 0, 100), ("", 5, 6)),
    "the outage follows the hold": held(until=100),
    "an unanswered write is there": {"writes": writes([7])},
    "an unanswered write is missing": {"writes": writes([7]), "reading": Reading(200, ALL - {7})},
    "a write follows the read": {"reading": Reading(198.5, ALL - {199})},
    "a transaction is there": {"transactions": [Row(7, 50), Row(900, 201)]},
    "a restore discards the writes after its snapshot": restored(range(22, 53)),
    "the writer moves": {"events": events("writer a", "writer b")},
    "a short outage": {"writes": writes(range(11, 40))},
    "an error after 30 s": {**OUTAGE, "statuses": statuses(range(41, 90))},
    "status is back just before the client": {**OUTAGE, "statuses": statuses(range(11, 86))},
    "maintenance mode": {**OUTAGE, "unmonitored": [(5, 60)]},
    "a late recovery": {"statuses": statuses(range(193))},
    "a terminated node is silent": {"statuses": [*statuses(), Status(199, "d", "off")]},
    "a late takeover": {**OUTAGE, "statuses": statuses(range(90)), "takeover": (11, 90)},
    "a requested reboot": {"events": events("reboot-request a", "exit a", "reboot a")},
    "a refusal": {"events": events("refused a")},
    "a fence after a fault": {"planned": False, "events": events("fence a", "kill a", "reboot a")},
}


@pytest.mark.parametrize(("code", "changes"), BROKEN)
def test_a_broken_rule_is_reported_once(code, changes):
    assert [each.code for each in check(replace(GOOD, **changes))] == [code]


@pytest.mark.parametrize("name", NEAR_MISSES)
def test_a_near_miss_passes(name):
    assert check(replace(GOOD, **NEAR_MISSES[name])) == []


@pytest.mark.parametrize(
    "changes",
    [
        {"writes": []},
        {"statuses": []},
        {"reading": None},
        {"held": (0, 100)},
        *({"witnessed": GOOD.witnessed - {name}} for name in WITNESSES),
    ],
)
def test_missing_evidence_is_no_pass(changes):
    with pytest.raises(ChaosError):
        check(replace(GOOD, **changes))


def test_a_kill_is_found_in_a_journal_whose_boots_are_interleaved():
    states = {90: "shut down", 80: "ready", 20: "ready"}
    journal = "".join(f"{at}.5 a ledger[7]: [7] the system is {s}\n" for at, s in states.items())
    assert [lacks_shutdown(journal, ended) for ended in (10, 30, 90)] == [False, True, False]


def test_the_benchmark_measures_the_outage_and_the_recovery():
    fenced = {"planned": False, "events": events("fence a"), "statuses": statuses(range(20, 113))}
    history = replace(GOOD, **OUTAGE, **fenced)
    assert cells(history, check(history)) == ["80.0", "12", "1", ""]


@pytest.mark.parametrize(
    ("reading", "expected"),
    [
        (Reading(300, frozenset(range(150))), []),  # later writes were not archived yet
        (Reading(300, frozenset(range(149))), ["lost-in-archive"]),
        (Reading(300, ALL - {7}), ["lost-in-archive"]),
        (Reading(300, frozenset()), ["lost-in-archive"]),
        (Reading(300, ALL, is_consistent=False), ["lost-in-archive"]),
        (None, ["no-restore"]),
    ],
)
def test_restore_must_have_every_archived_write(reading, expected):
    assert [each.code for each in check_restore(writes(), 150, reading)] == expected


def test_restore_without_earlier_writes_proves_nothing():
    with pytest.raises(ChaosError):
        check_restore(writes(), 0, Reading(300, ALL))


@pytest.mark.parametrize(
    ("gone", "codes"),
    [
        (range(51, 80), []),
        (range(52, 79), []),
        (range(50, 80), ["lost-write"]),
        (range(51, 82), ["lost-write"]),
        (range(60, 80), ["lost-write"]),  # the data is neither the old nor the new
    ],
)
def test_restore_discards_exactly_the_writes_after_its_time(gone, codes):
    reading = allow_for_restore(Reading(200, ALL - {*gone}), 50, 80, writes(), [])
    assert [each.code for each in check(replace(GOOD, reading=reading))] == codes

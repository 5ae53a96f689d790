"""The page in real Cockpit and a real browser: its contents and access control."""

import json
from dataclasses import asdict, replace
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from tests.cockpit import founding
from tests.cockpit.conftest import NOBODY, Host, Open, Start, Visit, axe
from tests.unit.muster.conftest import counted, formed, waiting
from tests.unit.muster.states import fenced, sixteen

from muster_api.models import (
    CheckStatus,
    Plan,
    PlanCommand,
    PlanDifference,
    Preflight,
    Problem,
    ReplicaStatus,
)
from muster_packages import cockpit

pytestmark = pytest.mark.long

HOSTILE = "<img src=x onerror=alert(1)>\x1b[31m\u202e\"'</script><script>alert(2)</script>`a`"


def test_overview_shows_everything(host: Host, visit: Open) -> None:
    seen = visit(host.page, at="")
    seen.shows("The cluster is healthy", "ip-10-0-0-12", "10.0.0.68", "networking-group")
    seen.shows("permissions and a dry run")
    assert seen.complaints == []


def test_no_request_leaves_the_host(host: Host, visit: Open) -> None:
    seen = visit(host.page)
    seen.shows("The cluster is healthy")
    assert {urlsplit(each).hostname for each in seen.requests} == {"127.0.0.1"}


def test_page_is_small(installed: Path) -> None:
    sizes = {path.name: path.stat().st_size for path in (installed / cockpit.PAGE).iterdir()}
    print(f"{sum(sizes.values()) / 1000:.0f} kB")
    assert sum(sizes.values()) < 600_000


def test_founding_is_shown_from_the_first_node_to_formed(host: Host, visit: Open) -> None:
    host.musterd.status = founding.ALONE[1]
    host.musterd.record(*founding.ALONE[0])
    seen = visit(host.page, at="2026-01-01T00:00:03Z")
    seen.shows("1 of 3 instances carry the tag", "1 of 3 nodes found")
    for scene, at, words in (
        (founding.PREPARING, "00:15", "the 3 founders are electing a leader"),
        (founding.FOUNDING, "00:31", "the cluster has no resources yet"),
        (founding.FORMED, "00:42", "The cluster is healthy"),
    ):
        seen.page.clock.set_fixed_time(f"2026-01-01T00:{at}Z")
        host.musterd.status = scene[1]
        host.musterd.record(*scene[0])
        seen.shows(words)
        seen.capture(f"founding-{at.replace(':', '')}")
    seen.shows("formed after 42 s")
    # Nothing asked for the status again and again: the events tell when it is new.
    asked = [line for line in host.musterd.asked if "/v1/status" in line]
    assert len(asked) <= 10


def test_replicas_show_whether_they_could_take_over(host: Host, visit: Open) -> None:
    fence = "drbd-fence-by-handler-r0-rule-mirror-clone"
    replicas = (
        ReplicaStatus("db", "ip-10-0-0-11", "promoted", "current", "yes", score="1001"),
        ReplicaStatus("db", "ip-10-0-0-12", "ready", "current", "yes", score="1000"),
        ReplicaStatus("db", "ip-10-0-0-13", "copying", "copying", "no", score="-1"),
        ReplicaStatus("mirror", "ip-10-0-0-11", "behind", "behind", "no", bans=(fence,)),
        ReplicaStatus("mirror", "ip-10-0-0-12", "unknown", settling=True),
    )
    host.musterd.status = asdict(replace(formed(), replicas=replicas))
    seen = visit(host.page)
    seen.shows("Could take over", fence, "settling")
    rows = seen.page.get_by_label("Replicas").locator("tbody tr")
    assert rows.nth(2).locator("td").all_inner_texts()[2:5] == ["copying", "no", "-1"]
    seen.capture("replicas")
    assert seen.complaints == []


def test_problems_are_shown_with_their_fix(host: Host, visit: Open) -> None:
    host.musterd.status = asdict(fenced())
    seen = visit(host.page)
    seen.shows("ip-10-0-0-13 (i-0123456789abcde3f) is offline", "stonith_admin --history")
    assert seen.page.locator("code", has_text="pcs resource cleanup").count() == 2


def test_remote_node_is_marked_and_has_the_actions_of_a_member(host: Host, visit: Open) -> None:
    status = asdict(formed())
    status["nodes"][2]["role"] = "remote"
    host.musterd.status = status
    seen = visit(host.page)
    seen.shows("2 of 2 nodes online", "remote")
    seen.page.get_by_role("button", name="Actions for ip-10-0-0-13").click()
    items = seen.page.get_by_role("menuitem").all_inner_texts()
    seen.page.keyboard.press("Escape")
    seen.page.get_by_role("button", name="Actions for ip-10-0-0-12").click()
    assert items == seen.page.get_by_role("menuitem").all_inner_texts()
    assert len(items) > 2


def test_failover_is_one_line_of_the_history(host: Host, visit: Open) -> None:
    lost, heir = founding.NAMES[3], founding.NAMES[2]
    moved = {"address": "10.0.0.68", "from": lost, "to": heir, "seconds": "14.2"}
    host.musterd.record(
        founding.event(60, "lost", "formed", "lost", node=lost, state="unclean"),
        founding.event(72, "fenced", "formed", "fenced", node=lost),
        founding.event(75, "failover", "formed", "moved") | {"fields": moved},
    )
    seen = visit(host.page)
    seen.shows("did not respond, fenced after 12.0 s, 10.0.0.68 on ip-10-0-0-12 after 14.2 s")
    host.musterd.record(founding.event(110, "recovered", "formed", "back", node=lost))
    seen.shows("back after 50 s")
    seen.capture("history")


OUTDATED = "musterd is unreachable. This is its last status."


@pytest.mark.parametrize("died", ["its sockets too", "systemd holds its sockets"])
def test_last_status_stays_while_musterd_is_down(host: Host, visit: Open, died: str) -> None:
    seen = visit(host.page)
    seen.shows("The cluster is healthy")
    host.musterd.wait_until_asked("/v1/events")
    (host.musterd.stop if died == "its sockets too" else host.musterd.hang)()
    seen.shows(OUTDATED, "The cluster was healthy")
    seen.capture("outdated", whole=False)
    host.musterd.start()
    seen.page.get_by_text(OUTDATED).wait_for(state="detached")


def test_last_status_is_read_from_its_file_when_musterd_is_down(host: Host, visit: Open) -> None:
    host.musterd.stop()
    (host.last / "status.json").write_text(json.dumps(asdict(formed())), encoding="utf-8")
    visit(host.page).shows(OUTDATED, "ip-10-0-0-12")


def test_a_link_in_the_place_of_the_last_status_is_not_followed(host: Host, visit: Open) -> None:
    host.musterd.stop()
    (host.last / "roots.json").write_text(json.dumps(asdict(formed())), encoding="utf-8")
    (host.last / "status.json").symlink_to("roots.json")
    seen = visit(host.page)
    seen.shows("musterd is unreachable, and no saved status exists")
    assert "ip-10-0-0-12" not in seen.page.locator("body").inner_text()


def test_user_without_the_group_sees_why_nothing_is_shown(start: Start, visit: Open) -> None:
    seen = visit(start(NOBODY).page)
    seen.shows("You are not allowed to view the cluster", "sudo usermod -aG muster $USER")
    assert axe(seen.page) == []


def poisoned(value: object) -> object:
    """Return a document whose every text ends with what might run or hide something."""
    if isinstance(value, dict):
        return {key: poisoned(each) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [poisoned(each) for each in value]
    return f"{value}{HOSTILE}" if isinstance(value, str) else value


def assert_harmless(seen: Visit) -> None:
    assert seen.page.locator("img, #app script").count() == 0
    assert not {"\x1b", "\u202e"} & set(seen.page.inner_text("body"))
    assert seen.complaints == []


def test_hostile_names_and_reasons_are_shown_as_text(host: Host, visit: Open) -> None:
    """Names, reasons and events come from other nodes, agents and specs."""
    host.musterd.status = {
        key: value if key in {"phase", "schema"} else poisoned(value)
        for key, value in asdict(fenced()).items()
    }
    for each in founding.FOUNDING[0]:
        host.musterd.record({**each, "message": HOSTILE, "fields": poisoned(each["fields"])})
    host.musterd.record(
        founding.event(60, "fenced", "formed", HOSTILE, node=f"db{HOSTILE}", by=HOSTILE)
    )
    seen = visit(host.page)
    seen.shows("<img src=x onerror=alert(1)>", "was fenced manually")
    assert_harmless(seen)


def test_hostile_options_are_shown_as_text(host: Host, visit: Open) -> None:
    """A plan has options of resources, a check and a refusal what other programs said."""
    command = PlanCommand("pcs resource update db fake=", "the spec says so")
    option = PlanDifference("resource db option fake", "", "", drift=False)
    checks = (CheckStatus("clocks", "error", "chrony says: ", "correct it"),)
    refusal = Problem("about:blank", "no", 409, "pcs says: ", "refused", "again")
    host.musterd.raw = {
        "/v1/plan": counted(poisoned(asdict(Plan("ab", (command,), (option,))))),
        "/v1/preflight": counted(poisoned(asdict(Preflight(checks)))),
        "/v1/apply": counted(poisoned(asdict(refusal)), "409 Conflict"),
    }
    seen = visit(host.page)
    seen.page.get_by_role("button", name="Check now").click()
    seen.page.get_by_role("button", name="Compare").click()
    seen.shows("chrony says: <img", "fake=<img")
    seen.page.get_by_role("button", name="Apply").click()
    seen.confirm("Apply")
    seen.shows("pcs says: <img")
    assert_harmless(seen)


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
@pytest.mark.parametrize("width", [1280, 400])
def test_page_is_accessible(host: Host, visit: Open, width: int, *, dark: bool) -> None:
    seen = visit(host.page, width=width, dark=dark)
    for name, status in (
        ("formed", formed()),
        ("fenced", fenced()),
        ("waiting", waiting()),
        ("sixteen", sixteen()),
    ):
        host.musterd.publish("a change", **asdict(status))
        seen.shows(status.reason if name in {"formed", "waiting"} else status.findings[0].what)
        seen.capture(f"{name}-{width}-{'dark' if dark else 'light'}", whole=width > 400)
        assert axe(seen.page) == [], name
        wide = seen.page.evaluate("document.documentElement.scrollWidth")
        assert wide <= width, f"{name} is {wide} pixels wide"


def test_page_is_translated_into_chinese(host: Host, visit: Open) -> None:
    seen = visit(host.page, locale="zh-CN")
    seen.shows("集群运行正常")
    seen.capture("chinese")
    assert seen.page.evaluate("document.documentElement.lang") == "zh-CN"


def test_page_is_in_the_menu_of_cockpit(host: Host, visit: Open) -> None:
    host.musterd.status = asdict(fenced())
    seen = visit(f"{host.url}/muster")
    frame = seen.page.frame_locator("iframe[name$='/muster']")
    frame.get_by_text("ip-10-0-0-13 (i-0123456789abcde3f) is offline").wait_for()
    seen.page.get_by_role("link", name="Cluster").first.wait_for()
    seen.capture("cockpit", whole=False)

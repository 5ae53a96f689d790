"""Reports of drills, the history's events and the nodes' transient attributes open whole."""

import html
import re
from xml.etree import ElementTree

from muster.drill import page
from muster.history.incidents import Event, incidents
from muster_common.model.reports import package_reports, refusals, unconfirmed, unit_reports
from muster_common.pacemaker import attributes, fallback, placeholder
from muster_common.pacemaker.crm_mon import FenceEvent
from stored_samples import CIB, TRANSIENT, V0_3, V0_4, V0_5, V0_6, read_json


def read_report(name):
    [report] = unit_reports.parse_values({"a": TRANSIENT[name]})
    return report


def test_drill_report_without_data_is_drawn():
    report = read_json(V0_3 / "last-drill.json")
    drawn = page.draw(report)
    assert all(f"{step['outage_seconds']:.1f}" in drawn for step in report["steps"])
    assert "token" not in drawn  # it has proven no data


def test_drill_report_is_drawn_with_its_data():
    report = read_json(V0_4 / "last-drill.json")
    drawn = page.draw(report)
    assert f"{report['longest_outage_seconds']:.1f}" in drawn
    assert report["data"]["places"][0] in drawn


def test_drill_report_is_drawn_with_every_step_note_and_incident():
    report = read_json(V0_5 / "last-drill.json")
    drawn = " ".join(html.unescape(re.sub("<[^>]*>", "", page.draw(report))).lower().split())
    told = (
        report["summary"],
        *report["data"]["places"],
        *report["cleared"],
        *(each["description"] for each in report["steps"]),
        *(f"{each['seconds']} s" for each in report["outages"]),
        *(each["detail"] for each in report["notes"]),
        *(each["sentence"] for each in report["history"]),
    )
    assert [each for each in told if each.lower() not in drawn] == []


def test_transient_reports_keep_their_details():
    packages, older = read_report(attributes.PACKAGES), read_report(attributes.OLDER_COPY)
    assert packages.kind == package_reports.SECURITY
    assert package_reports.describe(packages) == "libssl3, openssl"
    assert (older.unit, older.at) == ("d", 1798916400)
    assert "/srv/files" in refusals.describe(read_report(attributes.REFUSALS)).sentence
    assert "/var/cache/files" in unconfirmed.describe(read_report(attributes.UNCONFIRMED)).sentence


def test_fence_of_commits_is_told_from_a_stop():
    status = ElementTree.XML('<r><node_attributes><node name="a"/></node_attributes></r>')
    for name, value in TRANSIENT.items():
        ElementTree.SubElement(status.find(".//node"), "attribute", name=name, value=value)
    fence = FenceEvent("b", "reboot", "success", "2027-01-02 19:00:00Z", "", "a", "")
    assert fallback.is_commits_only(status, fence)


def test_member_that_has_not_joined_is_found_by_its_placeholder():
    states = CIB.iterfind("status/node_state")
    assert [x.get("uname") for x in states if x.find(placeholder.path(x)) is not None] == ["b"]


def test_backup_drill_is_drawn_with_its_source_and_checks():
    report = read_json(V0_6 / "backup-drill.json")
    drawn = " ".join(html.unescape(re.sub("<[^>]*>", "", page.draw(report))).lower().split())
    [backup] = report["backups"]
    told = (report["summary"], backup["point"], backup["data_time"], *backup["checks"])
    assert [each for each in told if each.lower() not in drawn] == []


def test_history_shows_a_refusal_a_restart_and_a_fence_of_commits():
    events = (
        Event(1798914400 + at, kind, fields) for at, kind, fields in read_json(V0_6 / "events.json")
    )
    found = {each.kind: each for each in incidents(events)}
    assert found.keys() == {"work", "restart", "fenced"}
    assert found["work"].detail == "no other node can take over"
    assert found["fenced"].commits_only

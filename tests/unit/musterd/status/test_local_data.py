"""The supervisors' reports about files that stay behind, from their attributes to the advice."""

import re
import tomllib
from dataclasses import asdict, replace
from html import escape
from types import SimpleNamespace
from xml.etree.ElementTree import fromstring

import pytest

from muster_api import goals
from muster_common.messages.stores import local_data as messages
from muster_common.model.reports import unconfirmed, unit_reports
from muster_common.model.reports.local_data import Cause, LocalData, parse_attributes
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import ACKNOWLEDGED, OLDER_COPY, UNCONFIRMED
from muster_common.pacemaker.transition import Action
from muster_common.safety.local_data import move_objection, read
from muster_monitor import health
from muster_spec.spec.loader import of_tables
from muster_spec.tables.data.validation import validate
from musterd.status.subjects import local_data

HEAD = """[cluster]
name = "shop"
size = 3
[[shared_disk]]
name = "disk"
create = { size = 10, iops = 100, format = "xfs" }
[[resource]]
id = "db"
agent = "systemd:db"
"""
DATA = 'data = { directory = "/var/lib/typo", on = "disk", path = "/old" }'
MARK = LocalData("a", "db", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)


def findings(*marks, holder="a", data=DATA, members=""):
    nodes = "".join(
        f'<node name="{x.node}"><attribute name="{x.name}" value="{x.value}"/></node>'
        for x in marks
    )
    running = f'<resource id="db" role="Started"><node name="{holder}"/></resource>'
    shown = f"<resources>{running}</resources><node_attributes>{nodes}</node_attributes>"
    cluster = cluster_state.read(fromstring(f"<r><summary/><nodes>{members}</nodes>{shown}</r>"))
    settings = SimpleNamespace(spec=of_tables(tomllib.loads(HEAD + data)))
    return list(
        local_data.findings(SimpleNamespace(cluster=cluster, settings=settings, facts=None))
    )


@pytest.mark.parametrize("cause", Cause)
def test_every_cause_is_an_error_or_a_question_with_a_complete_text(cause):
    [finding] = findings(MARK._replace(cause=cause))
    assert finding.severity == ("warning" if cause in {Cause.BESIDE, Cause.KEPT} else "error")
    assert not re.search(r"\{\w+\}", finding.sentence + finding.fix)


@pytest.mark.parametrize("cause", [Cause.BESIDE, Cause.KEPT])
def test_question_says_that_it_holds_planned_work_and_is_not_healthy(cause):
    [finding] = findings(MARK._replace(cause=cause))
    status = {"phase": "formed", "findings": [asdict(finding)]}
    assert "planned work waits" in finding.what
    assert goals.missing("healthy", status) == [finding.what]
    assert health.sample(status)[health.HEALTHY] == 0


def test_answer_about_temporary_files_covers_their_next_names():
    [finding] = findings(MARK._replace(directory="/tmp/db-81", example="/tmp/db-81/a"))
    assert 'local_directories = ["/tmp"]' in finding.fix


def attribute(name, value, node="a"):
    return SimpleNamespace(node=node, name=name, value=escape(value))


@pytest.mark.parametrize("kind", [unconfirmed.UNWRITTEN, unconfirmed.UNOBSERVED])
def test_silent_service_is_a_warning(kind):
    value = unit_reports.format_value([unconfirmed.encode(kind, "db", ["/one", "/two"])])
    [finding] = findings(attribute(UNCONFIRMED, value))
    assert (finding.severity, "/one, /two" in finding.sentence + finding.fix) == ("warning", True)


def test_service_on_a_remote_node_is_not_observed():
    remote = '<node name="a" type="remote" online="true"/>'
    assert [each.code for each in findings(members=remote)] == [messages.UNOBSERVED.code]
    assert findings(members=remote, data=DATA.replace(" }", ", verified = true }")) == []


def test_start_on_an_older_copy_is_a_warning_until_it_is_acknowledged():
    start = attribute(OLDER_COPY, "older,disk,1000")
    assert [each.code for each in findings(start)] == [messages.OLDER_COPY.code]
    assert findings(start, attribute(ACKNOWLEDGED, "1001", "b")) == []


def test_both_advised_lines_make_a_valid_spec():
    [finding] = findings(MARK)
    data, local = re.findall(r"`(\w+ = .*?)`", finding.fix)
    corrected, declared = (of_tables(tomllib.loads(HEAD + x)) for x in (data, f"{DATA}\n{local}"))
    assert [*validate(corrected), *validate(declared)] == []
    assert [(each.directory, each.path) for each in corrected.resource[0].directories] == [
        ("/var/lib/typo", "/old"),
        ("/var/lib/db", None),
    ]
    assert declared.resource[0].local_directories == ("/var/lib/db",)


@pytest.mark.parametrize(
    "changes",
    [
        {"directory": "/var/lib/db.sqlite", "example": "/var/lib/db.sqlite"},
        {"directory": "/usr/lib/db/data"},
        {"directory": "/srv/my {files}\x1b[2J\udcff"},
        {"is_in_container": True},
    ],
)
def test_no_line_is_advised_that_data_would_refuse(changes):
    [finding] = findings(MARK._replace(**changes))
    assert "data = " not in finding.fix
    assert (finding.sentence + finding.fix).isprintable()


def test_node_that_the_service_has_left_says_how_to_take_its_files():
    former, present = findings(MARK, MARK._replace(node="b"), holder="b")
    assert ["move db a" in each.fix for each in (former, present)] == [True, False]


@pytest.mark.parametrize("value", ["later:db:/x:/x/y:1:node:more", "?", "beside:db:/x:/x/y:soon"])
def test_report_that_is_not_understood_is_an_error(value):
    [mark] = parse_attributes({"a": {MARK.name: value}})
    assert (mark.cause, mark.is_error) == (Cause.UNKNOWN, True)


def test_stored_report_is_read():
    stored = {"muster-local-data-0": "database:db:/var/lib/db:/var/lib/db/a%3Ab:17:container"}
    expected = MARK._replace(example="/var/lib/db/a:b", since=17, is_in_container=True)
    assert parse_attributes({"a": stored}) == (expected,)


@pytest.mark.parametrize("resources", ["", '<primitive id="db"/>'])
def test_database_of_a_unit_without_data_is_an_error_in_a_cib_without_a_mark(resources):
    pair = f'<nvpair name="{MARK.name}" value="{MARK.value}"/>'
    node = f'<node uname="a"><instance_attributes>{pair}</instance_attributes></node>'
    sections = f"<nodes>{node}</nodes><resources>{resources}</resources>"
    [mark] = read(fromstring(f"<cib><configuration>{sections}</configuration></cib>"))
    assert mark.is_error


def test_only_a_move_away_from_the_files_is_held():
    away = Action("move", "db", "a", "b")
    assert move_objection([MARK], [away]).code == messages.ONLY_COPY.code
    for action in (replace(away, node="b", to="a"), replace(away, resource="web")):
        assert move_objection([MARK], [action]) is None
    assert move_objection([MARK], [Action("restart", "db", "a")]) is None
    assert move_objection([MARK._replace(cause=Cause.BESIDE)], [away]) is not None

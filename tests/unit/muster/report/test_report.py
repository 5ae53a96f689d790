"""`muster report`: the archive has no secrets, and a failing source does not affect the others."""

import re
import stat
import subprocess
import tarfile
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest
from tests.unit.muster import nights, stories
from tests.unit.muster.commands.test_config import CONFIG
from tests.unit.muster.conftest import NOW, Musterd, counted, printed
from tests.unit.muster.history.test_history import FENCES, entry
from tests.unit.muster.pictures import wire
from tests.unit.muster.states import fenced
from tests.unit.muster.timeline.test_timeline import publish

from muster.cli import main as cli
from muster.cli.context import Context
from muster.client import journal
from muster.report import index, machine
from muster.report.hiding import Hider
from muster.report.parts import Source, collect
from muster.timeline import sources as timeline
from muster_api.json_fields import Document

CANARY = "hunter2"
EVIL = "<script>alert(1)</script><img src=x onerror=alert(1)>\"'&\x1b[2J"
SAID = f"it has password={CANARY} and --token {CANARY}, url postgres://me:{CANARY}@db/x"
CIB = f"""<cib><nvpair id="a" name="passwd" value="{CANARY} {CANARY}"/>
<nvpair value="{CANARY}" name="api_key"/><node description="password={CANARY}"/></cib>"""
LOG = f"""Dec 17 pcsd: Authorization: Bearer {CANARY}
Dec 17 pacemaker-based: ++ {CIB}
Dec 17 fence: {{"secret_access_key": "{CANARY}"}} mst1_{CANARY}
-----BEGIN PRIVATE KEY-----
{CANARY}
-----END PRIVATE KEY-----
"""
COROSYNC = f"totem {{\n  token: 3000\n  key: {CANARY}\n  secret: {CANARY}\n}}\n"


class Machine:
    """The programs of a node, each with a canary in what it prints; some are missing."""

    def __init__(self) -> None:
        self.missing: set[str] = set()

    def run(self, words: Any, **_: object) -> subprocess.CompletedProcess[bytes]:
        if words[0] in self.missing:
            raise FileNotFoundError(words[0])
        said = {"cibadmin": CIB, "journalctl": LOG, "crm_mon": f"{SAID}\n{CIB}"}.get(words[0], SAID)
        if "--output=json" in words:
            said = "".join(f"{entry(one)}\n" for one in nights.failover())
        if "--fence-history=3" in words and "--inactive" not in words:
            said = FENCES.replace("no data", f"no data: password={CANARY}")
        return subprocess.CompletedProcess(words, 0, said.encode(), b"")


def worsened(document: Any) -> Any:
    """Return a document with a canary and some HTML behind each text."""
    if isinstance(document, dict):
        return {key: worsened(value) for key, value in document.items()}
    if isinstance(document, list):
        return [worsened(value) for value in document]
    return f"{document} {SAID} {EVIL}" if isinstance(document, str) else document


@pytest.fixture
def node(musterd: Musterd, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Machine:
    """Return a node whose every source has canaries."""
    found = Machine()
    monkeypatch.setattr(subprocess, "run", found.run)
    monkeypatch.setattr(journal, "begins", lambda: NOW)
    monkeypatch.setattr(timeline, "uptime_at", lambda *_: None)
    (tmp_path / "corosync.conf").write_text(COROSYNC, encoding="utf-8")
    monkeypatch.setattr(machine, "COROSYNC_CONF", str(tmp_path / "corosync.conf"))
    status = dict(wire(fenced()))
    status["findings"] = worsened(status["findings"])
    musterd.status = {**status, "reason": f"{SAID} {EVIL}", "password": CANARY}
    events: list[Document] = [{**one, "message": SAID} for one in stories.founding()]
    events.append({**stories.event(40.0, "finding", "formed", SAID), "fields": {"pw": CANARY}})
    publish(musterd, events)
    own = {**musterd.status, "findings": [{"severity": "error", "what": SAID, "cure": SAID}]}
    answers = [{"name": "db2", "status": own}, {"name": "db3", "why": f"{SAID} {EVIL}"}]
    musterd.raw["/v1/members"] = counted({"members": answers})
    command = {"command": f"pcs resource update x password={CANARY}", "why": SAID, "restart": False}
    change = {"what": SAID, "live": SAID, "wanted": SAID, "drift": True, "cure": SAID}
    musterd.raw["/v1/plan"] = counted({"commands": [command], "differences": [change]})
    database = {"id": "db", "options": {"password": CANARY}}
    spec = {"cluster": {"name": "web"}, "resource": [database], "secret": {"token": CANARY}}
    musterd.raw["/v1/config"] = counted({**CONFIG, "spec": spec})
    check = {"check": "ports", "outcome": "error", "what": SAID, "cure": SAID}
    musterd.raw["/v1/preflight"] = counted({"checks": [check], "seconds": 1})
    return found


def reported(context: Context, path: Path) -> dict[str, str]:
    """Make a report; return its files by name."""
    assert cli.main(["report", "--output", str(path)], context) == 0
    with tarfile.open(path) as archive:
        assert all(member.isfile() and member.mode == 0o600 for member in archive)
        read = {member.name: archive.extractfile(member) for member in archive}
        assert len({name.partition("/")[0] for name in read}) == 1
        return {name.partition("/")[2]: file.read().decode() for name, file in read.items() if file}


@pytest.mark.usefixtures("node")
def test_no_secret_of_any_source_is_in_the_archive(context: Context, tmp_path: Path) -> None:
    files = reported(context, tmp_path / "a.tar.gz")
    assert files.keys() == {
        "index.html", "status.txt", "status.json", "members.txt", "cloud.json", "history.txt",
        "timeline.svg", "events.json", "plan.txt", "config.toml", "doctor.txt",
        "journal-muster.txt", "journal-cluster.txt", "crm_mon.txt", "crm_mon.xml", "cib.xml",
        "corosync.conf", "versions.txt",
    }  # fmt: skip
    assert [name for name, text in files.items() if CANARY in text] == []
    # Each had one; the parts of the status in cloud.json have no sentences.
    assert [name for name, text in files.items() if "(hidden)" not in text] == ["cloud.json"]
    assert "token: 3000" in files["corosync.conf"]


@pytest.mark.usefixtures("node")
def test_only_its_owner_can_read_the_archive_and_none_is_replaced(
    context: Context, tmp_path: Path
) -> None:
    path = tmp_path / "a.tar.gz"
    reported(context, path)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    before = path.read_bytes()
    assert cli.main(["report", "--output", str(path)], context) == 1
    assert path.read_bytes() == before


class Page(HTMLParser):
    """Collects the tags of a page, and their attributes."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: set[str] = set()
        self.attributes: set[str] = set()
        self.sources: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.add(tag)
        self.attributes |= {name for name, _ in attrs}
        self.sources += [value or "" for name, value in attrs if name in {"src", "href"}]


@pytest.mark.usefixtures("node")
def test_the_page_has_no_tag_of_others(context: Context, tmp_path: Path) -> None:
    files = reported(context, tmp_path / "a.tar.gz")
    page = Page(files["index.html"])
    assert not page.tags & {"script", "iframe", "object", "link", "form"}
    assert page.attributes <= {
        "alt", "charset", "class", "content", "href", "http-equiv", "lang", "name", "src",
    }  # fmt: skip
    assert all(one in files or one.startswith("data:image/svg+xml;base64,") for one in page.sources)
    assert "\x1b" not in files["index.html"]


@pytest.mark.usefixtures("node")
def test_finding_of_one_member_is_attributed_to_it(context: Context, tmp_path: Path) -> None:
    page = reported(context, tmp_path / "a.tar.gz")["index.html"]
    assert "db2: it has password=(hidden)" in page
    assert "db3 did not answer" in page


def test_missing_parts_are_listed_and_the_rest_is_included(
    node: Machine, musterd: Musterd, context: Context, tmp_path: Path
) -> None:
    musterd.stop()
    node.missing = {"crm_mon", "cibadmin"}
    files = reported(context, tmp_path / "a.tar.gz")
    missing = {"status.txt", "plan.txt", "crm_mon.txt", "cib.xml"}
    assert not missing & files.keys()
    named = set(re.findall(r'missing">([^<]+)<', files["index.html"]))
    assert missing <= named
    assert not named & files.keys()
    assert {"history.txt", "journal-cluster.txt", "corosync.conf"} <= files.keys()
    assert "cib.xml" in printed(context.out)


def test_a_bug_in_one_source_costs_only_that_part() -> None:
    def broken() -> str:
        raise ZeroDivisionError

    first, second = collect([Source("a", "x", broken), Source("b", "x", lambda: "fine")], Hider())
    assert first.why
    assert (second.text, second.why) == ("fine", "")


def test_an_empty_report_is_still_a_page() -> None:
    assert "</html>" in index.page(index.Report({}, "", (), (), "", NOW))


def test_the_page_begins_with_the_errors_of_a_cluster_that_is_formed() -> None:
    formed: Document = {"cluster": {"name": "web"}, "phase": "formed", "reason": "web is formed"}
    broken: Document = {"severity": "error", "what": "web is not running"}

    def head(*findings: Document) -> str:
        status = {**formed, "findings": list(findings)}
        report = index.Report(status, "", [], [], "", NOW)
        return re.sub(r"<[^>]+>", " ", index.page(report).partition("<h2>")[0])

    assert head().split()[-3:] == ["web", "is", "formed"]
    assert head(broken, broken).split()[-5:] == ["2", "errors", "web", "is", "formed"]

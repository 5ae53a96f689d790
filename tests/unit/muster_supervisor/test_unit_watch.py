"""Start guards never block Pacemaker or outlive their resource; notices reach the attribute."""

import os
import time
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.host import unit_state
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.host.unit_state import KILLS_FILE
from muster_common.pacemaker.attributes import KILLS, UNIT_NOTICES
from muster_supervisor.duties.units import UnitWatch
from muster_supervisor.units import guards
from supervisor_host import ScriptedHost

ENABLED = {"UnitFileState": "enabled"}
FENCE = '<primitive id="fence" class="stonith" type="fence_muster"/>'


def wrapped(name, timeout=100):
    operations = "".join(f'<op name="{op}" timeout="{timeout}s"/>' for op in ("start", "stop"))
    return f"""<primitive id="{name}" class="ocf" provider="muster" type="service">
        <instance_attributes><nvpair name="unit" value="{name}"/></instance_attributes>
        <operations>{operations}</operations></primitive>"""


class Member:
    def __init__(self, root):
        self.paths, self.units, self.attributes, self.calls = Paths(root), {}, {}, []
        self.folder, self.version = self.paths.below(guards.FOLDER), 0
        for folder in (self.folder, root / "run/systemd", self.paths.cib.parent):
            folder.mkdir(parents=True)
        self.watch = UnitWatch(ScriptedHost(self.run, paths=self.paths))

    def run(self, words, **_):
        self.calls.append(words[1])
        if words[0] == "attrd_updater":
            self.attributes[words[1].partition("=")[2]] = words[2].partition("=")[2]
        states = ({"Id": n, "LoadState": "loaded", **self.units.get(n, {})} for n in words[3:])
        blocks = ("\n".join(f"{k}={v}" for k, v in state.items()) for state in states)
        return RunResult(0, "\n\n".join(blocks), "")

    def write(self, path, text):
        self.paths.below(path).parent.mkdir(parents=True, exist_ok=True)
        self.paths.below(path).write_text(text)

    def turn(self, resources=None):
        """Return the guarded units and the notices."""
        if resources is not None:
            cib = f"<cib><configuration><resources>{resources}</resources></configuration></cib>"
            self.paths.cib.write_text(cib)
            self.version += 1
            os.utime(self.paths.cib, (0, self.version))
        shown = "".join(f'<attribute name="{k}" value="{v}"/>' for k, v in self.attributes.items())
        status = f'<r><node_attributes><node name="a">{shown}</node></node_attributes></r>'
        self.watch.turn(fromstring(status), "a")
        return sorted(guards.read(self.folder)), self.attributes.get(UNIT_NOTICES, "")


@pytest.fixture
def member(tmp_path):
    return Member(tmp_path)


@pytest.mark.parametrize(
    ("resources", "state"),
    [(FENCE, ENABLED), (wrapped("db"), {}), (f"<clone>{wrapped('db')}</clone>", ENABLED)],
    ids=["deleted", "disabled", "cloned"],
)
def test_guard_is_removed_when_it_is_not_needed(member, resources, state):
    member.units["db.service"] = ENABLED
    assert member.turn(wrapped("db")) == (["db.service"], "guarded,db.service,db.service")
    member.units["db.service"] = state
    assert member.turn(resources) == ([], "")
    assert (list(member.folder.iterdir()), member.calls.count("daemon-reload")) == ([], 2)


@pytest.mark.parametrize("resources", ["", "<broken"])
def test_empty_or_unreadable_cib_removes_no_guard(member, resources):
    member.units["db.service"] = ENABLED
    assert member.turn(wrapped("db")) == member.turn(resources)


@pytest.mark.parametrize(
    ("standard", "library", "state", "kind"),
    [
        ("systemd", "50-pacemaker.conf", "inactive", "guarded"),
        ("systemd", "another way", "inactive", "unguarded"),
        ("systemd", "50-pacemaker.conf", "active", "unguarded"),
        ("service", "50-pacemaker.conf", "inactive", "unguarded"),
    ],
)
def test_native_unit_is_guarded_only_if_pacemaker_marks_it(member, standard, library, state, kind):
    member.write("/usr/lib64/libcrmservice.so.28", library)
    member.units["db.service"] = {**ENABLED, "ActiveState": state}
    guarded, notice = member.turn(f'<primitive id="db" class="{standard}" type="db"/>')
    assert (bool(guarded), notice) == (kind == "guarded", f"{kind},db.service,db.service")


def test_resource_may_start_the_resource_that_it_requires(member):
    member.units = {"db.service": ENABLED, "app.service": {"Requires": "db.service"}}
    member.turn(wrapped("db") + wrapped("app"))
    assert "/{app.service*.d,db.service*.d}/" in guards.read(member.folder)["db.service"]


@pytest.mark.parametrize(
    ("relation", "other", "state", "starter"),
    [
        ("TriggeredBy", "db.socket", ENABLED, "db.socket"),
        ("TriggeredBy", "db.socket", {"ActiveState": "active"}, ""),
        ("TriggeredBy", "db.timer", {"WantedBy": "timers.target"}, "db.timer"),
        ("RequiredBy", "exporter.service", ENABLED, "exporter.service"),
        ("WantedBy", "multi-user.target", {"ActiveState": "active"}, "db.service"),
    ],
)
def test_unit_that_another_one_starts_is_guarded(member, relation, other, state, starter):
    member.units = {"db.service": {relation: other}, other: state}
    assert member.turn(wrapped("db"))[1] == (starter and f"guarded,db.service,{starter}")


@pytest.mark.parametrize(
    ("own", "operation", "notices"),
    [
        ("15min", 100, "start,db.service,900/100 stop,db.service,900/100"),
        ("15min", 990, ""),
        ("infinity", 100, "stop,db.service,inf/100"),
        ("infinity", 990, ""),
        ("1min 30s", 20, ""),
    ],
)
def test_operation_shorter_than_the_units_timeout_is_reported(member, own, operation, notices):
    member.units["db.service"] = {"Type": "notify", "TimeoutStartUSec": own, "TimeoutStopUSec": own}
    assert member.turn(wrapped("db", operation)) == ([], notices)


def test_restart_and_stored_kills_are_published_once(member):
    member.write(unit_state.RESTART_FILE.format(resource="db"), f"start {time.monotonic() - 60}\n")
    member.write(KILLS_FILE, "unresponsive,db.service,17.000")
    assert member.turn(wrapped("db")) == ([], "restarting,db.service,")
    assert member.attributes[KILLS] == "unresponsive,db.service,17.000"
    member.calls.clear()
    member.turn()
    assert member.calls == []


def store(directory, users="db"):
    return f"""<group><primitive id="{directory[1:]}" class="ocf" provider="muster" type="data">
        <instance_attributes><nvpair name="directory" value="{directory}"/>
        <nvpair name="users" value="{users}"/></instance_attributes></primitive></group>"""


@pytest.mark.parametrize("state", [{}, ENABLED], ids=["disabled", "enabled"])
def test_unit_with_data_needs_its_mounts_until_the_data_is_removed(member, state):
    member.units["db.service"] = state
    guarded, _ = member.turn(store("/a") + store("/b", "app db") + wrapped("db") + wrapped("web"))
    assert guarded == ["db.service"]
    text = guards.read(member.folder)["db.service"]
    mounts = "ConditionPathIsMountPoint=/a\nConditionPathIsMountPoint=/b\n"
    assert text.endswith(f"{mounts}X-MusterHasFiles=/a\n")
    assert ("ConditionPathExistsGlob" in text) == bool(state)
    member.turn(wrapped("db"))
    assert "MountPoint" not in guards.read(member.folder).get("db.service", "")


def test_directory_from_the_cib_adds_no_line_to_a_unit(member):
    assert member.turn(store("/a&#10;[Service]") + wrapped("db"))[0] == []

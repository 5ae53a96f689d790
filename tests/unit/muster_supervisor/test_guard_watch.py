"""From the CIB to the guard of a member, and from there to status and doctor."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.messages import instance_role as messages
from muster_common.messages.message import Severity
from muster_common.model.instance_role import NOBODY
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import ROLE_ACCESS
from muster_common.paths import GUARD_STAMP
from muster_supervisor.guard.duty import PROGRAM, GuardWatch
from muster_supervisor.loop import Loop
from muster_supervisor.observation import Observation, Ring
from musterd.status import problems
from musterd.status.subjects import instance_role
from played_guard import ARCHIVE, PlayedGuard, cib
from samples import founder
from supervisor_host import ScriptedHost

UNIT = "muster-imds-guard.service"


class Member(PlayedGuard):
    def __init__(self, root, patch):
        super().__init__(Paths(root), patch)
        self.now, self.value = 0.0, ""
        self.add(PROGRAM).touch()

    def add(self, path):
        self.paths.below(path).parent.mkdir(parents=True, exist_ok=True)
        return self.paths.below(path)

    def boot(self):
        self.noted, self.value = set(), ""
        self.load()
        self.duty = GuardWatch(ScriptedHost(self._run, lambda: self.now, self.paths))

    def _run(self, words, **_):
        if words[0] == "attrd_updater":
            self.value = words[-1].partition("=")[2]
        return self.run(words) or RunResult(0, "", "")

    def _status(self):
        shown = f'<node name="a"><attribute name="{ROLE_ACCESS}" value="{self.value}"/></node>'
        return fromstring(f"<r><summary/><nodes/><node_attributes>{shown}</node_attributes></r>")

    def turn(self, **how):
        self.now += 60
        ring = Ring(1, {1: 1}, 1, 1, quorate=True)
        seen = Observation(self.now, self.now, ring=ring, names={1: "a"}, status=self._status())
        assert self.duty.is_due(seen)
        self.duty.work(replace(seen, **how))

    def findings(self):
        self.turn()
        self.cluster = cluster_state.read(self._status())
        found = problems.findings(replace(founder(), cluster=self.cluster), 0)
        return [each for each in found if each.code.startswith("role-")]


@pytest.fixture
def member(tmp_path, monkeypatch):
    return Member(tmp_path, monkeypatch)


def boot_with(member, text):
    member.paths.cib.write_text(text)
    member.boot()


def test_new_node_is_guarded_from_its_boot_through_its_founding(member):
    member.boot()
    for text in ("<cib><configuration><resources/></configuration></cib>", cib(NOBODY)):
        member.paths.cib.write_text(text)
        member.turn()
        admitted = [user for user in member.uids if member.answers(user)]
        assert admitted == ["root", "musterd", "hacluster"]
    assert member.loads == 1


def test_joining_node_follows_the_cib_while_the_first_probe_is_blocked(member):
    def stop(*_):
        raise SystemExit

    member.boot()
    member.paths.cib.write_text(cib())
    host, threads = member.duty.host, []
    host.spawn, host.unresponsive, member.duty.pause = threads.append, stop, stop
    for run in (Loop(host, [lambda _: member.duty]).run, lambda: threads[0]()):
        with pytest.raises(SystemExit):
            run()
    assert member.answers("app")


def test_refusal_is_for_doctor_and_not_for_status(member):
    boot_with(member, cib(NOBODY))
    assert not member.answers("www-data")
    assert member.findings() == []
    [check] = instance_role.list_checks(member.cluster, "b")
    assert (check.params, check.severity) == ({"node": "a", "users": "www-data"}, Severity.WARNING)


@pytest.mark.parametrize(
    ("options", "answers"),
    [(ARCHIVE, True), ("", False), ('<nvpair name="archive" value="none"/>', False)],
)
def test_postgres_has_the_role_only_for_an_archive(member, options, answers):
    boot_with(member, cib(NOBODY, options))
    assert member.answers("postgres") == answers


def test_upgraded_cluster_is_observed_until_its_users_are_named(member):
    boot_with(member, cib(database=ARCHIVE))
    [finding] = member.findings()
    assert "`users = []`" in finding.cure
    assert member.answers("app")
    assert member.answers("postgres")
    member.turn()
    member.boot()
    [finding] = member.findings()
    assert (finding.code, finding.severity) == (messages.OPEN_TO_ALL.code, Severity.WARNING)
    assert finding.what.endswith("would shut out app")
    assert '`users = ["app"]`' in finding.cure
    assert member.answers("www-data")

    member.paths.cib.write_text(cib("app", ARCHIVE))
    assert member.findings() == []
    assert [member.answers(each) for each in ("app", "postgres", "www-data")] == [True, True, False]


@pytest.mark.parametrize("how", [{}, {"managed": False}, {"status": None}])
def test_replacement_node_opens_once_it_has_the_cib_of_an_unguarded_cluster(member, how):
    member.boot()
    assert not member.answers("app")
    member.paths.cib.write_text(cib())
    member.turn(**how)
    assert member.answers("app")
    member.paths.cib.unlink()  # its next boot does not depend on that file
    member.boot()
    assert member.answers("app")


def test_unit_that_was_enabled_by_hand_keeps_enforcing(member):
    member.add(f"/etc/systemd/system/sysinit.target.wants/{UNIT}").symlink_to(f"/lib/{UNIT}")
    boot_with(member, cib(database=ARCHIVE))
    assert member.findings() == []
    assert [member.answers(each) for each in ("postgres", "www-data")] == [True, False]


def test_user_is_admitted_once_it_exists_and_its_uid_only_as_long(member):
    boot_with(member, cib("later"))
    member.uids["later"] = 1234
    member.turn()
    assert member.answers("later")
    member.uids["successor"] = member.uids.pop("later")
    member.turn()
    assert not member.answers("successor")


@pytest.mark.parametrize("value", ["x; flush ruleset", "99999999999", "²", ","])
def test_value_that_was_set_by_hand_admits_nobody_by_mistake(member, value):
    boot_with(member, cib(value))
    assert (member.access.is_enforced, member.access.uids) == (True, (0, 990, 991))


@pytest.mark.parametrize("damage", [b"", b"[]", b"{}", b"\xff"])
def test_damaged_copy_of_the_policy_gives_way_to_the_cib(member, damage):
    member.add("/var/lib/muster-helper/role-policy.json").write_bytes(damage)
    boot_with(member, cib("app"))
    assert [member.answers(each) for each in ("app", "www-data")] == [True, False]


def test_stopped_guard_is_a_warning_unless_it_is_masked(member):
    boot_with(member, cib(NOBODY))
    member.paths.below(GUARD_STAMP).unlink()
    assert [each.code for each in member.findings()] == [messages.GUARD_OFF.code]
    member.add(f"/etc/systemd/system/{UNIT}").symlink_to("/dev/null")
    assert (member.findings(), member.loads) == ([], 1)

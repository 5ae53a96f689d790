"""A service stays with the only copy of its data; with the real scheduler and tools on a CIB file.

After the report, nothing of muster runs unless a test says so: the scheduler alone must hold it.
"""

from pathlib import Path
from types import SimpleNamespace
from xml.etree.ElementTree import XML, SubElement, tostring

import pytest
from tests.lab.scheduler import test_disk_verdicts as disks
from tests.lab.scheduler.test_address_bans import A, B, C, arranged
from tests.lab.scheduler.test_data_placement import FRONT, LAYOUTS, service
from tests.lab.scheduler.test_retries import Supervised, dummy

from muster.backup import merging
from muster.cli import failovers
from muster.cluster import cluster_change, last_copy, moves, programs
from muster.errors import ClientError
from muster_agent.data import history
from muster_common.host.paths import Paths
from muster_common.messages.cluster.last_copy import AWAITS_NODE, NODE_REMOVED
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reports.disks import DiskHold
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker import cluster_state, lasting, live
from muster_common.records.keeper import Keeper
from muster_common.safety import local_data, only_copy
from muster_common.safety.only_copy_upkeep import Upkeep
from muster_supervisor.disks.notes import Request
from muster_supervisor.duties.data import DataWatch
from muster_supervisor.observation import Observation
from musterd.status.subjects import successors
from supervisor_host import ScriptedHost

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes]

DIRECTORY, NOW = "/var/lib/it's db", 1_800_000_000.0
PLAIN = {"resource": [dummy("db")], "address": [FRONT | {"with": "db"}]}
STORES = {
    "shared_disk": [{"name": "d", "volume": "vol-01234567"}],
    "efs": [{"name": "e", "file_system": "fs-01234567"}],
}


def finding(node, cause=Cause.DATABASE, resource="db", directory=DIRECTORY):
    return LocalData(node, resource, cause, directory, f"{directory}/tables", 1)


def publish(cluster, node, *marks):
    """Have a node's supervisor replace its reports."""
    duty = DataWatch(ScriptedHost(cluster, lambda: NOW))
    duty.seen = Observation(0, 0)
    present = {x.name: x for x in local_data.read(XML(cluster.file.read_bytes())) if x.node == node}
    assert duty._publish(node, present, {each.name: each for each in marks})


class Cluster(Supervised):
    """`db` begins on `holder`."""

    def prepare(self, tables=PLAIN):
        self.found(tables)
        self.holder = self.place("db")
        self.others = [each for each in self.nodes if each != self.holder]
        return self

    def __call__(self, argv, **options):
        if argv[:2] == ("crm_resource", "--wait"):
            self.settle()
            return self.tool("crm_mon", "--version")
        if "--move" in argv:
            return self.tool(*argv)
        return super().__call__(argv, **options)

    @property
    def cib(self):
        return XML(self.file.read_bytes())

    @property
    def places(self):
        return [node for name, node in self.roles if name == "db"]

    def edit(self, change):
        change(cib := self.cib)
        self.file.write_bytes(tostring(cib))

    def command(self, *words):
        assert self.tool(*words).code == 0
        return self.settle()

    def report(self, cause=Cause.DATABASE):
        publish(self, self.holder, finding(self.holder, cause))
        assert self.settle() == []

    def review(self, declared=(), now=NOW):
        """Give the supervisor of each node that is online a turn."""
        for node in cluster_state.read(status := self.status()).online:
            upkeep = Upkeep(live.Tools(self, 10), node, lambda _: None)
            if upkeep.is_needed(status):
                upkeep.review(status, lambda _, directory: directory in declared, now)
        return self.settle()

    def keep_records(self, nodes=None):
        """Have members store, repair and announce the records; by default all that are online."""
        for node in cluster_state.read(self.status()).online if nodes is None else nodes:

            def run(argv, node=node, **options):
                if argv[0] == "attrd_updater":  # it needs a daemon
                    name, value = (word.partition("=")[2] for word in argv[1:])
                    argv = live.set_attribute(node, name, value, transient=True)
                return self(argv, **options)

            Keeper(node, live.Tools(run, 10), lambda _: None, Paths(self.folder / node)).read()

    def lose(self, node):
        """Crash a node, have it fenced, and elect another DC."""
        survivor = next(each for each in self.nodes if each != node)
        self.edit(lambda cib: cib.set("dc-uuid", str(self.nodes.index(survivor) + 1)))
        assert "fence" in {each.action for each in self.settle(f"--node-fail={node}")}

    def boot(self, node):
        return self.settle(f"--node-up={node}")

    def purge(self, node):
        """Remove a node as `crm_node --remove` does."""
        for path in (f"//nodes/node[@uname='{node}']", f"//node_state[@uname='{node}']"):
            self.command("cibadmin", "--delete", "--xpath", path)

    def add(self, node):
        number = str(self.nodes.index(node) + 1)
        self.edit(lambda cib: SubElement(cib.find(".//nodes"), "node", id=number, uname=node))
        self.boot(node)

    def findings(self):
        return [each.code for each in successors.findings(cluster_state.read(self.status()))]

    def move(self, to="", *, accepted, resource="db"):
        """Do root's part of `muster move`."""
        context = SimpleNamespace(wall=lambda: NOW, say=lambda *_: None, complain=lambda _: None)
        if waiting := moves.prepare_release(resource, to, NOW):
            failovers.release(context, waiting, 60, accepted=accepted)
            return
        with failovers.moving(failovers.check_move(context, resource, to, accepted=accepted)):
            self.review_before_the_stop()
            self.settle()

    def review_before_the_stop(self, now=NOW):
        upkeep = Upkeep(live.Tools(self, 10), self.holder, lambda _: None)
        upkeep.review(self.status(), lambda *_: False, now)


@pytest.fixture(params=["bookworm", pytest.param("trixie", marks=pytest.mark.long)])
def blank(request, tmp_path, monkeypatch):
    cluster = Cluster(tmp_path, suite=request.param)

    def run(words, _show=None):
        assert cluster(tuple(words)).code == 0

    monkeypatch.setattr(programs, "_run", cluster)
    monkeypatch.setattr(cluster_change, "run", run)
    monkeypatch.setattr(last_copy, "time", SimpleNamespace(time=lambda: NOW))
    monkeypatch.setattr(last_copy, "check", lambda *_, **__: None)  # it asks the helper
    return cluster


@pytest.fixture
def cluster(blank):
    return blank.prepare()


@pytest.fixture
def held(cluster):
    cluster.report()
    return cluster


@pytest.fixture
def waiting(held):
    held.lose(held.holder)
    return held


# --- the hold ---


@pytest.mark.parametrize("layout", ["no data", *LAYOUTS])
def test_service_waits_for_its_crashed_node_and_returns_there(blank, layout):
    cluster = blank.prepare(STORES | LAYOUTS[layout] if layout in LAYOUTS else PLAIN)
    before = {key for key in cluster.roles if not key[0].startswith("fence-")}
    cluster.report()
    assert cluster.findings() == []
    cluster.lose(cluster.holder)
    assert (cluster.places, cluster.findings()) == ([], [AWAITS_NODE.code])
    cluster.boot(cluster.holder)
    assert (before - cluster.roles.keys(), cluster.findings()) == (set(), [])


def test_repeated_failures_and_their_retries_start_it_only_on_its_node(held):
    held.break_start("db", [held.holder])
    held.review()
    held.run(2)
    assert (held.places, held.findings()) == ([], [AWAITS_NODE.code])
    held.faults.clear()
    held.run(2)
    assert held.places == [held.holder]


@pytest.mark.parametrize(
    "cause", [Cause.BESIDE, Cause.LEFT_BEHIND, Cause.RENAMED, Cause.DELETED, Cause.UNMOUNTED]
)
def test_report_that_the_same_node_would_not_cure_costs_no_outage(cluster, cause):
    cluster.report(cause)
    cluster.lose(cluster.holder)
    assert len(cluster.places) == 1


def test_other_service_of_the_store_fails_over(sharing):
    cluster = sharing
    cluster.lose(cluster.holder)
    cluster.review()
    assert (cluster.places, cluster.place("app") in cluster.others) == ([], True)
    cluster.boot(cluster.holder)
    assert cluster.place("db") == cluster.place("app") == cluster.holder
    assert cluster.review() == []
    cluster.break_start("app", [cluster.holder])
    assert cluster.places == [cluster.holder]


def test_finding_of_an_upgraded_node_gets_its_hold(cluster):
    mark = finding(cluster.holder)
    cluster.command(*live.set_attribute(cluster.holder, mark.name, mark.value))
    assert cluster.review() == []
    assert local_data.read(cluster.cib) == (mark,)
    cluster.commands.clear()
    cluster.review()
    assert [words for words in cluster.commands if "--query" not in words] == []
    cluster.lose(cluster.holder)
    assert cluster.places == []


def test_service_that_wrote_its_files_when_it_was_disabled_starts_only_there(cluster):
    cluster.command(*live.disable("db"))
    publish(cluster, cluster.others[0], finding(cluster.others[0]))
    cluster.report()
    assert [each.node for each in only_copy.read(cluster.cib)] == [cluster.holder]


# --- it stops no running service ---


@pytest.mark.parametrize("has_own", [False, True])
def test_old_finding_of_another_node_does_not_stop_the_service(cluster, has_own):
    former = cluster.others[0]
    publish(cluster, former, finding(former))
    if has_own:
        cluster.report()
    assert (cluster.review(), cluster.places) == ([], [cluster.holder])
    cluster.lose(cluster.holder)
    assert len(cluster.places) == (0 if has_own else 1)


def test_hold_is_not_written_after_the_service_has_left(cluster):
    commands = [*only_copy.follow(cluster.cib, cluster.holder, [finding(cluster.holder)], NOW)]
    cluster.move(cluster.others[0], accepted=False)
    assert [cluster.tool(*words).code != 0 for words in commands] == [True, True]
    assert (cluster.settle(), cluster.places) == ([], cluster.others[:1])


def test_change_of_its_directories_disturbs_nothing(held):
    publish(held, held.holder, finding(held.holder), finding(held.holder, directory="/srv/b"))
    assert held.settle() == []
    assert [each.directories for each in only_copy.read(held.cib)] == [("/srv/b", DIRECTORY)]


@pytest.mark.parametrize("request_", [Request(("",)), Request(("other",), needs_mount=True)])
def test_node_with_a_bad_disk_is_neither_fenced_nor_put_on_standby(tmp_path, request_):
    cluster = arranged(tmp_path, [disks.ON])
    publish(cluster, A, finding(A, resource="web"))
    assert disks.answer(cluster, A, request_, {B, C}) is DiskHold.NO_SUCCESSOR


# --- nothing automatic releases it ---


def test_hold_outlasts_the_removal_of_its_node_and_a_replacement_with_the_same_name(waiting):
    waiting.review()
    waiting.purge(waiting.holder)
    waiting.review()
    assert (waiting.places, waiting.findings()) == ([], [NODE_REMOVED.code])
    waiting.add(waiting.holder)
    waiting.review()
    waiting.run(1)
    assert (waiting.places, waiting.findings()) == ([], [NODE_REMOVED.code])


def test_error_that_a_stop_turns_into_another_keeps_the_hold(cluster):
    cluster.report(Cause.OWN_VIEW)
    cluster.break_start("db", [cluster.holder])
    publish(cluster, cluster.holder, finding(cluster.holder, Cause.LEFT_BEHIND))
    cluster.review()
    assert cluster.places == []


def test_hold_is_no_part_of_a_backup_and_outlasts_its_restore(cluster):
    backup = cluster.cib
    cluster.report()
    assert lasting.digest(cluster.cib) == lasting.digest(backup)
    assert only_copy.read(merging.merged(cluster.cib, backup)) == only_copy.read(cluster.cib)
    assert only_copy.read(merging.merged(backup, cluster.cib)) == ()


def test_first_copy_waits_for_the_node(waiting):
    assert history.choose_source(waiting.cib, Path(DIRECTORY), "") == waiting.holder
    assert history.choose_source(waiting.cib, Path("/srv/other"), "") == ""


# --- its release ---


def test_hold_ends_with_its_finding_and_leaves_nothing(held):
    publish(held, held.holder)
    held.keep_records()
    assert held.review() == []
    assert "muster-only-copy" not in held.file.read_text()
    held.lose(held.holder)
    assert len(held.places) == 1


def test_first_copy_ends_the_hold(held, monkeypatch):
    monkeypatch.setattr(history, "cib", lambda: held.cib)
    monkeypatch.setattr(
        history.process, "run", lambda words, **_: held.tool(Path(words[0]).name, *words[1:])
    )
    history.withdraw_reports(held.holder, Path(DIRECTORY))
    assert (only_copy.read(held.cib), local_data.read(held.cib)) == ((), ())


@pytest.mark.parametrize("is_removed", [False, True])
def test_answer_in_the_spec_releases_it_while_the_node_is_gone(waiting, is_removed):
    if is_removed:
        waiting.purge(waiting.holder)
    waiting.review(declared=["/srv/other"])
    assert waiting.places == []
    waiting.review(declared=[DIRECTORY])
    assert (len(waiting.places), waiting.findings()) == (1, [])


@pytest.mark.parametrize("state", ["running", "failed", "dead", "removed"])
@pytest.mark.parametrize("has_destination", [False, True])
def test_move_needs_the_override(held, state, has_destination):
    if state == "failed":
        held.break_start("db", [held.holder])
    elif state != "running":
        held.lose(held.holder)
    if state == "removed":
        held.purge(held.holder)
    to, before = held.others[-1] if has_destination else "", held.file.read_bytes()
    with pytest.raises(ClientError, match=ONLY_COPY.code) as refused:
        held.move(to, accepted=False)
    assert "sudo muster move db --accept-data-loss" in refused.value.fix
    assert held.file.read_bytes() == before
    held.move(to, accepted=True)
    if state == "dead":
        held.boot(held.holder)
    assert (held.review(), held.findings()) == ([], [])
    assert held.place("db") in ([to] if to else held.others)


def test_move_of_its_address_needs_the_override_too(held):
    with pytest.raises(ClientError, match=ONLY_COPY.code):
        held.move(held.others[0], accepted=False, resource="front")


def test_leave_with_the_override_releases_the_services_of_a_dead_node(waiting):
    last_copy.authorize(last_copy.LEAVE, [waiting.others[0]], accepted=True)
    assert waiting.settle() == []
    last_copy.authorize(last_copy.LEAVE, [waiting.holder], accepted=True)
    waiting.settle()
    assert len(waiting.places) == 1


def test_release_lapses_if_the_service_stays(held):
    last_copy.release(lambda _: True)
    held.review(now=NOW + only_copy.GRACE - 1)
    assert only_copy.read(held.cib) == ()
    assert held.review(now=NOW + only_copy.GRACE + 1) == []
    assert "muster-released" not in held.file.read_text()
    held.lose(held.holder)
    assert held.places == []


def test_release_is_not_undone_by_a_supervisor_that_has_read_the_cib_before(cluster):
    commands = [*only_copy.follow(cluster.cib, cluster.holder, [finding(cluster.holder)], NOW)]
    cluster.report()
    last_copy.release(lambda _: True)
    assert [cluster.tool(*words).code != 0 for words in commands] == [True, True]


# --- services that share its store ---


@pytest.fixture
def sharing(blank):
    """The scheduler prefers the wishes of `app`, whose name comes first."""
    cluster = blank.prepare(STORES | {"resource": [service("db", "d"), service("app", "d")]})
    cluster.report()
    return cluster


def test_failure_of_another_service_does_not_take_the_store_away(sharing):
    sharing.break_start("app", [sharing.holder])
    assert (sharing.review(), sharing.places) == ([], [sharing.holder])


@pytest.mark.parametrize("is_disabled", [False, True])
def test_other_service_leaves_a_node_on_standby(sharing, is_disabled):
    if is_disabled:
        sharing.command(*live.disable("db"))
    sharing.command(*live.set_attribute(sharing.holder, "standby", "on"))
    sharing.review()
    assert (sharing.review(), sharing.places) == ([], [])
    assert sharing.place("app") in sharing.others


def test_move_of_another_service_needs_the_override_and_takes_the_store(sharing):
    with pytest.raises(ClientError, match=ONLY_COPY.code):
        sharing.move(sharing.others[0], accepted=False, resource="app")
    sharing.move(sharing.others[0], accepted=True, resource="app")
    assert sharing.place("db") == sharing.place("app") == sharing.others[0]


def test_store_is_free_once_the_hold_was_deleted_with_its_service(sharing):
    [hold] = only_copy.read(sharing.cib)
    sharing.command(*live.delete_location(hold.constraint))
    publish(sharing, sharing.holder)
    assert sharing.review() == []
    assert b"muster-only-copy" not in tostring(sharing.cib.find("configuration/constraints"))


def test_hold_is_valid_in_the_schema(blank):
    cib = XML(blank.tool("cibadmin", "--empty").out)
    SubElement(cib.find(".//nodes"), "node", id="1", uname=A)
    agent = {"class": "ocf", "provider": "pacemaker", "type": "Dummy"}
    SubElement(SubElement(cib.find(".//resources"), "group", id="g"), "primitive", agent, id="db")
    options = SubElement(cib.find(".//crm_config"), "cluster_property_set", id="options")
    SubElement(options, "nvpair", id="unfenced", name="stonith-enabled", value="false")
    blank.start(cib)
    publish(blank, A, finding(A))
    assert [each.anchored for each in only_copy.read(blank.cib)] == [{"g"}]
    assert blank.tool(*live.verify(str(blank.file))).code == 0

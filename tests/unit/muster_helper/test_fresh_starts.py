"""A plan, `--prune` and `restore` refuse to start a service without its data, unless requested."""

import time
from dataclasses import replace
from xml.etree.ElementTree import SubElement, fromstring

import pytest

from data_cibs import STORE, create_cib, write_entry
from fake_node import FakeNode
from muster.backup import merging
from muster.errors import ClientError
from muster.history import fresh_starts as history
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.stores import data as messages
from muster_common.model.config_diff import Difference, Part, Place
from muster_common.pacemaker import lasting
from muster_common.pacemaker.attributes import DATA_LEDGER, STORE_QUERY
from muster_common.records import data_ledger
from muster_common.records.data_ledger import FreshStart, LedgerEntry
from muster_common.records.data_query import StoreQuery, StoreReply
from muster_helper.cluster import agent_swap, store_query
from muster_helper.maintenance import fresh_starts
from muster_spec.spec.loader import of_tables
from muster_supervisor.duties.store_query import StoreQueries
from muster_supervisor.observation import Observation, Ring
from muster_supervisor.units import rules
from supervisor_host import ScriptedHost

ENTRY = LedgerEntry("/db", STORE, "/db", ("db",), ("db.service",), ("0badf00d",))
MISSING = StoreReply({"/db": messages.FILES_MISSING()})
PATH = Place("resource", "d-db-copy", Part.OPTION, "path")
DEVICE = Place("resource", "d-mount", Part.OPTION, "device")
MOUNTED = """<crm_mon><resources><resource id="d-mount" role="Started" active="true">
    <node name="b"/></resource></resources></crm_mon>"""


def spec(*directories, services=("db",), **requests):
    data = [{"directory": each, "on": "d"} for each in directories]
    keys = {"data": data or False, "fresh_start": {f"/{k}": v for k, v in requests.items()}}
    return of_tables(
        {
            "cluster": {"name": "web", "size": 3},
            "shared_disk": [{"name": "d", "create": {"size": 4, "iops": 100}}],
            "resource": [{"id": name, "agent": f"systemd:{name}", **keys} for name in services],
        }
    )


class Cluster:
    """`db` runs with /db, which node b has mounted; `reply` is that node's, None for silence."""

    def __init__(self, host):
        self.cib, self.cluster = create_cib("/db"), fromstring(MOUNTED)
        self.host, self.queries, self.reply = replace(host, run=self.run), [], StoreReply({})

    def run(self, words, **_):
        if "constraints" in words:
            self.cib.find(".//constraints").append(fromstring(words[-1]))
        elif words[0] == "cibadmin":
            holder = fromstring(
                f"<c><configuration><crm_config>{words[-1]}</crm_config></configuration></c>"
            )
            write_entry(self.cib, *data_ledger.read(holder).values())
        elif words[-1].startswith("--update="):
            self.queries.append(words[-1].partition("=")[2])
        elif "--query" in words and self.reply is not None:
            return RunResult(0, f'host="b" value="{self.reply.format(self.queries[-1])}"', "")
        return RunResult(0, "", "")

    def review(self, wanted, *places, given=None):
        changes = [Difference("", "", "", drift=False, cure="", place=each) for each in places]
        return fresh_starts.review(self, given or spec(), wanted, changes)


@pytest.fixture(params=["ledger", "0.4.0"])
def cluster(request, tmp_path, monkeypatch):
    monkeypatch.setattr(store_query, "PATIENCE", 0)
    made = Cluster(FakeNode(tmp_path).host())
    made.host.paths.state.mkdir(parents=True, exist_ok=True)
    if request.param == "ledger":
        write_entry(made.cib, ENTRY)
    return made


def assert_refused(message, call, *arguments, **options):
    with pytest.raises(HelperError) as raised:
        call(*arguments, **options)
    assert raised.value.code == message.code


def test_another_path_needs_the_holders_consent_and_only_that_is_remembered(cluster):
    wanted = create_cib("/db", path="/new")
    for cluster.reply, message in (
        (MISSING, messages.FILES_MISSING),
        (None, messages.STORE_SILENT),
    ):
        assert_refused(message, cluster.review, wanted, PATH)
    cluster.reply = StoreReply({})
    [switch] = cluster.review(wanted, PATH).differences  # the files there may be outdated
    assert "/db" in switch.cure
    assert cluster.review(wanted, PATH) == fresh_starts.Review([switch])
    assert len(cluster.queries) == 3
    query = StoreQuery.parse(cluster.queries[-1], time.time())
    assert (query.node, [each.path for each in query.starts]) == ("b", ["/new"])


def test_request_is_named_and_a_spent_one_allows_nothing(cluster):
    cluster.reply, wanted = MISSING, create_cib("/db", path="/new", fresh_start="one")
    [named] = cluster.review(wanted, PATH).differences
    assert ("/new" in named.wanted, "one" in named.wanted, named.drift) == (True, True, False)
    write_entry(cluster.cib, replace(ENTRY, requests=(FreshStart("one", 0, ""),)))
    assert_refused(messages.FILES_MISSING, cluster.review, wanted, PATH)


def test_label_that_means_no_is_refused_unless_it_has_been_used(cluster):
    def review():
        return cluster.review(create_cib("/db", fresh_start="no"), given=spec("/db", db="no"))

    assert_refused(fresh_starts.FRESH_START_NEGATIVE, review)
    write_entry(cluster.cib, replace(ENTRY, requests=(FreshStart("no", 0, ""),)))
    assert review() == fresh_starts.Review()


def test_other_changes_ask_nobody_and_another_volume_is_named(cluster):
    assert cluster.review(create_cib("/db")) == fresh_starts.Review()
    assert len(cluster.review(create_cib("/db"), DEVICE).differences) == 1
    assert cluster.queries == []


@pytest.mark.parametrize(
    "wanted", [create_cib(), create_cib("/typo"), create_cib(services=("db-renamed",))]
)
def test_used_directory_is_not_removed_or_renamed(cluster, wanted):
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, wanted)
    cluster.reply = StoreReply({}, ("/db",))
    assert cluster.review(wanted).commands == ()


def test_directory_goes_with_its_service(cluster):
    assert cluster.review(create_cib(services=())) == fresh_starts.Review()
    assert not fresh_starts.release(cluster, spec(services=()), ["d-db", "d-db-copy", "db"])


@pytest.mark.parametrize("name", ["d-db", "d-db-copy", "d-mount", "d-store", "order"])
def test_prune_needs_proof_or_a_request(cluster, name):
    SubElement(cluster.cib.find(".//constraints"), "rsc_order", id="order", first="d-db", then="db")
    assert not fresh_starts.release(cluster, spec(), ["unrelated"])
    assert_refused(messages.DIRECTORY_ABANDONED, fresh_starts.release, cluster, spec(), [name])
    cluster.reply = None
    assert_refused(messages.STORE_SILENT, fresh_starts.release, cluster, spec(), [name])
    assert fresh_starts.release(cluster, spec(db="one"), [name])
    assert [each.directories for each in rules.services(cluster.cib)] == [()]
    assert [each.cause for each in history.read(cluster.cib)] == [messages.FRESH_STARTED.code]


@pytest.mark.parametrize("mount", ["d-db", "d-store"])
def test_service_stays_ordered_after_its_mount_until_that_is_pruned(cluster, mount):
    SubElement(cluster.cib.find(".//group"), "primitive", id="d-db")
    SubElement(cluster.cib.find(".//constraints"), "rsc_order", id="order", first="d-db", then="db")
    for _ in range(2):  # the second follows an interrupted one
        deleted = [mount, *(each.get("id") for each in cluster.cib.iter("rsc_order"))]
        fresh_starts.release(cluster, spec(db="one"), deleted)
        kept = (each for each in cluster.cib.iter("rsc_order") if each.get("id") not in deleted)
        assert [(each.get("first"), each.get("then")) for each in kept] == [("d-db", "db")]


def test_prune_of_a_directory_that_was_never_used_is_no_fresh_start(cluster):
    cluster.reply = StoreReply({}, ("/db",))
    assert fresh_starts.release(cluster, spec("/right"), ["d-db"])
    assert [*history.read(cluster.cib)] == []


def test_mount_that_pcs_has_deleted_holds_the_unit_until_a_request_is_applied(cluster):
    cluster.cib = create_cib()
    write_entry(cluster.cib, ENTRY)
    assert [each.directories for each in rules.services(cluster.cib)] == [("/db",)]
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, create_cib())
    review = cluster.review(create_cib(), given=spec(db="one"))
    [command] = review.commands
    after = review.add_input(cluster.cib)
    assert agent_swap.element(after, command.element).get("id") == DATA_LEDGER
    assert [each.directories for each in rules.services(after)] == [()]


def test_service_that_leaves_a_shared_directory_needs_a_request_too(cluster):
    cluster.cib = create_cib("/db", services=("db", "web"))
    wanted = create_cib("/db", services=("db", "web"), users="db")
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, wanted)
    [entry] = cluster.review(wanted, given=spec(db="one")).given_up
    assert (entry.users, entry.has_data) == (("db",), True)


def test_restore_keeps_the_ledger_and_refuses_a_backup_without_the_mount(cluster):
    assert lasting.digest(cluster.cib) == lasting.digest(create_cib("/db"))
    same = merging.merged(cluster.cib, create_cib("/db"))
    merging.require_data_kept(cluster.cib, same)
    assert data_ledger.read(same) == data_ledger.read(cluster.cib)
    with pytest.raises(ClientError):
        merging.require_data_kept(cluster.cib, merging.merged(cluster.cib, create_cib()))


@pytest.mark.parametrize(
    ("options", "filled"),
    [
        ({}, ("/db",)),
        ({"may_be_empty": "true"}, ()),
        ({"users": "db consumer"}, ()),
    ],
)
def test_unit_is_guarded_against_an_emptied_directory(options, filled):
    cib = create_cib("/db", **options)
    write_entry(cib, ENTRY)
    assert [each.filled for each in rules.services(cib)] == [filled]


def test_supervisor_serves_each_valid_query_for_its_node_once():
    ran = []
    host = ScriptedHost(lambda words, **_: ran.append(words[-1]) or RunResult(0, "", ""), time.time)
    duty, own = StoreQueries(host), StoreQuery("b", leaves=("/db",)).format(time.time())
    for value in (own, own, StoreQuery("c").format(time.time()), StoreQuery("b").format(0), "x"):
        status = fromstring(f"""<crm_mon><node_attributes><node name="a">
            <attribute name="{STORE_QUERY}" value="{value}"/></node></node_attributes></crm_mon>""")
        seen = Observation(0, 0, ring=Ring(1, {1: 1}, 1, 1, True), names={1: "b"}, status=status)
        if duty.is_due(seen):
            duty.work(seen)
    assert ran == [own]

"""What a drill claims about a service's data, and that it leaves no token behind."""

from xml.etree import ElementTree

import pytest
from tests.unit.muster.conftest import context_in

from muster.cluster import drill_marks
from muster.drill import page, text
from muster.drill.plan import Action
from muster_common.messages import drill as messages
from muster_common.model.reports import unconfirmed
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker import data_request
from muster_common.pacemaker.data_request import Answer, Reply, Request, Verb
from played_drill import DB, MOUNT, SITE, STORED, VIP, WEB, WITH_DB, Played, group, primitive

FULL, DENIED = Reply(Answer.FAILED, "no space"), Reply(Answer.DENIED, "permission denied")


def outcome(report):
    return report["verdict"], report["data"]["result"], report["data"]["code"]


def stray(cause=Cause.DATABASE, resource="site"):
    return LocalData("a", resource, cause, "/var/lib/site", "/var/lib/site/rows", 0)


def report_to_status(cluster, finding):
    cluster.changes["local_data"] = (finding,)
    cluster.objected = (messages.DRILL_NOT_HEALTHY(reason="data"),) if finding.is_error else ()


def verdict(report, tmp_path):
    return " ".join(" ".join(text.verdict(report, context_in(tmp_path).screen())).split())


def mount(name, directory, device="/dev/sdf", **options):
    agent = "ocf:heartbeat:Filesystem"
    return primitive(name, agent, device=device, directory=directory, **options)


@pytest.mark.parametrize(
    ("resources", "place"),
    [((STORED,), "/srv"), ((group("net", VIP) + DB, WITH_DB), "the database db")],
)
def test_each_step_has_its_own_token_and_the_last_is_removed(resources, place):
    cluster, seen = Played(*resources), []
    for action in ("move", "kill", "crash"):
        cluster.after[action] = lambda: seen.append(cluster.tokens["shared"])
    report = cluster.drill()
    assert (outcome(report), report["data"]["places"]) == (("passed", "kept", ""), [place])
    assert [step["data"] for step in report["steps"]] == ["kept"] * 4
    assert (len(set(seen)), cluster.tokens, cluster.asked[-1]) == (3, {}, ("remove", "a"))
    assert place in report["summary"]
    assert place in page.draw(report)
    assert report["data"]["evidence"] == ("files" if place == "/srv" else "database")


def test_drill_says_that_the_service_was_never_seen_to_write(tmp_path):
    cluster = Played(STORED)
    cluster.files = dict.fromkeys(cluster.nodes, ())
    cluster.unconfirmed = (unconfirmed.encode(unconfirmed.UNWRITTEN, "site", ["/srv"]),)
    assert "site has not been seen to write to /srv" in verdict(cluster.drill(), tmp_path)


def test_service_without_a_mount_passes_with_its_data_unproven(tmp_path):
    cluster = Played(WEB + group("other", MOUNT))
    report = cluster.drill()
    assert outcome(report) == ("passed", "unproven", messages.DRILL_NO_DATA.code)
    assert (cluster.asked, "not proven" in report["summary"]) == ([], True)
    assert any(line.startswith("Data") for line in text.plan(report, context_in(tmp_path).screen()))


def test_the_service_is_named_after_the_users_resource_and_not_its_store():
    store = group("data-store", primitive("data-disk", "ocf:muster:data"), MOUNT)
    constraints = "".join(
        f'<rsc_colocation rsc="{one}" with-rsc="{other}" score="INFINITY"/>'
        for one, other in (("net", "data-disk"), ("web", "data-disk"), ("net", "web"))
    )
    plan = Played(store + group("net", VIP) + group("web", SITE), constraints).plan()
    assert (plan.service, [each.place for each in plan.stores]) == ("web", ["/srv"])


def test_a_disk_of_each_node_fails_the_first_step_and_the_service_returns_to_its_data():
    cluster = Played(STORED)
    cluster.disks = {node: node for node in cluster.nodes}
    report = cluster.drill()
    assert outcome(report) == ("failed", "lost", messages.DRILL_DATA_LOST.code)
    assert cluster.actions == [("move", "web", "b"), ("move", "web", "a")]
    assert (cluster.tokens, report["restored"]) == ({}, True)


@pytest.mark.parametrize("actions", [(), (Action.CRASH,)])
@pytest.mark.parametrize("cause", [Cause.DATABASE, Cause.STORE_UNUSED, Cause.RENAMED])
def test_data_outside_the_store_fails_the_drill_before_status_knows_of_it(cause, actions):
    cluster = Played(STORED, own="a")
    cluster.findings["a"] = (stray(cause),)
    report = cluster.drill(actions=actions)
    assert outcome(report) == ("failed", "unproven", messages.DRILL_DATA_ELSEWHERE.code)
    assert "/var/lib/site" in report["summary"]
    assert (cluster.actions, cluster.tokens, report["restored"]) == ([], {}, True)


@pytest.mark.parametrize("resources", [STORED, WEB])
def test_a_standing_error_fails_the_drill_at_once(resources):
    cluster = Played(resources)
    report_to_status(cluster, stray())
    report = cluster.drill()
    assert outcome(report) == ("failed", "unproven", messages.DRILL_DATA_ELSEWHERE.code)
    assert (cluster.actions, cluster.asked) == ([], [])
    assert report["notes"][0]["code"] == messages.DRILL_WILL_FAIL.code


def test_the_service_returns_to_data_that_is_reported_only_after_its_move():
    cluster = Played(STORED)
    cluster.after["move"] = lambda: report_to_status(cluster, stray())
    report = cluster.drill()
    assert outcome(report) == ("failed", "unproven", messages.DRILL_DATA_ELSEWHERE.code)
    assert cluster.actions == [("move", "web", "b"), ("move", "web", "a")]
    assert (cluster.tokens, report["restored"]) == ({}, True)


@pytest.mark.parametrize(("resource", "notes"), [("site", 1), ("other", 0)])
def test_a_warning_about_the_service_is_a_note(resource, notes):
    cluster = Played(STORED)
    cluster.findings["a"] = (stray(Cause.BESIDE, resource),)
    report_to_status(cluster, *cluster.findings["a"])
    report = cluster.drill()
    assert outcome(report) == ("passed", "kept", "")
    codes = [note["code"] for note in report["data"]["notes"]]
    assert codes == [messages.DRILL_ALSO_WRITES.code] * notes


def test_a_new_database_ends_the_drill_and_the_service_returns_to_the_old_one(tmp_path):
    cluster = Played(STORED)
    cluster.files = {node: [f"/srv/queue@{node}/index"] for node in cluster.nodes}
    report = cluster.drill()
    assert outcome(report) == ("failed", "lost", messages.DRILL_NEW_DATABASE.code)
    assert cluster.actions == [("move", "web", "b"), ("move", "web", "a")]
    assert (cluster.tokens, report["restored"], report["steps"][0]["data"]) == ({}, True, "lost")
    for shown in (page.draw(report), verdict(report, tmp_path)):
        assert "/srv/queue@a" in shown
        assert "muster move web a" in shown


def test_a_look_without_files_does_not_hide_a_later_new_database():
    cluster = Played(STORED)
    cluster.files = {"a": ["/srv/a/index"], "b": [], "c": ["/srv/c/index"]}
    assert outcome(cluster.drill()) == ("failed", "lost", messages.DRILL_NEW_DATABASE.code)


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"a": [], "b": [], "c": []}, messages.DRILL_NO_FILE_SEEN),
        ({"a": ["/srv/1"], "b": ["/srv/2"], "c": ["/srv/3"]}, messages.DRILL_NO_FILE_REOPENED),
    ],
)
def test_without_a_file_that_follows_only_the_token_is_proven(tmp_path, files, message):
    cluster = Played(STORED)
    cluster.files = files
    cluster.after["crash"] = lambda: files.update(a=[])
    report = cluster.drill()
    assert (outcome(report), report["data"]["evidence"]) == (("passed", "kept", ""), "token")
    [note] = report["data"]["notes"]
    assert note["code"] == message.code
    assert note["detail"] in verdict(report, tmp_path)
    assert note["detail"][1:] in page.draw(report)


def test_holder_that_cannot_look_at_the_files_leaves_the_data_unproven():
    cluster = Played(STORED)
    cluster.answers[Verb.LOOK] = Reply(Answer.DENIED, "a remote node has no supervisor")
    report = cluster.drill()
    assert outcome(report) == ("passed", "unproven", messages.DRILL_FILES_UNSUPPORTED.code)
    assert [step["data"] for step in report["steps"]] == ["kept"] * 4


@pytest.mark.parametrize("reply", [FULL, None, Reply(Answer.DONE, "garbled")])
def test_no_step_begins_if_the_files_cannot_be_seen(reply):
    cluster = Played(STORED)
    cluster.answers[Verb.LOOK] = reply
    assert outcome(cluster.drill()) == ("failed", "unproven", messages.DRILL_FILES_UNSEEN.code)
    assert (cluster.actions, cluster.tokens) == ([], {})


def test_an_earlier_token_is_no_proof():
    cluster, replica = Played(STORED), {}
    cluster.after["kill"] = lambda: replica.update(cluster.tokens)
    cluster.after["crash"] = lambda: cluster.tokens.update(replica)
    report = cluster.drill(target=5.0)
    assert [step["data"] for step in report["steps"]] == ["kept", "kept", "lost", ""]
    assert report["steps"][2]["code"] == messages.DRILL_DATA_LOST.code  # not the missed target
    assert cluster.tokens == {}


def test_a_token_that_stays_on_its_node_is_no_proof():
    report = Played(STORED).drill(actions=(Action.KILL,))
    assert outcome(report) == ("passed", "unproven", messages.DRILL_DATA_STAYED.code)


@pytest.mark.parametrize("old", "abc")
def test_nothing_is_written_while_any_supervisor_is_silent(old):
    cluster = Played(STORED)
    cluster.old = old
    assert outcome(cluster.drill()) == ("passed", "unproven", messages.DRILL_DATA_UNSUPPORTED.code)
    assert cluster.asked == [("hello", "")]


@pytest.mark.parametrize("reply", [FULL, None])
def test_no_step_begins_on_storage_that_is_full_or_silent(reply):
    cluster = Played(STORED)
    cluster.answers[Verb.WRITE] = reply
    assert outcome(cluster.drill()) == ("failed", "unproven", messages.DRILL_DATA_FAILED.code)
    assert (cluster.actions, cluster.asked[-1]) == ([], ("remove", "a"))


@pytest.mark.parametrize("verb", [Verb.WRITE, Verb.READ])
def test_a_denied_request_leaves_the_data_unproven(verb):
    cluster = Played(STORED)
    cluster.answers[verb] = DENIED
    assert outcome(cluster.drill()) == ("passed", "unproven", messages.DRILL_DATA_DENIED.code)
    assert cluster.tokens == {}


def test_a_token_that_cannot_be_read_is_neither_kept_nor_lost():
    cluster = Played(STORED)
    cluster.answers[Verb.READ] = None
    assert outcome(cluster.drill()) == ("failed", "unproven", messages.DRILL_DATA_FAILED.code)
    assert cluster.tokens == {}


@pytest.mark.parametrize("during", ["write", "move", "kill"])
def test_an_interrupt_removes_the_token(during):
    cluster = Played(STORED)
    cluster.after[during] = lambda: setattr(cluster, "interrupted", True)
    report = cluster.drill()
    assert (report["verdict"], report["restored"], cluster.tokens) == ("interrupted", True, {})
    assert bool(cluster.actions) == (during != "write")


def test_a_fault_during_the_write_keeps_the_step_from_beginning():
    cluster = Played(STORED)
    cluster.after["write"] = lambda: cluster.failed.add(("vip", "c"))
    assert outcome(cluster.drill()) == ("failed", "unproven", messages.DRILL_DATA_UNREAD.code)
    assert (cluster.actions, cluster.tokens) == ([], {})


@pytest.mark.parametrize(
    "trouble",
    [{"down_until": 2e9}, {"changes": {"maintained": True}}, {"answers": {Verb.REMOVE: FULL}}],
)
def test_a_token_that_may_be_left_is_reported(trouble):
    cluster = Played(STORED)
    cluster.after["kill"] = lambda: vars(cluster).update(trouble)
    report = cluster.drill()
    assert messages.DRILL_TOKEN_LEFT.code in [each["code"] for each in report["leftovers"]]
    assert (report["verdict"], bool(cluster.tokens)) == ("failed", True)


@pytest.mark.parametrize(
    ("resources", "wanted"),
    [
        (mount("a", "/mnt/a") + mount("b", "/srv", "/mnt/a/srv") + mount("c", "/c"), ["b", "c"]),
        (mount("a", "/a", options="noatime,ro") + mount("b", "/b", fstype="tmpfs"), []),
        (f'<clone id="c">{MOUNT}</clone><bundle id="b">{MOUNT}</bundle>', []),
        (mount("a", "/a", "/a") + SITE + DB, ["a", "db"]),
    ],
)
def test_only_writable_storage_that_moves_gets_a_token(resources, wanted):
    cib = ElementTree.XML(
        f"<cib><configuration><resources>{resources}</resources></configuration></cib>"
    )
    assert [store.resource for store in data_request.stores(cib)] == wanted


def test_the_reply_to_another_request_is_not_taken(monkeypatch):
    published, replies = [], {}
    monkeypatch.setattr(drill_marks, "_publish", lambda _, value, **__: published.append(value))
    monkeypatch.setattr(drill_marks, "_values", lambda _: replies)
    request, odd = Request(Verb.READ, "a" * 16, "b", ("disk",)), Reply(Answer.FAILED, '"/a b": %\n')
    with drill_marks.asking(request) as read:
        replies["a"] = odd.format(published[0].replace("read", "write"))
        replies["b"] = odd.format(published[0])
        assert read() == {"b": odd}
    assert (published[1:], '"' in replies["b"]) == ([None], False)

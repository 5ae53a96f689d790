"""A directory that follows its service: where it is mounted, and what must never happen."""

import html
import json
import time
import tomllib
from collections.abc import Iterator
from dataclasses import replace

import pytest

import mariadb
from guides import fenced, read_section
from kinds.data import DATA, SPEC
from muster_bench.commits import Commits
from muster_cli import SAME, attempt, plan, refusal
from muster_common.messages.stores import data as messages
from muster_demo.cluster import PRIVATE
from spec_changes import FILE

NOTES_UNIT = """[Service]
ExecStart=sh -c 'exec sleep infinity >> /srv/notes/log'
ExecStopPost=sh -c 'hostname >> /srv/notes/log'
"""
NOTES = '[[resource]]\nid = "notes"\nagent = "systemd:notes"\n'
NOTES_DATA = 'data = { directory = "/srv/notes", on = "data" }\n'
[FRESH_START] = fenced(read_section("reference/data", "A fresh start"), "toml")
STORE, PROPOSED = "/mnt/muster/data", "/root/proposed.toml"
# A newer image has allocated another id.
RENUMBER = """
sed -i 's/^\\(mysql:x:\\)[0-9]*/\\1321/' /etc/passwd
chown -R mysql /var/lib/mysql /run/mysqld
"""
# An interactive shell ignores SIGTERM.
SHELL = "systemd-run -q --unit={unit} sh -c 'sleep infinity | (cd {directory}; exec bash -i)'"
# The Filesystem agent needs many seconds for each scan of this process.
THREADS = """
import threading, time
files = [open("/dev/null") for _ in range(900)]
for _ in range(500):
    threading.Thread(target=time.sleep, args=[3600]).start()
"""

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(DATA)]


@pytest.fixture
def commits(cluster) -> Iterator[Commits]:
    cluster.run(holder(cluster), "mariadb -e 'truncate app.committed'")
    with mariadb.committing(cluster.lab, PRIVATE) as seen:
        seen.wait_for_commits(timeout=60)
        yield seen
        seen.wait_for_commits(timeout=120)
        assert mariadb.lost_rows(cluster.lab, holder(cluster).instance_id, seen) == []
        print("pauses:", seen.pauses())


def holder(cluster):
    script = "grep ' /mnt/muster/data ' /proc/mounts || true"
    [node] = [node for node in cluster.running() if cluster.run(node, script)]
    return node


def where(cluster, resource):
    found = cluster.state().find(f".//resource[@id='{resource}'][@role='Started']/node")
    return None if found is None else cluster.named(found.get("name"))


def await_move(cluster, former):
    cluster.until(lambda: where(cluster, "db") not in (None, former), "the database moves", 180)


def propose(cluster, spec):
    """Put a file on the DC, and return that node."""
    dc = cluster.dc()
    cluster.run(dc, f"cat > {PROPOSED}", spec)
    return dc


def apply(cluster, spec):
    printed = cluster.run(propose(cluster, spec), f"muster apply {PROPOSED}")
    cluster.settle()
    return printed


def assert_refused(cluster, spec, message):
    said = refusal(cluster, propose(cluster, spec), f"muster apply {PROPOSED}")
    print(said)
    assert message.what.rpartition("}")[2] in said
    return said


def prune(cluster, spec):
    """Apply a file, and delete all that it lacks, as one command."""
    dc = propose(cluster, spec)
    shown = attempt(cluster, dc, f"muster plan --json {PROPOSED}")
    assert shown.stdout, shown.stderr
    names = " ".join(each["id"] for each in json.loads(shown.stdout)["differences"] if each["id"])
    print(cluster.run(dc, f"muster apply {PROPOSED} --prune {names}"))
    cluster.settle()


def failures_until_active(cluster, service):
    """Return the failed operations. Pacemaker calls a killed unit started until its monitor."""
    failures = set()

    def is_active():
        node = where(cluster, service)
        state = node and cluster.run(node, f"systemctl is-active {service} || true")
        failures.update(each.get("op_key") for each in cluster.state().iterfind("failures/failure"))
        return state == "active"

    cluster.until(is_active, f"{service} runs")
    return failures


def at_path(path):
    return SPEC.replace('on = "data" }', f'on = "data", path = "{path}" }}')


def list_fresh_starts(cluster, node):
    told = json.loads(cluster.run(node, "muster history --json"))["happenings"]
    return [each["sentence"] for each in told if each["cause"] == messages.FRESH_STARTED.code]


def test_new_disk_is_formatted_by_one_node_and_gets_the_images_files(cluster):
    node = holder(cluster)
    assert cluster.state().findall("failures/failure") == []
    assert cluster.run(node, "cibadmin --query").count('name="muster-formatted-') == 1
    assert cluster.run(node, f"findmnt -no FSTYPE {mariadb.DIRECTORY}") == "xfs"
    owners = cluster.everywhere(f"cd {mariadb.DIRECTORY}; stat -c '%U %G %a' . mysql ibdata1")
    assert len(set(owners)) == 1
    assert plan(cluster, cluster.dc(), SAME)["differences"] == []
    exported = tomllib.loads(cluster.run(node, "muster export"))
    assert exported["resource"] == tomllib.loads(SPEC)["resource"]
    assert "constraint" not in exported


def test_standby_does_not_start_it_by_hand_by_a_package_or_at_boot(cluster):
    node, mark = cluster.others(holder(cluster))[0], cluster.mark()
    cluster.defer(cluster.run, node, "systemctl enable mariadb")
    guard = "/etc/systemd/system/mariadb.service.d/muster-start-guard.conf"
    cluster.run(node, "invoke-rc.d mariadb restart")
    cluster.lab.reboot(node.instance_id)
    cluster.lab.wait_boot(node.instance_id)
    cluster.healthy()
    cluster.run(node, "systemctl disable mariadb")
    cluster.until(lambda: "Glob" not in cluster.run(node, f"cat {guard}"), "one condition is left")
    cluster.run(node, "systemctl start mariadb")
    since = f"journalctl -q -S @{mark.at:.0f} _SYSTEMD_UNIT=mariadb.service"
    assert cluster.run(node, since) == ""
    assert cluster.disturbances(mark) == [f"{node.hostname}: went down"]


@pytest.mark.usefixtures("commits")
def test_shells_on_a_busy_holder_survive_a_restart_and_do_not_hold_up_a_move(cluster):
    node, mark = holder(cluster), cluster.mark()
    cluster.defer(attempt, cluster, node, "systemctl stop 'user-work-*'")
    cluster.run(node, f"systemd-run -q --unit=user-work-0 python3 -c '{THREADS}'")
    for number, directory in enumerate((mariadb.DIRECTORY, "/mnt/muster/data"), 1):
        cluster.run(node, SHELL.format(unit=f"user-work-{number}", directory=directory))
    shells = "pgrep --count --full --exact 'bash -i' || true"
    cluster.run(node, "pcs resource restart db")
    assert cluster.run(node, shells) == "2"
    cluster.run(node, "muster move db")
    assert holder(cluster) != node
    assert cluster.mark().boots == mark.boots
    assert cluster.run(node, shells) == "0"
    assert cluster.run(node, "systemctl is-active user-work-0") == "active"
    log = f"journalctl -qo short-precise -S @{mark.at:.0f} -t muster-unmount -t pacemaker-controld"
    lines = cluster.run(node, f"{log} | grep 'SIG\\|stop operation'")
    assert lines.count("SIGKILL") == 2
    print(lines)


@pytest.mark.usefixtures("commits")
def test_power_cut_loses_no_row(cluster):
    node = holder(cluster)
    cluster.lab.kill(node.instance_id)
    await_move(cluster, node)


@pytest.mark.usefixtures("commits")
def test_node_that_keeps_the_disk_in_another_namespace_is_fenced_before_the_next_mount(cluster):
    node, mark = holder(cluster), cluster.mark()
    cluster.run(node, "systemd-run -q unshare --mount --propagation private sleep infinity")
    attempt(cluster, node, f"pcs node standby {node.hostname}")
    cluster.defer(lambda: cluster.run(cluster.dc(), f"pcs node unstandby {node.hostname}"))
    await_move(cluster, node)
    assert cluster.mark().boots.get(node.instance_id) != mark.boots[node.instance_id]


@pytest.mark.usefixtures("commits")
def test_holder_of_a_stalled_volume_gives_up(cluster):
    node = holder(cluster)
    cluster.lab.stall_disk(node.instance_id, "/mnt/muster/data")
    await_move(cluster, node)


@pytest.mark.timeout(1200)
def test_running_service_brings_its_files_and_removing_data_deletes_none(cluster):
    cluster.write({"/etc/systemd/system/notes.service": NOTES_UNIT})
    cluster.everywhere("mkdir -p /srv/notes-1; ln -sfn notes-1 /srv/notes")
    cluster.configure(SPEC + NOTES)
    home = where(cluster, "notes")
    if home != holder(cluster):  # or the database's stickiness would compete with its own
        cluster.run(home, f"muster move db {home.hostname}")
    cluster.run(home, "echo live >> /srv/notes/log")
    mark = cluster.mark()
    cluster.configure(SPEC + NOTES + NOTES_DATA)
    assert cluster.state().findall("failures/failure") == []
    assert cluster.disturbances(mark) == [f"{home.hostname}: stop notes"]
    cluster.run(home, "muster move db")
    log = "/mnt/muster/data/srv/notes/log"
    assert where(cluster, "notes") == holder(cluster) != home
    assert cluster.run(holder(cluster), f"cat {log}").split()[-3:] == ["live", *[home.hostname] * 2]
    cluster.configure(SPEC)
    assert "live" in cluster.run(holder(cluster), f"cat {log}")


@pytest.mark.timeout(1200)
def test_mistyped_path_never_gives_the_database_the_images_files(cluster):
    def read_rows():
        return mariadb.numbers(cluster.lab, holder(cluster).instance_id)

    node, earlier = holder(cluster), list_fresh_starts(cluster, cluster.dc())
    cluster.run(node, "mariadb app -e 'truncate committed; insert committed (n) values (1), (2)'")
    cluster.defer(cluster.configure, SPEC)
    backup = (
        f"rm -rf {STORE}/restore {STORE}/mysql-2; mkdir {STORE}/restore; cp -a {mariadb.DIRECTORY}"
    )
    cluster.run(node, "pcs resource disable db --wait")
    cluster.run(node, f"{backup} {STORE}/restore/; pcs resource enable db --wait")
    cluster.settle()
    cluster.run(node, "mariadb app -e 'insert committed (n) values (3)'")

    mark, began = cluster.mark(), time.time()
    said = assert_refused(cluster, at_path("/restored/mysql"), messages.FILES_MISSING)
    print("refused after", round(time.time() - began, 1))
    assert 'path = "/restore/mysql"' in said
    assert_refused(cluster, at_path("/restore"), messages.FILES_DIFFER)
    assert cluster.disturbances(mark) == []

    # The agent is the last guard, here against pcs.
    cluster.run(node, "pcs resource update data-var-lib-mysql-copy path=/restored/mysql")
    cluster.until(lambda: cluster.state().findall("failures/failure"), "the agent refuses")
    cluster.settle()
    assert where(cluster, "db") is None
    cluster.run(node, "pcs resource update data-var-lib-mysql-copy path=")
    cluster.until(lambda: where(cluster, "db"), "the database is back")
    assert read_rows() == {1, 2, 3}

    apply(cluster, at_path("/restore/mysql"))
    assert read_rows() == {1, 2}
    assert list_fresh_starts(cluster, node) == earlier

    fresh = SPEC[: SPEC.index("[[resource]]")] + FRESH_START[FRESH_START.index("[[resource]]") :]
    [label] = tomllib.loads(fresh)["resource"][0]["fresh_start"].values()
    printed = apply(cluster, fresh)
    print(printed)
    assert f'fresh start at /mysql-2 on data ("{label}")' in printed
    assert read_rows() == set()
    for each in cluster.nodes:
        assert label in list_fresh_starts(cluster, each)[-1]
    assert_refused(cluster, fresh.replace("/mysql-2", "/next"), messages.FILES_MISSING)

    apply(cluster, SPEC)
    assert read_rows() == {1, 2, 3}
    print(cluster.run(node, "muster history"))


@pytest.mark.timeout(1200)
def test_only_a_directory_that_was_never_used_is_given_up_without_a_request(cluster):
    def spec(directory):
        data = NOTES_DATA.replace("/srv/notes", directory) if directory else ""
        return SPEC + NOTES.replace("notes", "diary") + data

    cluster.write({"/etc/systemd/system/diary.service": NOTES_UNIT.replace("notes", "diary")})
    cluster.everywhere("mkdir -p /srv/diary")
    cluster.configure(spec("/srv/unused"))
    home = where(cluster, "diary")
    cluster.run(home, "echo live >> /srv/diary/log")
    prune(cluster, spec("/srv/diary"))
    assert cluster.state().findall("failures/failure") == []
    assert where(cluster, "diary") == holder(cluster)
    assert "live" in cluster.run(holder(cluster), f"cat {STORE}/srv/diary/log")

    mark = cluster.mark()
    assert_refused(cluster, spec("/srv/dairy"), messages.DIRECTORY_ABANDONED)
    dc = cluster.dc()
    cluster.run(dc, f"cat > {FILE}", spec(""))
    for command in ("muster spec push", "muster apply --prune data-srv-diary"):
        assert '"/srv/diary" = ' in refusal(cluster, dc, command)
    cluster.run(dc, f"cat > {FILE}", spec("/srv/diary"))
    assert cluster.disturbances(mark) == []

    prune(cluster, spec("") + 'fresh_start = { "/srv/diary" = "local" }\n')
    failures = failures_until_active(cluster, "diary")
    assert cluster.run(where(cluster, "diary"), "findmnt /srv/diary || true") == ""
    assert "/srv/diary" in list_fresh_starts(cluster, cluster.dc())[-1]
    cluster.configure(SPEC)
    assert failures == set()


@pytest.mark.timeout(1200)
def test_unit_stays_stopped_on_an_emptied_directory_and_without_its_mount(cluster):
    def await_refusal(message):
        def has_refused():
            failures = cluster.state().iterfind("failures/failure")
            reasons = (html.unescape(each.get("exitreason")) for each in failures)
            return any(message.why.rpartition("}")[2] in each for each in reasons)

        cluster.until(has_refused, "the start is refused")
        cluster.settle()
        assert where(cluster, "memo") is None

    service, data, unit = (x.replace("notes", "memo") for x in (NOTES, NOTES_DATA, NOTES_UNIT))
    cluster.write({"/etc/systemd/system/memo.service": unit})
    cluster.everywhere("mkdir -p /srv/memo; echo image > /srv/memo/log")
    cluster.configure(SPEC + service + data)
    guard = "cat /etc/systemd/system/memo.service.d/muster-start-guard.conf || true"
    cluster.until(lambda: all("HasFiles" in x for x in cluster.everywhere(guard)), "guards exist")
    node = holder(cluster)
    cluster.run(node, "pcs resource disable memo --wait; rm /srv/memo/*; pcs resource enable memo")
    await_refusal(messages.UNIT_LACKS_FILES)
    node = holder(cluster)
    cluster.run(node, f"echo restored > {STORE}/srv/memo/log; pcs resource cleanup")
    cluster.until(lambda: where(cluster, "memo"), "it runs on the restored file")
    cluster.settle()

    elsewhere = data.replace('"data" }', '"data", path = "/memo-2" }')
    apply(cluster, SPEC + service + elsewhere + 'fresh_start = { "/srv/memo" = "new" }\n')
    assert cluster.state().findall("failures/failure") == []
    assert cluster.run(holder(cluster), "cat /srv/memo/log") == "image"

    cluster.run(node, "pcs resource delete data-srv-memo; pcs resource delete data-srv-memo-copy")
    await_refusal(messages.UNIT_LACKS_MOUNT)
    print(apply(cluster, SPEC + service + 'fresh_start = { "/srv/memo" = "local" }\n'))
    cluster.until(lambda: where(cluster, "memo"), "it runs on the node's files")
    assert "/srv/memo" in list_fresh_starts(cluster, node)[-1]
    cluster.configure(SPEC)


@pytest.mark.destructive
@pytest.mark.usefixtures("commits")
def test_new_node_with_a_running_server_and_another_uid_disturbs_nothing_and_takes_over(cluster):
    node, mark = holder(cluster), cluster.mark()
    user_data = replace(DATA, boot=RENUMBER).options["user_data"]
    [new] = cluster.launch(user_data=user_data)
    cluster.lab.wait_boot(new.instance_id)
    cluster.healthy()
    assert cluster.disturbances(mark) == []
    assert "ready for connections" in cluster.run(new, "journalctl -qu mariadb")
    since = time.time()
    cluster.run(node, f"muster move db {new.hostname}")
    assert cluster.run(new, f"find {mariadb.DIRECTORY} -name ibdata1 -printf %U") == "321"
    print("move with new owners:", round(time.time() - since, 1))

"""`ocf:muster:data` on a loop device: the first copy, and what it must never overwrite."""

import grp
import json
import os
import pwd
import shutil
import struct
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path
from xml.etree.ElementTree import fromstring

import pytest

from data_cibs import create_cib, write_entry
from muster_agent import ocf
from muster_agent.data import __main__ as agent
from muster_agent.data import directory, disk, files, history, owners, preview
from muster_agent.data.directory import Directory
from muster_common import data_directories
from muster_common.errors import AgentError
from muster_common.messages.stores import data as messages
from muster_common.messages.tables.data import DIRECTORY_OF_NODE
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.records import data_ledger
from muster_common.records.data_ledger import Binding
from muster_common.records.data_query import StoreQuery, StoreReply

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="loop devices need root"),
    pytest.mark.usefixtures("own_mounts"),
]

DAEMON, BIN = (pwd.getpwnam(name) for name in ("daemon", "bin"))
RELEASED = Path(__file__).parents[2] / "released/0.4.0"
ACL = "system.posix_acl_access"


def shell(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


def acl(user):
    nobody = 2**32 - 1
    entries = [(1, 6, nobody), (2, 4, user), (4, 0, nobody), (16, 4, nobody), (32, 0, nobody)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *each) for each in entries)


def described(top):
    def of(path):
        status = path.lstat()
        names = os.listxattr(path, follow_symlinks=False)
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in names}
        is_file = path.is_file() and not path.is_symlink()
        content = (path.read_bytes(), status.st_nlink) if is_file else None
        return status.st_mode, status.st_uid, status.st_gid, attributes, content

    return {str(each.relative_to(top)): of(each) for each in files.walk(top)}


@pytest.fixture(scope="module")
def mounted(tmp_path_factory):
    folder = tmp_path_factory.mktemp("data")
    image, store = folder / "image", folder / "store"
    store.mkdir()
    shell("truncate", "--size=32M", image)
    shell("mkfs.ext4", "-q", image)
    device = shell("losetup", "--find", "--show", image)
    shell("mount", device, store)
    yield Path(device), store
    shell("umount", store)
    shell("losetup", "--detach", device)


def empty(store):
    for each in store.iterdir():
        if each.name != "lost+found":
            shutil.rmtree(each) if each.is_dir() and not each.is_symlink() else each.unlink()


@pytest.fixture
def store(mounted):
    empty(mounted[1])
    return mounted[1]


@pytest.fixture
def local(tmp_path, monkeypatch):
    """A service's directory, as a package leaves it."""
    monkeypatch.setattr(data_directories, "_SYSTEM", ("/etc/muster",))
    monkeypatch.setattr(directory, "FSTAB", tmp_path / "fstab")
    top = tmp_path / "db"
    (top / "tables").mkdir(parents=True)
    for name in ("tables/rows", "tool", ".settings"):
        (top / name).write_text(name)
    (top / "same").hardlink_to(top / "tables/rows")
    (top / "link").symlink_to("/etc/passwd")
    os.mkfifo(top / "pipe")
    for each in files.walk(top):
        os.lchown(each, DAEMON.pw_uid, DAEMON.pw_gid)
    os.chown(top / ".settings", BIN.pw_uid, 0)
    (top / "tool").chmod(0o4750)
    top.chmod(0o2750)
    os.setxattr(top / "tables/rows", "user.origin", b"image")
    os.setxattr(top / ".settings", ACL, acl(DAEMON.pw_uid))
    return top


@pytest.fixture
def cib():
    return create_cib()


@pytest.fixture
def wanted(store, local, cib):
    def write(entry):
        write_entry(cib, entry)

    binding = Binding(str(store), str(local), users=("db",))
    return Directory(binding, "a", lambda: "", lambda: None, lambda: cib, write)


def bound(wanted, **options):
    return replace(wanted, binding=replace(wanted.binding, **options))


def forget(cib):
    """Leave the cluster without a ledger, as a new one is, or one of 0.4.0."""
    cib.find("configuration/crm_config").clear()


def downgrade(store):
    """Leave in the records what 0.4.0 writes."""
    sample = json.loads(next(RELEASED.glob(".muster-*.json")).read_text())
    for file in store.glob(".muster-*.json"):
        file.write_text(json.dumps({key: json.loads(file.read_text())[key] for key in sample}))


@pytest.fixture
def target(store, local):
    return store / local.relative_to("/")


def assert_refused(wanted, message):
    before = described(Path(wanted.binding.store))
    with pytest.raises(AgentError) as raised:
        wanted.prepare()
    assert raised.value.code == message.code
    assert described(Path(wanted.binding.store)) == before
    return raised.value.problem


def test_first_start_copies_everything_and_no_later_one_copies_anything(wanted, local, target):
    image = described(local)
    wanted.prepare()
    assert described(target) == described(local) == image
    (target / "tables/rows").write_text("committed")
    (local / "upgraded").touch()
    current = described(target)
    replace(wanted, node="b").prepare()
    assert described(target) == current


def test_lost_directory_is_not_replaced_by_the_images(wanted, target):
    wanted.prepare()
    target.rename(target.with_name("moved"))
    assert_refused(wanted, messages.PATH_GONE)


def test_damaged_record_changes_nothing(wanted, store):
    wanted.prepare()
    next(store.glob(".muster-*.json")).write_text("{}")
    before = described(store)
    with pytest.raises(OSError, match="not as muster wrote it"):
        wanted.prepare()
    assert described(store) == before


def test_existing_directory_is_used_as_it_is(wanted, target):
    target.mkdir(parents=True)
    (target / "restored").write_text("rows")
    before = described(target)
    wanted.prepare()
    assert described(target) == before


def test_volume_with_files_elsewhere_needs_a_path(wanted, store, local):
    (store / "ibdata1").write_text("rows")
    assert_refused(wanted, messages.STORE_HAS_OTHER_FILES)
    bound(wanted, path="/").prepare()
    assert not (store / "tables").exists()
    assert_refused(wanted, messages.FILES_MISSING)
    bound(wanted, path="/new", fresh_start="1").prepare()
    assert described(store / "new") == described(local)


def test_second_directory_shares_the_store_and_may_be_missing_in_the_image(wanted, store, local):
    wanted.prepare()
    other = local.with_name("spool")
    bound(wanted, directory=str(other)).prepare()
    assert described(store / other.relative_to("/")) == described(other)


def test_root_of_an_empty_volume_and_links_on_it_are_no_paths(wanted, store, tmp_path):
    assert_refused(bound(wanted, path="/"), messages.PATH_UNUSABLE)
    (store / "out").symlink_to(tmp_path)
    assert_refused(bound(wanted, path="/out/db"), messages.PATH_UNUSABLE)


def test_two_clusters_do_not_share_a_directory_by_accident(wanted):
    bound(wanted, cluster="production").prepare()
    assert_refused(bound(wanted, cluster="staging"), messages.PATH_OF_OTHER_CLUSTER)
    bound(wanted, cluster="new", path=wanted.binding.directory).prepare()
    assert_refused(bound(wanted, cluster="production"), messages.PATH_OF_OTHER_CLUSTER)


def test_nothing_is_copied_to_a_bare_mount_point(wanted, tmp_path):
    (tmp_path / "unmounted").mkdir()
    assert_refused(bound(wanted, store=str(tmp_path / "unmounted")), messages.STORE_NOT_MOUNTED)


def test_link_to_the_directory_is_followed(wanted, store, local):
    link = local.with_name("link")
    link.symlink_to(local)
    bound(wanted, directory=str(link)).prepare()
    assert described(store / link.relative_to("/")) == described(local)
    link.unlink()
    link.symlink_to("/etc")
    assert_refused(bound(wanted, directory=str(link)), DIRECTORY_OF_NODE)


def test_directory_with_a_mount_of_its_own_is_refused(wanted, local):
    directory.FSTAB.write_text(f"/dev/sdz {local} ext4 defaults 0 0\n")
    assert_refused(wanted, messages.DIRECTORY_IS_MOUNTED)
    directory.FSTAB.unlink()
    shell("mount", "-t", "tmpfs", "none", local / "tables")
    try:
        assert_refused(wanted, messages.DIRECTORY_IS_MOUNTED)
    finally:
        shell("umount", local / "tables")


def test_files_of_a_running_service_are_copied_only_from_its_node(wanted, local, target):
    assert_refused(replace(wanted, last_node=lambda: "b"), messages.DIRECTORY_ELSEWHERE)
    with (local / "tables/rows").open("a"), pytest.raises(AgentError) as raised:
        replace(wanted, last_node=lambda: "a").prepare()
    assert (raised.value.code, target.exists()) == (messages.DIRECTORY_IN_USE.code, False)
    # Its node has been fenced since, and Pacemaker has forgotten what ran there.
    assert_refused(replace(wanted, node="b"), messages.DIRECTORY_ELSEWHERE)
    with (local / "tables/rows").open():
        wanted.prepare()
    assert described(target) == described(local)


def test_full_store_gets_no_partial_directory(wanted, local, target):
    (local / "large").write_bytes(b"x" * 40 * 2**20)
    with pytest.raises(OSError, match="No space"):
        wanted.prepare()
    assert not target.exists()
    (local / "large").unlink()
    wanted.prepare()
    assert described(target) == described(local)


class Cut(BaseException):
    """The power is gone."""


def interrupted(monkeypatch, work, step):
    """Run until a number of changes have been made; return False if it ended before that."""
    steps = count()

    def cutting(real):
        def call(*arguments, **options):
            if next(steps) >= step:
                raise Cut
            return real(*arguments, **options)

        return call

    with monkeypatch.context() as patch:
        for name in ("fsync", "rename", "mkdir", "lchown"):
            patch.setattr(os, name, cutting(getattr(os, name)))
        patch.setattr(files, "_run", cutting(files._run))
        try:
            work()
        except Cut:
            return True
    return False


def test_copy_that_is_cut_anywhere_is_absent_or_complete(wanted, store, local, monkeypatch):
    wanted, target = bound(wanted, path="/a/db"), store / "a/db"
    for step in count():
        empty(store)
        forget(wanted.read_cib())
        if not interrupted(monkeypatch, wanted.prepare, step):
            break
        assert not target.exists() or described(target) == described(local)
        for each in store.glob(".muster-*.copy/tool"):
            each.write_text("")  # it had not reached the disk
        replace(wanted, node="b").prepare()
        assert described(target) == described(local)
        assert not list(store.glob("*.copy"))
    assert step > 10


def with_ids(monkeypatch, **users):
    real = owners.local_id
    ids = {f"user:{name}": number for name, number in users.items()}
    monkeypatch.setattr(owners, "local_id", lambda key: ids[key] if key in ids else real(key))
    accounts = {key: n for key, n in (owners.read_accounts() | ids).items() if n is not None}
    monkeypatch.setattr(owners, "read_accounts", lambda: accounts)


def test_owners_follow_their_names_and_back(wanted, local, target, monkeypatch):
    wanted.prepare()
    with monkeypatch.context() as other_node:
        with_ids(other_node, daemon=BIN.pw_uid, bin=None)
        wanted.prepare()
    assert (target.stat().st_uid, (target / "link").lstat().st_uid) == (BIN.pw_uid,) * 2
    assert (target / ".settings").stat().st_uid != BIN.pw_uid
    assert os.getxattr(target / ".settings", ACL) == acl(BIN.pw_uid)
    assert Path("/etc/passwd").stat().st_uid == 0
    wanted.prepare()
    assert described(target) == described(local)


def test_swap_of_ids_that_is_cut_anywhere_is_resumed(wanted, local, target, monkeypatch):
    (local / "tool").chmod(0o750)
    wanted.prepare()
    for step in count():
        with monkeypatch.context() as other_node:
            with_ids(other_node, daemon=BIN.pw_uid, bin=DAEMON.pw_uid)
            was_cut = interrupted(monkeypatch, wanted.prepare, step)
        if not was_cut:
            break
        wanted.prepare()
        assert described(target) == described(local)
    assert (target.stat().st_uid, (target / ".settings").stat().st_uid) == (2, 1)


def test_account_that_gets_its_first_file_later_follows_its_name(wanted, target, monkeypatch):
    wanted.prepare()
    late, nameless = pwd.getpwnam("sys").pw_uid, pwd.getpwnam("sys").pw_uid + 1000_000
    for name, number in (("late", late), ("nameless", nameless)):
        (target / name).touch()
        os.chown(target / name, number, 0)
    with_ids(monkeypatch, daemon=BIN.pw_uid, bin=late, sys=nameless)
    wanted.prepare()
    ids = [(target / name).stat().st_uid for name in (".", ".settings", "late", "nameless")]
    assert ids[:3] == [BIN.pw_uid, late, nameless]
    assert len(set(ids)) == 4


def test_owner_that_a_record_of_0_4_0_lacks_is_not_merged(wanted, store, target, monkeypatch):
    wanted.prepare()
    downgrade(store)
    (target / "late").touch()
    os.chown(target / "late", 3, 0)
    with_ids(monkeypatch, bin=3, sys=4)
    wanted.prepare()
    assert (target / ".settings").stat().st_uid == 3 != (target / "late").stat().st_uid


def test_file_is_no_directory(wanted, store, local):
    for name in ("tool", "tool/below"):
        assert_refused(bound(wanted, directory=str(local / name)), messages.DIRECTORY_IS_FILE)
    (store / "file").touch()
    assert_refused(bound(wanted, path="/file"), messages.PATH_UNUSABLE)


@pytest.fixture
def used(wanted, target):
    """The directory, after its service has written to it."""
    wanted.prepare()
    (target / "tables/rows").write_text("committed")
    (target / "db").mkdir()  # as MariaDB's has `mysql`
    (target / "db/users").touch()
    return wanted


@pytest.mark.parametrize("memory", ["both", "store", "0.4.0"])
def test_other_path_starts_only_on_the_services_files(used, store, target, cib, memory):
    shutil.copytree(target, store / "restore/db", True, shutil.ignore_patterns("pipe"))
    (store / "empty").mkdir()
    if memory != "both":
        forget(cib)
    if memory == "0.4.0":
        downgrade(store)
    for path in ("/restored/db", "/empty"):
        problem = assert_refused(bound(used, path=path), messages.FILES_MISSING)
        assert problem.params["found"] == "/restore/db"
    (store / "logs/db").mkdir(parents=True)
    parent = str(Path(used.binding.directory).parent)
    for path in ("/", "/logs", "/restore", "/restore/db/db", "/restore/db/tables", parent):
        assert_refused(bound(used, path=path), messages.FILES_DIFFER)
    used.prepare()
    assert (target / "tables/rows").read_text() == "committed"
    bound(used, path="/restore/db").prepare()
    assert [each.requests for each in data_ledger.read(cib).values()] == [()]


def test_removed_path_is_refused_with_a_record_of_0_4_0(wanted, store, cib):
    bound(wanted, path="/a").prepare()
    downgrade(store)
    forget(cib)
    assert_refused(wanted, messages.FILES_LEFT_BEHIND)
    assert_refused(
        replace(bound(wanted, path="/b"), last_node=lambda: "a"), messages.FILES_LEFT_BEHIND
    )
    bound(wanted, path="/a").note_stop()
    assert_refused(replace(wanted, last_node=lambda: "a"), messages.FILES_MISSING)


def test_new_volume_and_deleted_record_are_noticed_by_the_cluster(used, store, target):
    next(store.glob(".muster-*.json")).unlink()
    used.prepare()
    assert (target / "tables/rows").read_text() == "committed"
    empty(store)
    assert_refused(used, messages.FILES_MISSING)
    target.mkdir(parents=True)
    (target / "another-services").touch()
    assert_refused(used, messages.FILES_DIFFER)


def test_another_store_needs_the_files(used, tmp_path):
    other = tmp_path / "other"
    other.mkdir()
    shell("mount", "-t", "tmpfs", "none", other)
    try:
        assert_refused(bound(used, store=str(other)), messages.FILES_MISSING)
    finally:
        shell("umount", other)


@pytest.mark.parametrize("is_released", [False, True])
def test_new_cluster_with_a_mistyped_directory_is_refused(used, store, local, cib, is_released):
    forget(cib)
    if is_released:
        downgrade(store)
    assert_refused(bound(used, directory=f"{local}x"), messages.FILES_LEFT_BEHIND)


def test_request_allows_one_fresh_start_also_across_clusters(used, store, local, target, cib):
    old = described(target)
    replace(bound(used, path="/new", fresh_start="1"), last_node=lambda: "gone").prepare()
    assert (described(store / "new"), described(target)) == (described(local), old)
    [(label, at, where)] = data_ledger.read(cib)[str(local)].requests
    assert (label, at > 0, where) == ("1", True, "/new on store")
    (store / "new/tool").write_text("changed")
    assert_refused(bound(used, path="/next", fresh_start="1"), messages.FILES_MISSING)
    forget(cib)
    assert_refused(bound(used, path="/next", fresh_start="1"), messages.FILES_MISSING)


def test_request_that_was_not_needed_is_spent_too(used, local, target, cib):
    requested = bound(used, fresh_start="1")
    requested.prepare()
    assert (target / "tables/rows").read_text() == "committed"
    assert [each.at for each in data_ledger.read(cib)[str(local)].requests] == [0]
    requested.note_stop()
    empty(target)
    (target / ".muster-drill").touch()
    assert_refused(requested, messages.PATH_EMPTIED)
    bound(used, fresh_start="2").prepare()
    assert described(target) == described(local)


def test_directory_that_is_empty_in_the_image_has_data_once_a_stop_has_seen_files(
    wanted, local, target, cib
):
    empty(local)
    wanted.prepare()
    wanted.note_stop()
    assert not data_ledger.read(cib)[str(local)].has_data
    wanted.prepare()
    (target / "dump").touch()
    wanted.note_stop()
    assert data_ledger.read(cib)[str(local)].has_data
    empty(target)
    assert_refused(wanted, messages.PATH_EMPTIED)


def test_failover_does_not_depend_on_the_ledger_but_a_first_start_does(wanted, target):
    def fail(*_):
        raise OSError("no CIB")

    with pytest.raises(OSError, match="no CIB"):
        replace(wanted, write_entry=fail).prepare()
    failover = replace(wanted, read_cib=fail, write_entry=fail, last_node=fail)
    failover.prepare()
    empty(target)
    failover.prepare()


@pytest.mark.parametrize("has_files_in_image", [True, False])
def test_restore_of_aws_backup_is_named_and_its_parents_are_refused(
    used, store, local, cib, has_files_in_image
):
    restore = store / "aws-backup-restore_2027-01-31T10-00-00-000Z"
    names = [each for each in store.iterdir() if each.name != "lost+found"]
    restore.mkdir()
    for each in names:
        each.rename(restore / each.name)
    forget(cib)
    if not has_files_in_image:
        empty(local)
    right = f"/{restore.name}{local}"
    for path in ("", "/aws-backup-restore/db"):
        problem = assert_refused(bound(used, path=path), messages.STORE_HAS_OTHER_FILES)
        assert problem.params["found"] == right
    for path in ("/", f"/{restore.name}", right.rpartition("/")[0]):
        problem = assert_refused(bound(used, path=path), messages.PATH_BESIDE_FILES)
        assert problem.params["found"] == right
    bound(used, path=right).prepare()


def test_older_copy_of_a_store_is_fit_only_with_the_directorys_files(used, store, local, cib):
    configured = create_cib(str(local), store="/mnt/muster/d")
    [entry] = data_ledger.read(cib).values()
    write_entry(configured, replace(entry, store="/mnt/muster/d"))
    before = described(store)
    assert preview.examine_copy("/mnt/muster/d", used.binding.store, configured) == []
    assert described(store) == before
    empty(store)  # as before the first start
    [problem] = preview.examine_copy("/mnt/muster/d", used.binding.store, configured)
    assert problem.code == messages.FILES_MISSING.code


def test_unrelated_files_get_no_advice_of_a_path(wanted, store):
    (store / "photos").mkdir()
    (store / "photos/1.jpg").touch()
    problem = assert_refused(wanted, messages.STORE_HAS_OTHER_FILES)
    assert problem.params["found"] == messages.PATH_UNKNOWN


def test_preview_tells_a_used_directory_from_the_images_and_writes_nothing(
    wanted, store, local, target, cib
):
    wanted.prepare()
    query = StoreQuery("a", (replace(wanted.binding, path="/typo"),), (str(local),))
    (target / ".muster-drill").touch()
    assert preview.examine(query, cib) == StoreReply({}, (str(local),))
    (target / "tables/rows").write_text("committed")
    before = described(store)
    reply = preview.examine(query, cib)
    assert (reply.objections[str(local)].code, reply.unused) == (messages.FILES_MISSING.code, ())
    assert described(store) == before


def test_stop_notes_what_0_4_0_has_started_and_succeeds_without(used, tmp_path, monkeypatch, cib):
    noted = tmp_path / "noted"
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(sys, "argv", ["data", "stop"])
    forget(cib)
    for write in (lambda entry: noted.write_text(entry.place), lambda _: 1 / 0):
        directory = replace(used, write_entry=write)
        monkeypatch.setattr(agent, "_create_directory", lambda directory=directory: directory)
        (tmp_path / "muster-.data").touch()
        assert agent.main() == ocf.SUCCESS
        assert not (tmp_path / "muster-.data").exists()
    assert noted.read_text() == used.binding.directory


def ran(**nodes):
    states = (
        f'<node_state uname="{node}"><lrm><lrm_resources><lrm_resource id="db">'
        + "".join(
            f'<lrm_rsc_op id="db_last{"_failure" * (code == 1)}_0" operation="{action}"'
            f' rc-code="{code}" last-rc-change="{at}"/>'
            for action, code, at in operations
        )
        + "</lrm_resource></lrm_resources></lrm></node_state>"
        for node, operations in nodes.items()
    )
    return history.last_node(fromstring(f"<cib><status>{''.join(states)}</status></cib>"), ["db"])


def test_last_node_is_where_the_service_runs_or_stopped_last():
    assert ran(a=[("monitor", 7, 9)], b=[("monitor", 193, 9)]) == ""
    assert ran(a=[("stop", 0, 9)], b=[("stop", 0, 5)], c=[("monitor", 7, 20)]) == "a"
    assert ran(a=[("stop", 0, 9)], b=[("start", 0, 5)]) == "b"
    assert ran(a=[("stop", 0, 9), ("start", 1, 8)], b=[("stop", 0, 5)]) == "b"


def test_stop_fails_while_the_disk_is_mounted_anywhere(mounted, tmp_path, monkeypatch, capsys):
    device, store = mounted
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(disk, "FORMAT", "/bin/false")
    monkeypatch.setenv("OCF_RESKEY_device", str(device))
    monkeypatch.setenv("OCF_RESKEY_CRM_meta_timeout", "1000")

    def perform(*actions):
        return [monkeypatch.setattr(sys, "argv", ["data", x]) or agent.main() for x in actions]

    assert perform("monitor", "stop", "start", "monitor") == [ocf.NOT_RUNNING, 0, 0, 0]
    with (store / "held").open("w"):
        shell("umount", "--lazy", store)
        failed = perform("stop", "monitor")
    disk.require_released(device, time.monotonic() + 30)
    stopped = perform("stop", "monitor")
    shell("mount", device, store)
    assert (failed, stopped) == ([ocf.ERR_GENERIC, 0], [0, ocf.NOT_RUNNING])
    assert messages.DISK_STILL_USED.code in capsys.readouterr().err


def test_metadata_has_the_options_that_the_spec_sets(monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["data", "meta-data"])
    assert agent.main() == 0
    names = {each.get("name") for each in fromstring(capsys.readouterr().out).iter("parameter")}
    assert names == {
        "device",
        "store",
        "directory",
        "path",
        "users",
        "cluster",
        "fresh_start",
        "may_be_empty",
    }


def report(cib, node, local, cause="database", *, join="member"):
    mark = LocalData(node, "db", Cause(cause), str(local), f"{local}/tables/rows", 1)
    pair = f'<instance_attributes><nvpair name="{mark.name}" value="{mark.value}"/>'
    listed = f'<nodes><node uname="{node}">{pair}</instance_attributes></node></nodes>'
    cib.find("configuration").append(fromstring(listed))
    cib.append(fromstring(f'<status><node_state uname="{node}" join="{join}"/></status>'))


def test_first_copy_is_made_where_the_supervisor_has_seen_the_files(wanted, local, target, cib):
    report(cib, "b", local)
    report(cib, "a", local, "beside")
    for last in ("", "a"):
        assert_refused(replace(wanted, last_node=lambda x=last: x), messages.DIRECTORY_ELSEWHERE)
    copied = []
    replace(wanted, node="b", after_copy=lambda *done: copied.append(done)).prepare()
    assert (copied, described(target)) == ([("b", local)], described(local))


@pytest.mark.parametrize("join", ["member", "down"])
def test_first_copy_stays_with_the_service_unless_only_an_online_node_has_files(
    wanted, local, target, cib, join
):
    report(cib, "b", local, join=join)
    if join == "member":
        report(cib, "a", local)
    replace(wanted, last_node=lambda: "a").prepare()
    assert described(target) == described(local)


def test_corrected_directory_is_copied_although_its_path_stays(wanted, local, store):
    mistyped = bound(wanted, directory=f"{local}x", path="/db")
    mistyped.prepare()
    mistyped.note_stop()
    replace(bound(wanted, path="/db"), last_node=lambda: "a").prepare()
    assert described(store / "db") == described(local)


@pytest.mark.parametrize("name", ["mistyped", "tables"])
def test_store_with_only_a_part_of_the_directory_is_not_mounted_over_the_rest(wanted, local, name):
    part, whole = bound(wanted, directory=str(local / name)), replace(wanted, last_node=lambda: "a")
    part.prepare()
    part.note_stop()
    assert_refused(whole, messages.PATH_HAS_PART)
    bound(whole, path="/whole").prepare()
    assert described(Path(wanted.binding.store, "whole")) == described(local)


@pytest.mark.parametrize("is_released", [False, True])
def test_corrected_directory_does_not_get_the_files_of_the_mistyped_one(
    wanted, local, store, cib, is_released
):
    (wrong := local.with_name("settings")).mkdir()
    (wrong / "db.conf").touch()
    mistyped, right = bound(wanted, directory=str(wrong), path="/db"), bound(wanted, path="/db")
    mistyped.prepare()
    if is_released:
        downgrade(store)
        forget(cib)
        configure(cib, mistyped.binding)  # until `--prune`
    assert_refused(replace(right, last_node=lambda: "a"), messages.PATH_HAS_PART)
    bound(right, path="/db-2").prepare()
    assert described(store / "db-2") == described(local)


def test_renamed_directory_keeps_the_files_at_its_path(wanted, local, store):
    bound(wanted, path="/db").prepare()
    (store / "db/tables/rows").write_text("committed")
    bound(wanted, directory=str(local.rename(f"{local}2")), path="/db").prepare()
    assert (store / "db/tables/rows").read_text() == "committed"


def configure(cib, binding):
    options = {"store": binding.store, "directory": binding.directory, "path": binding.path}
    pairs = "".join(f'<nvpair name="{name}" value="{value}"/>' for name, value in options.items())
    cib.find("configuration").append(
        fromstring(
            '<resources><group><primitive id="copy" class="ocf" provider="muster" type="data">'
            f"<instance_attributes>{pairs}</instance_attributes></primitive></group></resources>"
        )
    )


@pytest.mark.parametrize("case", ["0.4.0", "spool", "other id"])
def test_full_store_does_not_prevent_a_failover(wanted, store, target, monkeypatch, case):
    wanted.prepare()
    if case == "other id":
        with_ids(monkeypatch, sys=54321)  # it has no files there
    else:
        downgrade(store)
    if case == "spool":
        empty(target)
    with (store / "filler").open("wb") as filler:
        for size in (2**20, 2**10):
            with suppress(OSError):
                while True:
                    os.posix_fallocate(filler.fileno(), filler.seek(0, os.SEEK_END), size)
    before = described(target)
    wanted.prepare()
    assert described(target) == before


def test_account_that_the_next_node_lacks_costs_no_walk(wanted, target, monkeypatch):
    with monkeypatch.context() as first_node:
        with_ids(first_node, visitor=54321)
        wanted.prepare()
    (target / "late").touch()
    os.chown(target / "late", 54321, 0)
    with monkeypatch.context() as second_node:
        second_node.setattr(files, "walk", lambda _: pytest.fail("it has walked"))
        wanted.prepare()
    with_ids(monkeypatch, visitor=54322)
    wanted.prepare()
    assert (target / "late").stat().st_uid == 54322


def test_accounts_are_read_without_a_directory_server(monkeypatch):
    for module, name in ((pwd, "getpwall"), (grp, "getgrall")):
        monkeypatch.setattr(module, name, lambda: pytest.fail("it could hang"))
    accounts = owners.read_accounts()
    assert (accounts["user:bin"], accounts["group:daemon"]) == (BIN.pw_uid, DAEMON.pw_gid)
    assert "user:root" not in accounts


def test_unrelated_files_do_not_hide_those_of_a_running_service(wanted, store):
    (store / "other").mkdir()
    (store / "other/unrelated").touch()
    assert_refused(
        replace(bound(wanted, path="/other"), last_node=lambda: "a"), messages.FILES_DIFFER
    )
    bound(wanted, path="/other").prepare()  # at a founding, the node has only the image's files

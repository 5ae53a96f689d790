"""What the supervisor reports about a real process and real mounts, and when it stops."""

import os
import time

import pytest

from muster_common.model.local_data import Cause
from observed_node import ACCOUNT, STORE, observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

RIGHT, WRONG = "/var/lib/vendor", "/var/lib/typo"
DATABASE = f"exec 3<>{RIGHT}/tables; echo row >&3"
SNAPSHOT = f"echo rows > {RIGHT}/new; mv {RIGHT}/new {RIGHT}/snapshot"


@pytest.fixture
def node(tmp_path):
    with observed_node(tmp_path) as node:
        own(node, RIGHT)
        yield node


def own(node, *directories):
    node.sh(f"install -d -o {ACCOUNT} {' '.join(directories)}")


def with_wrong_directory(node, script=DATABASE):
    node.mount(WRONG)
    node.start(script)


def with_right_directory(node, script=DATABASE):
    node.mount(RIGHT)
    node.start(script)


def test_a_correct_service_raises_nothing_and_runs_no_program_at_rest(node):
    own(node, "/var/log/vendor", "/var/cache/vendor", "/opt/app", "/opt/app/logs", "/etc/vendor")
    with_right_directory(node)
    node.tell("cd /opt/app; exec 4>>/var/log/vendor/trace 5<>/var/cache/vendor/index")
    node.tell("echo x >&4; echo x >&5; exec 6<>scratch; echo x >&6; rm scratch; : > marker")
    node.tell("for name in app.log app.log.1 logs/today app.pid; do echo x > $name; done")
    node.sh(
        f"echo edited > /etc/vendor/app.conf; echo x > /opt/app/old; chown {ACCOUNT} /opt/app/old"
    )
    node.sh("touch -d yesterday /opt/app/old")
    assert node.turns(1) == {}
    programs = node.count("")
    assert node.turns(15) == {}
    assert node.count("") == programs


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        (DATABASE, Cause.DATABASE),
        (SNAPSHOT, Cause.STORE_UNUSED),
        (f"exec 3>>{RIGHT}/000001.log; echo row >&3", Cause.STORE_UNUSED),
        (f"exec 4>>{WRONG}/journal; echo x >&4; {DATABASE}", Cause.DATABASE),
    ],
)
def test_state_outside_the_store_is_an_error(node, script, cause):
    with_wrong_directory(node, script)
    assert node.turns() == {RIGHT: cause}


def test_a_file_of_its_account_is_found_in_a_directory_that_nothing_names(node):
    own(node, "/srv/acme/a/b/c")
    with_wrong_directory(node, "echo rows > /srv/acme/a/b/c/snapshot")
    assert node.turns() == {"/srv/acme": Cause.STORE_UNUSED}


def test_the_configuration_directory_in_place_of_the_data_is_an_error(node):
    node.sh("mkdir /etc/vendor; echo x > /etc/vendor/conf; touch -d yesterday /etc/vendor/conf")
    node.mount("/etc/vendor")
    node.start(SNAPSHOT)
    assert node.turns() == {RIGHT: Cause.STORE_UNUSED}


@pytest.mark.parametrize(("name", "cause"), [("snapshot", "store-unused"), ("other", "beside")])
def test_a_service_that_was_pointed_away_from_its_store_is_an_error(node, name, cause):
    node.mount(WRONG)
    node.sh(f"echo rows > {WRONG}/{name}")
    time.sleep(0.1)  # an earlier run has written it
    node.start(SNAPSHOT)
    assert node.turns() == {RIGHT: cause}


def test_a_service_of_root_is_found_by_the_directories_that_it_names(node):
    node.mount(WRONG)
    node.sh("mkdir -p /opt/acme/data /srv/other")
    node.start("cd /opt/acme; echo rows > data/state", account=0)
    node.sh("echo x > /srv/other/file")
    assert node.turns() == {"/opt/acme/data": Cause.STORE_UNUSED}


def test_a_daemon_that_a_resource_agent_has_started_is_observed(node):
    node.configure(agent='class="ocf" provider="heartbeat" type="anything"')
    with_wrong_directory(node)
    assert node.turns() == {RIGHT: Cause.DATABASE}


def test_a_secret_below_etc_is_a_warning_even_while_the_store_is_empty(node):
    own(node, "/etc/vendor")
    with_right_directory(node, "echo key > /etc/vendor/host_key")
    assert node.turns() == {"/etc/vendor": Cause.BESIDE}


def test_the_error_becomes_a_warning_once_the_service_uses_its_store(node):
    with_wrong_directory(node, SNAPSHOT)
    assert node.turns() == {RIGHT: Cause.STORE_UNUSED}
    node.tell(f"echo upload > {WRONG}/picture")
    assert node.turns() == {RIGHT: Cause.BESIDE}


@pytest.mark.parametrize(("script", "cause"), [(DATABASE, "database"), (SNAPSHOT, "beside")])
def test_without_data_only_a_database_is_an_error(node, script, cause):
    node.start(script)
    assert node.turns() == {RIGHT: cause}


def test_a_file_that_only_one_look_sees_is_not_reported(node):
    with_wrong_directory(node, ":")
    for number in range(4):
        node.tell(f"rm -f {RIGHT}/*; echo x > {RIGHT}/upload{number}")
        assert node.turns(1) == {}


def test_a_queue_whose_files_come_and_go_is_reported(node):
    with_wrong_directory(node, f"echo x > {RIGHT}/0")
    for number in range(4):
        node.tell(f"sleep .02; echo x > {RIGHT}/{number + 1}; rm -f {RIGHT}/{number - 1}")
        reports = node.turns(1)
    assert reports == {RIGHT: Cause.STORE_UNUSED}


@pytest.mark.parametrize("local", [RIGHT, "/var/lib", "/"])
def test_a_local_directory_ends_the_report(node, local):
    with_wrong_directory(node)
    assert node.turns()
    node.configure(local=[local])
    assert node.turns() == {}


def test_a_local_directory_is_never_reported(node):
    node.configure(local=[RIGHT])
    with_wrong_directory(node)
    assert (node.turns(), node.count("crm_attribute"), node.count("muster-helper")) == ({}, 0, 1)


def test_the_report_outlasts_the_service_and_the_supervisor_but_not_the_files(node):
    with_wrong_directory(node, f"{DATABASE}; echo x > {RIGHT}/index")
    node.turns()
    node.stop()
    node.restart_supervisor()
    node.sh(f"rm {RIGHT}/tables")
    assert (node.turns(), node.count("crm_attribute")) == ({RIGHT: Cause.DATABASE}, 1)
    node.sh(f"mv {RIGHT} {RIGHT}.old")
    assert node.turns() == {}


def test_files_that_a_copy_from_another_node_has_replaced_stay_reported(node):
    own(node, "/etc/vendor")
    with_wrong_directory(node, f"{DATABASE}; echo key > /etc/vendor/host_key")
    node.turns()
    node.stop()
    node.configure(directories=[RIGHT, "/etc/vendor"])
    assert node.turns() == {RIGHT: Cause.LEFT_BEHIND}
    node.configure(directories=[])
    node.sh(f"mkdir -p {STORE}{RIGHT}; mount --bind {STORE}{RIGHT} {RIGHT}")  # it hides them
    node.configure(directories=[RIGHT])
    node.start(":")
    assert node.turns() == {RIGHT: Cause.LEFT_BEHIND}


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (f"mv {STORE}{RIGHT} {STORE}{RIGHT}.old; mkdir {STORE}{RIGHT}", Cause.RENAMED),
        (f"umount --lazy {RIGHT}", Cause.UNMOUNTED),
        (f"mount -t tmpfs tmpfs {RIGHT}", Cause.UNMOUNTED),
        (f"rm {RIGHT}/tables", Cause.DELETED),
        (f"echo restored > {RIGHT}/new; mv {RIGHT}/new {RIGHT}/tables", Cause.DELETED),
    ],
)
def test_files_in_use_that_the_next_node_would_not_mount_are_an_error(node, change, cause):
    with_right_directory(node)
    assert node.turns() == {}
    node.sh(change)
    assert node.turns() == {RIGHT: cause}
    node.configure(holder="b")
    assert node.turns() == {}


def test_a_link_out_of_the_store_is_an_error(node):
    own(node, "/srv/big")
    with_right_directory(node, f"ln -s /srv/big/tables {RIGHT}/tables; {DATABASE}")
    assert node.turns() == {"/srv/big": Cause.DATABASE}


def test_a_service_that_was_started_before_its_mount_is_an_error(node):
    node.start(DATABASE)
    node.mount(RIGHT)
    assert node.turns() == {RIGHT: Cause.BYPASSED}


def test_a_mount_namespace_that_lacks_the_store_is_an_error(node):
    node.start(SNAPSHOT, prefix=["unshare", "--mount", "--propagation=private"])
    node.mount(RIGHT)
    assert node.turns() == {RIGHT: Cause.OWN_VIEW}


def test_a_file_that_is_replaced_by_its_own_service_raises_nothing(node):
    with_right_directory(node)
    node.turns()
    node.tell(f"exec 4<>{RIGHT}/compacted; echo row >&4; mv {RIGHT}/compacted {RIGHT}/tables")
    assert node.turns() == {}


CONTAINER = """mkdir -p /var/lib/containers/root; cd /var/lib/containers
mkdir root/usr root/volume; install -d -o {account} root/state
for top in bin sbin lib lib64; do [ ! -e /$top ] || ln -s usr/$top root/$top; done
mount --bind root root; mount --bind /usr root/usr; mount --bind {volume} root/volume
cd root; mount -n -c --move . /; exec chroot . "$@"
"""


@pytest.mark.parametrize(
    ("volume", "file", "expected"),
    [
        (WRONG, "/volume/tables", {}),
        (RIGHT, "/volume/tables", {RIGHT: Cause.DATABASE}),
        (WRONG, "/state/tables", {"/state": Cause.DATABASE}),
    ],
)
def test_a_container_is_judged_by_the_nodes_paths(node, volume, file, expected):
    node.mount(WRONG)
    script = CONTAINER.format(account=ACCOUNT, volume=volume)
    prefix = ["unshare", "--mount", "sh", "-ec", script, "sh"]
    node.start(f"exec 3<>{file}; echo row >&3", prefix=prefix)
    assert node.turns() == expected


def test_a_turn_reads_a_bounded_number_of_files(node):
    with_wrong_directory(node, f"cd {RIGHT}; mkdir a b c d; seq 5000 | xargs touch")
    node.tell("for each in a b c d; do (cd $each; seq 2000 | xargs touch); done; " + DATABASE)
    assert max(node.count_entries() for _ in range(3)) < 3000
    assert node.turns() == {RIGHT: Cause.DATABASE}

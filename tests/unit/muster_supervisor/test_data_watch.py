"""What the supervisor reports about a real process and real mounts, and when it stops."""

import os
import time

import pytest

from muster_common.model.reports.local_data import Cause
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
    node.tell("cd /opt/app; exec 4>>/var/log/vendor/trace 5<>/var/cache/vendor/" + "c" * 32)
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
    node.sh(f"echo rows > {WRONG}/{name}; chown {ACCOUNT} {WRONG}/{name}")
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


def test_report_about_a_unit_without_data_is_an_error_even_after_its_stop(node):
    node.start(DATABASE)
    node.turns(6)
    assert (node.stored_causes(), node.count("crm_attribute")) == (["database"], 1)
    node.stop()
    assert (node.turns(), node.stored_causes()) == ({RIGHT: Cause.DATABASE}, ["database"])


def test_guess_that_is_stored_as_a_warning_is_not_rewritten_during_a_first_copy(node):
    """The copy removes the report, and a write could bring it back."""
    node.start(DATABASE)
    node.turns(6)
    node.stop()
    node.store_as_warnings()
    node.restart_supervisor()
    node.configure(directories=[RIGHT], is_copying=True)
    assert (node.turns(), node.count("crm_attribute")) == ({RIGHT: Cause.DATABASE}, 1)
    node.configure(is_copying=False)  # another node has made the first copy
    assert (node.turns(), node.stored_causes()) == ({RIGHT: Cause.LEFT_BEHIND}, ["left-behind"])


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


def test_a_directory_is_reported_once_it_is_no_longer_declared(node):
    node.configure(local=[RIGHT])
    with_wrong_directory(node)
    assert node.turns() == {}
    node.configure(local=[])
    assert node.turns() == {RIGHT: Cause.DATABASE}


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
    assert node.turns() == {RIGHT: Cause.LEFT_BEHIND, "/etc/vendor": Cause.KEPT}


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


def errors(reports):
    return {key: cause for key, cause in reports.items() if cause != Cause.BESIDE}


@pytest.mark.parametrize(
    "script",
    [
        SNAPSHOT,
        f"exec 3>>{RIGHT}/appendonly.aof; echo row >&3",
        f"echo rows > {RIGHT}/app.db",
    ],
)
def test_two_directories_of_which_one_is_mistyped(node, script):
    node.mount("/srv/uploads")
    node.mount(WRONG)
    node.start(f"echo picture > /srv/uploads/1; {script}")
    assert errors(node.turns())


def test_an_edit_of_the_configuration_on_the_store_keeps_the_error(node):
    node.sh("mkdir /etc/vendor; echo x > /etc/vendor/conf; touch -d yesterday /etc/vendor/conf")
    node.mount("/etc/vendor")
    node.start(SNAPSHOT)
    assert errors(node.turns()) == {RIGHT: Cause.STORE_UNUSED}
    node.sh("echo y >> /etc/vendor/conf")  # root, not the service
    assert errors(node.turns())


def test_a_root_service_in_opt_whose_data_names_its_configuration(node):
    node.sh("mkdir -p /opt/acme/conf /opt/acme/data; echo x > /opt/acme/conf/a")
    node.sh("touch -d yesterday /opt/acme/conf/a")
    node.mount("/opt/acme/conf")
    node.start("cd /opt/acme; echo rows > data/state", account=0)
    assert errors(node.turns())


def test_a_root_service_with_a_bundled_runtime(node):
    node.sh("mkdir -p /opt/acme/data/db /opt/acme/lib /opt/acme/plugins; cd /opt/acme")
    node.sh("cd /opt/acme; for d in lib plugins; do (cd $d; seq 260 | xargs touch); done")
    node.mount(WRONG)
    node.start("cd /opt/acme; echo rows > data/db/state", account=0)
    assert node.turns(5)


def test_a_root_service_that_is_named_only_by_its_program(node):
    node.sh("mkdir -p /opt/acme/bin /opt/acme/data")
    node.sh("echo 'echo rows > /opt/acme/data/state; exec 9<&0; sh -e' > /opt/acme/bin/server")
    node.mount(WRONG)
    node.start(":", account=0, prefix=["sh", "/opt/acme/bin/server"])
    assert node.turns(5)


def test_a_root_service_with_one_unprivileged_child(node):
    node.mount(WRONG)
    child = "setpriv --reuid=65534 sleep 60 >/dev/null &"
    node.start(f"cd {RIGHT}; {SNAPSHOT}; {child} sleep .2", account=0)
    assert node.turns(5)


def test_a_program_whose_name_begins_like_an_engines(node):
    node.sh("cp /bin/dash /opt/docker-registry")  # Debian's package has this name
    node.mount(WRONG)
    node.start(
        "exec /opt/docker-registry -ec 'echo done; exec 3<>/var/lib/vendor/tables;"
        " echo row >&3; read a; read b'"
    )
    time.sleep(0.2)
    assert node.turns()


def test_a_dynamic_user_whose_files_belong_to_nobody_on_disk(node):
    """What an id-mapped StateDirectory looks like from the node."""
    own(node, "/var/lib/private/app")
    node.mount(WRONG)
    node.start("echo rows > /var/lib/private/app/snapshot")
    node.sh("chown -R 65534 /var/lib/private/app")
    assert node.turns(5)


def test_a_root_service_with_a_link_from_its_store_to_the_node(node):
    own(node, "/srv/big")
    node.mount(RIGHT)
    node.start(f"{DATABASE}; ln -s /srv/big {RIGHT}/up; echo x > {RIGHT}/up/1", account=0)
    assert node.turns(5)


def test_a_journal_in_a_directory_named_logs(node):
    own(node, "/opt/kafka", "/opt/kafka/logs", "/opt/kafka/logs/t-0")
    node.mount(WRONG)
    node.start("exec 3<>/opt/kafka/logs/t-0/00000000000000000000.log; echo x >&3")
    assert node.turns(5)


def test_a_database_stays_reported_after_a_clean_stop_has_removed_its_journal(node):
    own(node, "/home/vendor")
    node.sh("echo rows > /home/vendor/app; touch -d yesterday /home/vendor/app")
    with_wrong_directory(node, "exec 3<>/home/vendor/app-wal; echo row >&3")
    assert errors(node.turns())
    node.tell("rm /home/vendor/app-wal")
    node.stop()
    assert errors(node.turns())


def test_a_deleted_database_stays_reported_after_a_restart_of_the_supervisor(node):
    node.mount(RIGHT)
    node.start(DATABASE)
    node.turns()
    node.sh(f"echo restored > {RIGHT}/new; mv {RIGHT}/new {RIGHT}/tables")
    assert node.turns() == {RIGHT: Cause.DELETED}
    node.restart_supervisor()
    assert node.turns() == {RIGHT: Cause.DELETED}


def test_files_written_in_a_private_view_stay_reported_after_a_stop(node):
    node.start(":", prefix=["unshare", "--mount", "--propagation=private"])
    node.mount(RIGHT)
    node.tell(SNAPSHOT)
    assert node.turns() == {RIGHT: Cause.OWN_VIEW}
    node.stop()
    assert node.sh(f"cat {RIGHT}/snapshot") == "rows\n"
    assert errors(node.turns())


def test_declaring_the_examples_subdirectory_keeps_the_rest_reported(node):
    own(node, f"{RIGHT}/thumbnails")
    node.mount(WRONG)
    node.start(f"{DATABASE}; sleep .05; exec 4<>{RIGHT}/thumbnails/index; echo x >&4")
    assert errors(node.turns())
    node.stop()
    node.configure(local=[f"{RIGHT}/thumbnails"])
    assert errors(node.turns())


def test_a_mount_error_is_not_masked_by_files_left_behind(node):
    node.mount(WRONG)
    node.start(DATABASE)
    node.turns()
    node.stop()
    node.configure(directories=[])
    node.mount(RIGHT)
    node.start(DATABASE)
    assert node.turns() == {RIGHT: Cause.LEFT_BEHIND}
    node.sh(f"rm {RIGHT}/tables")
    assert Cause.DELETED in node.turns().values()  # LEFT_BEHIND holds no move


def test_an_export_that_one_look_sees_open_is_no_database(node):
    """Go's os.Create, mkstemp and RandomAccessFile all open with O_RDWR."""
    own(node, "/srv/exports")
    node.mount(RIGHT)
    node.start(DATABASE)
    node.tell("exec 4<>/srv/exports/monday.zip; echo x >&4")
    node.turns(1)
    node.tell("exec 4>&-")
    assert not errors(node.turns())


@pytest.mark.parametrize("name", ["lockfile", "app.pidfile", "audit.json", "gc.log.0.current"])
def test_a_lock_or_a_log_that_is_open_for_both_is_no_database(node, name):
    own(node, "/opt/acme", "/opt/acme/run")
    node.mount(RIGHT)
    node.start(f"{DATABASE}; exec 4<>/opt/acme/run/{name}; echo $$ >&4")
    assert not errors(node.turns())


def test_an_upgrade_of_a_root_service_raises_nothing(node):
    node.sh("mkdir -p /opt/acme/lib")
    node.mount(RIGHT)
    node.start(f"cd /opt/acme; {DATABASE}", account=0)
    node.sh("echo code > /opt/acme/lib/app.jar")
    assert node.turns() == {}


def test_a_deployment_beside_an_idle_store_is_no_error(node):
    own(node, "/opt/acme", "/opt/acme/lib")
    node.sh(f"echo page > {RIGHT}/page; touch -d yesterday {RIGHT}/page")
    node.mount(RIGHT)
    node.start(f"cd /opt/acme; cat {RIGHT}/page >/dev/null")
    node.sh(f"echo code > /opt/acme/lib/app.jar; chown -R {ACCOUNT} /opt/acme")
    assert not errors(node.turns())


def test_a_log_on_the_store_that_is_rotated_and_compressed_is_no_lost_data(node):
    node.mount(RIGHT)
    node.start(f"{SNAPSHOT}; exec 4>>{RIGHT}/audit.json; echo x >&4")
    node.turns()
    node.sh(f"cd {RIGHT}; gzip audit.json; touch audit.json")
    assert node.turns() == {}


def test_jobs_that_come_and_go_do_not_rewrite_the_cib(node):
    own(node, "/srv/incoming")
    node.mount(RIGHT)
    node.start(DATABASE)
    for number in range(10):
        node.tell(f"echo x > /srv/incoming/{number}")
        node.turns(2)
        node.tell(f"rm /srv/incoming/{number}")
        node.turns(1)
    assert node.count("crm_attribute") <= 4


def test_the_number_of_errors_is_bounded(node):
    own(node, "/home/vendor")
    for run in range(5):
        node.configure(directories=[])
        node.mount(WRONG)
        time.sleep(0.1)
        node.start(f"for n in $(seq 10); do echo x > /home/vendor/order-{run}-$n; done")
        reports = node.turns()
        node.stop()
    assert len(reports) <= 20


@pytest.mark.parametrize(("named", "expected"), [(WRONG, {RIGHT: "store-unused"}), (RIGHT, {})])
def test_a_service_that_writes_only_at_its_stop_is_reported_afterwards(node, named, expected):
    node.mount(named)
    node.start(f"trap '{SNAPSHOT}' EXIT")
    assert node.turns() == {}
    node.stop()
    assert node.turns() == expected

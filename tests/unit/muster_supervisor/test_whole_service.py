"""Helper units, sessions of other accounts, an administrator's files, and silent services."""

import os
import time

import pytest

from muster_common.model.reports.local_data import Cause
from muster_common.pacemaker.file_usage import FileUsage
from observed_node import ACCOUNT, observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

RIGHT, WRONG, UPLOADS = "/var/lib/vendor", "/var/lib/typo", "/home/anna/uploads"
SAVE = f"echo rows > {RIGHT}/snapshot"
AS_ANNA, AS_VENDOR = "setpriv --reuid=1500", f"setpriv --reuid={ACCOUNT}"
UPLOAD = f"{AS_ANNA} sh -c 'echo x > {UPLOADS}/1'"
UNWRITTEN, UNOBSERVED = "data-never-written", "data-not-observed"


@pytest.fixture
def node(tmp_path):
    with observed_node(tmp_path) as node:
        node.sh(f"install -d -o {ACCOUNT} {RIGHT} /srv/backup /var/cache/zones")
        node.sh(f"install -d -m 777 {UPLOADS}; echo anna:x:1500:1500::/:/bin/sh >> /etc/passwd")
        node.configure()
        yield node


def start_in(node, unit, script, units):
    node.configure(units={unit: "", **units})
    node.mount(WRONG)
    node.start(script, prefix=["env", f"UNIT={unit}"])


@pytest.mark.parametrize(
    ("unit", "units"),
    [
        ("worker@-.service", {"app.service": "ConsistsOf=worker@-.service"}),
        ("worker.service", {"app.service": "BoundBy=worker.service"}),
        ("app-db.service", {"app.service": "Wants=app-db.service"}),
        ("in@7-a.service", {"app.service": "ConsistsOf=in.socket", "in.socket": "Accept=yes"}),
    ],
)
def test_helper_unit_is_observed(node, unit, units):
    start_in(node, unit, SAVE, units)
    assert node.turns() == {RIGHT: Cause.STORE_UNUSED}


def test_helper_unit_that_is_bound_to_the_service_gives_an_error(node):
    script = f"exec 3<>{RIGHT}/tables; echo row >&3"
    start_in(node, "worker.service", script, {"app.service": "BoundBy=worker.service"})
    assert node.turns() == {RIGHT: Cause.DATABASE}


def test_open_file_of_a_helper_beside_a_used_store_is_an_error_once_it_keeps_changing(node):
    script = f"echo mail > {WRONG}/1; exec 3<>{RIGHT}/seed; echo x >&3"
    start_in(node, "worker.service", script, {"app.service": "BoundBy=worker.service"})
    assert node.turns() == {RIGHT: Cause.BESIDE}
    for _ in range(2):
        node.tell("sleep .02; echo x >&3")
        node.turns(1)
    assert node.turns() == {RIGHT: Cause.DATABASE}


def test_job_of_a_timer_is_observed_though_no_look_sees_it_run(node):
    job = "User=vendor\nTriggeredBy=app.timer"
    units = {"app.timer": "Triggers=job.service", "job.service": job}
    node.configure(agent='class="systemd" type="app.timer"')
    start_in(node, "other.service", SAVE, units)
    assert node.turns() == {RIGHT: Cause.STORE_UNUSED}


def test_unit_that_it_merely_requires_is_no_helper_so_it_is_not_observed(node):
    start_in(node, "other.service", SAVE, {"app.service": "Requires=other.service"})
    assert (node.turns(), [*node.warnings()]) == ({}, [UNOBSERVED])
    node.configure(verified=[WRONG])
    assert (node.turns(), node.warnings()) == ({}, {})


def test_session_that_no_look_sees_is_observed(node):
    node.mount(WRONG)
    node.start(":", account=0)
    node.turns()
    node.tell(f"{UPLOAD}; touch -d yesterday {UPLOADS}/1")
    assert node.turns() == {UPLOADS: Cause.STORE_UNUSED}


def test_session_that_has_left_the_control_group_is_observed(node):
    node.mount(WRONG)
    session = f"sh -c 'exec 3<>{RIGHT}/tables; echo row >&3; sleep 600'"
    wait = f"until [ -s {RIGHT}/tables ]; do sleep .05; done"
    node.start(f"UNIT=session-4.scope {AS_VENDOR} {session} & {wait}", account=0)
    assert node.turns() == {RIGHT: Cause.DATABASE}


def test_session_that_writes_to_the_store_raises_nothing(node):
    node.mount(UPLOADS)
    node.start(UPLOAD, account=0)
    assert (node.turns(), node.warnings()) == ({}, {})


@pytest.mark.parametrize("reason", ["no session wrote", "administrator", "other service"])
def test_file_of_another_account_is_not_taken_for_a_sessions(node, reason):
    node.mount(WRONG)
    log = "echo x > /home/app.log"
    node.start(log if reason == "no session wrote" else f"sh -c '{log}'", account=0)
    if reason == "administrator":
        node.sh("echo sudo:x:27:anna > /etc/group")
    if reason == "other service":
        node.sh(f"{AS_ANNA} sh -c 'sleep 600 >/dev/null &'")
    node.sh(UPLOAD)
    node.tell(log if reason == "no session wrote" else f"sh -c '{log}'")
    assert node.turns() == {}


def test_bookkeeping_of_a_master_process_at_its_start_is_no_error(node):
    node.mount(UPLOADS)
    worker = f"{AS_VENDOR} sh -c ': > {RIGHT}/up; exec sleep 600' &"
    node.start(f"{SAVE}; {worker} until [ -e {RIGHT}/up ]; do sleep .05; done", account=0)
    assert (node.turns(), [*node.warnings()]) == ({RIGHT: Cause.BESIDE}, [UNWRITTEN])
    node.tell(f"touch -d '1 minute' {RIGHT}/snapshot")
    assert node.turns() == {RIGHT: Cause.STORE_UNUSED}


def test_drained_spool_counts_as_used(node):
    node.mount(UPLOADS)
    node.start(f"echo x > {UPLOADS}/1")
    node.turns()
    node.tell(f"rm {UPLOADS}/1; {SAVE}")
    node.restart_supervisor()
    assert node.turns() == {RIGHT: Cause.BESIDE}


@pytest.mark.parametrize("use", ["in this run", "earlier"])
def test_dump_beside_a_used_store_is_a_warning(node, use):
    node.mount(RIGHT)
    write = f"echo rows > {RIGHT}/example.db"
    node.sh(f"{AS_VENDOR} sh -c '{write}'; sleep .1")
    node.start(write if use == "in this run" else ":")
    node.sh(f"{AS_VENDOR} cp {RIGHT}/example.db /srv/backup")
    assert node.turns(6) == {"/srv/backup": Cause.BESIDE}


@pytest.mark.parametrize("write", [SAVE, f"{SAVE}; rm {RIGHT}/snapshot"])
def test_silence_is_a_warning_until_the_first_write_and_never_again(node, write):
    node.sh(f"cd {RIGHT}; echo x > seed; chown {ACCOUNT} seed; touch -d yesterday seed")
    node.mount(RIGHT)
    node.start(f"echo 1 > {RIGHT}/app.pid")
    node.turns()
    assert RIGHT in node.warnings()[UNWRITTEN]
    node.tell(write)
    assert (node.turns(), node.warnings()) == ({}, {})
    node.sh(f"rm {RIGHT}/*")
    node.restart_supervisor()
    assert (node.turns(), node.warnings(), node.count("attrd_updater")) == ({}, {}, 2)


def test_warning_about_silence_ends_with_the_run_or_the_owners_word(node):
    node.mount(WRONG)
    node.start(":")
    for verified, expected in (([], [UNWRITTEN]), ([WRONG], []), ([], [UNWRITTEN])):
        node.configure(verified=verified)
        assert (node.turns(), [*node.warnings()]) == ({}, expected)
    node.stop()
    assert (node.turns(), node.warnings()) == ({}, {})


def test_drill_is_told_of_the_silence_and_its_token_does_not_end_it(node):
    node.mount(WRONG)
    node.start(":", account=0)
    for change in ("echo 1 >", "echo 2 > new; mv new", "rm"):
        node.turns(1)
        time.sleep(0.02)
        node.sh(f"cd {WRONG}; {change} .muster-drill")
    assert (node.turns(), [*node.warnings()]) == ({}, [UNWRITTEN])
    [report] = FileUsage.parse(node.look_for_drill()[1], "a").unconfirmed
    assert (report.kind, report.unit) == ("unwritten", "app")


def test_beside_a_written_directory_only_an_empty_one_is_named(node):
    node.sh("mkdir /etc/vendor; echo x > /etc/vendor/conf")
    for directory in (RIGHT, "/etc/vendor", WRONG):
        node.mount(directory)
    node.start(SAVE)
    node.turns()
    assert f"write to {WRONG}" in node.warnings()[UNWRITTEN]


@pytest.mark.parametrize("wrapper", ["{}", "({}; exec sleep 600) &"])
def test_journal_in_a_working_directory_named_like_a_cache_is_an_error(node, wrapper):
    node.mount(WRONG)
    node.start(wrapper.format("cd /var/cache/zones; echo x > example.jnl"))
    node.sh("until [ -s /var/cache/zones/example.jnl ]; do sleep .05; done")
    assert node.turns() == {"/var/cache/zones": Cause.STORE_UNUSED}


@pytest.mark.parametrize("shared", ["/var/log", "/var/cache", "/var/tmp", "/tmp"])
def test_files_of_root_in_a_shared_directory_are_not_attributed_to_the_service(node, shared):
    node.sh(f"mkdir -p {shared}/journal; touch {shared}/app.log")
    node.mount(WRONG)
    node.start("true", account=0, prefix=["env", f"OUTPUT={shared}/app.log"])
    node.sh(f"echo x > {shared}/wtmp; echo x > {shared}/journal/system.journal")
    assert node.turns(6) == {}


@pytest.mark.parametrize(("account", "directory"), [(0, "/var/cache/zones"), (ACCOUNT, "/tmp")])
def test_own_directory_or_account_attributes_a_file_to_the_service(node, account, directory):
    node.sh("chmod 1777 /tmp")
    node.mount(WRONG)
    node.start(f"cd {directory}; echo x > example.jnl", account=account)
    [reported] = node.turns(6)
    assert reported.startswith(directory)


def test_journal_in_a_cache_is_reported_beside_a_used_store(node):
    node.mount(RIGHT)
    node.start(f"{SAVE}; cd /var/cache/zones; echo x > example.jnl")
    assert node.turns() == {"/var/cache/zones": Cause.BESIDE}


def test_key_from_the_installation_is_reported(node):
    node.sh("mkdir /etc/vendor; echo x > /etc/vendor/key; touch -d yesterday /etc/vendor/key")
    node.mount(RIGHT)
    node.start(f"read key < /etc/vendor/key; {SAVE}")
    assert node.turns() == {"/etc/vendor": Cause.KEPT}
    assert node.stored_causes() == ["beside"]  # members of 0.6.0 know no other question

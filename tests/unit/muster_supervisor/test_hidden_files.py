"""Further places in which the supervisor finds the files of a real process."""

from tests.unit.muster_supervisor.test_data_watch import (
    CONTAINER,
    DATABASE,
    RIGHT,
    WRONG,
    errors,
    node,
    own,
    pytestmark,
)

from muster_common.model.reports.local_data import Cause
from observed_node import ACCOUNT

__all__ = ["node", "pytestmark"]


def start_container(node, script, **options):
    setup = CONTAINER.format(account=ACCOUNT, volume=RIGHT)
    node.start(script, prefix=["unshare", "--mount", "sh", "-ec", setup, "sh"], **options)


def test_container_that_has_bound_the_directory_before_its_mount_is_an_error(node):
    start_container(node, ":")
    node.mount(RIGHT)
    assert node.turns() == {RIGHT: Cause.OWN_VIEW}


def test_closed_file_of_root_in_a_containers_volume_is_an_error(node):
    node.mount(WRONG)
    start_container(node, "echo rows > /volume/snapshot", account=0)
    assert RIGHT in errors(node.turns())


def test_database_beside_a_used_store_is_an_error_even_once_it_is_closed(node):
    own(node, "/srv/closed", "/srv/open")
    node.mount(RIGHT)
    node.start(f"{DATABASE}; echo row > /srv/closed/app.sqlite")
    node.tell("exec 4<>/srv/open/app.sqlite; echo row >&4")
    for _ in range(3):  # a file that changes only once may be an administrator's dump
        node.turns(1)
        node.tell("sleep .02; echo row >> /srv/closed/app.sqlite")
    node.tell("exec 4>&-")
    assert node.turns() == {"/srv/closed": Cause.DATABASE, "/srv/open": Cause.DATABASE}


def test_file_that_only_a_child_has_open_is_found(node):
    own(node, "/srv/unnamed")
    node.mount(RIGHT)
    node.start("for each in $(seq 35); do sleep 600 & done", account=0)  # more than one look takes
    node.tell("exec 3<>/srv/unnamed/tables; echo row >&3; sleep 600 & exec 3>&-")
    assert node.turns() == {"/srv/unnamed": Cause.DATABASE}


def test_journal_and_snapshot_are_errors_beside_a_store_with_only_copied_files(node):
    own(node, "/srv/unnamed")
    node.sh(f"mkdir {WRONG} /var/lib/unnamed; echo x > {WRONG}/a; touch -d yesterday {WRONG}/a")
    node.sh("install -m 666 /dev/null /var/lib/unnamed/journal")
    node.sh("mkdir /opt/unnamed; install -m 666 /dev/null /opt/unnamed/rows")
    node.mount(WRONG)
    node.start("exec 3>>/var/lib/unnamed/journal 4>/opt/unnamed/rows; echo x >&3; echo x >&4")
    node.tell("echo rows > /srv/unnamed/snapshot")
    assert {*errors(node.turns())} == {"/var/lib/unnamed", "/opt/unnamed", "/srv/unnamed"}


def test_directory_that_a_service_of_root_creates_later_is_found(node):
    node.mount(WRONG)
    node.start(":", account=0)
    node.turns(1)
    node.tell("mkdir /var/lib/app; echo rows > /var/lib/app/snapshot")
    assert node.turns(4) == {"/var/lib/app": Cause.STORE_UNUSED}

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

from muster_common.model.local_data import Cause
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
    node.turns()
    node.tell("exec 4>&-")
    assert node.turns() == {"/srv/closed": Cause.DATABASE, "/srv/open": Cause.DATABASE}


def test_file_that_only_a_child_has_open_is_found(node):
    own(node, "/srv/unnamed")
    node.mount(RIGHT)
    script = "exec 3<>/srv/unnamed/tables; echo row >&3; sleep 600 & exec 3>&-"
    node.start(script, account=0)
    assert node.turns() == {"/srv/unnamed": Cause.DATABASE}

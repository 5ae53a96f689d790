"""`muster check` and the module refuse a new cluster that would lose data, but no running one."""

import io
import json
import re
import sys

import pytest
from tests.unit.muster.commands.test_derive import query
from tests.unit.muster_spec.test_storage import EFS, ON_EFS, SHARED, mount, resource, spec, stored

from muster.cli import checking
from muster.cli import main as cli
from muster.cli.context import Context
from muster.errors import ClientError
from muster_common.messages.check import SERVING_LOCAL_DATA
from muster_common.messages.stores import storage
from muster_demo.cluster import with_spec
from muster_spec import left_behind

HEAD = '[cluster]\nname = "shop"\nsize = 3\n'
MARIADB, SHOP = resource("db", "systemd:mariadb"), resource("app", "systemd:shop")
DATABASE = resource("db", "ocf:muster:postgresql", "clone = { promotable = true, notify = true }")
LOCAL = 'local_directories = ["{}"]\n'.format
NOTHING = "data = false\n"

# A spec, its error, and the line that answers it.
CASES = [
    (MARIADB, SERVING_LOCAL_DATA, NOTHING),
    (MARIADB.replace("systemd:mariadb", "ocf:heartbeat:mysql"), SERVING_LOCAL_DATA, NOTHING),
    (SHOP, storage.DATA_UNDECLARED, "data = []\n"),
    (resource("mail", "service:postfix", LOCAL("/tmp/x")), storage.DATA_UNDECLARED, NOTHING),
    (SHARED + stored("mariadb", "/var/lib/mysql") + SHOP, storage.DATA_UNDECLARED, NOTHING),
    (SHARED + stored("mariadb", "/srv/db"), storage.USUAL_DIRECTORY_STAYS, LOCAL("/var/lib/mysql")),
    (mount(EFS, "/srv/db") + MARIADB, storage.USUAL_DIRECTORY_STAYS, LOCAL("/var/lib/mysql")),
    (SHARED + stored("gitea", "/var/lib/gitea"), storage.STATE_STAYS, LOCAL("/etc/gitea")),
    (
        SHARED + stored("rabbitmq-server", "/var/lib/rabbitmq"),
        storage.NAMED_AFTER_HOST,
        LOCAL("/etc/hostname"),
    ),
    (
        ON_EFS + stored("grafana-server", "/var/lib/grafana"),
        storage.SQLITE_ON_EFS,
        LOCAL("/etc/grafana/grafana.ini"),
    ),
    (mount("/dev/nvme1n1"), storage.DISK_NOT_SHARED, NOTHING),
    (SHOP + mount(EFS, "/srv/shop"), storage.MOUNT_LATE, NOTHING),
    (
        SHARED + stored("shop", "/srv/shop") + resource("dump", "systemd:dump.timer", ""),
        storage.TIMER_APART,
        NOTHING,
    ),
    (DATABASE, storage.ARCHIVE_UNDECLARED, 'options = { archive = "none" }\n'),
]
each_case = pytest.mark.parametrize(
    ("text", "message", "answer"), CASES, ids=[message.code for _, message, _ in CASES]
)


@pytest.fixture
def muster(monkeypatch):
    def run(given, *words):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(given.encode())))
        out = io.StringIO()
        return cli.main([*words], Context(out=out, err=io.StringIO())), out.getvalue()

    return run


@each_case
def test_check_refuses_it_until_the_owner_has_answered(muster, text, message, answer):
    def check(text):
        code, out = muster(HEAD + text, "check", "--no-build", "--json", "-")
        [report] = json.loads(out)["files"]
        return code, [each["code"] for each in report["problems"] if each["severity"] == "error"]

    assert check(text) == (1, [message.code])
    assert check(text + answer) == (0, [])


@each_case
def test_module_is_told_why_it_must_create_no_cluster(muster, text, message, answer):
    def derive(text):
        asked = query({}, HEAD + text, region="eu-west-1", account="123456789012")
        code, out = muster(asked, "derive")
        assert code == 0
        return json.loads(json.loads(out)["json"])["refusals"]

    assert re.search(re.sub(r"\{\w+}", ".+", message.why), derive(text))
    assert derive(text + answer) == ""


@pytest.mark.parametrize("text", [MARIADB, SHOP, DATABASE])
def test_running_cluster_still_gets_nodes_and_its_policy(muster, text):
    def launch(*, joins):
        user_data, context = with_spec(HEAD + text).encode(), Context(err=io.StringIO())
        checking.require_valid_user_data(user_data, "-", "shop", 3, context, fix="", joins=joins)

    launch(joins=True)
    with pytest.raises(ClientError):
        launch(joins=False)
    place = ("--region=eu-west-1", "--account=123456789012")
    assert muster(HEAD + text, "policy", "-", *place)[0] == 0


@pytest.mark.parametrize(
    "text",
    [
        resource("web", "systemd:nginx.service"),
        resource("proxy", "systemd:haproxy", "clone = true"),
        resource("dump", "systemd:dump.timer"),
        resource("app", "ocf:pacemaker:Dummy"),
        mount(EFS, "/srv/shop") + SHOP,
    ],
)
def test_no_answer_is_needed_where_nothing_stays_behind(text):
    assert left_behind.errors(spec(text)) == ()


def test_only_a_new_service_or_directory_is_refused_in_a_running_cluster():
    wrong = spec(SHARED, stored("mariadb", "/srv/db"))
    assert [*left_behind.introduced(wrong, {"db", "data-srv-db"})] == []
    for configured in ({"db"}, {"data-srv-db"}):
        [found] = left_behind.introduced(wrong, configured)
        assert found.code == storage.USUAL_DIRECTORY_STAYS.code


@pytest.mark.parametrize("value", ['"none"', '"None"', '["none"]', '""'])
def test_none_as_in_init_is_refused_with_the_form_that_a_spec_takes(muster, value):
    code, out = muster(f"{HEAD}{SHOP}data = {value}\n", "check", "--no-build", "-")
    assert (code, "write data = [] " in out) == (1, True)

"""Changes of settings, extensions and roles, under a client that always commits."""

import json
import shlex
from xml.etree.ElementTree import fromstring

import pytest

from kinds.databases import ARCHIVE, EXAMPLE, POSTGRESQL
from muster_common.messages.stores import postgresql_settings as messages
from observe import status
from postgresql import sh

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

FILE = "/root/wanted.toml"
UNLOGGED = "drop table if exists cache; create unlogged table cache as select generate_series(1, 9)"


def muster(cluster, command, settings="", options=f'archive = "{ARCHIVE}"'):
    """Run `plan` or `apply` on the DC, with a spec that has these lines."""
    table = f"[resource.options.settings]\n{settings}\n" if settings else ""
    dc = cluster.dc()
    cluster.run(dc, f"cat > {FILE}", f"{EXAMPLE}[resource.options]\n{options}\n{table}")
    done = cluster.lab.run(dc.instance_id, "muster", *command.split(), FILE, check=False)
    return done.returncode, done.stdout + done.stderr


def apply(cluster, *spec, **more):
    code, output = muster(cluster, "apply --wait --timeout 300", *spec, **more)
    assert code == 0, output
    return output


def effects(cluster, *spec, **more):
    output = muster(cluster, "plan --json", *spec, **more)[1]
    return sorted(each["action"] for each in json.loads(output)["effects"])


def by_hand(cluster, settings):
    cluster.run(cluster.dc(), f"pcs resource update db {shlex.quote(f'settings={settings}')}")


def everywhere(db, query):
    return [db.psql(node, query, check=False) for node in db.nodes]


def starts(db):
    return everywhere(db, "select pg_postmaster_start_time()")


@pytest.fixture(autouse=True)
def restart_probed_instances(cluster, db):
    """Pacemaker cannot reload an instance that an earlier test's cleanup has found running."""
    cib = fromstring(cluster.run(cluster.dc(), "cibadmin --query"))
    for record in cib.iterfind(".//lrm_rsc_op[@id='db_last_failure_0'][@interval='0']"):
        for verb in ("standby", "unstandby"):
            cluster.run(cluster.dc(), f"muster {verb} {record.get('on_node')}")
            cluster.settle()
        db.healthy()


def finding(db, message, node=None):
    """Return the text of a finding, once status has it."""
    found = []

    def has_it():
        findings = status(db.lab, db.nodes[0].instance_id)["findings"]
        texts = (json.dumps(each) for each in findings if each["code"] == message.code)
        found.extend(text for text in texts if node is None or f"on {node.hostname} " in text)
        return found

    db.until(has_it, message.code, 120)
    return found[0]


def test_reload_restarts_nothing_and_the_owner_gets_roles_and_extensions(cluster, db, commits):
    primary, before, login = db.primary(), starts(db), db.login()
    db.psql(primary, UNLOGGED)
    options = f'archive = "{ARCHIVE}"\nextensions = ["pg_buffercache"]'
    assert effects(cluster, 'work_mem = "9MB"', options) == ["reload"] * 3
    mark = cluster.mark()
    apply(cluster, 'work_mem = "9MB"', options)
    assert not cluster.disturbances(mark)
    assert everywhere(db, "show work_mem") == ["9MB"] * 3
    assert db.psql(primary, "select count(*) from cache") == "9"
    assert db.psql(primary, "select to_regclass('pg_buffercache')", login["dbname"])

    def run_as(user, password, sql):
        target = f"host={db.address} user={user} password={password} dbname=postgres"
        return sh(db, primary, shlex.join(["psql", "-XAtq", target, "-c", sql]), check=False)

    owner = (login["user"], login["password"])
    run_as(*owner, "select muster.create_role('reader', 'first')")
    run_as(*owner, "create role writer login password 'second'")
    assert run_as("reader", "first", "select current_user") == "reader"
    assert run_as("writer", "second", "select current_user") == "writer"
    run_as(*owner, f"grant pg_execute_server_program to {login['user']}")
    escalated = "select pg_has_role('pg_execute_server_program', 'member')"
    assert run_as(*owner, escalated) == "f"
    db.psql(primary, "drop role reader, writer")
    assert starts(db) == before
    db.assert_nothing_lost(commits)


def test_bad_settings_stop_no_server(cluster, db, commits):
    before, standby = starts(db), db.others(db.primary())[0]
    code, output = muster(cluster, "plan", 'shared_bufers = "256MB"')
    assert code == 1
    assert "shared_bufers" in output
    code, output = muster(cluster, "apply", 'shared_preload_libraries = "missing"')
    assert code == 1
    assert "shared_preload_libraries" in output
    assert "missing" not in sh(db, standby, "cibadmin --query --scope resources")

    by_hand(cluster, "work_mem='")
    assert "settings: " in finding(db, messages.SETTINGS_REFUSED)
    by_hand(cluster, "work_mem=7MB huge_pages=on")
    db.until(lambda: "huge_pages" in finding(db, messages.SETTINGS_REFUSED, standby), "the name")
    assert starts(db) == before
    cluster.run(standby, f"crm_resource --restart --resource db-clone --node {standby.hostname}")
    db.until(lambda: db.psql(standby, "show huge_pages", check=False) == "try", "it is back")
    by_hand(cluster, "")
    db.assert_recovers(commits)

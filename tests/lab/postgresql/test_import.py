"""A new cluster takes over the database of the distribution's own server."""

import pytest

import postgresql
from grown import until_rebooted
from guides import read_recipe
from muster_common.messages.stores import postgresql as messages
from postgresql import SYSTEM_ID, sh
from repairs import codes
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

IMPORT = read_recipe("postgresql", "Import a database")


def test_cluster_waits_for_the_import_and_the_old_server_stays_off():
    with postgresql.database("import", count=0) as db:
        lab, [source] = db.lab, db.launch()
        lab.wait_boot()
        major = sh(db, source, "ls /etc/postgresql")
        sh(db, source, f"systemctl enable postgresql; systemctl start postgresql@{major}-main")
        db.psql(source, "create table old as select 7 as n")
        system_id = db.psql(source, SYSTEM_ID)
        db.launch(2)
        lab.wait_boot()
        db.until(lambda: messages.DATA_CONFLICT.code in codes(lab, source), "status says why")
        assert db.promoted() is None

        for command in IMPORT:
            type_on(lab, source, command.replace("15", major))
        db.healthy()
        with db.client() as commits:
            boots = {source.instance_id: lab.node(source.instance_id).leader}
            lab.reboot(source.instance_id)
            until_rebooted(lab, boots)
            lab.wait_boot()
            db.assert_recovers(commits)
        for node in db.nodes:
            assert db.psql(node, "show data_directory") == f"{postgresql.DIRECTORY}/data"
            assert (db.psql(node, SYSTEM_ID), db.psql(node, "table old")) == (system_id, "7")

"""The image with PostgreSQL, and the client by which the stories of the database judge it."""

import time

import pytest

from muster_bench.commits import committing
from observe import own_lab, said
from postgresql import PACKAGES, lost_rows, psql

pytestmark = [pytest.mark.lab, pytest.mark.long]

LOGIN = {"user": "app", "password": "it's a \\secret", "dbname": "shop"}
OPEN = """
cd /etc/postgresql/*/main
echo "listen_addresses = '*'" >> postgresql.conf
echo 'host all all all scram-sha-256' >> pg_hba.conf
sync  # the power cut would discard these edits
systemctl restart postgresql
"""


def test_the_client_notices_a_pause_and_a_lost_row():
    with own_lab("commits", with_muster=False, extra=PACKAGES) as lab:
        [server] = lab.launch(1)
        node = server.instance_id
        lab.wait_boot()
        assert said(lab, node, "pg_lsclusters", "-h").split()[1:4] == ["main", "5432", "online"]
        assert psql(lab, node, "show server_encoding") == "UTF8"
        psql(lab, node, f"create role app login password $${LOGIN['password']}$$")
        psql(lab, node, "create database shop owner app")
        said(lab, node, "sh", "-euc", OPEN)

        with committing(lab, [server.address], LOGIN) as commits:
            commits.wait_for_commits(timeout=60)
            lab.kill(node)
            crashed = time.time()
            time.sleep(2)
            assert commits.pauses(crashed)
            lab.boot(node)
            commits.wait_for_commits(timeout=120)
            assert max(commits.pauses(crashed)) > 2
            assert lost_rows(lab, node, "shop", commits) == []

            first = commits.acknowledged()[0].number
            psql(lab, node, f"delete from committed where n = {first}", "shop")
            assert lost_rows(lab, node, "shop", commits) == [first]

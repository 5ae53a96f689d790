"""Well-known servers with their data on the store: what status ignores, and what it reports."""

import pytest

import debian_services
import gitea
import mariadb
from data_findings import (
    NOT_AS_MOUNTED,
    NOT_ON_STORE,
    STAYS_BEHIND,
    await_finding,
    await_no_finding,
    watch,
)
from kinds.services import holder_of
from kinds.stateful import CONTAINER, LOAD, SPEC, STATEFUL, create_container
from muster_demo.cluster import PRIVATE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(STATEFUL)]


@pytest.fixture
def holder(cluster):
    return cluster.named(holder_of(cluster, "mariadb"))


def test_load_a_log_rotation_and_a_package_upgrade_raise_nothing(cluster, holder):
    def load():
        cluster.run(holder, LOAD)

    with mariadb.committing(cluster.lab, PRIVATE) as commits:
        commits.wait_for_commits(timeout=60)
        load()
        cluster.run(holder, "logrotate --force /etc/logrotate.conf")
        for log in ("mysql/mysql.log", "nginx/access.log", "redis/redis-server.log"):
            cluster.run(holder, f"ls /var/log/{log}.1*")
        assert watch(cluster, holder, load, seconds=45) == {}
        debian_services.reinstall(cluster, holder.hostname)
        assert watch(cluster, holder, load) == {}
        commits.wait_for_commits(timeout=60)


def test_directory_that_is_renamed_on_the_store_is_an_error_until_it_is_back(cluster, holder):
    stored, mark = f"/mnt/muster/data{mariadb.DIRECTORY}", cluster.mark()
    cluster.run(holder, f"mv {stored} {stored}.old")
    try:
        error = await_finding(cluster, holder, NOT_AS_MOUNTED, mariadb.DIRECTORY)
    finally:
        cluster.run(holder, f"mv -T {stored}.old {stored}")
    assert error["severity"] == "error"
    await_no_finding(cluster)
    assert cluster.disturbances(mark) == []


@pytest.mark.soak
@pytest.mark.destructive
def test_secret_below_etc_is_a_warning_and_follows_once_it_is_named(cluster, holder):
    [other] = cluster.others(holder)
    gitea.install(cluster)
    cluster.configure(SPEC + gitea.resource(gitea.DIRECTORY))
    cluster.run(holder, gitea.WEB_INSTALLER)
    warning = await_finding(cluster, other, STAYS_BEHIND, gitea.SETTINGS)
    assert warning["severity"] == "warning"
    assert cluster.codes(other, "error") == set()
    read_secret = f"grep ^INTERNAL_TOKEN {gitea.SETTINGS}/app.ini"
    secret = cluster.run(holder, read_secret)

    cluster.configure(SPEC + gitea.resource(gitea.DIRECTORY, gitea.SETTINGS))
    cluster.run(other, f"muster move gitea {other.hostname}")
    assert cluster.run(other, read_secret) == secret
    cluster.run(other, f"curl -fsS -u {gitea.LOGIN} {gitea.URL}/api/v1/user")
    await_no_finding(cluster)


@pytest.mark.soak
@pytest.mark.destructive
def test_container_with_its_volume_outside_the_store_is_an_error(cluster, holder):
    cluster.run(holder, f"pcs resource disable {CONTAINER} --wait=60")
    create_container(cluster, volume="queue")
    cluster.run(holder, f"pcs resource enable {CONTAINER} --wait=60")
    cluster.run(holder, LOAD)
    volume = cluster.run(holder, "podman volume inspect --format '{{.Mountpoint}}' queue")
    await_finding(cluster, holder, NOT_ON_STORE, volume)

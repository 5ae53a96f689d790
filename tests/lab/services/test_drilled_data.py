"""What a drill says about the data of real services, set up wrongly and correctly."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

import data_findings
import rabbitmq
from kinds import misplaced
from kinds.queues import QUEUE
from kinds.services import holder_of
from muster_api.constants import Exit
from muster_common.messages import drill as messages
from muster_demo.cluster import PRIVATE

pytestmark = [pytest.mark.lab, pytest.mark.long]

MESSAGES = list(range(100))
SETTINGS = "/etc/rabbitmq/rabbitmq-env.conf"


def drill(cluster, resource, *options):
    """Return the exit code and the report of a drill from a node that does not run the service."""
    node = cluster.others(cluster.named(holder_of(cluster, resource)))[-1]
    words = ("muster", "drill", "--yes", "--json", "--output=-", *options)
    done = cluster.lab.run(node.instance_id, *words, check=False, timeout=600)
    print(done.stderr, done.stdout)
    return done.returncode, json.loads(done.stdout)


def results(report):
    return [(step["name"], step["result"]) for step in report["steps"]]


def reconfigure(cluster, script):
    cluster.run(cluster.dc(), f"pcs resource disable {rabbitmq.UNIT} --wait=120")
    # As if it came from the image. RabbitMQ owns the file, so a new edit would count as its own.
    cluster.everywhere(f"{script}; touch --date=yesterday {SETTINGS}")
    cluster.lab.sync()
    cluster.run(cluster.dc(), f"pcs resource enable {rabbitmq.UNIT} --wait=180")
    cluster.healthy()


@pytest.mark.kind(misplaced.MISPLACED)
def test_mariadb_with_a_wrong_directory_fails_and_is_not_touched(cluster):
    holder = cluster.named(holder_of(cluster, misplaced.RESOURCE))
    data_findings.await_finding(cluster, holder, data_findings.NOT_ON_STORE, "/var/lib/mysql")
    mark = cluster.mark()
    code, report = drill(cluster, misplaced.RESOURCE)
    assert (code, report["data"]["code"]) == (Exit.FAILED, messages.DRILL_DATA_ELSEWHERE.code)
    assert "/var/lib/mysql" in report["data"]["detail"]
    assert results(report) == [("move", "failed"), ("kill", "not-run"), ("crash", "not-run")]
    assert (cluster.disturbances(mark), report["restored"]) == ([], True)


@pytest.mark.soak
@pytest.mark.kind(QUEUE)
def test_rabbitmq_with_a_database_for_each_host_fails_and_returns_to_its_messages(cluster):
    first = holder_of(cluster, rabbitmq.UNIT)
    assert rabbitmq.publish(cluster.lab, PRIVATE, "orders", len(MESSAGES)) == MESSAGES
    for _ in range(2):  # the second time, the next host has a database already
        code, report = drill(cluster, rabbitmq.UNIT)
        assert (code, report["data"]["code"]) == (Exit.FAILED, messages.DRILL_NEW_DATABASE.code)
        assert f"{rabbitmq.DIRECTORY}/mnesia/rabbit@{first}" in report["data"]["detail"]
        wanted = [("move", "failed"), ("kill", "not-run"), ("crash", "not-run")]
        assert (results(report), report["restored"]) == ([*wanted, ("restore", "passed")], True)
    assert rabbitmq.consume(cluster.lab, PRIVATE, "orders") == MESSAGES


@pytest.mark.soak
@pytest.mark.kind(QUEUE)
def test_rabbitmq_with_one_name_passes_under_load_and_keeps_every_message(cluster):
    reconfigure(cluster, f"echo NODENAME=rabbit@localhost >> {SETTINGS}")
    cluster.defer(reconfigure, cluster, f"sed -i /^NODENAME=/d {SETTINGS}")
    assert rabbitmq.publish(cluster.lab, PRIVATE, "orders", len(MESSAGES)) == MESSAGES
    own, load, findings = (
        cluster.others(cluster.named(holder_of(cluster, rabbitmq.UNIT)))[-1],
        0,
        [],
    )
    with ThreadPoolExecutor(1) as pool:
        drilling = pool.submit(drill, cluster, rabbitmq.UNIT)
        while not drilling.done():
            with suppress(subprocess.CalledProcessError):  # each step breaks the connection
                load += len(rabbitmq.publish(cluster.lab, PRIVATE, "load", 200))
            findings += data_findings.findings(cluster, own)
    code, report = drilling.result()
    print(f"{load} further messages")
    assert (code, findings, load > 0) == (Exit.OK, [], True)
    assert [report["data"][key] for key in ("result", "evidence", "notes")] == ["kept", "files", []]
    assert results(report)[:3] == [(name, "passed") for name in ("move", "kill", "crash")]
    cluster.run(own, f"muster move {rabbitmq.UNIT} {own.hostname}")  # the drill has moved it back
    assert rabbitmq.consume(cluster.lab, PRIVATE, "orders") == MESSAGES

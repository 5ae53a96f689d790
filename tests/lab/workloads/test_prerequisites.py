"""Failed dependencies of Corosync, a workload's prerequisites, and an unloaded metadata guard."""

import json

import pytest

import debian_packages
import played_agents
from clusters import SCALED, Cluster
from example_specs import with_distribution_agent
from kinds.web import TRIO
from muster_cli import attempt, doctor, join
from observe import ids, own_lab, tags, until

pytestmark = [pytest.mark.lab, pytest.mark.long]

SPEC = with_distribution_agent("postgresql").read_text().replace("size = 3", "size = 2")
CLOSE = """
nft add table ip closed
nft 'add chain ip closed input { type filter hook input priority 0; }'
nft add rule ip closed input tcp dport 5432 """
STORAGE = """[Unit]
Before=corosync.service
[Service]
Type=oneshot
ExecStart=/bin/ls /no-such-disk
[Install]
RequiredBy=corosync.service
"""


def checks(cluster, node, name, outcome):
    return doctor(cluster, node, "what", check=name, outcome=outcome)


@pytest.mark.kind(TRIO)
def test_guard_without_rules_is_an_error_and_survives_a_reload_of_nftables(cluster):
    node = cluster.others(cluster.holder())[0]

    def is_loaded():
        return cluster.run(node, "nft list ruleset").count("reject with") == 4

    cluster.defer(cluster.run, node, "systemctl disable --now muster-imds-guard nftables")
    cluster.run(node, "systemctl enable --now muster-imds-guard; nft flush ruleset")
    [error] = checks(cluster, node, "metadata", "error")
    assert error.startswith("muster-imds-guard is enabled, but its rules are not loaded")
    cluster.run(node, "systemctl restart muster-imds-guard")
    for verb in ("restart", "reload"):  # each flushes the rule set
        cluster.run(node, f"systemctl {verb} nftables")
        cluster.until(is_loaded, "the rules are loaded again", 15)
    assert "only root and musterd" in " ".join(checks(cluster, node, "metadata", "ok"))


@pytest.mark.kind(TRIO)
@pytest.mark.soak
def test_member_that_boots_with_a_failed_dependency_names_it(cluster):
    lab, node = cluster.lab, cluster.others(cluster.holder(), cluster.dc())[0].instance_id
    cluster.write({"/etc/systemd/system/storage.service": STORAGE})
    cluster.defer(cluster.run, node, "systemctl disable storage")
    cluster.run(node, "systemctl enable storage")
    lab.stop(node)
    lab.start_node(node)
    lab.wait_boot(node)
    reason = "storage.service failed, and corosync.service requires it"
    until(lab, node, lambda now: reason in now["reason"], 120)
    cluster.run(node, "systemctl disable storage; pcs cluster start")
    cluster.healthy()


@pytest.mark.soak
@pytest.mark.timeout(1200)
def test_prerequisites_are_checked_while_debians_sbd_blocks_the_founding():
    with own_lab("needs") as lab:
        cluster = Cluster(lab, lab.launch(2, tags=tags("postgres", 16), files=SCALED))
        here, there = cluster.nodes
        lab.wait_boot()
        debian_packages.install(lab, ids(cluster.nodes), ("sbd", "resource-agents-paf"))
        for node in ids(cluster.nodes):
            played_agents.play(lab, node, ["ocf:heartbeat:pgsqlms"])
        join(cluster, SPEC)
        until(lab, here.instance_id, lambda now: "systemctl disable sbd" in json.dumps(now), 400)
        output = attempt(cluster, here, "muster status").stdout
        assert ("sbd.service" in output, "KNET" in output) == (True, False)

        assert checks(cluster, here, "ports", "error") == []
        blocked = f"TCP 5432 from {there.hostname} to {here.hostname} is blocked"
        for verdict in ("drop", "reject"):
            cluster.run(here, CLOSE + verdict)
            errors = [checks(cluster, node, "ports", "error") for node in cluster.nodes]
            assert errors == [[f"{blocked}: PostgreSQL's replication needs it"]] * 2
            cluster.run(here, "nft delete table ip closed")

        install = "install -D /dev/stdin /etc/postgresql/15/main/postgresql.conf"
        assert checks(cluster, here, "workloads", "unproven")
        cluster.run(here, install, "port = 5432\n")
        assert "asynchronously" in checks(cluster, here, "workloads", "warning")[0]
        cluster.run(here, install, "synchronous_standby_names = '*'\n")
        assert checks(cluster, here, "workloads", "ok")

        cluster.everywhere("systemctl disable sbd")
        cluster.healthy()

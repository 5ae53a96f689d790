"""The guard of the metadata service in a cluster with default settings."""

import pytest

from kinds.web import TRIO, spec
from metadata_access import ASK, has_role
from muster_cli import doctor

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]


def checks(cluster, node, outcome):
    return doctor(cluster, node, "what", check="metadata", outcome=outcome)


def test_stopped_guard_is_an_error_and_flushed_rules_come_back(cluster):
    node = cluster.others(cluster.holder())[0]

    def is_guarded():
        return not has_role(cluster, node, "www-data")

    cluster.defer(cluster.run, node, "systemctl stop nftables; systemctl start muster-imds-guard")
    assert is_guarded()
    cluster.run(node, "systemctl stop muster-imds-guard")
    assert not is_guarded()
    [error] = checks(cluster, node, "error")
    assert error.startswith("the rules of muster-imds-guard are not loaded")
    cluster.run(node, "systemctl start muster-imds-guard")
    for verb in ("start", "restart", "reload", "stop"):  # each flushes the rule set
        cluster.run(node, f"systemctl {verb} nftables")
        cluster.until(is_guarded, "the rules are loaded again", 15)
    cluster.run(node, "nft flush ruleset")
    cluster.until(is_guarded, "the supervisor has loaded the rules again", 90)
    assert "only root, musterd, hacluster reach" in " ".join(checks(cluster, node, "ok"))


def test_doctor_names_a_refused_user_and_the_spec_admits_it(cluster):
    node, other, _ = cluster.nodes

    def count_admitted(user):
        return sum(has_role(cluster, each, user) for each in cluster.nodes)

    def is_named(asked):
        shown = checks(cluster, asked, "warning")
        return any(node.hostname in what and "www-data" in what for what in shown)

    assert (count_admitted("www-data"), count_admitted("hacluster")) == (0, 3)
    assert is_named(node)
    cluster.until(lambda: is_named(other), "another node's doctor shows the refusal", 90)
    assert not [code for code in cluster.codes(node) if code.startswith("role-")]

    mark = cluster.mark()
    cluster.configure(spec(more='[instance-role]\nusers = ["www-data", "@dynamic"]\n'))
    cluster.until(lambda: count_admitted("www-data") == 3, "every node admits it", 30)
    cluster.write({"/usr/local/bin/ask-role": f"#!/bin/sh\n{ASK}"})
    cluster.run(node, "systemd-run --wait --collect -p DynamicUser=yes /usr/local/bin/ask-role")
    assert count_admitted("nobody") == 0
    cluster.configure(spec())
    cluster.until(lambda: count_admitted("www-data") == 0, "every node refuses it again", 30)
    assert cluster.disturbances(mark) == []

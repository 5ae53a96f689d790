"""The guard of the metadata service, beside a firewall that flushes its rules."""

import pytest

from kinds.web import TRIO
from muster_cli import doctor

pytestmark = [pytest.mark.lab, pytest.mark.long]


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

"""From its sandbox, the supervisor sees that a file among the logs is synced like data."""

import pytest

import file_service
from data_findings import PATIENCE, STAYS_BEHIND, await_no_finding, findings
from kinds.services import SERVICES
from muster_cli import attempt, refusal
from muster_demo.cluster import PRIVATE

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(SERVICES)]

JOURNAL = "/var/log/files/orders"  # any other directory is searched only now and then
WRITE = f"""install -D -o files /dev/null {JOURNAL}
systemd-run --collect --unit=orders \\
    sh -c 'while date >> {JOURNAL}; do sync {JOURNAL}; sleep 2; done'
"""


def test_synced_file_among_the_logs_holds_a_move_until_it_is_gone(cluster):
    holder = file_service.holder(cluster.lab, PRIVATE)
    cluster.run(holder, WRITE)
    try:
        cluster.until(lambda: findings(cluster, holder), "the file is reported", 2 * PATIENCE)
        [finding] = findings(cluster, holder)
        assert (finding["code"], JOURNAL in finding["what"]) == (STAYS_BEHIND, True)
        assert JOURNAL in refusal(cluster, holder, "muster move files")
        assert attempt(cluster, holder, "muster wait --for healthy --timeout 3").returncode
    finally:
        cluster.run(holder, f"systemctl stop orders; rm {JOURNAL}")
    await_no_finding(cluster)
    cluster.healthy()

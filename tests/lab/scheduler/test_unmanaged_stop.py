"""What the real crm_mon tells an armed node's stop about the resources that it would abandon."""

import pytest
from tests.lab.scheduler.test_address_bans import A, arranged, meta

from muster_agent.watchdog import stop_rules
from muster_common.pacemaker.live import Tools

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes, pytest.mark.long]

UNMANAGED = {
    "resource": meta("is-managed", "false"),
    "resource in maintenance": meta("maintenance", "true"),
    "by default": f"crm_attribute -N {A} --type rsc_defaults --name is-managed --update false",
    "node in maintenance": f"crm_attribute --node {A} --name maintenance --update on",
    "cluster in maintenance": "crm_attribute --name maintenance-mode --update true",
}


@pytest.mark.parametrize("suite", ["bookworm", "trixie"])
def test_every_way_to_unmanage_a_resource_is_seen(tmp_path, suite):
    cluster = arranged(tmp_path, [], suite)
    managed = cluster.file.read_bytes()

    def judge():
        status = Tools(cluster, 60).status()
        stops = stop_rules.stops_everything(status, A, inherited=False)
        return stops, stop_rules.has_unmanaged(status, A)

    assert judge() == (True, False)
    for name, command in UNMANAGED.items():
        cluster.file.write_bytes(managed)
        assert cluster.tool(*command.split()).code == 0
        assert judge() == (False, True), name

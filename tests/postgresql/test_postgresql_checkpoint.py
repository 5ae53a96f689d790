"""Which stops of an address wait for a checkpoint."""

import os
import signal
from xml.etree.ElementTree import XML

import pytest

from muster_agent import handover
from muster_agent.postgresql.election import checkpoint
from muster_common.pacemaker import live

CIB = """<cib have-quorum="{quorum}"><configuration><resources>
<group id="front"><primitive id="vip"/></group>
<group id="web"><primitive id="web-vip"/></group>
<clone id="db-clone"><primitive id="db" provider="muster" type="postgresql">
  <instance_attributes><nvpair name="port" value="5433"/><nvpair name="settings" value="!"/>
  </instance_attributes></primitive></clone>
</resources><constraints>
<rsc_colocation rsc="front" with-rsc="db-clone" with-rsc-role="Promoted"/>
</constraints></configuration><status><node_state uname="a"><transient_attributes>
<instance_attributes><nvpair name="{name}" value="{value}"/></instance_attributes>
</transient_attributes></node_state></status></cib>"""


def served(address="vip", quorum=1, name="other", value=""):
    cib = XML(CIB.format(quorum=quorum, name=name, value=value))
    return [
        (each.resource, each.options.port) for each in checkpoint.served(cib, address, "a", 1000)
    ]


@pytest.mark.parametrize("state", [{}, {"name": "last-failure-vip#monitor_10000", "value": 900}])
def test_planned_stop_waits_for_the_addresss_database(state):
    assert served(**state) == [("db", 5433)]


@pytest.mark.parametrize(
    "state",
    [
        {"address": "web-vip"},
        {"quorum": 0},
        {"name": "last-failure-vip#monitor_10000", "value": 999},
        {"name": "#health-disk", "value": "red"},
    ],
)
def test_unrelated_or_urgent_stop_waits_for_nothing(state):
    assert served(**state) == []


def test_stuck_checkpoint_delays_the_address_only_until_its_deadline(members, monkeypatch):
    server, count = members.a, "SELECT checkpoint_lsn FROM pg_control_checkpoint()"
    monkeypatch.setattr(handover, "_DATABASES", server.run.parent)
    monkeypatch.setattr(checkpoint, "served", lambda *_: [server])
    monkeypatch.setattr(live.Tools, "cib", lambda _: None)
    monkeypatch.setenv("OCF_RESKEY_CRM_meta_timeout", "60000")
    before = server.query(count)
    handover.prepare()
    assert server.query(count) == before
    (server.run / "promoted").touch()
    handover.prepare()
    assert server.query(count) != before

    [[pid]] = server.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    os.kill(int(pid), signal.SIGSTOP)
    monkeypatch.setenv("OCF_RESKEY_CRM_meta_timeout", "20300")
    handover.prepare()

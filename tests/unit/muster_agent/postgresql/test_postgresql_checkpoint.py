"""Which stops of an address wait for a checkpoint."""

from xml.etree.ElementTree import XML

import pytest

from muster_agent.postgresql import checkpoint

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

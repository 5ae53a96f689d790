"""Which addresses are watched, and what ss says about their clients."""

import socket
import subprocess
from xml.etree.ElementTree import fromstring

import pytest

from muster_common.host import cluster_mark
from muster_common.host.pacemaker_environment import METADATA
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.cloud import Contact
from muster_common.paths import CRM_MON_FILE
from muster_supervisor.addresses import clients, cluster
from muster_supervisor.addresses.cluster import Address
from muster_supervisor.addresses.tools import Tools
from muster_supervisor.duties.addresses import AddressWatch
from supervisor_host import ScriptedHost

OFF = '<meta_attributes><nvpair name="muster-move-unreachable" value="false"/></meta_attributes>'


def primitive(name, agent, ip, option="ip"):
    options = f'<instance_attributes><nvpair name="{option}" value="{ip}"/></instance_attributes>'
    return f'<primitive id="{name}" type="{agent}">{options}</primitive>'


def watched(resources, defaults=""):
    parts = f"<resources>{resources}</resources><rsc_defaults>{defaults}</rsc_defaults>"
    return cluster.addresses(fromstring(f"<cib><configuration>{parts}</configuration></cib>"))


OWN = primitive("own", "awsaddress", "10.0.0.100")


def test_the_addresses_of_all_aws_agents_are_watched():
    members = (
        primitive("privip", "awsvip", "10.0.0.101", "secondary_private_ip"),
        primitive("vip", "IPaddr2", "10.0.0.101"),
        primitive("local", "IPaddr2", "127.0.0.2"),
        primitive("overlay", "aws-vpc-move-ip", "192.168.1.1"),
        primitive("typo", "awsaddress", "10.0.0"),
    )
    assert watched(f'{OWN}<group id="g">{"".join(members)}</group>') == (
        Address("10.0.0.100", "own", "own"),
        Address("10.0.0.101", "vip", "g"),
        Address("192.168.1.1", "overlay", "g"),
    )


def test_foreign_cluster_is_not_watched_until_it_is_adopted(tmp_path):
    paths, now, probed = Paths(tmp_path), [0.0], []
    files = {
        paths.corosync_conf: "totem {\n cluster_uuid: ab\n}\n",
        paths.cib: f"<cib><configuration><resources>{OWN}</resources></configuration></cib>",
        paths.below(CRM_MON_FILE): """<r><nodes><node name="b" type="member" online="true"/>
        </nodes><resources><resource id="own" role="Started"><node name="b"/></resource>
        </resources></r>""",
    }
    for path, text in files.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    host = ScriptedHost(lambda *_, **__: RunResult(0, "a\n", ""), lambda: now[0], paths)
    host.probe = lambda targets, _timeout: probed.extend(targets) or {}
    duty = AddressWatch(host)
    duty.work(duty.seen)
    assert probed == []
    paths.cluster_mark.parent.mkdir(parents=True, exist_ok=True)
    cluster_mark.write(paths, "ab")
    now[0] += 60
    duty.work(duty.seen)
    assert {address for address, _port in probed} == {"10.0.0.100"}


def test_the_owner_can_turn_it_off_for_a_group_or_for_all():
    assert watched(f'<group id="g">{OFF}{OWN}</group>') == watched(OWN, defaults=OFF) == ()


LISTENERS = """\
LISTEN 0 5 0.0.0.0:80 0.0.0.0:*
\t cubic cwnd:10
LISTEN 0 128 *:443 *:*
\t cubic cwnd:10
LISTEN 0 128 [::]:2224 [::]:*
\t cubic cwnd:10
"""
IDLE = "ESTAB 0 0 10.0.0.100:80 10.0.9.9:4000\n\t cubic bytes_sent:9 bytes_acked:7 segs_out:2\n"


def sockets(*lines):
    return clients.parse(LISTENERS + "".join(lines), ("10.0.0.100", "10.0.0.11"))


def test_the_ports_of_the_service_are_found():
    assert sockets().ports == (80, 443)


@pytest.mark.system
def test_the_real_ss_lists_the_listeners_of_one_address():
    with (
        socket.create_server(("127.0.0.5", 0)) as own,
        socket.create_server(("127.0.0.6", 0)) as other,
    ):
        shown = subprocess.check_output(clients.command("127.0.0.5"), text=True)
        ports = clients.parse(shown, ()).ports
        assert (own.getsockname()[1] in ports, other.getsockname()[1] in ports) == (True, False)


@pytest.mark.parametrize(
    "after",
    [
        IDLE.replace("acked:7", "acked:9"),
        IDLE + "TIME-WAIT 0 0 10.0.0.100:80 10.0.9.9:4001\n",
        "ESTAB 0 0 [::ffff:10.0.0.100]:443 [::ffff:10.0.9.9]:4001\n\t cubic\n",
    ],
)
def test_a_new_connection_or_acknowledged_data_shows_a_served_client(after):
    assert clients.has_served(sockets(IDLE), sockets(after))


@pytest.mark.parametrize(
    "after",
    [
        IDLE.replace("sent:9", "sent:99"),
        "TIME-WAIT 0 0 10.0.0.100:80 10.0.9.9:4000\n",
        "SYN-RECV 0 0 10.0.0.100:80 10.0.9.9:4001\n",
        "ESTAB 0 0 10.0.0.100:80 10.0.0.100:4001\n",
        "ESTAB 0 0 [::ffff:10.0.0.100]:443 [::ffff:10.0.0.11]:4001\n",
        "ESTAB 0 0 10.0.0.100:2224 10.0.0.12:4001\n",
        "ESTAB 0 0 10.0.0.100:50000 10.0.0.2:443\n",
    ],
)
def test_one_way_local_outgoing_and_cluster_traffic_is_no_client(after):
    assert not clients.has_served(sockets(IDLE), sockets(after))


def test_holder_asks_for_the_clients_of_the_floating_address():
    def run(words, **_):
        return RunResult(0, LISTENERS + IDLE if "10.0.0.100" in words else "", "")

    assert Tools(ScriptedHost(run)).sockets("10.0.0.100", "a") == sockets(IDLE)


@pytest.mark.parametrize(
    ("dropped", "works"), [(None, True), (METADATA, False), ("10.0.0.100", False)]
)
def test_address_works_on_its_holder_if_it_can_send_and_receive(dropped, works):
    def probe(targets, _seconds, source=""):
        is_dropped = {one: source == "10.0.0.100" and one[0] == dropped for one in targets}
        return {one: Contact.SILENT if is_dropped[one] else Contact.OPEN for one in is_dropped}

    host = ScriptedHost(None)
    host.probe = probe
    assert Tools(host).works_here("10.0.0.100") is works

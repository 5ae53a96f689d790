"""Which addresses are watched, and what ss says about their clients."""

import socket
import subprocess
from xml.etree.ElementTree import fromstring

import pytest

from muster_supervisor.addresses import clients, cluster
from muster_supervisor.addresses.cluster import Address

OFF = '<meta_attributes><nvpair name="muster-move-unreachable" value="false"/></meta_attributes>'


def primitive(name, agent, ip, option="ip"):
    options = f'<instance_attributes><nvpair name="{option}" value="{ip}"/></instance_attributes>'
    return f'<primitive id="{name}" type="{agent}">{options}</primitive>'


def watched(resources, edition="3", defaults=""):
    mark = f'<meta_attributes><nvpair name="muster-edition" value="{edition}"/></meta_attributes>'
    parts = f"<resources>{resources}</resources><rsc_defaults>{mark}{defaults}</rsc_defaults>"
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


@pytest.mark.parametrize("edition", ["", "2"])
def test_earlier_editions_watch_nothing(edition):
    assert watched(OWN, edition) == ()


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

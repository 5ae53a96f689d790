"""The floating address is restored at once after a connection is changed with nmcli.

NetworkManager removes every address that is not in its connection. Debian's NetworkManager is
installed on nodes whose address is in a connection file, as on an instance with a static address.
"""

import pytest

import debian_packages
from kinds.distribution import DISTRIBUTION

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.kind(DISTRIBUTION),
    pytest.mark.destructive,
    pytest.mark.timeout(1200),
]

# A node has no udev, which otherwise says what NetworkManager manages.
CONNECTION = """
set -- $(ip -oneline -4 route get 10.0.0.1)
device=$3
set -- $(ip -oneline -4 address show dev "$device" primary)
own=$4
umask 077
cat > /etc/NetworkManager/system-connections/lab.nmconnection << END
[connection]
id=lab
type=ethernet
interface-name=$device

[ipv4]
method=manual
address1=$own,10.0.0.1

[ipv6]
method=disabled
END
printf '[device]\\nmanaged=1\\n' > /etc/NetworkManager/conf.d/lab.conf
systemctl start NetworkManager
"""


def test_address_that_networkmanager_has_removed_is_back_at_once(cluster):
    holder = cluster.holder()
    debian_packages.install(cluster.lab, [holder.instance_id], ["network-manager"])
    cluster.run(holder, CONNECTION)
    for change in ("connection up lab", "device reapply eth0"):
        cluster.run(holder, f"nmcli {change}")
        assert cluster.holder() == holder
        # The dispatcher script restored the address, not a recovery after a failed monitor.
        assert "fail-count-" not in cluster.run(holder, "cibadmin --query --scope=status")
    cluster.healthy()

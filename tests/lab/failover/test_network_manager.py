"""The floating address is restored at once after a connection is changed with nmcli.

NetworkManager removes every address that is not in its connection. Debian's NetworkManager is
installed on nodes whose address is in a connection file, as on an instance with a static address.
"""

import re

import pytest

import debian_packages
from observe import ids, own_lab, said, spec_as_user_data, until, wait_for
from outages import watched

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

ADDRESS = "10.0.0.68"
SPEC = f"""[cluster]
name = "web"
size = 2

[[address]]
private_ip = "{ADDRESS}"
agent = "distribution"
"""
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


def test_an_address_that_networkmanager_has_removed_is_back_at_once() -> None:
    with own_lab("nm") as lab:
        tags = {"muster:cluster": "web"}
        nodes = ids(lab.launch(2, user_data=spec_as_user_data(SPEC), tags=tags))
        wait_for(lab, "healthy", nodes)
        found = until(lab, nodes[0], lambda now: now["addresses"][0]["agrees"])
        names = {each["name"]: each["instance_id"] for each in found["nodes"]}
        holder = names[found["addresses"][0]["node"]]
        debian_packages.install(lab, [holder], ["network-manager"])
        said(lab, holder, "sh", "-euc", CONNECTION)
        for change in (("connection", "up", "lab"), ("device", "reapply", "eth0")):
            with watched(lab, ADDRESS) as outages:
                said(lab, holder, "nmcli", *change)
                said(
                    lab,
                    holder,
                    "sh",
                    "-c",
                    f"until ip address | grep -q {ADDRESS}; do sleep 0.1; done",
                )
            print(f"nmcli {' '.join(change)}: {outages.told()}")
            # Since 1.52 `reapply` leaves addresses alone that NetworkManager did not set.
            assert outages.recovered
            # The dispatcher script restored the address, not a recovery after a failed monitor.
            status = said(lab, holder, "cibadmin", "--query", "--scope=status")
            assert re.findall(r'name="fail-count-.*', status) == []
        wait_for(lab, "healthy", nodes)

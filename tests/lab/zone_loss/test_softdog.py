"""The packaged feeder, real Corosync and the real softdog module, under QEMU (`make softdog`).

Two more Corosync daemons vote from network namespaces of the guest. Pacemaker does not run: the
guest calls the hook that arms the node before Pacemaker's start.
"""

import re
from pathlib import Path

import pytest

import qemu_guest
from muster_common import lease

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

TIMEOUT = lease.timeout_for(6.6)  # of three members with this token
WAIT = round(lease.wait_for(TIMEOUT))

NODES = "".join(
    f"  node {{\n    name: n{n}\n    nodeid: {n}\n    ring0_addr: 192.0.2.{n}\n  }}\n"
    for n in (1, 2, 3)
)
CONF = f"""\
totem {{
  version: 2
  cluster_name: trial
  token: 2350
}}
nodelist {{
{NODES}}}
quorum {{
  provider: corosync_votequorum
}}
"""

# Each step goes to the kernel's log, which dates it by the same clock as softdog's message.
TRIAL = f"""\
step() {{ echo "<2>trial: $1 $(cat /sys/class/watchdog/watchdog0/state)" > /dev/kmsg; }}
hook=/usr/libexec/muster/muster-watchdog

ip link add vpc up type bridge
ip address add 192.0.2.1/24 dev vpc
for n in 2 3; do
    ip netns add n$n
    ip link add n$n up master vpc type veth peer eth0 netns n$n
    ip netns exec n$n sh -euc "
        ip address add 192.0.2.$n/24 dev eth0; ip link set eth0 up; ip link set lo up
        mount -t tmpfs none /run; mount -t tmpfs none /var/lib/corosync
        exec corosync -f" > /dev/null 2>&1 &
done
promise() {{ echo {TIMEOUT}:1,2,3 > /var/lib/muster-watchdog/promise; }}
mkdir -p /var/lib/muster-watchdog
promise
systemctl start corosync
until [ "$(corosync-cmapctl runtime.members | grep -c '= joined')" = 3 ]; do sleep 1; done

$hook before-start
step armed
$hook release
sleep 3
step released

promise
$hook before-start
ip link set n3 nomaster
sleep {WAIT}
step outlived-a-peer

ip link set n2 nomaster
step cut
# Neither the death of the feeder nor its successor may feed the device.
sleep 6
systemctl kill --signal=KILL muster-watchdog
sleep 5
corosync-quorumtool -s | grep -q 'Quorate: *No' && step without-quorum
systemctl is-active muster-watchdog && step restarted
sleep {WAIT}
step survived
"""

UNIT = """\
[Unit]
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
ExecStart=sh -eux /root/trial
ExecStopPost=journalctl --no-pager --unit=muster-watchdog --unit=corosync
StandardOutput=tty
TTYPath=/dev/ttyS0
"""

FILES = {
    "/etc/corosync/corosync.conf": CONF,
    "/etc/systemd/system/trial.service": UNIT,
    "/root/trial": TRIAL,
}


def test_softdog_resets_a_node_that_has_lost_quorum(tmp_path: Path) -> None:
    qemu_guest.build(tmp_path, FILES)
    console = qemu_guest.boot(tmp_path, "trial.service", timeout=1800)

    steps = re.findall(r"\[ *([\d.]+)\] trial: (\S+) (\w+)", console)
    assert [(name, state) for _, name, state in steps] == [
        ("armed", "active"),
        ("released", "inactive"),
        ("outlived-a-peer", "active"),
        ("cut", "active"),
        ("without-quorum", "active"),
        ("restarted", "active"),
    ], console[-8000:]
    [cut] = [float(at) for at, name, _ in steps if name == "cut"]
    [reset] = re.findall(r"\[ *([\d.]+)\] softdog: Initiating system reboot", console)
    print(f"softdog reset the node {float(reset) - cut:.1f} s after the cut")
    assert float(reset) - cut <= lease.FRESH + TIMEOUT

"""The generated mount of EFS, with the real agents and Linux's NFS server.

One guest under QEMU is both client and server. Pacemaker does not run: the guest calls the agents
in their group's order, with the options and time limits that muster gives them.
"""

import re
import shlex

import pytest

import qemu_guest
from muster_spec.spec.loader import of_tables
from muster_spec.tables import efs
from muster_spec.tables.data import stores
from muster_spec.tables.facts import Facts

pytestmark = [pytest.mark.lab, pytest.mark.no_nodes, pytest.mark.long, pytest.mark.timeout(3600)]

ID, REGION, DIRECTORY = "fs-0123456789abcdef0", "eu-west-1", "/var/lib/app"
SPEC = of_tables(
    {
        "cluster": {"name": "web", "size": 3},
        "efs": [{"name": "files", "file_system": ID}],
        "resource": [
            {"id": "app", "agent": "systemd:app", "data": {"directory": DIRECTORY, "on": "files"}}
        ],
    }
)
PRIMITIVES = stores.primitives(SPEC, Facts(region=REGION))
MOUNT = PRIMITIVES[0].options
TIMED_OUT = "137"  # of timeout(1), after SIGKILL


def caller(name, primitive):
    """Return a shell function that runs one action of a primitive."""
    options = (shlex.quote(f"OCF_RESKEY_{key}={value}") for key, value in primitive.options.items())
    limits = (f"{action}={each['timeout'][:-1]}" for action, each in primitive.actions)
    agent = primitive.agent.removeprefix("ocf:").replace(":", "/")
    return f"""{name}() (
    {" ".join(limits)}; limit=$(($1))
    timeout -s KILL $limit env OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE={primitive.id} \\
        OCF_RESKEY_CRM_meta_timeout=${{limit}}000 OCF_RESKEY_CRM_meta_on_node=guest \\
        {" ".join(options)} /usr/lib/ocf/resource.d/{agent} $1
)
"""


AGENTS = "".join(map(caller, ("store", "copy", "bind"), PRIMITIVES))
TRIAL = f"""\
{AGENTS}
say() {{ echo "trial: $*"; }}
# Says a command's exit code, and its seconds.
try() {{
    name=$1 began=$(date +%s) code=0; shift
    "$@" || code=$?
    say $name $code $(($(date +%s) - began))
}}
up() {{ store start && copy start && bind start; }}
down() {{ bind stop && copy stop && store stop; }}
listing() (
    cd {DIRECTORY}
    find . -printf '%p %y %U:%G %m %l\\n' -type f -printf '%n %Ts\\n' -exec cat {{}} + | sort
)
app() {{ setpriv --reuid=800 --regid=800 --clear-groups "$@"; }}
silence() {{ ip -n efs link set eth0 nomaster; }}
answer() {{ ip -n efs link set eth0 master vpc; }}

# The server, and a switch between it and two clients.
ip link set lo up
ip netns add efs; ip netns add dead
ip -n efs link add vpc up type bridge
ip -n efs address add 192.0.2.1/24 dev vpc
ip -n efs link set lo up
ip link add eth0 up type veth peer eth0 netns efs
ip address add 192.0.2.2/24 dev eth0
ip -n dead link add eth0 up type veth peer eth1 netns efs
ip -n dead address add 192.0.2.3/24 dev eth0
for port in eth0 eth1; do ip -n efs link set $port up master vpc; done
echo 192.0.2.1 {efs.host(ID, REGION)} >> /etc/hosts
mkdir -p /srv/efs /var/lib/nfs/v4recovery /run/resource-agents
touch /var/lib/nfs/etab
modprobe nfsd
ip netns exec efs sh -euc '
    mount -t nfsd nfsd /proc/fs/nfsd
    echo 1048576 > /proc/fs/nfsd/max_block_size
    exportfs -i -o rw,fsid=0,insecure,no_root_squash,no_subtree_check 192.0.2.0/24:/srv/efs
    rpc.mountd --no-nfs-version 3
    rpc.nfsd --no-nfs-version 3 --grace-time 10'

# What an image may have in the directory. EFS has no extended attributes, and neither has NFS 4.1.
useradd --system --uid 800 app
install -d -o 800 -g 800 -m 750 {DIRECTORY}
(
    cd {DIRECTORY}
    app mkdir -m 2770 shared
    app sh -c 'echo one > shared/file; ln shared/file hard; ln -s shared/file soft; mkfifo fifo'
    echo two > secret; chmod 400 secret; touch -d 2020-01-01 secret
    python3 -Sc 'import os; os.setxattr("secret", "user.note", b"x")'
)
listing > /root/image
export CIB_file=/root/cib.xml
cibadmin --empty > $CIB_file

try probe bind monitor
try first-start up
say options $(findmnt -no FSTYPE,OPTIONS {DIRECTORY} | tr ' ' ,)
listing > /root/copied
try same-files diff /root/image /root/copied
try write app sh -c 'echo kept > {DIRECTORY}/new'
try monitor eval 'store monitor && bind monitor'
(cd {DIRECTORY}; exec sleep 3600) &
try stop-in-use down
try left-mounted grep nfs4 /proc/mounts
echo later > {DIRECTORY}/secret
try second-start up
say content $(cat {DIRECTORY}/new {DIRECTORY}/secret | tr -d '\\n')

# A client dies with a lock.
ip netns exec dead unshare --uts sh -euc '
    hostname dead
    mount -t nfs4 -o {MOUNT["options"]} {MOUNT["device"]} /mnt
    flock /mnt{DIRECTORY}/new sh -c "touch /run/locked; sleep 3600"' &
until [ -e /run/locked ]; do kill -0 $!; sleep 1; done
ip -n efs link set eth1 nomaster
try lock-at-once flock --nonblock {DIRECTORY}/new true
try lock-later flock --wait 300 {DIRECTORY}/new true

# The server falls silent for longer than attributes are cached, and returns.
silence
app sh -c 'echo waited > {DIRECTORY}/during' & writer=$!
sleep 65
try silent-monitor bind monitor
try silent-stop bind stop
answer
try waiting-write wait $writer
say written $(cat /srv/efs{DIRECTORY}/during)
try stop down

silence
try silent-start store start
try stop-after-failed-start store stop
try left-mounted-again grep nfs4 /proc/mounts
"""

UNIT = """\
[Unit]
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
ExecStart=sh -eu /root/trial
ExecStopPost=sh -c 'echo b > /proc/sysrq-trigger'
KillMode=none
StandardOutput=tty
TTYPath=/dev/ttyS0
"""
FILES = {"/etc/systemd/system/trial.service": UNIT, "/root/trial": TRIAL}


def test_the_generated_mount_works_with_a_real_server(tmp_path):
    qemu_guest.build(tmp_path, FILES, ["nfs-kernel-server"])
    console = qemu_guest.boot(tmp_path, "trial.service", timeout=3000)
    print(console)

    told = dict(re.findall(r"trial: (\S+) (\S+)", console))
    wanted = MOUNT["options"].replace("nfsvers", "vers").split(",")
    assert {"nfs4", *wanted} <= {*told.pop("options").split(",")}
    assert told.pop("silent-start") != "0"
    assert told == {
        "probe": "7",
        **dict.fromkeys(("first-start", "same-files", "write", "monitor", "stop-in-use"), "0"),
        "left-mounted": "1",
        "second-start": "0",
        "content": "kepttwo",
        "lock-at-once": "1",
        "lock-later": "0",
        "silent-monitor": TIMED_OUT,
        "silent-stop": TIMED_OUT,
        "waiting-write": "0",
        "written": "waited",
        "stop": "0",
        "stop-after-failed-start": "0",
        "left-mounted-again": "1",
    }

"""The guard's rules in the real kernel: a node, its container and a mock of the metadata service.

Each has a network namespace of its own, so nothing here reaches the machine's rules or network.
"""

import os
import pwd
import subprocess
import sys
from contextlib import ExitStack, contextmanager

import pytest

from muster_common import process
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.imds_guard import upkeep
from muster_common.imds_guard.policy import Policy
from muster_common.model.instance_role import NOBODY, OBSERVING, REFUSED, USED
from muster_common.paths import GUARD_STAMP
from muster_helper.host_setup import imds_rules

pytestmark = pytest.mark.system

V4, V6 = "169.254.169.254", "fd00:ec2::254"
WEB, OTHER = (pwd.getpwnam(each).pw_uid for each in ("daemon", "nobody"))
DYNAMIC_UID = 62_000
SERVE = """
import os, socket, sys
os.setuid(int(sys.argv[2]))
server = socket.create_server(("::", int(sys.argv[1])), family=socket.AF_INET6, dualstack_ipv6=True)
print(flush=True)
while True:
    with server.accept()[0] as client:
        client.sendall(b"credentials")
"""
ASK = """
import os, socket, sys
socket.getaddrinfo(sys.argv[1], 0)  # loads its modules while it can read them
os.setuid(int(sys.argv[3]))
print(socket.create_connection((sys.argv[1], int(sys.argv[2])), 2).recv(99).decode(), end="")
"""


@contextmanager
def running(*words):
    """Yield the id of a process once it has printed a line."""
    with subprocess.Popen(words, stdout=subprocess.PIPE) as child:
        try:
            assert child.stdout.readline()
            yield child.pid
        finally:
            child.kill()


def inside(pid):
    assert os.readlink(f"/proc/{pid}/ns/net") != os.readlink("/proc/self/ns/net")
    return ("nsenter", f"--net=/proc/{pid}/ns/net")


def sh(pid, script):
    done = subprocess.run([*inside(pid), "sh", "-ec", script], check=True, capture_output=True)
    return done.stdout.decode()


@pytest.fixture(scope="module")
def network():
    with ExitStack() as stack:
        hold = ("unshare", "--net", "sh", "-c", "echo; exec sleep infinity")
        node, service, container = (stack.enter_context(running(*hold)) for _ in range(3))
        sh(
            node,
            f"""ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_forward
            ip link add vpc up type veth peer name eth0 netns {service}
            ip link add bridge0 up type veth peer name eth0 netns {container}
            ip address add 169.254.169.1/24 dev vpc; ip address add fd00:ec2::1/64 dev vpc nodad
            ip address add 172.17.0.1/24 dev bridge0""",
        )
        own = f"ip address add {V4}/24 dev eth0; ip address add {V6}/64 dev eth0 nodad"
        sh(service, f"ip link set eth0 up; {own}; ip route add default via 169.254.169.1")
        own = "ip address add 172.17.0.2/24 dev eth0"
        sh(container, f"ip link set eth0 up; {own}; ip route add default via 172.17.0.1")
        stack.enter_context(
            running(*inside(service), sys.executable, "-IS", "-c", SERVE, "80", "0")
        )
        yield node, container


class Node:
    """It plays systemd, and runs the real programs."""

    def __init__(self, root, network):
        self.paths, self.drop_in = Paths(root), ""
        self.pid, self.container = network
        for folder in ("run/muster-imds-guard", "var/lib"):
            (root / folder).mkdir(parents=True)
        sh(self.pid, "nft flush ruleset")

    def load(self):
        imds_rules.load(self.paths, self.drop_in)

    def run(self, words, **_):
        if words[0] == "systemctl":
            self.load()
        else:
            sh(self.pid, words[-1].replace(GUARD_STAMP, str(self.paths.below(GUARD_STAMP))))
        return RunResult(0, "", "")

    def follow(self, users):
        upkeep.follow(self.paths, self.run, Policy(users))

    def look(self):
        return [(each.kind, each.unit) for each in upkeep.look(self.paths, self.run, "test")]

    def answers(self, uid, address=V4, *, port=80, pid=None):
        ask = (sys.executable, "-IS", "-c", ASK, address, str(port), str(uid))
        done = subprocess.run([*inside(pid or self.pid), *ask], capture_output=True, check=False)
        assert done.stdout or b"in create_connection" in done.stderr, done.stderr
        return done.stdout == b"credentials"

    def answers_container(self):
        return self.answers(0, pid=self.container)


@pytest.fixture
def node(tmp_path, network, monkeypatch):
    made, run = Node(tmp_path, network), process.run
    monkeypatch.setattr(process, "run", lambda x, **how: run([*inside(made.pid), *x], **how))
    made.load()
    return made


@pytest.mark.parametrize("address", [V4, V6, f"::ffff:{V4}"])
def test_new_node_answers_only_root_and_names_the_refused(node, address):
    assert [node.answers(uid, address) for uid in (0, WEB)] == [True, False]
    assert node.look() == [(REFUSED, "daemon")]


def test_named_users_are_admitted_and_then_refused_again(node):
    node.follow("daemon,4321,not-yet-there")
    assert [node.answers(uid) for uid in (WEB, 4321, OTHER)] == [True, True, False]
    node.follow(NOBODY)
    assert not node.answers(WEB)
    assert node.look() == [(REFUSED, "daemon"), (REFUSED, "nobody")]


def test_unguarded_cluster_keeps_working_and_the_reported_names_keep_it_so(node):
    def all_answer():
        return all(map(node.answers, (WEB, 4321, DYNAMIC_UID))) and node.answers_container()

    node.follow("")
    assert all_answer()
    users = ["4321", "@containers", "@dynamic", "daemon"]
    assert node.look() == [(OBSERVING, ""), *((USED, each) for each in users)]
    sh(node.pid, "nft flush ruleset")  # as after a reboot
    assert node.look() == [(OBSERVING, ""), *((USED, each) for each in users)]
    node.follow(",".join(users))
    assert all_answer()
    assert node.look() == []
    assert not any(map(node.answers, (61_183, 65_520)))  # next to the dynamic users


def test_container_is_refused_by_default(node):
    assert not node.answers_container()
    assert node.look() == [(REFUSED, "@containers")]


def test_flushed_rules_come_back(node):
    sh(node.pid, "nft flush ruleset")
    assert upkeep.read_noted(node.paths, node.run, "test") is None
    assert node.look() == []
    assert not node.answers(WEB)


def test_saved_rule_set_loads_and_is_then_corrected(node, tmp_path):
    node.follow("daemon")
    assert not node.answers(OTHER)
    sh(node.pid, f"nft list ruleset >{tmp_path}/saved")
    node.follow(NOBODY)
    sh(node.pid, f"nft flush ruleset; nft --file {tmp_path}/saved")
    node.load()
    assert not node.answers(WEB)


def test_rules_and_drop_in_of_release_0_6_are_taken_over(node):
    former = f"""nft flush ruleset; nft --file - <<END
        table inet muster_imds_guard {{
          chain local {{
            type filter hook output priority filter; policy accept;
            ip daddr {V4} meta skuid != 0 reject with icmpx admin-prohibited
          }}
        }}\nEND"""
    sh(node.pid, former)
    node.drop_in = "insert rule inet muster_imds_guard local meta skuid daemon accept\n"
    node.follow("4321")
    assert [node.answers(uid) for uid in (WEB, 4321, OTHER)] == [True, True, False]
    assert node.look() == [(REFUSED, "nobody")]


def test_drop_in_for_a_missing_user_leaves_the_node_guarded(node):
    sh(node.pid, "nft flush ruleset")
    node.drop_in = "insert rule inet muster_imds_guard local meta skuid not-yet-there accept\n"
    node.load()
    assert [node.answers(uid) for uid in (0, WEB)] == [True, False]


@pytest.mark.parametrize(("uid", "answers"), [(0, True), (WEB, False)])
def test_only_root_can_answer_on_the_port_of_pcsd(node, uid, answers):
    with running(*inside(node.pid), sys.executable, "-IS", "-c", SERVE, "2224", str(uid)):
        assert node.answers(0, "172.17.0.1", port=2224, pid=node.container) == answers

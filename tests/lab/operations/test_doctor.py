"""`muster doctor` on real nodes: what is well, and what is made not well, one thing at a time.

Two nodes whose specs differ, so that they wait for each other for ever and everything is still as
before a founding.
"""

import json
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from muster_common.messages.host import CLOUD_SETUP_ON
from muster_lab.client import Lab
from muster_lab.views import Node
from observe import (
    OTHER_TIME,
    OWN_TIME,
    Document,
    following,
    own_lab,
    said,
    spec_as_user_data,
    until,
)

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

LISTENING = "until ss -Hltn 'sport = :2224' | grep -q .; do sleep 0.2; done"

# A copy of the program that says another version of the same length.
OTHER_RELEASE = """
mv /usr/sbin/corosync /usr/sbin/corosync.away
LC_ALL=C sed "s/$1/$2/g" /usr/sbin/corosync.away > /usr/sbin/corosync
chmod 755 /usr/sbin/corosync
corosync -v | grep -qF "$2"
"""

# As RHEL's cloud images have it (NetworkManager-cloud-setup), but for what it would do.
CLOUD_SETUP = """
printf '[Service]\\nType=oneshot\\nExecStart=/bin/true\\n' \\
    > /etc/systemd/system/nm-cloud-setup.service
printf '[Timer]\\nOnActiveSec=5min\\n[Install]\\nWantedBy=timers.target\\n' \\
    > /etc/systemd/system/nm-cloud-setup.timer
systemctl daemon-reload
systemctl enable --now nm-cloud-setup.timer
"""

Checks = list[dict[str, str]]


@dataclass(frozen=True)
class Waiting:
    """The two nodes; checks are asked for on `here`."""

    lab: Lab
    here: Node
    there: Node


@pytest.fixture(scope="module")
def two() -> Iterator[Waiting]:
    """Two founders that do not agree on the token time."""
    with own_lab("doctor") as lab:
        nodes = []
        for token in (10_000, 11_000):
            spec = f'[cluster]\nname = "web"\nsize = 2\n[corosync]\ntoken_ms = {token}\n'
            spec += '[[address]]\nprivate_ip = "10.0.0.100"\nagent = "distribution"\n'
            tag = {"muster:cluster": "web"}
            nodes += lab.launch(1, tags=tag, user_data=spec_as_user_data(spec))
        for node in nodes:
            until(lab, node.instance_id, waits_again)
            lab.run(node.instance_id, "sh", "-c", LISTENING)
            with following(lab, [node.instance_id]) as feed:  # it tells its peers then
                feed.until(lambda event: "surveyed this node" in event.get("message", ""))
        two = Waiting(lab, *nodes)
        while not told(looked(two)[1], "versions", "ok"):
            continue  # the peer's next greeting tells its versions; pytest's time-out bounds this
        yield two


def waits_again(now: Document) -> bool:
    return "differs" in now["reason"]


def looked(two: Waiting) -> tuple[int, Checks]:
    """The exit code of `muster doctor`, and what it finds."""
    done = two.lab.run(two.here.instance_id, "muster", "doctor", "--json", check=False)
    document = json.loads(done.stdout)
    return done.returncode, document["checks"]


def doctor(two: Waiting, code: int) -> Checks:
    """What `muster doctor` finds; its exit code must be as said."""
    ended, found = looked(two)
    deadline = time.monotonic() + 60
    # The previous test's fault is shown until musterd's next read, or the peer's next hello.
    while code == 0 and ended != 0 and time.monotonic() < deadline:
        ended, found = looked(two)
    assert ended == code, found
    return found


def told(checks: Checks, name: str, outcome: str) -> list[str]:
    return [
        check["what"] for check in checks if (check["check"], check["outcome"]) == (name, outcome)
    ]


def test_every_check_passes_on_a_healthy_cluster(two: Waiting) -> None:
    while not told(checks := doctor(two, 0), "versions", "ok"):
        continue  # a peer that is still booting may survey itself again; pytest's timeout ends this
    assert [check for check in checks if check["outcome"] == "error"] == []
    here, there = two.here.hostname, two.there.hostname
    for port in ("TCP 2224", "TCP 7224", "UDP 5405"):
        assert f"{here} reaches {port} of {there}" in told(checks, "ports", "ok")
        assert f"{there} reaches {port} of {here}" in told(checks, "ports", "ok")
    for name in ("endpoints", "permissions", "profile", "security-groups", "clock", "versions"):
        assert told(checks, name, "ok"), name


def test_text_output_is_readable(two: Waiting) -> None:
    told = said(two.lab, two.here.instance_id, "muster", "doctor", "--all")
    assert f"reaches UDP 5405 of {two.there.hostname}" in told
    assert "checks in" in told


SHUT = {
    "UDP in": ("udp dport 5405 drop", "UDP 5405 from {there} to {here} is blocked"),
    "pcsd in": ("tcp dport 2224 drop", "TCP 2224 from {there} to {here} is blocked"),
}


@pytest.mark.parametrize("case", SHUT)
def test_a_port_that_is_shut_in_one_direction_is_named(two: Waiting, case: str) -> None:
    rule, words = SHUT[case]
    lab, node = two.lab, two.here.instance_id
    lab.run(node, "nft", "add table ip shut")
    lab.run(node, "nft", "add chain ip shut in { type filter hook input priority 0 ; }")
    lab.run(node, "nft", f"add rule ip shut in ip saddr {two.there.address} {rule}")
    checks = doctor(two, 4)
    lab.run(node, "nft", "delete table ip shut")
    wanted = words.format(here=two.here.hostname, there=two.there.hostname)
    errors = told(checks, "ports", "error")
    assert len(errors) == 1
    assert errors[0].startswith(wanted)


def test_closed_service_is_distinguished_from_a_blocked_port(two: Waiting) -> None:
    lab, node = two.lab, two.there.instance_id
    for _ in range(3):  # musterd may start it again before the doctor looks
        lab.run(node, "systemctl", "stop", "pcsd", "pcsd-ruby")
        code, checks = looked(two)
        if code:
            break
    lab.run(node, "sh", "-ec", f"systemctl start pcsd; {LISTENING}")
    assert code == 4
    [error] = told(checks, "ports", "error")
    assert error == f"pcsd does not listen on TCP 2224 of {two.there.hostname}"


FAULTS: dict[str, tuple[dict[str, object], str, str, str]] = {
    "StopInstances": (
        {"action": "StopInstances", "code": "UnauthorizedOperation", "status": 403},
        *("permissions", "error", "ec2:StopInstances of"),
    ),
    "EC2 hangs": (
        {"action": "Describe*", "hang": True},
        *("endpoints", "error", "ec2:DescribeInstances"),
    ),
    "groups unread": (
        {"action": "DescribeSecurityGroups", "code": "UnauthorizedOperation", "status": 403},
        *("security-groups", "unproven", "ec2:DescribeSecurityGroups"),
    ),
    "secrets": (
        {
            "action": "GetSecretValue",
            "service": "secretsmanager",
            "code": "AccessDeniedException",
            "status": 400,
        },
        *("endpoints", "error", "secretsmanager:GetSecretValue"),
    ),
}


@pytest.mark.parametrize("case", FAULTS)
def test_ec2_denial_is_reported_without_hanging(two: Waiting, case: str) -> None:
    fault, name, outcome, words = FAULTS[case]
    two.lab.fault(caller=two.here.instance_id, **fault)  # type: ignore[arg-type]
    checks = doctor(two, 4 if outcome == "error" else 0)
    two.lab.clear_faults()
    while told(looked(two)[1], "musterd", "error"):
        continue  # a read of musterd's own met the fault as well: it is shown until the next one
    assert any(words in what for what in told(checks, name, outcome)), checks


def test_an_instance_without_a_profile_is_named(two: Waiting) -> None:
    lab, node = two.lab, two.there.instance_id
    asked = ("--filters", f"Name=instance-id,Values={node}")
    found = lab.aws("ec2", "describe-iam-instance-profile-associations", *asked).stdout
    [held] = json.loads(found)["IamInstanceProfileAssociations"]
    lab.aws("ec2", "disassociate-iam-instance-profile",
            "--association-id", held["AssociationId"])  # fmt: skip
    errors = told(doctor(two, 4), "profile", "error")
    name = held["IamInstanceProfile"]["Arn"].rpartition("/")[2]
    lab.aws("ec2", "associate-iam-instance-profile", "--instance-id", node,
            "--iam-instance-profile", f"Name={name}")  # fmt: skip
    assert [error.startswith(f"{node} has no instance profile") for error in errors] == [True]


AWAY: dict[str, tuple[str, str]] = {
    "fence agent": ("/usr/sbin/fence_muster", "fence agent fence_muster is not installed"),
    "address agent": (
        "/usr/lib/ocf/resource.d/heartbeat/awsvip",
        "resource agent awsvip is not installed",
    ),
    "awscli": (
        "/usr/bin/aws",
        "the AWS CLI, which the AWS resource agents require, is not installed",
    ),
}


@pytest.mark.parametrize("case", AWAY)
def test_missing_package_is_reported_immediately(two: Waiting, case: str) -> None:
    path, words = AWAY[case]
    lab, node = two.lab, two.here.instance_id
    lab.run(node, "mv", path, f"{path}.away")
    errors = told(doctor(two, 4), "software", "error")
    lab.run(node, "mv", f"{path}.away", path)
    assert [error.startswith(words) for error in errors] == [True]
    assert told(doctor(two, 0), "software", "ok")


def test_a_foreign_cluster_is_named(two: Waiting) -> None:
    lab, node = two.lab, two.here.instance_id
    foreign = "totem {\n  version: 2\n  cluster_name: other\n}\n"
    put = ("install", "-m", "0644", "/dev/stdin", "/etc/corosync/corosync.conf")
    lab.run(node, *put, stdin=foreign)
    errors = told(doctor(two, 4), "corosync", "error")
    lab.run(node, "rm", "/etc/corosync/corosync.conf")
    assert len(errors) == 1
    assert "corosync.conf on this node belongs to another cluster" in errors[0]
    assert told(doctor(two, 0), "corosync", "ok")


def test_nm_cloud_setup_is_reported_and_switched_off(two: Waiting) -> None:
    lab, node = two.lab, two.here.instance_id
    warned: list[str] = []
    while not warned:  # musterd may switch it off before the doctor looks
        lab.run(node, "sh", "-euc", CLOUD_SETUP)
        warned = told(doctor(two, 0), "preparation", "warning")
    assert warned == [CLOUD_SETUP_ON().sentence]
    lab.run(
        node, "sh", "-c", "until ! systemctl is-active nm-cloud-setup.timer; do sleep 0.2; done"
    )
    assert told(doctor(two, 0), "preparation", "ok")


def test_programs_that_are_not_the_same_everywhere_are_named(two: Waiting) -> None:
    """One node gets a Corosync that is another release by its own word."""
    lab, node = two.lab, two.there.instance_id
    version = said(lab, node, "corosync", "-v").splitlines()[0].split("'")[1]
    other = version[:-1] + ("0" if version[-1] != "0" else "1")
    lab.run(node, "sh", "-euc", OTHER_RELEASE, "other", version, other)
    lab.run(node, "muster", "doctor", check=False)  # has it looked at
    words = f"the version of corosync differs between nodes: {two.here.hostname} has {version}"
    code, found = looked(two)
    while not (errors := told(found, "versions", "error")):
        code, found = looked(two)  # its next greeting tells; pytest's time-out bounds this
    assert code == 4
    lab.run(node, "mv", "/usr/sbin/corosync.away", "/usr/sbin/corosync")
    lab.run(node, "muster", "doctor", check=False)
    assert errors == [f"{words}, {two.there.hostname} has {other}"]


CLOCKS = {
    "+60": ("warning", "ahead of this node's"),
    "-270": ("error", "behind this node's"),
}


@pytest.mark.parametrize("seconds", CLOCKS)
def test_a_clock_that_is_off_is_named(two: Waiting, seconds: str) -> None:
    """Only musterd sees another time: the nodes share one kernel, and so its clock."""
    outcome, words = CLOCKS[seconds]
    lab, node = two.lab, two.there.instance_id
    lab.run(node, "sh", "-euc", OTHER_TIME, seconds)
    until(lab, node, waits_again)
    found = doctor(two, 4 if outcome == "error" else 0)
    lab.run(node, "sh", "-euc", OWN_TIME)
    until(lab, node, waits_again)
    [what] = told(found, "clock", outcome)
    off = re.fullmatch(rf"the clock of {two.there.hostname} is ([\d.]+) s .*", what)
    assert off is not None
    # The estimate is off by up to half the round trip, which a busy machine prolongs.
    assert float(off[1]) == pytest.approx(abs(int(seconds)), rel=0.1)
    assert words in what


def test_metadata_that_travels_far_is_a_warning(two: Waiting) -> None:
    lab, node = two.lab, two.there.instance_id
    change = ["ec2", "modify-instance-metadata-options", "--instance-id", node]
    lab.aws(*change, "--http-put-response-hop-limit", "64", "--http-tokens", "optional")
    warned = told(doctor(two, 0), "metadata", "warning")
    lab.aws(*change, "--http-put-response-hop-limit", "2", "--http-tokens", "required")
    assert [node in what for what in warned] == [True, True]


def test_a_silent_peer_hides_nothing_else(two: Waiting) -> None:
    two.lab.partition(two.there.instance_id, cut="peers")
    checks = doctor(two, 4)
    two.lab.heal()
    assert len(told(checks, "ports", "error")) == 2  # both TCP ports, this way
    assert told(checks, "ports", "unproven")
    assert told(checks, "endpoints", "ok")

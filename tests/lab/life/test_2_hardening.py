"""Hardening on booted nodes: privileges, secrets, sockets and the IAM role.

Two nodes found a cluster behind a guarded metadata service and under the enforced policy (`vault`),
so the founding itself proves that both allow what muster needs.
"""

import json
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from muster_lab.client import Lab
from musterd.api.auth import Access
from musterd.api.control import ROUTES
from observe import said, wait_for, wait_until
from vault import (
    ALLOWED,
    ASK,
    CLUSTER,
    ELSEWHERE,
    METADATA,
    REGION,
    Vault,
    canaries,
    fetch,
    filled,
    places,
    role_calls,
)
from witness import found

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

# What systemd-analyze may find at most, on a running node; lower is better, 10 is nothing done.
EXPOSURE = {
    "musterd.service": 1.6,
    "muster-helper@0.service": 2.8,
    "muster-monitor.service": 1.6,
    "muster-rejoin.service": 1.6,
    "muster-supervisor.service": 2.4,
    "muster-watchdog.service": 2.5,
    "muster-watch.service": 1.6,
    "muster-watch-remote.service": 1.6,
    "muster-user-data.service": 1.6,
    "muster-imds-guard.service": 1.6,
}


# --- the sandboxes -----------------------------------------------------------------------------


def main_process(lab: Lab, node: str, unit: str = "musterd.service") -> str:
    return said(lab, node, "systemctl", "show", "--value", "--property=MainPID", unit)


def test_the_running_units_are_no_more_exposed_than_that(vault: Vault) -> None:
    """The score that systemd gives what it has loaded, drop-ins and all."""
    for unit, bound in EXPOSURE.items():
        told = said(vault.lab, vault.nodes[0], "systemd-analyze", "security", "--no-pager", unit)
        [score] = re.findall(r"Overall exposure level for \S+: ([\d.]+)", told)
        assert float(score) <= bound, unit


def process(lab: Lab, node: str, pid: str) -> dict[str, str]:
    text = said(lab, node, "cat", f"/proc/{pid}/status")
    return {
        key: value.strip() for key, _, value in (line.partition(":") for line in text.split("\n"))
    }


def test_the_daemon_has_nothing_but_its_user(vault: Vault) -> None:
    lab = vault.lab
    for node in vault.nodes:
        pid = main_process(lab, node)
        seen = process(lab, node, pid)
        uid = said(lab, node, "id", "-u", "musterd")
        assert seen["Uid"].split() == [uid] * 4
        names = ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb")
        assert [int(seen[name], 16) for name in names] == [0] * 5
        assert (seen["NoNewPrivs"], seen["Seccomp"]) == ("1", "2")
        groups = said(lab, node, "id", "-G", "musterd").split()
        muster = said(lab, node, "getent", "group", "muster").split(":")[2]
        assert set(seen["Groups"].split()) <= {*groups, muster}


PRIVATE = ("/tmp", "/var/tmp", "/dev/shm")
DAEMONS_OWN = (*PRIVATE, "/run/musterd", "/var/lib/musterd")
HELPERS_OWN = (
    *(
        *PRIVATE,
        "/home",
        "/root",
        "/etc/corosync",
        "/etc/muster",
        "/etc/pacemaker",
        "/root/.aws",
        "/var/lib/corosync",
    ),
    *("/var/lib/muster-helper", "/var/lib/pacemaker", "/var/lib/pcsd", "/var/log/pcsd"),
)
FOLDERS = (
    *("/", "/boot", "/dev", "/etc", "/etc/muster", "/etc/systemd/system", "/home", "/opt", "/root"),
    *("/run", "/run/muster", "/run/systemd/system", "/srv", "/usr", "/usr/local/bin", "/var"),
    *("/usr/lib/muster/app", "/usr/lib/ocf", "/var/lib", "/var/log", "/var/spool"),
    *{*DAEMONS_OWN, *HELPERS_OWN},
)
TRY_WRITING = f"""
for folder in {" ".join(sorted(set(FOLDERS)))}; do
    cp /usr/bin/true $folder/.tried 2>/dev/null || continue
    if $folder/.tried 2>/dev/null; then echo $folder runs; else echo $folder not run; fi
    rm $folder/.tried
done
"""
# systemd names the unit by connection, process and user; musterd's own helpers may run beside it.
UNTIL_SERVED = """
show="systemctl list-units --plain --no-legend --state=running muster-helper@*-*-0.service"
until $show | grep -q .; do sleep 0.1; done
$show | cut -d' ' -f1
"""
HOLD = """
import socket, sys
wire = socket.socket(socket.AF_UNIX)
wire.connect("/run/muster/helper.sock")
wire.sendall(b'{"verb":')
print("connected", flush=True)
sys.stdin.read()
"""


def test_the_helper_has_three_capabilities_and_the_filter(vault: Vault) -> None:
    """Looked at while it waits for the rest of a request."""
    lab, node = vault.lab, vault.nodes[0]
    line = lab.node_command(node, ["python3", "-c", HOLD])
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as caller:
        assert caller.stdout is not None
        assert caller.stdout.readline() == b"connected\n"
        unit = said(lab, node, "sh", "-c", UNTIL_SERVED)
        pid = main_process(lab, node, unit)
        seen, could = process(lab, node, pid), writable(lab, node, pid)
        caller.communicate()
    chown, dac_override, fowner = 0, 1, 3  # <linux/capability.h>
    wanted = 1 << chown | 1 << dac_override | 1 << fowner
    assert int(seen["CapBnd"], 16) == int(seen["CapEff"], 16) == wanted
    assert (seen["NoNewPrivs"], seen["Seccomp"]) == ("1", "2")
    assert could == dict.fromkeys(HELPERS_OWN, "not run")


def writable(lab: Lab, node: str, pid: str) -> dict[str, str]:
    """Every folder in which a process's mounts let root write, and whether what is there runs."""
    told = said(lab, node, "nsenter", "--target", pid, "--mount", "sh", "-c", TRY_WRITING)
    return dict(line.split(" ", 1) for line in told.splitlines())


def test_daemons_writable_paths_are_not_executable(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    could = writable(lab, node, main_process(lab, node))
    assert could == dict.fromkeys(DAEMONS_OWN, "not run")


def test_a_crash_leaves_no_memory_behind(vault: Vault) -> None:
    """Neither by the limit nor, where a core pattern is a pipe, in what the pipe gets."""
    lab, node = vault.lab, vault.nodes[1]
    pid = main_process(lab, node)
    limits = said(lab, node, "cat", f"/proc/{pid}/limits")
    assert re.search(r"^Max core file size +0 +0 ", limits, re.MULTILINE)
    assert int(said(lab, node, "cat", f"/proc/{pid}/coredump_filter"), 16) == 0
    lab.run(node, "systemctl", "kill", "--signal=SEGV", "musterd.service")
    wait_until(lab, lambda: main_process(lab, node) not in {"0", pid}, "musterd is restarted")
    wait_for(lab, "healthy", [node])
    disk = lab.layout.disks / node / "upper"
    assert not [path for path in disk.rglob("core*") if path.is_file() and "musterd" in str(path)]
    assert not list((disk / "var/lib").glob("systemd/coredump/*"))


# --- secrets -----------------------------------------------------------------------------------


def test_no_secret_is_anywhere_but_in_the_files_that_are_meant_for_it(
    vault: Vault, tmp_path: Path
) -> None:
    secrets = canaries(vault)
    assert len({each.name.split(" of ")[0] for each in secrets}) == 8  # each kind, the seed too
    hits = set(found(secrets, places(vault, tmp_path)))
    meant = {
        (each.name, node, home) for each in secrets for home in each.homes for node in vault.nodes
    }
    # No more, and no less: so the look does find what is there.
    assert hits == meant


def test_watcher_observed_the_expected_processes(vault: Vault) -> None:
    """Programs that get secrets did run meanwhile, and debug details are in the journal."""
    seen = b"\n".join(vault.witness.seen)
    for program in (
        b"muster-helper",
        b"pcs_forkserver_main.py",
        b"fence_muster",
        b"musterd.security.certificates",
    ):
        assert program in seen
    journal = said(vault.lab, vault.nodes[0], "systemctl", "cat", "musterd.service")
    assert "--debug" in journal
    assert vault.witness.seeds


def test_no_private_key_of_ours_is_on_a_disk(vault: Vault) -> None:
    for node in vault.nodes:
        disk = vault.lab.layout.disks / node / "upper"
        look = ["grep", "-rlaF", "--devices=skip", "PRIVATE KEY-----", str(disk)]
        told = subprocess.run(look, capture_output=True, text=True, check=False).stdout.split()
        assert [name.removeprefix(str(disk)) for name in told] in ([], ["/var/lib/pcsd/pcsd.key"])


MODES = {
    "/etc/corosync/authkey": "root:root 400",
    "/etc/pacemaker/authkey": "hacluster:haclient 400",
    "/etc/muster": "root:musterd 750",
    "/etc/muster/muster.toml": "root:musterd 640",
    "/run/muster": "root:root 755",
    "/run/muster/status.sock": "root:muster 660",
    "/run/muster/admin.sock": "root:root 600",
    "/run/muster/helper.sock": "musterd:musterd 600",
    "/run/musterd": "musterd:muster 2750",
    "/run/musterd/status.json": "musterd:muster 640",
    "/run/muster-watch": "hacluster:musterd 750",
    "/var/lib/musterd": "musterd:musterd 700",
    "/var/lib/musterd/record.json": "musterd:musterd 600",
    "/var/lib/muster-helper": "root:root 700",
    "/var/lib/muster-helper/lock": "root:root 600",
    "/var/lib/pcsd/known-hosts": "root:root 600",
    "/var/lib/pcsd/pcs_users.conf": "root:root 600",
    "/var/lib/pacemaker/cib/cib.xml": "hacluster:haclient 600",
    "/root/.aws/config": "root:root 600",
}


def test_every_file_has_its_owner_and_mode(vault: Vault) -> None:
    for node in vault.nodes:
        told = said(vault.lab, node, "stat", "--format=%n %U:%G %a", *MODES).splitlines()
        assert dict(line.split(" ", 1) for line in told) == MODES


TEMPORARY = """find /etc /var/lib /run/muster /run/musterd -ignore_readdir_race \
    '(' -name '*.muster-new' -o -name 'scratch-*' ')' -prune -print"""


def test_no_temporary_file_is_left(vault: Vault) -> None:
    def are_gone() -> bool:  # a write may be under way
        return not any(said(vault.lab, node, "sh", "-c", TEMPORARY) for node in vault.nodes)

    wait_until(vault.lab, are_gone, "no temporary file is left", 30)


# --- sockets by user ---------------------------------------------------------------------------

USERS = {
    "nobody": "setpriv --reuid=nobody --regid=nogroup --clear-groups",
    "member": "setpriv --reuid=nobody --regid=nogroup --groups=muster",
    "musterd": "setpriv --reuid=musterd --regid=musterd --clear-groups",
    "root": "",
}
REFUSED = "000"  # curl: no connection


def expected(user: str, socket: str, access: Access) -> str:
    """Which answers a route may give: the kernel's refusal, none here, or the route's own."""
    if user == "root":
        return "404" if (socket, access) == ("status", Access.ADMIN) else "200|400|404"
    if user == "member" and socket == "status":
        return "404" if access is Access.ADMIN else "200"
    return REFUSED


def test_each_user_on_each_route_of_each_socket(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    asked = [(u, s, route) for u in USERS for s in ("status", "admin") for route in ROUTES]
    script = "\n".join(
        f"{USERS[user]} {ASK} -o /dev/null -w '%{{http_code}}\\n' -X {route.method}"
        f" --unix-socket /run/muster/{socket}.sock http://x{filled(route)} || true"
        for user, socket, route in asked
    )
    told = said(lab, node, "sh", "-c", script).splitlines()
    assert len(told) == len(asked) > 40
    for (user, socket, route), answer in zip(asked, told, strict=True):
        wanted = expected(user, socket, route.access)
        assert re.fullmatch(wanted, answer), f"{user} on {socket}: {route.path} -> {answer}"


def test_only_the_daemons_user_and_root_reach_the_helper(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    code = (
        "import socket; s = socket.socket(socket.AF_UNIX); s.connect('/run/muster/helper.sock');"
        ' s.sendall(b\'{"verb":"destroy","params":{}}\\n\'); print(s.recv(4096).decode().strip())'
    )
    ask = f"python3 -c {shlex.quote(code)} 2>&1 | tail -1"
    told = {user: said(lab, node, "sh", "-c", f"{become} {ask}") for user, become in USERS.items()}
    assert "PermissionError" in told["nobody"]
    assert "PermissionError" in told["member"]
    for user in ("musterd", "root"):
        assert json.loads(told[user])["refused"] is True


def test_caller_of_a_change_is_in_the_journal(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    lab.run(node, "muster", "join")
    journal = ("journalctl", "--unit=musterd", "--output=cat", "--no-pager")
    line = r"change asked for .*path=/v1/join uid=0 pid=\d+ status=202"
    wait_until(lab, lambda: re.search(line, said(lab, node, *journal)), "the call is logged", 30)


# --- the metadata service ------------------------------------------------------------------------


def test_only_musters_own_users_reach_the_metadata_service(vault: Vault) -> None:
    """By default. And founding went well behind the guard, or this test would not run."""
    lab, node = vault.lab, vault.nodes[0]
    document = f"{METADATA}/meta-data/instance-id"
    others = {
        user: f"setpriv --reuid={user} --regid=nogroup --clear-groups"
        for user in ("www-data", "hacluster")
    }
    told = {
        user: lab.run(
            node, "sh", "-c", f"{become} sh -c {shlex.quote(fetch(document))}", check=False
        )
        for user, become in (USERS | others).items()
    }
    admitted = {user for user, ran in told.items() if ran.stdout == node}
    assert admitted == {"hacluster", "musterd", "root"}
    for each in vault.nodes:  # the cluster knows it, and the rules were there before the network
        assert "muster-role-users=@none" in said(lab, each, "pcs", "resource", "defaults")
        since = ("systemctl", "show", "--value", "--property=ActiveEnterTimestampMonotonic")
        guard, network = (
            int(said(lab, each, *since, unit))
            for unit in ("muster-imds-guard", "network-online.target")
        )
        assert 0 < guard < network
    lab.run(node, "systemctl", "stop", "muster-imds-guard")
    open_again = lab.run(
        node, "sh", "-c", f"{USERS['nobody']} sh -c {shlex.quote(fetch(document))}"
    )
    assert open_again.stdout == node
    lab.run(node, "systemctl", "start", "muster-imds-guard")
    lab.run(node, "systemctl", "reload-or-restart", "muster-imds-guard")
    assert said(lab, node, "nft", "list", "tables").count("muster_imds_guard") == 1


def test_no_copy_of_the_user_data_is_readable_by_other_users(vault: Vault) -> None:
    folders = "/var/lib/cloud /run/cloud-init /var/log /run/muster /etc/muster"
    search = f"grep -rlsF --devices=skip 'elastic_ip = ' {folders} || true"
    assert "/var/lib/cloud/" in said(vault.lab, vault.nodes[0], "sh", "-c", search)
    assert said(vault.lab, vault.nodes[0], "sh", "-c", f"{USERS['nobody']} {search}") == ""


# --- the policy --------------------------------------------------------------------------------

# What is only called when a group stops.
STOPPING = {"UnassignPrivateIpAddresses"}


def test_the_policy_was_enough_to_found_the_cluster(vault: Vault) -> None:
    assert ELSEWHERE.keys() <= ALLOWED
    calls = role_calls(vault.lab)
    denied = ("UnauthorizedOperation", "AccessDeniedException")
    # The token's secret has no ARN that the policy could name until a node has made it.
    assert {call.action for call in calls if call.outcome in denied} <= {"GetSecretValue"}
    assert ALLOWED - ELSEWHERE.keys() - STOPPING <= {call.action for call in calls} <= ALLOWED
    assert {call.outcome for call in calls if call.action == "StopInstances"} == {"DryRunOperation"}


TRIES = """
import boto3, sys
from botocore.exceptions import ClientError
other, stranger, cluster, region = sys.argv[1:]
ec2, secrets = (boto3.client(name, region_name=region) for name in ("ec2", "secretsmanager"))
tag = [{"Key": "muster:cluster", "Value": cluster}]
own = "musterd/" + cluster
for call, values in (
    (ec2.stop_instances, {"InstanceIds": [stranger]}),
    (ec2.stop_instances, {"InstanceIds": [other, stranger]}),
    (ec2.terminate_instances, {"InstanceIds": [other]}),
    (ec2.reboot_instances, {"InstanceIds": [other]}),
    (ec2.create_tags, {"Resources": [stranger], "Tags": tag}),
    (ec2.run_instances, {"ImageId": "ami-0", "MinCount": 1, "MaxCount": 1}),
    (secrets.get_secret_value, {"SecretId": "musterd/theirs"}),
    (secrets.put_secret_value, {"SecretId": own, "SecretString": "x"}),
    (secrets.delete_secret, {"SecretId": own}),
):
    try:
        call(**values)
        print("allowed", call.__name__)
    except ClientError as error:
        print(error.response["Error"]["Code"])
"""


def test_policy_allows_nothing_else(vault: Vault) -> None:
    """What a process that has the role could try on others, on tags, on the token."""
    names = (vault.nodes[1], "i-0000000000000dead", CLUSTER, REGION)
    told = said(vault.lab, vault.nodes[0], "python3", "-c", TRIES, *names).splitlines()
    assert told == ["UnauthorizedOperation"] * 6 + ["AccessDeniedException"] * 3

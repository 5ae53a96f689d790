"""A cluster founded with maximum exposure to an attacker, and everything readable from it.

The daemon logs at debug level, and every process that starts is inspected. The metadata service is
guarded, and the node's policy is enforced from the first call.
"""

import base64
import json
import re
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from fake_ec2.model import ACCOUNT
from fake_ec2.policy import fill
from muster_lab.client import CHECKOUT, Lab
from muster_lab.views import Call, Node
from musterd.api.control import ROUTES, Route
from musterd.security.cluster_token import parse_secret
from observe import ids, own_lab, said, wait_for
from witness import Canary, Place, Witness

CLUSTER, ADDRESS, REGION = "web", "10.0.0.100", "eu-west-1"
POLICY = CHECKOUT / "packaging" / "aws" / "node-policy.json"
DROP_IN = "/etc/systemd/system/musterd.service.d/debug.conf"
DEBUG = "[Service]\nExecStart=\nExecStart=/usr/sbin/musterd --debug\n"
COMMANDS = (
    ("cibadmin", "--query"),
    ("pcs", "status", "--full"),
    ("pcs", "stonith", "config"),
    ("muster", "events"),
    ("muster", "status", "--json"),
    ("muster", "config"),
)
KEYS = {"/etc/corosync/authkey": "Corosync's key", "/etc/pacemaker/authkey": "Pacemaker's key"}
PCS_FILES = frozenset({"/var/lib/pcsd/known-hosts", "/var/lib/pcsd/pcs_users.conf"})
METADATA = "http://169.254.169.254/latest"

ALLOWED = {
    action.partition(":")[2]
    for statement in json.loads(POLICY.read_text("utf-8"))["Statement"]
    if statement["Effect"] == "Allow"
    for action in (
        statement["Action"] if isinstance(statement["Action"], list) else [statement["Action"]]
    )
}
# What this cluster has no need of, and who has. A founding that takes long examines itself as the
# doctor does.
ELSEWHERE = {
    "ListBackupJobs": "an EFS file system",
    "DescribeSecurityGroups": "muster doctor",
    "DescribeRouteTables": "an overlay address",
    "ReplaceRoute": "an overlay address",
    "AllocateAddress": "an elastic address to allocate",
    "AttachVolume": "a shared disk",
    "CreateTags": "something that is made",
    "TagResource": "the tags of CreateSecret, which are no call of their own",
    "CreateVolume": "a shared disk to make",
    "DescribeAccountAttributes": "an elastic address to allocate",
    "DescribeInstanceStatus": "a partition without quorum",
    "DescribeSpotInstanceRequests": "a Spot Instance",
    "DescribeVolumes": "a shared disk",
    "DescribeSnapshots": "a shared disk",
    "DescribeVolumesModifications": "a shared disk that grows",
    "ModifyVolume": "a shared disk that grows",
    "DisassociateAddress": "the distribution's awseip",
}


@dataclass(frozen=True)
class Vault:
    """The lab with the founded cluster, and the observations made during the founding."""

    lab: Lab
    nodes: tuple[str, ...]
    witness: Witness
    spec: str
    elastic_ip: str


def user_data(spec: str) -> bytes:
    """Return a cloud-config that writes spec and drop-in, and then joins."""
    lines = ["#cloud-config", "write_files:"]
    for path, content, mode in (
        ("/etc/muster/muster.toml", spec, "0640"),
        (DROP_IN, DEBUG, "0644"),
    ):
        lines += [f"  - path: {path}", f"    permissions: '{mode}'", "    owner: root:musterd"]
        lines += [f"    content: {json.dumps(content)}"]
    lines += [
        "runcmd:",
        "  - [systemctl, daemon-reload]",
        "  - [systemctl, restart, musterd.service]",
        "  - [muster, join]",
    ]
    return "\n".join(lines).encode() + b"\n"


def tagged(lab: Lab, *resources: str) -> None:
    """Add the tag that the policy requires to resources, which do not inherit it."""
    tag = f"Key=muster:cluster,Value={CLUSTER}"
    lab.aws("ec2", "create-tags", "--resources", *resources, "--tags", tag)


def tag_interfaces(lab: Lab, nodes: Sequence[str], *others: str) -> None:
    """Tag the nodes' network interfaces, and other resources with them."""
    answer = lab.aws("ec2", "describe-network-interfaces", "--filters",
                     f"Name=attachment.instance-id,Values={','.join(nodes)}")  # fmt: skip
    interfaces = json.loads(answer.stdout)["NetworkInterfaces"]
    tagged(lab, *others, *(each["NetworkInterfaceId"] for each in interfaces))


def launch(lab: Lab, count: int, spec: str) -> list[Node]:
    """Launch instances that do not see their tags: none may start before its user data has run."""
    tag = {"muster:cluster": CLUSTER}
    return lab.launch(count, tags=tag, metadata_tags=False, user_data=user_data(spec))


def memory(lab: Lab, node: str) -> Path:
    """Return the host path of the daemon's record."""
    return lab.layout.disks / node / "upper/var/lib/musterd/record.json"


@contextmanager
def founded(lab_name: str = "vault", resources: str = "") -> Iterator[Vault]:
    """Found a pair with an address and these resources (TOML), in a lab of its own."""
    with own_lab(lab_name) as lab:
        policy = fill(POLICY.read_text("utf-8"), region=REGION, account=ACCOUNT, cluster=CLUSTER)
        lab.enforce(policy)
        elastic = json.loads(lab.aws("ec2", "allocate-address", "--domain", "vpc").stdout)
        spec = f'[cluster]\nname = "{CLUSTER}"\nsize = 2\n[[address]]\nprivate_ip = "{ADDRESS}"\n'
        spec += f'elastic_ip = "{elastic["PublicIp"]}"\n{resources}'
        nodes = ids(launch(lab, 2, spec))
        witness = Witness([memory(lab, node) for node in nodes])
        witness.start()
        tag_interfaces(lab, nodes, elastic["AllocationId"])
        try:
            wait_for(lab, "healthy", nodes)
        finally:
            witness.stop()
        yield Vault(lab, tuple(nodes), witness, spec, elastic["PublicIp"])


def role_calls(lab: Lab) -> list[Call]:
    """Return the nodes' calls to AWS so far."""
    nodes = ids(lab.nodes())
    return [call for call in lab.calls() if call.caller in nodes and call.service != "imds"]


def canaries(vault: Vault) -> list[Canary]:
    """Return every secret of the cluster, with its allowed locations."""
    seeds = [Canary("a seed", bytes.fromhex(seed)) for seed in vault.witness.seeds]
    return [*seeds, *secrets(vault.lab, vault.nodes, CLUSTER)]


def secrets(lab: Lab, nodes: Sequence[str], cluster: str) -> list[Canary]:
    """Return the secrets that a cluster keeps after its founding."""
    query = ["--secret-id", f"musterd/{cluster}", "--query", "SecretString", "--output", "text"]
    secret = lab.aws("secretsmanager", "get-secret-value", *query).stdout.strip()
    made = [Canary("the token", token.value) for token in parse_secret(secret).trust]
    disk = lab.layout.disks / nodes[0] / "upper"
    for path, name in KEYS.items():
        content = (disk / path.removeprefix("/")).read_bytes()
        made.append(Canary(name, content, frozenset({path})))
    hosts = json.loads((disk / "var/lib/pcsd/known-hosts").read_bytes())["known_hosts"]
    for encoded in {each["token"] for each in hosts.values()}:
        made.append(Canary("pcs's token, as pcs keeps it", encoded.encode(), PCS_FILES))
        made.append(Canary("pcs's token", base64.b64decode(encoded), PCS_FILES))
    for node in nodes:
        for name in ("SecretAccessKey", "Token"):
            role = f"{METADATA}/meta-data/iam/security-credentials/muster-node"
            document = json.loads(said(lab, node, "sh", "-c", fetch(role)))
            made.append(Canary(f"{name} of {node}", document[name].encode()))
    return made


def fetch(url: str) -> str:
    token = (
        f"curl -sf -m 3 -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' {METADATA}/api/token"
    )
    return f'curl -sf -m 3 -H "X-aws-ec2-metadata-token: $({token})" {url}'


# With a value, which every mutating route rejects: nothing is fenced here.
ASK = """curl -s -m 20 --data '{"now": true}'"""


def filled(route: Route) -> str:
    """Return the route's path with its parameters filled in."""
    return re.sub(r"{\w+}", "0", route.path)


def control_answers(vault: Vault, node: str) -> bytes:
    """Return all responses of the control sockets, including errors."""
    asked = [(route.method, filled(route)) for route in ROUTES]
    asked += [("GET", "/v1/nothing"), ("DELETE", "/v1/status"), ("POST", "/v1/join?force=1")]
    lines = [
        f"{ASK} -X {method} --unix-socket /run/muster/admin.sock 'http://x{path}'"
        for method, path in asked
    ]
    return vault.lab.run(node, "sh", "-c", "; ".join(lines)).stdout.encode()


def places(vault: Vault, spare: Path) -> list[Place]:
    """Return everything readable: each disk, each tmpfs, journals, responses and processes.

    Args:
        vault: the lab.
        spare: a directory for data that is not in a node's files.
    """
    lab = vault.lab
    (spare / "processes").write_bytes(b"\n".join(vault.witness.seen))
    calls = "\n".join(f"{each.action} {each.detail}" for each in lab.calls())
    (spare / "calls").write_text(calls, "utf-8")
    found_at = [Place("told", spare)]
    for node in vault.nodes:
        found_at.append(Place(node, lab.layout.disks / node / "upper"))
        root = Path(f"/proc/{lab.node(node).leader}/root")
        found_at += [Place(node, root, folder) for folder in ("run", "tmp", "dev/shm")]
        with (spare / f"journal of {node}").open("wb") as journal:  # its files are compressed
            where = str(lab.journal(node))
            export = ["journalctl", "--directory", where, "--output=export", "--all"]
            subprocess.run(export, stdout=journal, check=True)
        (spare / f"answers of {node}").write_bytes(control_answers(vault, node))
        told = [said(lab, node, *words) for words in COMMANDS]
        (spare / f"commands on {node}").write_text("\n".join(told), "utf-8")
    return found_at


def serves(lab: Lab, address: str, place: str = "bastion") -> bool:
    """Return True if a client outside the cluster gets the page at this address."""
    get = ("curl", "--fail", "--silent", "--max-time", "5", f"http://{address}/")
    return lab.outside(*get, place=place, check=False).returncode == 0

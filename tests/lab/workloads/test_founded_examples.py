"""Each of packaging/examples builds the cluster of a public guide, and so does its export.

Real agents run if this machine has their dependencies; the others are stubs. tests/recorded has
the commands of all examples. If those of one change, run it: `MUSTER_ALL_CASES=1` and `-k nginx`.
"""

import json
import re
import time
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, field

import pytest

import by_commit
import debian_packages
import played_agents
from cib_meaning import meaning
from example_specs import with_distribution_agent
from muster_api import goals
from muster_helper.cluster import cib
from muster_lab.client import Lab
from muster_lab.views import Node
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Spec, Tags
from muster_spec.tables.data import stores
from muster_spec.tables.resource_ids import address_resources, promotable
from observe import PATIENCE, ids, own_lab, said, wait_for, wait_until
from pcs_guides import GUIDES

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

INSTALL = ("install", "-o", "root", "-g", "musterd", "-m", "0640", "/dev/stdin")
# The kernel here has no NFS server, DRBD, DLM or GFS2.
REAL = {"nginx": {"ocf:heartbeat:nginx"}}
PACKAGES = {
    "drbd": ("drbd-utils",),
    "gfs2": ("dlm-controld", "gfs2-utils", "lvm2-lockd"),
    "nfs": ("xfsprogs",),
    "postgresql": ("resource-agents-paf",),
}
# Agents load modules that this kernel has built in; two others it only seems to have.
KERNEL = """
ln -sf /bin/true /usr/sbin/modprobe
modules=/lib/modules/$(uname -r)
mkdir -p $modules
printf 'kernel/fs/%s.ko:\\n' dlm/dlm gfs2/gfs2 > $modules/modules.dep
"""
VOLUME, TABLE = "vol-0123456789abcdef0", "rtb-0123456789abcdef0"  # as the examples call them
DISK = re.compile(r"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol[0-9a-f]+")
NO_REPLICA, BEHIND, COPYING = "no-replica-ready", "replica-behind", "replica-copying"
# As crm-fence-peer.9.sh writes it.
DRBD_FENCE = """<rsc_location rsc="mirror-clone" id="drbd-fence-by-handler-r0-mirror-clone">
<rule role="Master" score="-INFINITY" id="drbd-fence-by-handler-r0-rule-mirror-clone">
<expression attribute="#uname" operation="ne" value="{}"
 id="drbd-fence-by-handler-r0-expr-0-mirror-clone"/></rule></rsc_location>"""
SETTINGS = ("property ", "default ", "operation default ")


@dataclass
class Workload:
    """An example in the lab."""

    name: str
    lab: Lab
    text: str  # the example, with what this region has
    spec: Spec
    nodes: list[Node] = field(default_factory=list)
    codes: set[str] = field(default_factory=set)  # of all findings until it was first healthy

    @property
    def first(self) -> str:
        """The node that is asked."""
        return self.nodes[0].instance_id

    def launch(self) -> None:
        """Start nodes that have the example's agents, each in a zone of its own if they can."""
        tags = {"muster:cluster": self.spec.cluster.name, "muster:size": "16"}  # founds nothing
        subnets: list[str | None] = [None] * self.spec.cluster.size
        if any(address.route_tables for address in self.spec.floating_ips):
            listed = json.loads(self.lab.aws("ec2", "describe-subnets").stdout)["Subnets"]
            subnets = [each["SubnetId"] for each in listed][: self.spec.cluster.size]
        self.nodes = [
            node for subnet in subnets for node in self.lab.launch(1, tags=tags, subnet_id=subnet)
        ]
        self.lab.wait_boot(*ids(self.nodes))
        if self.name in PACKAGES:
            debian_packages.install(self.lab, ids(self.nodes), PACKAGES[self.name])
        played = {each.agent for each in self.spec.resource} - REAL.get(self.name, set())
        for node in ids(self.nodes):
            said(self.lab, node, "sh", "-euc", KERNEL)
            played_agents.play(self.lab, node, played)
            self.lab.aws("ec2", "modify-instance-attribute", "--instance-id", node,
                         "--no-source-dest-check")  # fmt: skip

    def join(self, text: str) -> None:
        """Give the nodes a spec."""
        self.lab.authorize(text.encode(), self.spec.cluster.name)
        for node in ids(self.nodes):
            self.lab.run(node, *INSTALL, "/etc/muster/muster.toml", stdin=text)
            self.lab.run(node, "muster", "join")

    def status(self) -> dict:
        """Return the first node's status."""
        return json.loads(said(self.lab, self.first, "muster", "status", "--json"))

    def findings(self) -> dict[str, str]:
        """Return code -> severity."""
        return {each["code"]: each["severity"] for each in self.status()["findings"]}

    def replicas(self, state: str) -> list[str]:
        """Return the nodes whose replicas are in a state."""
        return [each["node"] for each in self.status()["replicas"] if each["state"] == state]

    def await_health(self) -> set[str]:
        """Wait until the cluster is healthy; return the codes of the findings until then."""
        codes, began = set(), time.monotonic()
        while missing := goals.missing("healthy", status := self.status()):
            codes |= {each["code"] for each in status["findings"]}
            assert time.monotonic() - began < PATIENCE, missing
            time.sleep(1)
        wait_for(self.lab, "healthy", ids(self.nodes))
        return codes

    def inject(self, fault: str, *nodes: str) -> None:
        """Make the stand-in agent report replicas as `behind`, `copying` or `current`."""
        for node in nodes:
            said(self.lab, self.first, "attrd_updater", "-n", "played", "-N", node, "-U", fault)

    def await_finding(self, code: str) -> None:
        """Wait for a finding, and check that the cluster does not count as healthy then."""
        wait_until(self.lab, lambda: code in self.findings(), code)
        wait = ("muster", "wait", "--for", "healthy", "--timeout", "1")
        assert self.lab.run(self.first, *wait, check=False).returncode == 3


def routed(lab: Lab, workload: Workload) -> None:
    """Create the routes to overlay addresses, as the examples ask for."""
    for address in workload.spec.floating_ips:
        for table in address.route_tables:
            route = f"--route-table-id={table}", f"--instance-id={workload.first}"
            to = f"--destination-cidr-block={address.private_ip}/32"
            lab.aws("ec2", "create-route", *route, to)


def prepared(lab: Lab, name: str) -> Workload:
    """Read an example, and make what it names in this region."""
    file = with_distribution_agent(name)
    text = file.read_text(encoding="utf-8")
    [table] = json.loads(lab.aws("ec2", "describe-route-tables").stdout)["RouteTables"]
    text = text.replace(TABLE, table["RouteTableId"])
    if VOLUME in text:
        kind = ("--volume-type=io2", "--iops=100", "--size=4", "--multi-attach-enabled")
        cluster = tomllib.loads(text)["cluster"]["name"]
        tag = f"ResourceType=volume,Tags=[{{Key=muster:cluster,Value={cluster}}}]"
        kind += (f"--tag-specifications={tag}",)
        made = lab.aws("ec2", "create-volume", "--availability-zone=eu-west-1a", *kind)
        text = text.replace(VOLUME, json.loads(made.stdout)["VolumeId"])
    filled = lab.layout.run / f"{name}.toml"
    filled.write_text(text, encoding="utf-8")
    return Workload(name, lab, text, load(Tags(), filled.with_name("none.toml"), filled).spec)


@pytest.fixture(params=by_commit.choose(GUIDES, 1))
def workload(request: pytest.FixtureRequest) -> Iterator[Workload]:
    """The healthy cluster of one example."""
    with own_lab("examples") as lab:
        workload = prepared(lab, request.param)
        workload.launch()
        routed(lab, workload)
        workload.join(workload.text)
        wait_for(lab, "formed", [workload.first])
        workload.codes = workload.await_health()
        yield workload


def check_healthy_replicas(workload: Workload) -> None:
    assert workload.codes.isdisjoint({NO_REPLICA, BEHIND})
    states = sorted(each["state"] for each in workload.status()["replicas"])
    if not promotable(workload.spec):
        assert states == []
        return
    assert states == ["promoted", *["ready"] * (len(workload.nodes) - 1)]
    [before] = workload.replicas("promoted")
    resource = workload.status()["replicas"][0]["resource"]
    said(workload.lab, workload.first, "muster", "move", resource)
    assert workload.await_health().isdisjoint({NO_REPLICA, BEHIND})
    assert before in workload.replicas("ready")


def check_lagging_replicas(workload: Workload) -> None:
    lab, replicas = workload.lab, workload.replicas("ready")
    if workload.name == "drbd":
        fence = DRBD_FENCE.format(*workload.replicas("promoted"))
        said(lab, workload.first, "cibadmin", "--create", "--scope=constraints", "-X", fence)
    else:
        workload.inject("behind", *replicas)
    workload.await_finding(NO_REPLICA)
    assert workload.findings()[NO_REPLICA] == "error"
    assert workload.replicas("ready") == []
    assert 'muster_finding{code="no-replica-ready"' in said(
        lab, workload.first, "muster", "metrics"
    )
    if workload.name in {"drbd", "postgresql"}:
        workload.inject("current", *replicas[1:])
        workload.inject("copying", replicas[0])
        workload.await_finding(COPYING)
        assert workload.replicas("copying") == replicas[:1]
    workload.inject("current", *replicas)
    if workload.name == "drbd":
        said(lab, workload.first, "cibadmin", "--delete", "--scope=constraints", "-X", fence)
    wait_until(lab, lambda: workload.replicas("ready") == replicas, "all replicas are ready")
    workload.await_health()


def compare_with_guide(workload: Workload) -> None:
    """The guide's own commands, typed on a node of that cluster, for a file."""
    guide, lab = GUIDES[workload.name], workload.lab
    commands = "\n".join(f"pcs -f /root/guide.xml {each} >&2" for each in guide.lines)
    script = f"cibadmin --empty > /root/guide.xml\n{commands}\ncat /root/guide.xml"
    theirs = said(lab, workload.first, "sh", "-euc", script)
    for name, ours in guide.names.items():
        theirs = theirs.replace(f'"{name}"', f'"{ours}"')
    live = DISK.sub("EBS", said(lab, workload.first, "cibadmin", "--query"))
    addresses = {name for each in workload.spec.address for name in address_resources(each)}
    found, wanted = (meaning(cib.parse(each), addresses) for each in (live, theirs))
    # muster sets more than a guide does: what the example itself says is compared.
    told = {each.partition("=")[0] for each in wanted} | settings(workload.spec)
    found = {s for s in found if not s.startswith(SETTINGS) or s.partition("=")[0] in told}
    found -= {each for each in found - wanted if "-health" in each}  # no guide has a check
    for store in stores.of(workload.spec):
        found = {each for each in found if f"{store.name}-" not in each}
    assert found ^ wanted == guide.apart
    assert len(found & wanted) > 5
    said(lab, workload.first, "crm_verify", "--live-check")


def settings(spec: Spec) -> set[str]:
    """Return which properties and defaults a spec names."""
    return {
        *(f"property {name}" for name in spec.property),
        *(f"default {name}" for name in spec.resource_defaults),
        *(f"operation default {name}" for name in spec.resource_op_defaults),
    }


def found_from_export(workload: Workload) -> None:
    exported = said(workload.lab, workload.first, "muster", "export")
    for node in ids(workload.nodes):
        workload.lab.terminate(node)
    workload.launch()
    workload.join(exported)
    wait_for(workload.lab, "healthy", ids(workload.nodes))
    assert said(workload.lab, workload.first, "muster", "export") == exported
    planned = workload.lab.run(workload.first, "muster", "plan", check=False)
    assert planned.returncode == 0, planned.stdout


def test_example_runs_and_matches_its_guide(workload: Workload) -> None:
    check_healthy_replicas(workload)
    if promotable(workload.spec):
        check_lagging_replicas(workload)
    compare_with_guide(workload)
    if workload.name == "sap-hana":  # a promotable clone, rules and node attributes
        found_from_export(workload)

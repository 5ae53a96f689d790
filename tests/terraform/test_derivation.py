"""The module's routes, rules and permissions equal muster's own. One plan holds all cases."""

import asyncio
import json
import tomllib
from ipaddress import IPv4Address

import pytest

from fake_ec2.model import ACCOUNT, IMAGES
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from iam_contract import faults, listed, unscoped
from muster.cli import checking
from muster_check import checker, policy, statements
from muster_spec import ports, workloads
from muster_spec.spec.sections.addresses import AddressKind
from opentofu import MODULE, PLACEHOLDER_TABLE, Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

KEY = f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1234abcd"
KEYS = {"features": policy.Keys(volumes=[KEY], topics=[KEY]), "own": policy.Keys(secret=KEY)}
FEATURES = """
backup = { bucket = "backups" }
[[address]]
private_ip = "127.10.0.68"
elastic_ip = "allocate"
[[address]]
kind = "overlay"
private_ip = "192.168.1.1"
route_tables = ["TABLE"]
[[address]]
kind = "overlay"
private_ip = "192.168.1.2"
route_tables = ["rtb-3"]
route_table_role = "arn:aws:iam::210987654321:role/routes"
[[address]]
kind = "dns"
name = "a.example.com"
hosted_zone = "Z1"
[[address]]
kind = "dns"
name = "b.example.org"
hosted_zone = "Z2"
[[shared_disk]]
name = "data"
create = { size = 2000, iops = 100 }
[[shared_disk]]
name = "logs"
create = { size = 10, iops = 400, kind = "io1" }
[[alert]]
id = "sns"
path = "muster:sns"
recipient = [{ value = "arn:aws:sns:eu-west-1:123456789012:on-call" }]
[[alert]]
id = "bus"
path = "muster:eventbridge"
recipient = [{ value = "default" }]
[[resource]]
id = "db"
agent = "ocf:heartbeat:pgsqlms"
options = { pgport = 5433 }
data = false
[[resource]]
id = "orders"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
options = { port = 5434, archive = "s3://archives/shop/orders/" }
[[resource]]
id = "stock"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
options = { port = 5435, archive = "s3://stock", secret_id = "none" }
[[resource]]
id = "hana"
agent = "ocf:heartbeat:SAPHana"
options = { InstanceNumber = "02" }
"""
OWN_PARTS = """
backup = { bucket = "backups", prefix = "" }
discovery = { tag = "team:cluster" }
secret = { name = "arn:aws:secretsmanager:eu-west-1:123456789012:secret:ours" }
fencing = { agent = "fence_kdump" }
address = [{ private_ip = "127.10.0.68", elastic_ip = "allocate", agent = "muster" }]
shared_disk = [{ volume = "vol-0123456789abcdef0" }]
"""
# Each of these has one route, in TABLE.
SPELLINGS = {
    "kind": '[[address]]\nkind = "Overlay"\nprivate_ip = "192.168.1.1"\nroute_tables = ["TABLE"]',
    "single": '[address]\nkind = "overlay"\nprivate_ip = "192.168.1.1/32"\nroute_tables = "TABLE"',
    "case": """
        Cluster = { Name = "case", SIZE = "2" }
        MONITORING = { CloudWatch = "yes" }
        Corosync = { Links = "2" }
        Secret = { Source = "FILE" }
        Address = [{ KIND = " OVERLAY", Private-IP = "192.168.1.1", Route-Tables = ["UPPER"] }]
        Shared-Disk = { Volume = "VOL-0123456789ABCDEF0" }
        [Resource]
        ID = "db"
        Agent = "ocf:heartbeat:pgsql"
        Data = false
        Options = { pgport = "5433" }
    """,
}
MAPPINGS = {
    "empty": "",
    "values": """
        corosync = { links = "2" }
        remote = { max = 1 }
        secret = { name = "ours" }
        address = [{ kind = "overlay", private-ip = "192.168.1.1/32", route_tables = "UPPER" }]
    """,
    "workloads": """
        secret = { source = "file" }
        resource = [
          { id = "a", agent = "ocf:pacemaker:controld" },
          { id = "b", agent = "ocf:linbit:drbd", options = { drbd_resource = "r0" } },
          { id = "c", agent = "ocf:mssql:ag" },
          { id = "d", agent = "ocf:heartbeat:pgsql", data = false },
          { id = "e", agent = "SAPInstance", options = { InstanceName = "S4H_ASCS20_sap" } },
          { id = "f", agent = "systemd:postgresql", data = false },
        ]
    """,
}
TWICE = (
    'address = { kind = "overlay", private_ip = "192.168.1.1", route_tables = ["TABLE", "UPPER"] }'
)
REFUSED = {
    "key": '[[resources]]\nid = "web"\nagent = "systemd:nginx"',
    "rule": '[[address]]\nkind = "overlay"\nprivate_ip = "192.168.1.1"',
    "value": '[property]\nno-quorum-policy = "sometimes"',
}
ROOT = """
variable "cases" { type = any }
variable "common" { type = any }

module "each" {
  source         = "./.."
  for_each       = toset(keys(var.cases))
  name           = var.cases[each.key].name
  spec           = var.cases[each.key].spec
  spec_file      = var.cases[each.key].file
  vpc_id         = var.common.vpc
  subnet_ids     = [var.common.subnet]
  image_id       = var.common.image
  client_cidrs   = ["10.0.0.0/8"]
  data_volume    = var.cases[each.key].has_database ? { size_gib = 1 } : null
  volume_key_arn = var.cases[each.key].name == "features" ? var.common.key : null
  secret_key_arn = var.cases[each.key].name == "own" ? var.common.key : null
  topic_key_arns = var.cases[each.key].name == "features" ? [var.common.key] : []
}

output "user_data" { value = { for name, each in module.each : name => each.user_data } }
"""
# Everything that may be unknown while planning, as when the VPC is new too.
COMPUTED = """
resource "terraform_data" "new" {}
locals { id = terraform_data.new.id }

module "computed" {
  source         = "./.."
  name           = "computed-${local.id}"
  launch_after   = [terraform_data.new]
  vpc_id         = "vpc-${local.id}"
  subnet_ids     = ["subnet-${local.id}"]
  image_id       = var.common.image
  volume_key_arn = "arn:${local.id}"
  service_ports  = [80]
  client_cidrs   = ["10.0.0.0/8"]
  load_balancer  = {}
  data_volume    = { size_gib = 1 }
  spec = {
    address = [
      { kind = "overlay", private_ip = "192.168.1.1", route_tables = ["rtb-1", local.id] },
      { private_ip = local.id, elastic_ip = local.id },
      { kind = "dns", name = local.id, hosted_zone = local.id },
    ]
    alert = [{ id = "a", path = "muster:sns", recipient = [{ value = local.id }] }]
    shared_disk = [{ volume = local.id }]
    backup = { bucket = local.id }
    efs = [{ name = "new" }, { name = "given", file_system = "fs-${local.id}" }]
    resource = [{
      id      = "db"
      agent   = "ocf:muster:postgresql"
      options = { port = 5439, archive = "s3://${local.id}/db" }
    }]
  }
}
"""


async def root(region, scratch, main, files, mappings):
    """Return a root module with cases `file-NAME` for `spec_file`, and `hcl-NAME` for `spec`."""
    tofu = await asyncio.to_thread(Tofu.prepared, scratch, "root", main)
    tofu.use_region(region)
    table, cases = region.estate.route_table.route_table_id, {}

    def filled(text):
        text = text.replace(PLACEHOLDER_TABLE, table).replace("10.0.0.", "127.10.0.")
        return text.replace("TABLE", table).replace("UPPER", table.upper())

    for name, text in files.items():
        (tofu.folder / f"{name}.toml").write_text(filled(text))
        cluster = tomllib.loads(text).get("cluster", {}).get("name", name)
        cases[f"file-{name}"] = {"name": cluster, "spec": {}, "file": f"{name}.toml"}
    for name, text in mappings.items():
        cases[f"hcl-{name}"] = {"name": name, "spec": tomllib.loads(filled(text)), "file": None}
    for name, text in (*files.items(), *mappings.items()):
        for case in cases.keys() & {f"file-{name}", f"hcl-{name}"}:
            cases[case]["has_database"] = "ocf:muster:postgresql" in text
    subnet = next(iter(region.estate.subnets))
    common = {"vpc": region.estate.vpc_id, "subnet": subnet, "image": IMAGES[0].image_id}
    tofu.variables = {"cases": cases, "common": {**common, "key": KEY}}
    return tofu


def shipped():
    found = {each.stem: each for each in (MODULE.parent / "examples").glob("*.toml")}
    found |= {f"example-{each.parent.name}": each for each in MODULE.glob("examples/*/muster.toml")}
    return {name: file.read_text() for name, file in found.items()}


def normalized(value):
    """Return a policy's statements so that neither order nor single-item lists matter."""
    if isinstance(value, dict):
        return sorted((key, normalized(below)) for key, below in value.items())
    return sorted(normalized(each) if isinstance(each, dict) else each for each in listed(value))


def below(planned, prefix):
    return [each for address, each in planned.items() if address.startswith(prefix)]


def assert_permissions(planned, module, report, *, has_data_volume):
    name = report.spec.cluster.name
    role, agent = (
        json.loads(planned[f"{module}aws_iam_role_policy.{each}"]["policy"])["Statement"]
        for each in ("node", "systems_manager[0]")
    )
    wanted = policy.for_spec(report.oldest, "eu-west-1", ACCOUNT, keys=KEYS.get(name))
    if f"{module}aws_secretsmanager_secret.token[0]" in planned:
        [token] = [each for each in wanted if each["Sid"] == "ClusterToken"]
        token["Action"].remove("secretsmanager:CreateSecret")
        token["Action"].remove("secretsmanager:TagResource")
    if has_data_volume:
        [reads] = [each for each in wanted if each["Sid"] == "Discover"]
        reads["Action"] = [*{*reads["Action"], "ec2:DescribeSnapshots", "ec2:DescribeVolumes"}]
    assert normalized(role) == normalized(wanted), module
    assert agent == statements.ssm_agent(statements.Scope("eu-west-1", ACCOUNT, name))
    assert unscoped([*role, *agent]) == set(), module


def assert_rules(planned, module, spec):
    rules = below(planned, f"{module}aws_vpc_security_group_ingress_rule.peer[")
    opened = {(each["ip_protocol"], each["from_port"], each["to_port"]) for each in rules}
    assert opened == {(e.protocol, e.first, e.last) for e in ports.between_nodes(spec)}, module
    for probed in workloads.ports(spec):
        assert any(first <= probed.number <= last for _, first, last in opened), module


def assert_routes(planned, module, spec):
    overlays = [each for each in spec.floating_ips if each.kind is AddressKind.OVERLAY]
    routes = [
        (IPv4Address(each["destination_cidr_block"].removesuffix("/32")), each["route_table_id"])
        for each in below(planned, f"{module}aws_route.overlay[")
    ]
    own = (each for each in overlays if not each.route_table_role)
    wanted = {(each.private_ip, table) for each in own for table in each.route_tables}
    assert sorted(routes) == sorted(wanted), module
    nodes = below(planned, f"{module}aws_instance.node[")
    if not below(planned, f"{module}aws_autoscaling_group."):  # whose nodes turn it off themselves
        assert {each["source_dest_check"] for each in nodes} == {not overlays}, module


async def compared_plan(tofu):
    """Return the planned resources, after comparing each case with the spec in its user data."""
    plan = await asyncio.to_thread(tofu.plan)
    planned = {each["address"]: each["change"]["after"] for each in plan["resource_changes"]}
    user_data = plan["planned_values"]["outputs"]["user_data"]["value"]
    assert user_data.keys() == tofu.variables["cases"].keys()
    for case, text in user_data.items():
        module = f'module.each["{case}"].'
        report = checker.check(text.encode(), case, checker.Given(), build=False)
        assert report.valid, (case, report.problems)
        has_data_volume = tofu.variables["cases"][case]["has_database"]
        assert_permissions(planned, module, report, has_data_volume=has_data_volume)
        assert_rules(planned, module, report.spec)
        assert_routes(planned, module, report.spec)
        if case.partition("-")[2] in {*SPELLINGS, "twice"}:
            assert len(below(planned, f"{module}aws_route.overlay[")) == 1, case
    return planned


async def test_routes_rules_and_permissions_equal_those_of_the_nodes_spec(region, tmp_path):
    files = {**shipped(), **SPELLINGS, "twice": TWICE, "features": FEATURES}
    mappings = {**SPELLINGS, "features": FEATURES, "own": OWN_PARTS, "remote": "Remote.Max = 1"}
    tofu = await root(region, tmp_path, ROOT + COMPUTED, files, mappings | MAPPINGS)
    planned = await compared_plan(tofu)
    snapshots = planned['module.each["hcl-features"].aws_iam_role_policy.snapshots[0]']["policy"]
    assert [fault for each in json.loads(snapshots)["Statement"] for fault in faults(each)] == []
    assert len(below(planned, "module.computed.aws_route.overlay[")) == 2
    assert len(below(planned, "module.computed.aws_efs_mount_target.this[")) == 1
    assert 'module.computed.aws_vpc_security_group_ingress_rule.peer["tcp/5439-5439"]' in planned


async def test_plan_refuses_what_check_refuses_with_its_message(region, tmp_path):
    elsewhere = SPELLINGS["kind"].replace("TABLE", "rtb-ffff")
    files, mappings = {**REFUSED, "elsewhere": elsewhere}, {**REFUSED, "twice": TWICE}
    tofu = await root(region, tmp_path, ROOT, files, mappings)
    # An error in one instance of a module block would hide those of the others.
    variables, block = ROOT.partition("\noutput")[0].split('module "each"')
    blocks = (
        f'module "{case}"' + block.replace("keys(var.cases)", f'["{case}"]')
        for case in tofu.variables["cases"]
    )
    (tofu.folder / "main.tf").write_text(variables + "".join(blocks))
    await asyncio.to_thread(tofu.run, "get")
    done = await asyncio.to_thread(tofu.run, "plan", "-json", codes=(1,))
    lines = [*map(json.loads, done.stdout.splitlines())]
    errors = [each["diagnostic"] for each in lines if each["@level"] == "error"]
    assert len(errors) == len(tofu.variables["cases"]), errors

    def said(case):
        [error] = [each for each in errors if f'["{case}"]' in each.get("address", "")]
        return error["detail"]

    for name in REFUSED:
        content = (tofu.folder / f"{name}.toml").read_bytes()
        report = checker.check(content, f"{name}.toml", checker.Given(name), build=False)
        assert not report.valid
        assert "\n".join(checking.lines(report)) in said(f"file-{name}")
        assert report.problems[0].what in said(f"hcl-{name}")
    conditions = " ".join(each["detail"] for each in errors if "precondition" in each["summary"])
    assert "rtb-ffff" in conditions
    assert "distinct()" in conditions

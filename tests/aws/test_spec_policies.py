"""The policy that `muster policy` prints: valid for IAM, sufficient, and no wider than needed."""

import json
import tomllib
from pathlib import Path
from string import Template

import botocore.session
import pytest

from fake_ec2.policy import Policy, Resource
from iam_contract import allowed, faults, listed, resource_types, unscoped
from muster_check import policy
from muster_check.statements import Scope
from muster_spec.spec.loader import of_tables

PACKAGING = Path(__file__).resolve().parents[2] / "packaging"
EXAMPLES = sorted((PACKAGING / "examples").glob("*.toml"))
ACCOUNT = "123456789012"
KEY = f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/1234abcd"
CLUSTER = '[cluster]\nname = "web"\nsize = 2\n'
EVERYTHING = """
[backup]
bucket = "backups"
[monitoring]
cloudwatch = true
[[address]]
private_ip = "10.0.0.68"
elastic_ip = "allocate"
[[address]]
private_ip = "192.168.0.1"
kind = "overlay"
route_tables = ["rtb-0a"]
[[address]]
private_ip = "192.168.0.2"
kind = "overlay"
route_tables = ["rtb-0b"]
route_table_role = "arn:aws:iam::210987654321:role/routes"
[[address]]
kind = "dns"
name = "a.example.com"
hosted_zone = "Z1"
[[address]]
kind = "dns"
name = "b.example.org"
hosted_zone = "Z2"
[[address]]
kind = "balancer"
port = 443
[[efs]]
name = "files"
[[shared_disk]]
name = "data"
create = { size = 2000, iops = 20000 }
[[alert]]
id = "sns"
path = "muster:sns"
recipient = [{ value = "arn:aws:sns:eu-west-1:123456789012:ops" }]
[[alert]]
id = "bus"
path = "muster:eventbridge"
recipient = [{ value = "default" }]
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
options = { archive = "s3://archives/web/db" }
"""
DATABASE = '[[resource]]\nid = "{}"\nagent = "ocf:muster:postgresql"\noptions = {{ {} }}\n'
STATIC = """
[discovery]
source = "static"
peers = [
    { instance_id = "i-00000001", address = "10.0.0.1", name = "a" },
    { instance_id = "i-00000002", address = "10.0.0.2", name = "b" },
]
"""


def printed(text, region="eu-west-1", **options):
    found = policy.for_spec(of_tables(tomllib.loads(text)), region, ACCOUNT, **options)
    return {each["Sid"]: each for each in json.loads(policy.document(found))["Statement"]}


@pytest.mark.parametrize("name", policy.generic())
def test_the_shipped_file_is_current(name):
    shipped = (PACKAGING / "aws" / name).read_text(encoding="utf-8")
    assert shipped == policy.document(policy.generic()[name]), "run `make policy stack`"


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.name)
def test_an_example_gets_a_valid_part_of_the_generic_policy(example):
    found = printed(example.read_text(encoding="utf-8")).values()
    assert [fault for each in found for fault in faults(each)] == []
    names = ("node-policy.json", "postgresql-policy.json", "bucket-policy.json")
    assert allowed(found) < allowed(each for name in names for each in policy.generic()[name])


def test_a_spec_with_every_feature_gets_every_action_of_the_generic_policies():
    keys = policy.Keys(volumes=[KEY], secret=KEY, topics=[KEY])
    found = printed(CLUSTER + EVERYTHING, keys=keys, scaling_group=True).values()
    assert unscoped(found) == set()
    assert [fault for each in found for fault in faults(each)] == []
    files = {name: some for name, some in policy.generic().items() if "ssm-agent" not in name}
    generic = allowed(each for some in files.values() for each in some)
    optional = {"sts:AssumeRole", "sns:Publish", "events:PutEvents", "cloudwatch:PutMetricData"}
    assert allowed(found) == generic | optional | {"kms:GenerateDataKey"}


def test_a_plain_cluster_can_only_fence_and_read_its_token():
    changing = {each for each in allowed(printed(CLUSTER).values()) if ":Describe" not in each}
    assert changing == {
        "ec2:StopInstances",
        "ec2:StartInstances",
        "secretsmanager:GetSecretValue",
        "secretsmanager:CreateSecret",
        "secretsmanager:TagResource",
    }


def test_resources_and_limits_are_those_of_the_spec():
    found = printed(CLUSTER + EVERYTHING)
    assert found["MoveOverlayAddress"]["Resource"].endswith(":route-table/rtb-0a")
    limits = found["CreateBoundedDisksForThisClusterOnly"]["Condition"]["NumericLessThanEquals"]
    assert limits == {"ec2:VolumeSize": "2000", "ec2:VolumeIops": "20000"}
    assert found["MoveThisNameOnly2"]["Resource"].endswith("hostedzone/Z2")
    assert "a.example.com" not in json.dumps(found["MoveThisNameOnly2"])


def test_the_discovery_tag_limits_the_policy():
    found = printed(CLUSTER + '[discovery]\ntag = "team"\n')
    assert found["FencePeers"]["Condition"] == {"StringEquals": {"aws:ResourceTag/team": "web"}}


def test_static_peers_are_fenced_by_id():
    fence = printed(CLUSTER + STATIC)["FencePeers"]
    assert [arn.rpartition("/")[2] for arn in fence["Resource"]] == ["i-00000001", "i-00000002"]
    assert "Condition" not in fence


def permits(found, action, *resources, **context):
    document = Policy({"Statement": [*found.values()]})
    return document.allows(action, resources, {"aws:RequestedRegion": "eu-west-1", **context})


def instance(name, cluster):
    arn = f"arn:aws:ec2:eu-west-1:{ACCOUNT}:instance/{name}"
    return Resource(arn, {"muster:cluster": cluster})


@pytest.mark.parametrize("more", ["", STATIC, '[fencing]\nagent = "fence_kdump"\n'])
def test_user_data_of_other_instances_is_unreadable(more):
    found, action = printed(CLUSTER + more), "ec2:DescribeInstanceAttribute"
    assert permits(found, action, instance("i-00000001", "web"))
    assert not permits(found, action, instance("i-00000009", "payroll"))


@pytest.mark.parametrize("owner", [ACCOUNT, "444455556666"])
@pytest.mark.parametrize("more", ["", STATIC])
def test_peer_can_be_started_with_every_resource_that_iam_checks(more, owner):
    formats = resource_types("ec2:StartInstances")
    assert formats.keys() == {"instance", "license-configuration", "group"}
    values = {"Partition": "aws", "Region": "eu-west-1", "Account": owner}
    arns = [
        Template(formats[kind]).safe_substitute(values) for kind in formats.keys() - {"instance"}
    ]
    found, others = printed(CLUSTER + more), [Resource(arn, {}) for arn in arns]
    assert permits(found, "ec2:StartInstances", instance("i-00000001", "web"), *others)
    assert not permits(found, "ec2:StartInstances", instance("i-00000009", "payroll"), *others)


@pytest.mark.parametrize(
    ("keys", "service"),
    [(policy.Keys(secret=KEY), "secretsmanager"), (policy.Keys(topics=[KEY]), "sns")],
)
def test_key_is_usable_only_through_its_service(keys, service):
    found, key = printed(CLUSTER + EVERYTHING, keys=keys), Resource(KEY, {})
    through = {"kms:ViaService": f"{service}.eu-west-1.amazonaws.com"}
    assert permits(found, "kms:Decrypt", key, **through)
    assert not permits(found, "kms:Decrypt", key)
    assert not permits(found, "kms:Decrypt", Resource(f"{KEY}0", {}), **through)


def test_a_secret_is_allowed_only_where_it_is_used():
    arn = f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:ours-AbCdEf"
    by_arn = printed(f'{CLUSTER}[secret]\nname = "{arn}"\n')["ClusterToken"]
    assert (by_arn["Action"], by_arn["Resource"][0]) == ("secretsmanager:GetSecretValue", arn)
    assert "ClusterToken" not in printed(CLUSTER + '[secret]\nsource = "file"\n')


def secret(name):
    return Resource(f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:{name}-AbCdEf", {})


@pytest.mark.parametrize(
    ("option", "name"), [("", "muster/web/db"), ('secret_id = "shop/login"', "shop/login")]
)
def test_database_may_write_only_its_own_secret(option, name):
    found, put = printed(CLUSTER + DATABASE.format("db", option)), "secretsmanager:PutSecretValue"
    assert permits(found, put, secret(name))
    for other in ("musterd/web", "muster/web/db2", "muster/shop/db"):
        assert not permits(found, put, secret(other))


def test_database_without_secret_and_archive_needs_no_permission():
    assert printed(CLUSTER + DATABASE.format("db", 'secret_id = "none"')) == printed(CLUSTER)


def s3(path):
    return Resource(f"arn:aws:s3:::{path}", {})


@pytest.mark.parametrize("end", ["", "/"])
def test_archive_is_limited_to_its_bucket_and_prefix(end):
    first = DATABASE.format("a", f'archive = "s3://one/web/a{end}"')
    found = printed(CLUSTER + first + DATABASE.format("b", f'archive = "s3://two{end}"'))
    for action in ("s3:GetObject", "s3:PutObject", "s3:DeleteObject"):
        assert permits(found, action, s3("one/web/a/backup/x"), s3("two/x"))
        assert not permits(found, action, s3("one/web/ab/x"))
    assert permits(found, "s3:ListBucket", s3("one"), s3("two"), **{"s3:prefix": "web/a/"})
    assert not permits(found, "s3:ListBucket", s3("one"), **{"s3:prefix": "web/"})
    assert not permits(found, "s3:DeleteObjectVersion", s3("one/web/a/backup/x"))


@pytest.mark.parametrize(
    ("prefix", "folder"),
    [("", "muster/web"), ('prefix = "a/b/"', "a/b/web"), ('prefix = ""', "web")],
)
def test_backups_can_be_written_but_not_deleted(prefix, folder):
    found = printed(f'{CLUSTER}[backup]\nbucket = "one"\n{prefix}')
    assert permits(found, "s3:PutObject", s3(f"one/{folder}/x"))
    assert permits(found, "s3:ListBucket", s3("one"), **{"s3:prefix": f"{folder}/"})
    assert not permits(found, "s3:DeleteObject", s3(f"one/{folder}/x"))
    assert not permits(found, "s3:GetObject", s3(f"one/{folder}2/x"))


@pytest.mark.parametrize(
    "option",
    ['archive = "one/a"', 'archive = "s3://*"', 'archive = "s3://one/${x}"', 'secret_id = "*"'],
)
def test_option_that_would_widen_the_policy_is_refused(option):
    with pytest.raises(policy.OptionError):
        printed(CLUSTER + DATABASE.format("db", option))


def test_every_region_has_the_partition_that_botocore_knows():
    for partition in botocore.session.get_session().get_data("partitions")["partitions"]:
        regions = [name for name in partition["regions"] if not name.endswith("global")]
        assert {Scope(name, ACCOUNT, "web").partition for name in regions} == {partition["id"]}


def test_generated_arns_are_in_the_partition_of_the_region():
    found = printed(CLUSTER + EVERYTHING, "cn-north-1")
    own = (
        each for sid, each in found.items() if sid not in {"AssumeRouteTableRole", "PublishAlerts"}
    )
    arns = {arn for each in own for arn in listed(each["Resource"])} - {"*"}
    assert {arn.split(":")[1] for arn in arns} == {"aws-cn"}

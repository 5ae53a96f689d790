"""The CloudFormation template passes cfn-lint, and creates nodes that meet muster's needs."""

import base64
import json
import re
from ast import literal_eval
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import boto3
import pytest
import yaml  # type: ignore[import-untyped]  # it ships no types
from botocore.loaders import Loader
from cfnlint import lint_file
from cfnlint.decode import cfn_yaml
from moto import mock_aws

from muster_check import statements
from muster_monitor import health
from muster_packages import stack
from muster_packages.errors import PackagingError
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from muster_spec.workloads import WORKLOADS

# moto makes everything of the template but these.
pytestmark = pytest.mark.filterwarnings(
    "ignore:Tried to parse AWS..(EC2..PlacementGroup|CloudWatch..Alarm)"
)

AWS = Path(__file__).resolve().parents[2] / "packaging" / "aws"
TEMPLATE = AWS / "cluster.yaml"
POLICY = json.loads((AWS / "node-policy.json").read_text(encoding="utf-8"))
IMAGE = "ami-12c6146b"  # of moto's own list


def test_cfn_lint_finds_nothing() -> None:
    assert [str(match) for match in lint_file(TEMPLATE)] == []


def texts(found: Any, keys: set[str]) -> Iterator[str]:
    """Every text below one of these keys, without what CloudFormation fills in."""
    for key, value in found.items() if isinstance(found, dict) else enumerate(found):
        filled_in = value.get("Fn::Sub", value) if isinstance(value, dict) else value
        if key in keys and isinstance(filled_in, str):
            yield re.sub(r"\$\{[A-Za-z:]+\}", "", filled_in)
        elif isinstance(filled_in, dict | list):
            yield from texts(filled_in, keys)


@pytest.mark.parametrize(
    ("keys", "allowed"),
    [
        # API reference, SecurityGroupRuleRequest and CreateSecurityGroup.
        (
            {"Description", "GroupDescription", "GroupName"},
            r"[a-zA-Z0-9. _\-:/()#,@\[\]+=&;{}!$*]{1,255}",
        ),
        # User guide, "Work with instance tags in instance metadata": keys that IMDS can show.
        ({"Key"}, r"[a-zA-Z0-9\-_+=,.@:]{1,128}"),
    ],
    ids=["descriptions and names", "tag keys"],
)
def test_ec2_takes_every_text_of_the_shipped_templates(keys: set[str], allowed: str) -> None:
    found = [
        text
        for file in AWS.parent.rglob("*.yaml")
        if "AWSTemplateFormatVersion" in file.read_text(encoding="utf-8")
        for resource in cfn_yaml.load(file)["Resources"].values()
        if resource["Type"].startswith("AWS::EC2::")
        for text in texts(resource["Properties"], keys)
    ]
    assert len(found) > 5
    assert [text for text in found if not re.fullmatch(allowed, text)] == []


def test_close_nodes_are_of_no_burstable_type() -> None:
    """Cluster placement groups take none (EC2 user guide, "Placement strategies")."""
    types = Loader().load_service_model("ec2", "service-2")["shapes"]["InstanceType"]["enum"]
    burstable = {each for each in types if re.match(r"t\d", each)}
    rule = cfn_yaml.load(TEMPLATE)["Rules"]["CloseNodesAreNotBurstable"]
    assert rule["RuleCondition"] == {"Fn::Equals": [{"Ref": "Placement"}, "cluster"]}
    [assertion] = rule["Assertions"]
    refused, wanted = assertion["Assert"]["Fn::Not"][0]["Fn::Contains"]
    assert wanted == {"Ref": "InstanceType"}
    assert set(refused) == burstable


@pytest.mark.parametrize("name", stack.POLICIES)
def test_the_template_holds_the_nodes_policies(name: str) -> None:
    """After a change of one: `make stack`."""
    text = TEMPLATE.read_text(encoding="utf-8")
    assert stack.filled(text, name, json.loads((AWS / name).read_text(encoding="utf-8"))) == text


def test_the_terraform_module_has_the_only_copy_of_its_files():
    """It has no links, so that its directory works alone."""
    for file in (AWS.parent / "terraform/files").glob("*.*"):
        assert not file.is_symlink()
        assert {each.resolve() for each in AWS.parent.glob(f"*/{file.name}")} <= {file.resolve()}


def test_each_workload_can_have_its_ports() -> None:
    template = cfn_yaml.load(TEMPLATE)
    ports = template["Mappings"]["Ports"]
    assert set(template["Parameters"]["Workload"]["AllowedValues"]) == set(ports)
    for workload in WORKLOADS:
        for first, last in workload.ports:
            row = ports[workload.name]
            ranges = [(row["From"], row["To"]), (row["SecondFrom"], row["SecondTo"])]
            assert any(low <= first <= last <= high for low, high in ranges), workload.name


def test_a_template_without_the_marks_is_refused() -> None:
    with pytest.raises(PackagingError):
        stack.filled("Resources: {}", "node-policy.json", POLICY)


@pytest.fixture
def region(monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, str]]:
    """Parameters for an empty account in moto's memory; its default VPC."""
    monkeypatch.setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "true")
    with mock_aws():
        ec2 = boto3.client("ec2", "eu-west-1")
        [vpc] = ec2.describe_vpcs()["Vpcs"]
        subnets = ec2.describe_subnets()["Subnets"]
        yield {"ImageId": IMAGE, "VpcId": vpc["VpcId"], "SubnetId": subnets[0]["SubnetId"]}


def without_nodes() -> str:
    """The template but its instances: moto cannot make one from a launch template alone."""
    before, mark, rest = TEMPLATE.read_text(encoding="utf-8").partition("  # Version 1 for good")
    nodes, outputs, after = rest.partition("Outputs:\n")
    assert mark
    assert nodes.count("Type: AWS::EC2::Instance\n") == 3
    assert nodes.count('LaunchTemplate: {LaunchTemplateId: !Ref NodeTemplate, Version: "1"}') == 3
    before = before.replace("    DependsOn: [FirstNode, SecondNode, ThirdNode]\n", "")
    return before + outputs + after[after.index("  SecurityGroup:") :]


def deployed(parameters: dict[str, str]) -> None:
    cloudformation = boto3.client("cloudformation", "eu-west-1")
    cloudformation.create_stack(
        StackName="web",
        TemplateBody=without_nodes(),
        Capabilities=["CAPABILITY_IAM"],
        Parameters=[
            {"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()
        ],
    )
    [made] = cloudformation.describe_stacks(StackName="web")["Stacks"]
    assert made["StackStatus"] == "CREATE_COMPLETE"


def launch_data() -> Any:
    ec2 = boto3.client("ec2", "eu-west-1")
    [template] = ec2.describe_launch_templates()["LaunchTemplates"]
    [version] = ec2.describe_launch_template_versions(
        LaunchTemplateId=template["LaunchTemplateId"], Versions=["1"]
    )["LaunchTemplateVersions"]
    return version["LaunchTemplateData"]


def test_nodes_are_launched_with_the_required_settings(region: dict[str, str]) -> None:
    deployed(region)
    data = launch_data()
    assert data["MetadataOptions"] == {
        "HttpTokens": "required",
        "HttpPutResponseHopLimit": 1,
        "InstanceMetadataTags": "enabled",
    }
    tags = {
        spec["ResourceType"]: {tag["Key"]: tag["Value"] for tag in spec["Tags"]}
        for spec in data["TagSpecifications"]
    }
    assert tags["instance"]["muster:size"] == "3"
    assert {kind for kind in tags if tags[kind]["muster:cluster"] == "web"} == {
        "instance",
        "network-interface",
        "volume",
    }
    assert data["MaintenanceOptions"] == {"AutoRecovery": "disabled"}


def test_cluster_ports_are_open_only_between_nodes(region: dict[str, str]) -> None:
    deployed(region)
    ec2 = boto3.client("ec2", "eu-west-1")
    named = {"Filters": [{"Name": "tag:Name", "Values": ["web"]}]}
    [group] = ec2.describe_security_groups(**named)["SecurityGroups"]  # type: ignore[arg-type]
    names = ("IpProtocol", "FromPort", "ToPort")
    opened = {tuple(rule[name] for name in names) for rule in group["IpPermissions"]}  # type: ignore[literal-required]
    tcp = {("tcp", port, port) for port in (2224, 3121, 7224)}
    assert opened == {("udp", 5405, 5406), *tcp}
    sources = {
        pair["GroupId"] for rule in group["IpPermissions"] for pair in rule["UserIdGroupPairs"]
    }
    assert sources == {group["GroupId"]}
    assert not [rule for rule in group["IpPermissions"] if rule["IpRanges"]]


def test_the_role_has_the_nodes_policy_filled_in(region: dict[str, str]) -> None:
    deployed(region)
    iam = boto3.client("iam", "eu-west-1")
    [role] = iam.list_roles()["Roles"]
    asked = {"RoleName": role["RoleName"], "PolicyName": "muster-node"}
    # moto hands out Python's form of what a template holds.
    document = literal_eval(str(iam.get_role_policy(**asked)["PolicyDocument"]))
    text = json.dumps(POLICY).replace("REGION", "eu-west-1").replace("ACCOUNT", "123456789012")
    assert document == json.loads(text.replace("NAME", "web"))


def test_nodes_may_start_a_peer_whose_volumes_have_a_customers_key(region: dict[str, str]) -> None:
    """EC2 decrypts by a grant of the caller of StartInstances: here, the node that fences."""
    key = "arn:aws:kms:eu-west-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"
    deployed({**region, "VolumeKey": key})
    [disk] = launch_data()["BlockDeviceMappings"]
    assert disk["Ebs"]["KmsKeyId"] == key
    iam = boto3.client("iam", "eu-west-1")
    [role] = iam.list_roles()["Roles"]
    asked = {"RoleName": role["RoleName"], "PolicyName": "muster-volume-key"}
    document = literal_eval(str(iam.get_role_policy(**asked)["PolicyDocument"]))
    assert {statement["Resource"] for statement in document["Statement"]} == {key}
    [grant] = [each for each in document["Statement"] if each["Action"] == "kms:CreateGrant"]
    assert grant["Condition"] == {
        "StringLike": {"kms:ViaService": "ec2.eu-west-1.*"},
        "Bool": {"kms:GrantIsForAWSResource": "true"},
    }


def test_nodes_get_the_user_data_that_is_given(region: dict[str, str]) -> None:
    given = base64.b64encode(b"#cloud-config\nmuster: {cluster: {name: web}}\n").decode()
    deployed({**region, "UserData": given})
    assert launch_data()["UserData"] == given


def test_an_address_comes_as_a_spec_that_musterd_reads(
    region: dict[str, str], tmp_path: Path
) -> None:
    deployed({**region, "FloatingAddress": "172.31.0.100", "ElasticIp": "yes"})
    ec2 = boto3.client("ec2", "eu-west-1")
    [elastic] = ec2.describe_addresses()["Addresses"]
    # moto leaves an address's tags out, without which the role may not move it.
    made = (
        TEMPLATE.read_text(encoding="utf-8").partition("  PublicAddress:")[2].partition("\n\n")[0]
    )
    assert '{Key: "muster:cluster", Value: !Ref ClusterName}' in made
    spec = launched_spec(tmp_path)
    assert spec.cluster.size == 3
    [address] = spec.floating_ips
    assert str(address.private_ip) == "172.31.0.100"
    assert str(address.elastic_ip) == elastic["PublicIp"]


ELASTIC = {"FloatingAddress": "172.31.0.100", "ElasticIp": "yes"}
NEEDED = {"ec2", "secretsmanager"}


@pytest.mark.parametrize(
    ("parameters", "services"),
    [
        (ELASTIC, NEEDED | {"monitoring", "ssm", "ssmmessages"}),
        ({**ELASTIC, "VpcEndpoints": "no"}, set()),
        ({**ELASTIC, "Monitoring": "no", "SystemsManager": "no"}, NEEDED),
        ({}, set()),
    ],
)
def test_holder_of_an_elastic_ip_has_vpc_endpoints(region, parameters, services):
    deployed({**region, **parameters})
    made = boto3.client("ec2", "eu-west-1").describe_vpc_endpoints()["VpcEndpoints"]
    assert {each["ServiceName"].rpartition(".")[2] for each in made} == services


def launched_spec(folder):
    [file] = yaml.safe_load(base64.b64decode(launch_data()["UserData"]))["write_files"]
    (folder / "muster.toml").write_text(file["content"], encoding="utf-8")
    return load(Tags(), folder / "none", folder / "muster.toml").spec


def role_policy(name):
    iam = boto3.client("iam", "eu-west-1")
    [role] = iam.list_roles()["Roles"]
    found = iam.get_role_policy(RoleName=role["RoleName"], PolicyName=name)["PolicyDocument"]
    return literal_eval(str(found))["Statement"]


def test_nodes_may_read_an_existing_secret_with_its_key(region):
    secret = "arn:aws:secretsmanager:eu-west-1:444455556666:secret:shared/token-AbCdEf"
    key = "arn:aws:kms:eu-west-1:444455556666:key/1234abcd"
    deployed({**region, "Secret": secret, "SecretKey": key, "UserData": "IyEK"})
    scope = statements.Scope("eu-west-1", "123456789012", "web")
    assert role_policy("muster-secret") == [statements.token(scope, secret)]
    assert role_policy("muster-secret-key") == [statements.secret_key(scope, key)]


@pytest.mark.parametrize("tables", [["rtb-1"], ["rtb-1", "rtb-2", "rtb-3"]])
def test_three_zones_get_an_overlay_address_and_the_right_to_move_it(region, tmp_path, tables):
    names = ("RouteTableId", "SecondRouteTableId", "ThirdRouteTableId")
    deployed(
        {**region, "OverlayAddress": "192.168.100.10", **dict(zip(names, tables, strict=False))}
    )
    [address] = launched_spec(tmp_path).floating_ips
    assert (address.kind, str(address.private_ip)) == ("overlay", "192.168.100.10")
    assert list(address.route_tables) == tables
    [statement] = role_policy("muster-routes")
    allowed = [each for each in statement["Resource"] if each]
    assert allowed == [f"arn:aws:ec2:eu-west-1:123456789012:route-table/{each}" for each in tables]


def test_an_overlay_address_has_a_route_in_each_table_and_nodes_that_accept_it():
    resources = cfn_yaml.load(TEMPLATE)["Resources"].values()
    nodes, routes = (
        [each["Properties"] for each in resources if each["Type"] == f"AWS::EC2::{kind}"]
        for kind in ("Instance", "Route")
    )
    assert [each["SourceDestCheck"]["Fn::If"][:2] for each in nodes] == [["HasOverlay", False]] * 3
    assert len({each["RouteTableId"]["Ref"] for each in routes}) == 3


def test_alarm_watches_the_published_metric(region, tmp_path):
    deployed(region)
    assert launched_spec(tmp_path).monitoring.cloudwatch
    assert role_policy("muster-metrics") == [statements.put_metrics()]
    assert len(boto3.client("sns", "eu-west-1").list_topics()["Topics"]) == 1
    alarm = cfn_yaml.load(TEMPLATE)["Resources"]["Unhealthy"]["Properties"]
    assert (alarm["Namespace"], alarm["MetricName"]) == ("Muster", "Healthy")
    assert alarm["Dimensions"] == [{"Name": "Cluster", "Value": {"Ref": "ClusterName"}}]
    assert (alarm["TreatMissingData"], alarm["AlarmActions"]) == (
        "breaching",
        [{"Ref": "AlarmTopic"}],
    )


def test_declined_recipient_is_not_subscribed_and_the_topic_tells_doctor():
    template = cfn_yaml.load(TEMPLATE)
    assert re.fullmatch(template["Parameters"]["AlarmEmail"]["AllowedPattern"], "none")
    cluster, declined = template["Resources"]["AlarmTopic"]["Properties"]["Tags"]
    assert cluster == {"Key": "muster:cluster", "Value": {"Ref": "ClusterName"}}
    condition, tag, _ = declined["Fn::If"]
    assert tag == {"Key": "muster:alarm-emails", "Value": "none"}
    assert template["Conditions"][condition] == {"Fn::Equals": [{"Ref": "AlarmEmail"}, "none"]}
    subscribes = template["Conditions"][template["Resources"]["AlarmSubscription"]["Condition"]]
    assert {"Fn::Not": [{"Condition": condition}]} in subscribes["Fn::And"]


def test_root_volumes_are_encrypted_and_those_of_a_database_are_kept():
    data = cfn_yaml.load(TEMPLATE)["Resources"]["NodeTemplate"]["Properties"]["LaunchTemplateData"]
    [root] = (each["Ebs"] for each in data["BlockDeviceMappings"])
    assert root["Encrypted"] is True
    assert root["DeleteOnTermination"] == {"Fn::If": ["HasPostgresql", False, True]}


def test_backups_and_space_have_alarms_that_older_nodes_do_not_raise():
    resources = cfn_yaml.load(TEMPLATE)["Resources"]
    alarms = [resources[name]["Properties"] for name in ("BackupsFailing", "DiskFilling")]
    assert [each["MetricName"] for each in alarms] == [*health.COUNTED]
    for alarm in alarms:
        assert (alarm["Statistic"], alarm["TreatMissingData"]) == ("Maximum", "ignore")
        for key in ("Namespace", "Dimensions", "AlarmActions"):
            assert alarm[key] == resources["Unhealthy"]["Properties"][key]


def test_without_monitoring_the_spec_has_no_such_table(region, tmp_path):
    deployed({**region, "Monitoring": "no"})
    assert not launched_spec(tmp_path).monitoring.cloudwatch
    assert boto3.client("sns", "eu-west-1").list_topics()["Topics"] == []

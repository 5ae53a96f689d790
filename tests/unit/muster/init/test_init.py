"""`muster init`. tests/terraform gives its folders to OpenTofu and Packer."""

import asyncio
import io
import json
import re
import tomllib
from pathlib import Path

import pytest
from tests.unit.muster.image.conftest import environment as environment
from tests.unit.muster.image.conftest import timing as timing

from aws_contract import held_to_aws as held_to_aws
from fake_ec2 import Fault, company
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from muster.cli import main as cli
from muster.cli.context import Context
from muster.commands import init as command
from muster.init import bundle, cost
from muster.init.account import Account
from muster_common import atomic_files
from muster_common.postgresql.options import parse_archive
from named_packages import ARM_RPM, DEB, package_in

PACKAGING = Path(__file__).resolve().parents[4] / "packaging"
GIVEN = ("--vpc=vpc-1", "--subnets=subnet-1,subnet-2", "--subnets=subnet-3", "--route-tables=rtb-1")
ALARM = "--alarm-email=on-call@example.com"


@pytest.fixture(autouse=True)
def offline(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(atomic_files.os, "fsync", lambda _: None)
    if "region" not in request.fixturenames:
        monkeypatch.delattr(command, "Aws")


def muster(*words):
    try:
        return cli.main([*map(str, words)], Context(out=io.StringIO(), err=io.StringIO()))
    except SystemExit as usage:
        return usage.code


def tree(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


def spec(folder):
    return tomllib.loads(Path(folder, "muster.toml").read_text())


@pytest.mark.parametrize(("words", "name"), [("nginx", "web"), (f"postgresql {ALARM}", "postgres")])
def test_spec_of_the_shortest_command_passes_the_strict_check(words, name):
    assert muster("init", *words.split()) == 0
    assert spec(name)["cluster"]["name"] == name
    assert muster("check", "--strict", "--no-build", f"{name}/muster.toml") == 0


def test_folder_is_self_contained(tmp_path):
    package = package_in(tmp_path, ARM_RPM)
    assert muster("init", "postgresql", "a/db", ALARM, "--package", package, *GIVEN) == 0
    folder = tmp_path / "a/db"
    assert not [path for path, text in tree(folder).items() if text and bytes(tmp_path) in text]
    main = (folder / "main.tf").read_text()
    assert '["subnet-1", "subnet-2", "subnet-3"]' in main
    assert '"t4g.small"' in main
    for name in (ARM_RPM, "setup.sh", "muster.toml"):
        assert f'"${{path.module}}/{name}"' in main
        assert (folder / name).is_file()


def test_database_gets_an_archive_whose_name_follows_from_its_vpc(tmp_path):
    def read_archive(folder, package, *network):
        words = ("--name=My_DB", ALARM, "--package", package_in(tmp_path, package), *network)
        assert muster("init", "postgresql", folder, *words) == 0
        return spec(folder)["resource"][0].get("options", {}).get("archive")

    url = read_archive("debian", DEB, *GIVEN)
    assert f'"{parse_archive(url)[0]}"' in Path("debian/archive.tf").read_text()
    assert read_archive("same-vpc", DEB, *GIVEN) == url
    assert len({url, read_archive("no-vpc", DEB), read_archive("neither", DEB)}) == 3
    assert read_archive("rhel", ARM_RPM, *GIVEN) == url


def test_bundle_has_the_module_without_its_tests_and_examples():
    module = PACKAGING / "terraform"
    wanted = {
        *module.glob("*.tf"),
        *module.glob("*.py"),
        *filter(Path.is_file, module.glob("files/*")),
    }
    assert {module / name for name in bundle.module_files()} == wanted


@pytest.mark.parametrize("words", ["nginx", "nginx --data=/srv", "postgresql"])
def test_new_folder_has_the_modules_retention_and_states_its_price(words):
    out = io.StringIO()
    assert cli.main(["init", *words.split(), "--name=web", ALARM], Context(out=out)) == 0
    assert "keep_" not in Path("web/main.tf").read_text()
    module = Path("web/muster/terraform/recycle_bin.tf").read_text()
    [days] = re.findall(r"(?m)^  default += ([0-9]+)$", module)
    assert f"for {days} days, which costs 0.15 USD" in out.getvalue()


@pytest.mark.parametrize(
    "words", ["postgresql", "nginx --data=/srv", "nginx --data=/srv --survive-zone-loss"]
)
def test_cluster_with_data_needs_a_recipient_or_none(words, tmp_path):
    err = io.StringIO()
    assert cli.main(["init", *words.split()], Context(err=err)) == 2
    assert ("--alarm-email" in err.getvalue(), tree(tmp_path)) == (True, {})
    assert muster("init", *words.split(), "--alarm-email=none") == 0


@pytest.mark.parametrize(
    ("values", "written"),
    [
        ((), "[]"),
        (("none",), '["none"]'),
        (("a+b@x.org, o'c@x.co.uk", "a+b@x.org"), """["a+b@x.org", "o'c@x.co.uk"]"""),
    ],
)
def test_recipients_go_to_the_module(values, written):
    assert muster("init", "nginx", *(f"--alarm-email={each}" for each in values)) == 0
    assert f"alarm_emails  = {written} " in Path("web/main.tf").read_text()


def test_only_the_owners_key_goes_to_efs():
    key = "arn:aws:kms:eu-west-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"
    words = ("nginx", "--data=/srv", "--survive-zone-loss", ALARM, f"--kms-key={key}")
    assert muster("init", *words) == 0
    assert re.search(f'efs_key_arn += "{key}"', Path("web/main.tf").read_text())
    assert Account(default_key=key).key_inputs == {"volume_key_arn": key}


def test_same_command_completes_the_folder_and_keeps_other_files(tmp_path):
    assert muster("init", "nginx", "web", *GIVEN) == 0
    Path("web/notes").write_text("mine")
    before = tree(tmp_path)
    Path("web/main.tf").unlink()
    assert (muster("init", "nginx", "web", *GIVEN), tree(tmp_path)) == (0, before)


@pytest.mark.parametrize(
    "obstacle",
    [
        lambda: Path("web/main.tf").write_text("mine"),
        lambda: Path("web/.gitignore").touch(),
        lambda: Path("web/muster").write_text("mine"),
        lambda: Path("web/main.tf").mkdir(),
        lambda: Path("web/main.tf").symlink_to("../elsewhere"),
        lambda: Path("web").rmdir() or Path("web").touch(),
    ],
)
def test_nothing_is_written_if_anything_is_in_the_way(obstacle, tmp_path):
    Path("web").mkdir()
    obstacle()
    before = tree(tmp_path)
    assert (muster("init", "nginx", "web"), tree(tmp_path)) == (1, before)


@pytest.mark.parametrize(
    "words",
    [
        ("redis",),
        ("nginx", "my web"),
        ("nginx", '--name=a"b'),
        ("nginx", "--name=web\n"),
        ("nginx", "--vpc=subnet-1"),
        ("nginx", "--subnets=subnet-1,"),
        ("nginx", "--image=${x}"),
        ("nginx", "--region=eu-west-1a"),
        *(
            ("postgresql", f"--alarm-email={each}")
            for each in ("", "me", "me@host", "${x}@x.org", 'a"@x.org', "a@x.org,", "a@x.org,none")
        ),
    ],
)
def test_malformed_option_is_a_usage_error(words, tmp_path):
    assert (muster("init", *words), tree(tmp_path)) == (2, {})


@pytest.mark.parametrize("fault", ["missing", "renamed", "text", "checksum", "other release"])
def test_unusable_package_is_refused(fault, tmp_path):
    names = {"renamed": "muster.deb", "other release": "muster_0.0.1+deb12_amd64.deb"}
    package = package_in(tmp_path, names.get(fault, DEB))
    match fault:
        case "missing":
            package.unlink()
        case "text":
            package.write_text("<html>")
        case "checksum":
            Path(f"{package}.sha256").write_text(f"{'0' * 64}  {DEB}\n")
    assert (muster("init", "nginx", "--package", package), Path("web").exists()) == (1, False)


@pytest.mark.usefixtures("environment")
async def test_vpc_is_looked_up_within_the_policy(region, tmp_path):
    estate = region.estate
    assert await asyncio.to_thread(muster, "init", "nginx", "--vpc", "default") == 0
    assert spec("web")["address"][0]["route_tables"] == [estate.route_table.route_table_id]
    main = (tmp_path / "web/main.tf").read_text()
    assert all(each in main for each in (estate.vpc_id, estate.region, *estate.subnets))
    assert "key_arn" not in main
    company.make_strict(estate)
    assert await asyncio.to_thread(muster, "init", "nginx", "strict", "--vpc=default") == 0
    reads, key = json.loads((PACKAGING / "aws/init-policy.json").read_text())["Statement"]
    allowed = {*reads["Action"], key["Action"], "sts:GetCallerIdentity"}  # which needs no right
    assert {f"{call.service}:{call.action}" for call in region.calls.list()} == allowed

    await region.run_instances(1, tags={"muster:cluster": "taken"})
    for words in (("taken", f"--vpc={estate.vpc_id}"), ("other", "--vpc=vpc-1")):
        assert await asyncio.to_thread(muster, "init", "nginx", *words) == 1
        assert not (tmp_path / words[0]).exists()


@pytest.mark.usefixtures("environment")
@pytest.mark.parametrize(("limit", "others", "wanted"), [(5, 0, "8"), (8, 0, ""), (8, 1, "10")])
async def test_a_low_vcpu_quota_is_noted_with_the_value_to_request(region, limit, others, wanted):
    region.estate.vcpu_quota, out = limit, io.StringIO()
    for _ in range(others):
        await region.run_instances(1)
    words = ["init", "nginx", "--vpc=default"]
    assert await asyncio.to_thread(cli.main, words, Context(out=out)) == 0
    assert out.getvalue().partition("--desired-value ")[2].partition("\n")[0] == wanted


@pytest.mark.parametrize(
    ("options", "total", "is_kept"),
    [
        ("nginx", 52, False),
        ("nginx --data /srv", 74, True),
        ("nginx --data /srv --survive-zone-loss", 68, True),
        ("postgresql", 57, True),
    ],
)
def test_estimate_follows_what_is_written(options, total, is_kept):
    context = Context(out=io.StringIO(), err=io.StringIO())
    assert cli.main(["init", *options.split(), ALARM], context) == 0
    output = context.out.getvalue()
    assert all(str(each) in output for each in (f" {total} USD", cost.REGION, cost.DATE))
    assert ("\n  kept " in output) == is_kept


async def init_in_vpc(words):
    """Return the output, for the folder `web`."""
    (service, *options), out = words.split(), io.StringIO()
    line = ["init", service, "web", "--vpc=default", ALARM, *options]
    assert await asyncio.to_thread(cli.main, line, Context(out=out)) == 0
    return out.getvalue()


@pytest.mark.usefixtures("environment")
@pytest.mark.parametrize(
    ("words", "kinds"),
    [
        ("postgresql", ["balancer"]),
        ("mariadb --port=3306 --data=/var/lib/mysql", ["balancer"]),
        ("shop --port=8000-8001 --data=none", ["balancer"] * 2),
        ("shop --port=53 --data=none", ["overlay"]),
        ("nginx --route-tables=rtb-1", ["overlay"]),
    ],
)
async def test_shared_vpc_gets_a_balancer_but_no_watchdog(region, tmp_path, words, kinds):
    key = company.make_strict(region.estate)
    said, written = await init_in_vpc(words), spec("web")
    assert [each["kind"] for each in written["address"]] == kinds
    assert written.keys().isdisjoint({"fencing", "efs"})
    assert ("shared_disk" in written) == ("--data=/" in words)
    assert company.NETWORK_ACCOUNT in said
    assert ("route_table_role" in said) == ("overlay" in kinds)
    main = (tmp_path / "web/main.tf").read_text()
    assert (f'volume_key_arn = "{key}"' in main, main.count(key)) == (True, 1)


@pytest.mark.usefixtures("environment")
@pytest.mark.parametrize("call", ["ec2:GetEbsDefaultKmsKeyId", "kms:DescribeKey"])
async def test_policy_of_an_earlier_release_still_works(region, call):
    company.make_strict(region.estate)
    service, action = call.split(":")
    region.faults.add(Fault(action, service, code="AccessDenied", status=403))
    assert f"may not call {call}" in await init_in_vpc("nginx")
    assert spec("web")["address"][0]["kind"] == "balancer"


@pytest.mark.parametrize(
    "tag",
    ["Team", "=a", "AWS:a=b", "muster:cluster=b", "a=${b}", 'a="', "a=1,b=2", "a" * 129 + "="],
)
def test_invalid_tag_writes_nothing(tag, tmp_path):
    assert muster("init", "nginx", f"--tag={tag}") == 2
    assert not (tmp_path / "web").exists()

"""The real AWS provider and the module's `install`, in a region without machines."""

import asyncio
import hashlib
from urllib.parse import urlsplit

import pytest
import yaml

from fake_ec2.model import ACCOUNT
from fake_ec2.testing import aws as aws
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from muster_check import checker
from named_packages import package_in
from opentofu import MODULE, Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

STOCK, NEWER = "ami-00000000000000012", "ami-00000000000000013"


def resolve_s3_control(tofu):
    """S3 Control puts the account before its endpoint's name, so that needs a hosts file."""
    api, name = urlsplit(tofu.environment["AWS_ENDPOINT_URL"]), "s3-control.eu-west-1.amazonaws.com"
    hosts = tofu.folder / "hosts"
    hosts.write_text(f"{api.hostname} {name} {ACCOUNT}.{name}\n")
    mounted = 'mount --bind "$0" /etc/hosts && exec "$@"'
    tofu.wrapper = ("unshare", "--map-root-user", "--mount", "sh", "-c", mounted, str(hosts))
    tofu.environment["AWS_ENDPOINT_URL_S3_CONTROL"] = f"https://{name}:{api.port}"


async def test_stock_image_is_kept_and_a_new_package_is_rolled(region, aws, tmp_path):
    package = package_in(tmp_path)
    tofu = await asyncio.to_thread(Tofu.prepared, tmp_path)
    tofu.use_region(region)
    resolve_s3_control(tofu)
    (tofu.folder / "web.toml").write_text("[auto-scaling]\nenabled = true\n")
    tofu.variables = {
        "name": "web",
        "vpc_id": region.estate.vpc_id,
        "subnet_ids": [*region.estate.subnets],
        "spec_file": "web.toml",
        "data_volume": {"size_gib": 1},
        "cloud_config": {"bootcmd": ["own"], "write_files": [{"path": "/own"}]},
        "install": {"package": str(package), "script": str(MODULE / "README.md")},
    }
    await asyncio.to_thread(tofu.apply)
    assert tofu.output("image_id") == STOCK

    user_data = tofu.output("user_data")
    report = checker.check(user_data.encode(), "user data", checker.Given(), as_user_data=True)
    assert (report.valid, [*report.problems]) == (True, [])
    config = yaml.safe_load(user_data)
    assert [each[0] for each in config["bootcmd"][:4]] == ["sync", "groupadd", "sh", "sh"]
    assert config["bootcmd"][4:] == ["own"]
    files = {each["path"].rpartition("/")[2]: each for each in config["write_files"]}
    assert {"own", "muster.toml"} < files.keys()
    [bucket] = (await aws.call("s3", "list_buckets"))["Buckets"]
    sums = dict(line.split()[::-1] for line in files["SHA256SUMS"]["content"].splitlines())
    listed = await aws.call("s3", "list_objects_v2", Bucket=bucket["Name"])
    assert {each["Key"] for each in listed["Contents"]} == sums.keys()
    assert sums["muster.deb"] == hashlib.sha256(package.read_bytes()).hexdigest()

    images = region.estate.images
    newer = {"CreationDate": "2027-01-01T00:00:00.000Z"}
    images[NEWER] = type(images[STOCK])(NEWER, "debian-12-amd64-2027", True, attributes=newer)
    # moto drops the tags of CreateBucket.
    assert (await asyncio.to_thread(tofu.changes)).keys() <= {"aws_s3_bucket.install[0]"}

    package.write_bytes(package.read_bytes() + b"more")
    changes = await asyncio.to_thread(tofu.changes)
    assert changes["aws_autoscaling_group.this[0]"] == "update"
    assert changes['aws_s3_object.install["muster.deb"]'] == "update"

    await asyncio.to_thread(tofu.run, "plan", "-var=instance_type=t4g.small", codes=(1,))
    await asyncio.to_thread(tofu.apply, "-destroy")
    assert (await aws.call("s3", "list_buckets"))["Buckets"] == []

"""`muster derive --efs`. An empty list makes the module create a file system, so it needs proof."""

import asyncio
import json

import pytest
from tests.unit.muster.conftest import Output

import rehearsed
from fake_ec2.model import ACCOUNT
from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from fake_ec2.testing import timing as timing
from muster.cli import main as cli
from muster.cli.context import Context


@pytest.fixture(autouse=True)
def _credentials(region, monkeypatch):
    rehearsed.use_region(region, monkeypatch)


async def listed(account=ACCOUNT):
    out, words = Output(), ("derive", "--efs=ci", "--region=eu-west-1", f"--account={account}")
    assert await asyncio.to_thread(cli.main, words, Context(out=out, err=Output())) == 0
    return json.loads(json.loads(out.getvalue())["json"])


async def test_only_the_clusters_file_systems_are_listed_before_the_tagging_api_has_them(region):
    region.efs.delay_index()
    assert await listed() == {}
    own, other, unnamed = (region.efs.create({"CreationToken": each}) for each in "abc")
    own.tags = {"muster:cluster": "ci", "muster:efs": "files"}
    other.tags = own.tags | {"muster:cluster": "ci2"}
    unnamed.tags = {"muster:cluster": "ci"}
    assert await listed() == {own.file_system_id: "files"}


async def test_another_account_gives_no_list():
    assert await listed("999999999999") is None


@pytest.mark.parametrize("profile", ["missing", "prompting", "chained"])
async def test_unusable_profile_gives_no_list(monkeypatch, tmp_path, profile):
    (config := tmp_path / "config").write_text(
        "[profile prompting]\nmfa_serial = token\n[profile chained]\nsource_profile = prompting\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    monkeypatch.setenv("AWS_PROFILE", profile)
    assert await listed() is None

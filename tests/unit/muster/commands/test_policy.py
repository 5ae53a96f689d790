"""`muster policy`: keys, and resources of other accounts."""

import json

import pytest
from tests.unit.muster.conftest import Output

from muster.cli import main as cli
from muster.cli.context import Context

OURS, THEIRS = "111122223333", "444455556666"
SHOP = '[cluster]\nname = "shop"\n'
SECRET = "arn:aws:secretsmanager:eu-west-1:{}:secret:shared/token-AbCdEf"
KEY = "arn:aws:kms:eu-west-1:{}:key/1234abcd"
ALERT = '[[alert]]\nid = "a"\npath = "muster:{}"\nrecipient = [{{ value = "{}" }}]\n'


@pytest.fixture
def run(tmp_path):
    """Return the exit code, the statements by Sid, and the notes."""

    def policy(spec, *options):
        (tmp_path / "muster.toml").write_text(SHOP + spec)
        out, err = Output(), Output()
        words = [str(tmp_path / "muster.toml"), "--region", "eu-west-1", "--account", OURS]
        code = cli.main(["policy", *words, *options], Context(out=out, err=err))
        found = json.loads(out.getvalue() or "{}").get("Statement", ())
        return code, {each["Sid"]: each for each in found}, err.getvalue()

    return policy


def secret(account):
    return f'[secret]\nname = "{SECRET.format(account)}"\n'


def test_secret_of_another_account_asks_for_its_key(run):
    code, found, notes = run(secret(THEIRS))
    assert (code, "DecryptClusterToken" in found) == (0, False)
    assert "--secret-key" in notes
    assert THEIRS in notes
    code, found, notes = run(secret(THEIRS), "--secret-key", KEY.format(THEIRS))
    assert (code, found["DecryptClusterToken"]["Resource"]) == (0, KEY.format(THEIRS))
    assert "--secret-key" not in notes
    assert KEY.format(THEIRS) in notes


def test_secret_of_this_account_needs_no_note(run):
    assert run(secret(OURS))[::2] == (0, "")


def test_secret_of_another_region_is_noted(run):
    assert "us-east-1" in run(secret(OURS).replace("eu-west-1", "us-east-1"))[2]


@pytest.mark.parametrize(
    ("path", "arn"),
    [
        ("sns", "arn:aws:sns:eu-west-1:{}:ops"),
        ("eventbridge", "arn:aws:events:eu-west-1:{}:event-bus/b"),
    ],
)
def test_alert_to_another_account_is_noted(run, path, arn):
    assert arn.format(THEIRS) in run(ALERT.format(path, arn.format(THEIRS)))[2]
    assert run(ALERT.format(path, arn.format(OURS)))[2] == ""


def test_volume_key_of_another_account_is_noted_once(run):
    assert run("", "--volume-key", KEY.format(THEIRS))[2].count(KEY.format(THEIRS)) == 1


@pytest.mark.parametrize("option", ["--secret-key", "--topic-key"])
def test_key_that_the_spec_does_not_use_is_refused(run, option):
    code, found, notes = run('[secret]\nsource = "file"\n', option, KEY.format(OURS))
    assert (code, found) == (1, {})
    assert option in notes


@pytest.mark.parametrize(
    ("cluster", "address", "needed"),
    [
        ("", "", True),  # the cluster may have the distribution's agents
        ("", 'agent = "muster"', False),
        ("edition = 6", "", False),
        ("edition = 6", 'agent = "distribution"', True),
    ],
)
def test_elastic_ip_may_be_disassociated_only_where_awseip_may_run(run, cluster, address, needed):
    spec = f'{cluster}\n[[address]]\nprivate_ip = "10.0.0.68"\nelastic_ip = "allocate"\n{address}'
    assert ("ec2:DisassociateAddress" in run(spec)[1]["MoveElasticAddress"]["Action"]) == needed

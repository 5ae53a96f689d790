"""A missing or outdated boto3 is reported, with a command that fixes it."""

import sys

import pytest
from botocore.config import Config

from muster.aws import Aws
from muster.errors import ClientError


def test_missing_boto3_suggests_installing_muster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "boto3", None)
    with pytest.raises(ClientError, match="needs boto3, which is not installed") as caught:
        Aws("eu-west-1")
    assert caught.value.fix.startswith("pipx install . ")


def test_outdated_boto3_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    known = {k: v for k, v in Config.OPTION_DEFAULTS.items() if "checksum" not in k}
    monkeypatch.setattr(Config, "OPTION_DEFAULTS", known)
    with pytest.raises(ClientError, match=r"needs boto3 1\.36 or later") as caught:
        Aws("eu-west-1")
    assert "version 1." in caught.value.why


def test_a_broken_aws_configuration_is_an_error_with_a_fix(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_PROFILE", "nobody")
    with pytest.raises(ClientError, match="AWS configuration") as caught:
        Aws("eu-west-1")
    assert "nobody" in caught.value.why

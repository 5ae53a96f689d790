"""The errors of the helper, the workstation commands and the alerts hold no proxy's password."""

import traceback

import pytest

from muster.aws import Aws
from muster.errors import ClientError
from muster_common.errors import HelperError
from muster_helper.system import ec2_instance
from muster_monitor.alerts import senders

CLOSED = "127.0.0.1:9"
CALLS = {
    "helper": lambda: ec2_instance.describe_instance("i-0123456789abcdef0", "eu-west-1"),
    "workstation": lambda: Aws("eu-west-1").call("ec2", "describe_instances"),
    "alert": lambda: senders._post(f"https://{CLOSED}/", b"", {}),
}


@pytest.mark.parametrize("program", CALLS)
@pytest.mark.parametrize("password", ["Tulip7/#?Harbor9", "Tulip7@:Harbor9"])
def test_an_error_has_no_part_of_the_password(monkeypatch, program, password):
    monkeypatch.setattr("botocore.endpoint.time.sleep", lambda _: None)
    variables = {
        "https_proxy": f"http://svc:{password}@{CLOSED}",
        "no_proxy": "",
        "AWS_ENDPOINT_URL": f"https://{CLOSED}",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ACCESS_KEY_ID": "key",
        "AWS_SECRET_ACCESS_KEY": "secret",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with pytest.raises((HelperError, ClientError, OSError)) as failed:
        CALLS[program]()
    printed = "".join((*traceback.format_exception(failed.value), repr(vars(failed.value))))
    assert "proxy" in printed.lower()
    assert not [part for part in ("Tulip", "Harbor") if part in printed]

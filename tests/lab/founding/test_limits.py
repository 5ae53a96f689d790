"""No cluster forms if EC2 cannot stop the founders, or they have no room for the addresses.

The printed fix is run verbatim, and the cluster forms.
"""

import json
import re
import shlex

import pytest

from muster_common.messages.aws import STOP_PROTECTED
from muster_common.messages.spec import ADDRESSES_TOO_MANY
from muster_lab.client import Lab
from observe import lab as lab
from observe import spec_as_user_data, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

TAG = {"muster:cluster": "web"}
SPEC = "/etc/muster/muster.toml"
SMALL = "t3.micro"  # two addresses for each interface


def spec(*addresses: str) -> str:
    """A cluster of three with these floating addresses."""
    listed = "".join(f'[[address]]\nprivate_ip = "{address}"\n' for address in addresses)
    return f'[cluster]\nname = "web"\nsize = 3\n{listed}'


def limits(lab: Lab, node: str) -> dict[str, str]:
    """What `muster doctor` finds wrong with what instances can do: code -> cure."""
    done = lab.run(node, "muster", "doctor", "--json", check=False)
    found = json.loads(done.stdout)["checks"]
    return {
        c["code"]: c["cure"] for c in found if (c["check"], c["outcome"]) == ("limits", "error")
    }


def test_a_cluster_forms_once_every_founder_can_be_stopped_and_hold_the_addresses(
    lab: Lab,
) -> None:
    two = spec_as_user_data(spec("10.0.0.100", "10.0.0.101"))
    ids = [n.instance_id for n in lab.launch(3, tags=TAG, user_data=two, instance_type=SMALL)]
    protect = ("ec2", "modify-instance-attribute", "--instance-id", ids[1], "--disable-api-stop")
    lab.aws(*protect)
    both = {ADDRESSES_TOO_MANY.code, STOP_PROTECTED.code}
    until(lab, ids[0], lambda now: both <= {each["code"] for each in now["findings"]})
    found = limits(lab, ids[0])
    assert found.keys() == both
    for node in ids:
        lab.run(node, "tee", SPEC, stdin=spec("10.0.0.100"))
        lab.run(node, "muster", "join", "--no-check")
    until(lab, ids[2], lambda now: now.get("code") == STOP_PROTECTED.code)
    command = re.search(r"`aws ([^`]*)`", found[STOP_PROTECTED.code])
    assert command is not None
    lab.aws(*shlex.split(command[1]))
    wait_for(lab, "healthy", ids)
    assert limits(lab, ids[0]) == {}
    lab.aws(*protect)
    assert limits(lab, ids[0]).keys() == {STOP_PROTECTED.code}

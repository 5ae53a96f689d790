"""A cluster under the policy that `muster policy` prints, from a rejected spec to a failover."""

import json
import subprocess
import sys

import pytest

from fake_ec2.model import ACCOUNT
from observe import decisions, ids, own_lab, said, spec_as_user_data, status, stops, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(1500)]

ADDRESS = "10.0.0.100"
SPEC = f"""
[cluster]
name = "least"
size = 2

[[address]]
private_ip = "{ADDRESS}"
elastic_ip = "allocate"
group = "web"

[[resource]]
id = "app"
agent = "ocf:heartbeat:Dummy"
group = "web"
"""
# Only pcs knows that the agent does not support promotion.
REFUSED = SPEC + '[[resource]]\nid = "db"\nagent = "ocf:pacemaker:Dummy"\nclone.promotable = true\n'
DENIED = {"UnauthorizedOperation", "AccessDenied", "AccessDeniedException"}


def printed_policy():
    command = ["policy", "-", "--region", "eu-west-1", "--account", ACCOUNT]
    done = subprocess.run(
        [sys.executable, "-m", "muster", *command], input=SPEC.encode(), capture_output=True
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def tag_interfaces(lab):
    answer = json.loads(lab.aws("ec2", "describe-network-interfaces").stdout)
    interfaces = [each["NetworkInterfaceId"] for each in answer["NetworkInterfaces"]]
    tag = "Key=muster:cluster,Value=least"
    lab.aws("ec2", "create-tags", "--resources", *interfaces, "--tags", tag)


def test_a_cluster_forms_and_fails_over_under_the_printed_policy():
    with own_lab("least") as lab:
        lab.enforce(printed_policy())
        tags = {"muster:cluster": "least"}
        nodes = ids(lab.launch(2, tags=tags, user_data=spec_as_user_data(REFUSED)))
        tag_interfaces(lab)
        lab.wait_boot()
        for node in nodes:
            refusal = until(lab, node, lambda now: "promot" in now["reason"])
            assert "pcs" in refusal["reason"]
            assert decisions(lab, node) == set()

        for node in nodes:
            lab.run(node, "sh", "-c", "cat > /etc/muster/muster.toml", stdin=SPEC)
            said(lab, node, "muster", "join")
        wait_for(lab, "healthy", nodes)
        assert "UnauthorizedOperation" not in said(lab, nodes[0], "muster", "doctor")

        [address] = status(lab, nodes[0])["addresses"]
        holder = lab.node(address["node"]).instance_id
        [survivor] = set(nodes) - {holder}
        lab.kill(holder)
        until(lab, survivor, lambda now: now["addresses"][0]["node"] not in {"", address["node"]})
        wait_for(lab, "healthy", [survivor])

        assert stops(lab, holder)[0] == "StopInstances"
        [elastic] = json.loads(lab.aws("ec2", "describe-addresses").stdout)["Addresses"]
        assert (elastic["InstanceId"], elastic["PrivateIpAddress"]) == (survivor, ADDRESS)
        # A secret that does not exist yet has no ARN, so the first read of it is denied.
        denied = {call.action for call in lab.calls() if call.outcome in DENIED}
        assert denied <= {"GetSecretValue"}

"""The measurements on a node. Systems Manager runs this file there, with muster's interpreter."""

import json
import socket
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from muster_agent.ec2 import Ec2, Ec2Error
from muster_agent.watchdog import device
from muster_common import polling, process
from muster_common.aws.imds import Metadata

_POLL = 0.2  # seconds
_MOVE = 100.0  # seconds for the service to start here
# Seconds without a failure that end the measurement. A balancer without a healthy target sends to
# all, so single requests succeed long before it has settled.
QUIET = 15.0
LONGEST = 150.0  # seconds; with the move, less than a command may take


def list_watchdogs() -> dict[str, object]:
    """Return whether muster has a device, and the identities of all devices; open none."""
    identities = sorted(Path("/sys/class/watchdog").glob("watchdog*/identity"))
    return {
        "has_softdog": Path(device.DEVICE).exists(),
        "devices": [each.read_text(encoding="ascii").strip() for each in identities],
    }


def try_other_instance(instance_id: str) -> list[str]:
    """Return EC2's codes for two dry runs that the role must not allow."""
    return [
        _dry_run("StopInstances", {"InstanceId.1": instance_id}),
        _dry_run("DescribeInstanceAttribute", {"InstanceId": instance_id, "Attribute": "userData"}),
    ]


def try_source_check() -> str:
    """Return EC2's code for a dry run of the call that a node with an overlay address needs."""
    metadata = Metadata()
    interface = metadata.need(f"network/interfaces/macs/{metadata.need('mac')}/interface-id")
    parameters = {"NetworkInterfaceId": interface, "SourceDestCheck.Value": "false"}
    return _dry_run("ModifyNetworkInterfaceAttribute", parameters)


def _dry_run(action: str, parameters: dict[str, str]) -> str:
    with Ec2(Metadata(), time.monotonic() + 30) as ec2:
        try:
            ec2.call(action, {**parameters, "DryRun": "true"})
        except Ec2Error as error:
            if not error.refusal:
                raise
            return error.refusal
    return "accepted"


def time_balancer(name: str, port: int, group: str, node: str) -> float:
    """Move the service to this node; return the seconds for which the balancer then fails."""
    addresses = socket.gethostbyname_ex(name)[2]
    with ThreadPoolExecutor(1) as pool:
        move = pool.submit(process.run, ["muster", "move", group, node], timeout=_MOVE)
        for _ in polling.attempts(time.monotonic() + _MOVE, _POLL):
            if is_served("127.0.0.1", port):
                return time_failures(addresses, port)
            if move.done() and move.result().returncode != 0:
                break
    sys.exit(f"the service did not move here: {process.describe_failure(move.result())}")


def time_failures(
    addresses: Sequence[str], port: int, now: Callable[[], float] = time.monotonic
) -> float:
    """Poll all addresses; return the seconds until the last failed request was sent."""
    began, failed = now(), 0.0
    while (sent := now() - began) < min(failed + QUIET, LONGEST):
        if not all(is_served(each, port) for each in addresses):
            failed = sent
        time.sleep(_POLL)
    return failed


def is_served(address: str, port: int) -> bool:
    """Return True if the service answers a request on a new connection."""
    connection = HTTPConnection(address, port, timeout=3)
    try:
        connection.request("GET", "/")
        return connection.getresponse().status == 200
    except (OSError, HTTPException):
        return False
    finally:
        connection.close()


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](*json.loads(sys.argv[2]))))

"""A pair with fence_aws, and with every kind of address that the distribution's agents move.

On Debian 13, whose agents fail in every action without instance metadata.
"""

import re
import shlex
from dataclasses import replace

from clusters import Kind
from kinds.web import ADDRESS, GROUP, PAIR, spec
from observe import ids
from scaled import aws
from troubled import waits_with

OVERLAY, NAME = "192.168.10.10", "www.example.com"
_MORE = """
[[address]]
private_ip = "{overlay}"
kind = "overlay"
route_tables = ["{table}"]
agent = "distribution"

[[address]]
kind = "dns"
name = "{name}"
hosted_zone = "{zone}"
ttl = 5
group = "{group}"
"""


def _launch(lab):
    """Launch the founders, and run the commands that they print to prepare the overlay address."""
    [table] = aws(lab, "ec2 describe-route-tables", "RouteTables[].RouteTableId")
    create = "route53 create-hosted-zone --name example.com --caller-reference once"
    zone = aws(lab, create, "HostedZone.Id").rpartition("/")[2]
    more = _MORE.format(overlay=OVERLAY, table=table, name=NAME, zone=zone, group=GROUP)
    private = f'private_ip = "{ADDRESS}"'
    text = spec(size=2, distribution=True, more=more)
    text = text.replace(private, f'{private}\nelastic_ip = "allocate"')
    nodes = ids(lab.launch(2, **replace(PAIR, spec=text).options))
    checks = [f"EC2 drops traffic sent to {node}" for node in nodes]
    now = waits_with(lab, nodes[0], *checks, "no route of its own")
    fixes = " ".join((now["next"], *(finding["cure"] for finding in now["findings"])))
    for command in set(re.findall(r"`aws ([^`]*)`", fixes)):
        lab.aws(*shlex.split(command.replace("RTB", table)))


DISTRIBUTION = Kind("distribution", size=2, suite="trixie", launch=_launch)

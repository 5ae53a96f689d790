"""A node can build any spec that `muster check` accepts with pcs; the check is as strict as pcs."""

import json
import random
from collections import Counter

import pytest

from by_commit import seeds
from muster_common.text.toml_writer import format_lines
from observe import own_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

OUTCOMES = {"valid", "pcs", "rules"}  # the last two say who refuses a spec
SPEC_FILE = "/etc/muster/muster.toml"
# The helper's `build`, without the guard that asks for a decided cluster.
BUILD = """
import os, sys
sys.path[:0] = ["/usr/lib/muster/app", "/usr/lib/muster/lib"]
from ipaddress import IPv4Address
from muster_common.errors import MusterError
from muster_spec.protocol.helper_protocol import ConfigureParams, Identity, WireMember
from muster_spec.spec.schema import Tags
from muster_helper.bootstrap.build_cib import first_built, wanted
from muster_helper.system.node import Host
from muster_common.host.paths import Paths
from muster_helper.system.pcs_runner import PcsRunner

host = Host(Paths(), PcsRunner())
try:
    settings = host.settings(Tags())
    members = tuple(
        WireMember(f"i-{n:017x}", f"ip-10-0-0-{n}", IPv4Address(f"10.0.0.{n}"))
        for n in range(11, 11 + settings.spec.cluster.size)
    )
    params = ConfigureParams(Identity("web", "0" * 32, members, 3000), Tags(), settings.digest)
    first_built(host, params, wanted(host, params))
except MusterError as error:
    sys.exit(f"refused: {error.sentence}")
"""

# Each pair: usual values, and doubtful ones that muster's rules or pcs may refuse.
AGENTS = (["ocf:pacemaker:Stateful"], ["ocf:pacemaker:Dummy", "ocf:heartbeat:Dummy"])
OPTIONS = ([{}, {"state": "/run/x y"}], [{"stat": "x"}, {"state": ""}])
CLONES = ([False, True, {"promotable": True}], [{"globally-unique": True}, {"clone-max": "many"}])
MONITORS = (
    [{"interval": "10s"}, {"timeout": 30, "on-fail": "restart"}, {"interval": "1min"}],
    [{"on-fail": "reboot"}, {"interval": "1d"}, {"role": "Leader"}, {"id": "a"}, {"id": "1 x"}],
)
METAS = ([{}, {"priority": 5}], [{"remote-node": "far"}, {"target-role": "Up"}, {"": "x"}])
RULES = (
    ["zone eq a", "defined x or zone ne b", "date gt 2026-01-01"],
    ["date-spec hour=9-16", "x gt integer y", "date gt 2026-13-45", "x eq version a.b", "and"],
)
FENCING = (
    [{}, {"stonith-timeout": "900s"}, {"power_timeout": 90}],
    [{"stonith-timeout": "10 minutes"}, {"stonith-action": "halt"}, {"pcmk_colour": "red"}],
)
PROPERTIES = (
    [{}, {"cluster-recheck-interval": "5min"}],
    [{"batch-limit": "few"}, {"load-threshold": "high"}, {"shutdown-lock-limit": "1 week"}],
)
CONTAINERS = ([{"image": "x"}], [{"image": "x", "replicas": 0}, {"image": "x", "colour": "red"}])
SET_RULES = (["resource ::Dummy"], ["op start", "resource ::", "x eq"])
XPATHS = (["/cib"], ["/cib[", "//nvpair[@name='a b']"])
NODES = (["ip-10-0-0-11"], ["ip-10-0-0-12.eu-west-1.compute.internal"])


def generated(seed):
    """Return a spec; about every second one has a doubtful value."""
    chance = random.Random(seed)

    def pick(pools):
        return chance.choice(pools[chance.random() < 0.08])

    def sometimes(*entries):
        return list(entries) if chance.random() < 0.35 else []

    names = ["a", "b"][: chance.randint(1, 2)]
    resources = [
        {"id": name, "agent": pick(AGENTS), "options": pick(OPTIONS), "clone": pick(CLONES)}
        | {"meta": pick(METAS), "operations": {"monitor": pick(MONITORS)}}
        for name in names
    ]
    role = {"id": "reads", "permission": [{"kind": "read", "xpath": pick(XPATHS)}]}
    tables = {
        "cluster": {"name": "web", "size": chance.randint(2, 4)},
        "fencing": {"options": pick(FENCING)},
        "property": pick(PROPERTIES),
        "address": sometimes({"private_ip": "10.0.0.68"}),
        "resource": resources,
        "constraint": [
            *sometimes({"type": "location", "resource": "a", "rule": pick(RULES), "score": 5}),
            *sometimes({"type": "location", "resource": "a", "node": pick(NODES), "score": 9}),
            *sometimes({"type": "order", "first": "a", "then": names[-1]} if names[1:] else {}),
        ],
        "bundle": sometimes({"id": "box", "container": pick(CONTAINERS)}),
        "resource-defaults-set": sometimes({"id": "s", "rule": pick(SET_RULES), "meta": {"x": 1}}),
        "acl_role": sometimes(role),
    }
    if tables["acl_role"]:
        tables["property"] = {**tables["property"], "enable-acl": True}
    if seed == 0:  # most doubtful values are refused before they reach pcs
        resources[0] |= {"agent": "ocf:pacemaker:Dummy", "clone": {"promotable": True}}
    tables["constraint"] = [each for each in tables["constraint"] if each]
    return {name: table for name, table in tables.items() if table}


def trials(outcomes):
    """Yield the commit's seeds, and fixed ones until each outcome has occurred."""
    yield from seeds(1)
    for seed in range(30):
        if outcomes.keys() != OUTCOMES:
            yield seed


def check_without_own_agents(lab, node):
    """A workstation with pcs has muster from pip, which installs no agents."""
    lab.run(node, "rm", "/usr/sbin/fence_muster", "/usr/lib/ocf/resource.d/muster/awsaddress")
    text = (
        '[cluster]\nname = "web"\n[[address]]\nprivate_ip = "10.0.0.68"\ngroup = "g"\nwith = "a"\n'
        '[[fencing.level]]\nlevel = 1\ndevices = ["fence-web"]\n'
        '[[resource]]\nid = "a"\nagent = "ocf:pacemaker:Dummy"\n'
    )
    assert "pcs built the CIB" in lab.run(node, "muster", "check", "-", stdin=text).stdout
    promotable = f"{text}clone.promotable = true\n"
    refused = lab.run(node, "muster", "check", "-", stdin=promotable, check=False)
    assert "<stdin>:13: error: pcs " in refused.stdout


def test_check_and_build_agree():
    outcomes = Counter()
    with own_lab("builds") as lab:
        [launched] = lab.launch(1, tags={"Name": "none"})
        lab.wait_boot()
        node = launched.instance_id
        lab.run(node, "systemctl", "mask", "--now", "musterd.service")
        lab.run(node, "mkdir", "-p", "/var/lib/muster-helper")
        unprivileged = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")
        for seed in trials(outcomes):
            text = "\n".join(format_lines(generated(seed)))
            command = ("muster", "check", "--build", "--json", "-")
            checked = lab.run(node, *unprivileged, *command, stdin=text, check=False)
            [report] = json.loads(checked.stdout)["files"]
            codes = {each["code"] for each in report["problems"]}
            by_pcs = bool(codes & {"cluster-pcs-refused", "cluster-configuration-refused"})
            outcomes["valid" if report["valid"] else "pcs" if by_pcs else "rules"] += 1
            assert "check-build-impossible" not in codes
            if report["valid"] or by_pcs:
                lab.run(node, "sh", "-c", f"cat > {SPEC_FILE}", stdin=text)
                built = lab.run(node, "python3", "-I", "-c", BUILD, check=False)
                told = f"seed {seed}\n{text}\n{checked.stdout}\n{built.stderr}"
                assert (built.returncode == 0) == report["valid"] == report["built"], told
                assert built.returncode == 0 or built.stderr.startswith("refused: "), told
        check_without_own_agents(lab, node)
    print(dict(outcomes))
    assert outcomes.keys() == OUTCOMES

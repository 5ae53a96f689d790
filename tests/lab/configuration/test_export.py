"""Clusters generated with the real pcs, exported and built again, get the same decisions.

No cluster runs: pcs and crm_simulate work on files on one node.
"""

import json
import random
import shlex
from collections.abc import Iterator
from functools import cache
from xml.etree.ElementTree import Element, SubElement, tostring

import pytest

from by_commit import choose
from generated_specs import PARAMETERS, REGION, commands, problems
from muster_common.corosync import corosync_conf
from muster_helper.cluster import agent_operations, cib
from muster_lab.client import CHECKOUT, Lab
from muster_spec.plan.export import exported
from muster_spec.tables.live import Live
from observe import own_lab

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

ON_NODE = (CHECKOUT / "tests/stacks/on_node.py").read_text(encoding="utf-8")
NODES = {f"ip-10-0-0-{n}": f"10.0.0.{n}" for n in (11, 12, 13)}
CONF = corosync_conf.parse("totem {\ncluster_name: web\n}\n")
MAP = ";".join(f"{name}:i-{n:017x}" for n, name in enumerate(NODES, 11))
BASE = (
    f"stonith create fence-web fence_aws region={REGION} pcmk_host_map={MAP}",
    "resource create a ocf:pacemaker:Dummy",
    "resource create b ocf:pacemaker:Dummy --no-default-ops",
    "resource create c ocf:pacemaker:Dummy --group g",
    "resource create d ocf:pacemaker:Dummy --group g",
    "resource create e ocf:pacemaker:Dummy clone",
)
EXPRESSIBLE = (
    "constraint location {one} prefers {node}={score}",
    "constraint location {one} rule score={score} #uname ne {node} or defined rack",
    "constraint colocation add {one} with {other} score=-{score}",
    "constraint order {one} then {other}",
    "resource meta {one} priority={score}",
    "resource meta e-clone clone-max=2",
    "resource op defaults update timeout={score}s",
    "resource defaults update resource-stickiness={score}",
)
UNSUPPORTED = (
    "resource update a unknown={score} --force",
    "resource create absent ocf:pacemaker:Absent --group g --before d --force",
    "constraint location {one} rule score-attribute=rack defined rack",
    "constraint location fence-web avoids {node}",
    "constraint colocation add {one} with e-clone node-attribute=rack",
    "resource disable {one}",
)


class Tools:
    """pcs and Pacemaker's tools on a node that is in no cluster."""

    def __init__(self, lab: Lab, node: str) -> None:
        self.run = lambda *words, **more: lab.run(node, *words, timeout=300, **more).stdout
        self.described = cache(
            lambda agent: agent_operations.parsed(
                self.run("crm_resource", f"--show-metadata={agent}", check=False)
            )
        )

    def built(self, wanted) -> Element:
        root = cib.parse(self.run("cibadmin", "--empty"))
        held = SubElement(root[0][0], "cluster_property_set", id="cib-bootstrap-options")
        for name, value in cib.SEED_OPTIONS.items():
            SubElement(held, "nvpair", id=name, name=name, value=value)
        for number, name in enumerate(NODES, 1):
            SubElement(root.find("configuration/nodes"), "node", id=str(number), uname=name)
        asked = {"cib": tostring(root, encoding="unicode"), "on_file": list(wanted)}
        answer = json.loads(self.run("python3", "-c", ON_NODE, stdin=json.dumps(asked)))
        assert [each for each in answer["said"] if each[1]] == []
        return cib.parse(answer["cib"])

    def decisions(self, root: Element, reported=()) -> list[str]:
        """What Pacemaker does when all nodes come up, after the reported commands."""
        # The order of resources breaks ties, and an export does not keep it.
        resources = root.find("configuration/resources")
        resources[:] = sorted(resources, key=lambda each: each.get("id"))
        script = [
            "export CIB_file=/tmp/cib.xml; cat > $CIB_file",
            'pcs() { command pcs -f $CIB_file "$@"; }',
            *reported,
            "crm_simulate -x $CIB_file -R --quorum=true " + " ".join(f"-u {n}" for n in NODES),
        ]
        shown = self.run("sh", "-ec", "\n".join(script), stdin=tostring(root, encoding="unicode"))
        summary = shown.partition("Transition Summary:")[2]
        return sorted(" ".join(line.split()) for line in summary.strip().splitlines())


@pytest.fixture(scope="module")
def tools() -> Iterator[Tools]:
    with own_lab("export", with_muster=False) as lab:
        [node] = lab.launch(1, tags={"Name": "none"})
        lab.wait_boot()
        yield Tools(lab, node.instance_id)


def generated(seed: int) -> Iterator[list[str]]:
    chance = random.Random(seed)
    chosen = chance.sample(EXPRESSIBLE, 5) + chance.sample(UNSUPPORTED, seed % 4)
    for line in (*BASE, *chosen):
        one, other = chance.sample(["a", "b", "g"], 2)
        node, score = chance.choice([*NODES]), chance.randrange(1, 200)
        yield shlex.split(line.format(one=one, other=other, node=node, score=score))


@pytest.mark.parametrize("seed", choose(range(4), 1))
def test_the_export_and_its_reported_commands_give_the_same_decisions(tools, seed) -> None:
    original = tools.built(generated(seed))
    agents = (lambda agent: tools.described(agent)[1], lambda agent: tools.described(agent)[0])
    spec, left = exported(Live(original, CONF, NODES, REGION, lambda _: PARAMETERS, *agents))
    assert problems(spec) == ()
    assert len(left) == seed % 4
    again = tools.built(each.argv for each in commands(spec))
    expected = tools.decisions(original)
    assert expected
    assert tools.decisions(again, [each.command for each in left]) == expected


def test_overridden_defaults_and_a_location_on_a_template_are_recreated(tools) -> None:
    lines = ("resource defaults update target-role=Stopped", "resource meta a target-role=Started")
    original = tools.built(shlex.split(line) for line in (*BASE, *lines))
    resources, constraints = original.find(".//resources"), original.find(".//constraints")
    agent = {"class": "ocf", "provider": "pacemaker", "type": "Dummy"}
    SubElement(resources, "template", agent, id="t")
    derived = SubElement(resources, "primitive", id="u", template="t")
    held = SubElement(derived, "meta_attributes", id="u-meta")
    SubElement(held, "nvpair", id="u-role", name="target-role", value="Started")
    SubElement(constraints, "rsc_location", id="l", rsc="t", node=[*NODES][2], score="100")
    agents = (lambda agent: tools.described(agent)[1], lambda agent: tools.described(agent)[0])
    spec, left = exported(Live(original, CONF, NODES, REGION, lambda _: PARAMETERS, *agents))
    again = tools.built(each.argv for each in commands(spec))
    expected = tools.decisions(original)
    assert f"* Start u ( {[*NODES][2]} )" in expected
    assert tools.decisions(again, [each.command for each in left]) == expected

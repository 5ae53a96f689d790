"""Pacemaker's tools and crm_mon's states, with the releases of Pacemaker that RHEL has."""

import ast
import inspect
import json
import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

import source_tree
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import NodeCondition, ResourceState
from muster_common.pacemaker import live
from muster_common.pacemaker.cluster_state import read
from stacks import STACKS

ROOT = STACKS.parents[1]
OPTIONS = json.loads((STACKS / "pacemaker/options.json").read_text(encoding="utf-8"))
TOOLS = frozenset(OPTIONS["3.0.2"])
STATES = sorted((STACKS / "pacemaker").glob("crm_mon-*.xml"))


def test_every_release_knows_every_option_that_muster_uses() -> None:
    used = defaultdict(set)
    for tool, option in (*_in_code(), *_in_text()):
        used[tool].add(option)
    assert set(used) == TOOLS
    lacking = {
        (release, tool): options - set(known[tool].split())
        for release, known in OPTIONS.items()
        for tool, options in used.items()
        if options - set(known[tool].split())
    }
    assert lacking == {}


def _in_code() -> Iterator[tuple[str, str]]:
    """Yield tool and long option of each command that `live.py` builds."""
    for function in ast.walk(ast.parse(inspect.getsource(live))):
        if isinstance(function, ast.FunctionDef):
            tuples = (each for each in ast.walk(function) if isinstance(each, ast.Tuple))
            commands = [each for each in tuples if TOOLS & {*_words(each)}]
            for command in commands:
                [tool] = TOOLS & {*_words(command)}
                # A function with one command may keep some of its options in variables.
                for word in _words(function if len(commands) == 1 else command):
                    if word.startswith("--"):
                        yield tool, word.removeprefix("--").partition("=")[0]


def _words(node: ast.AST) -> list[str]:
    return [str(each.value) for each in ast.walk(node) if isinstance(each, ast.Constant)]


def _in_text() -> Iterator[tuple[str, str]]:
    """Yield the same of shell commands and units."""
    for file in (*source_tree.sources("common", "daemon"), *(ROOT / "units").glob("*.service")):
        text = file.read_text(encoding="utf-8").replace("\\\n", " ")
        for tool, words in re.findall(r"^(?:Exec\w+=/usr/sbin/)?(\w+) (--.*)$", text, re.MULTILINE):
            if tool in TOOLS:
                yield from ((tool, option) for option in re.findall(r"--([a-z-]+)", words))


@pytest.fixture(params=STATES, ids=lambda each: each.stem)
def state(request: pytest.FixtureRequest) -> ClusterState:
    found = read(ElementTree.parse(request.param).getroot())
    assert found is not None
    return found


def test_each_state_of_a_node_is_judged(state: ClusterState) -> None:
    """What speaks against a node is never taken for a healthy one."""
    judged = {node.name: node.state for node in state.nodes}
    online = {"usual", "standby", "standby_onfail", "maintenance", "expected_up-false", "is_dc"}
    online.add("type-remote")
    assert judged == {
        **dict.fromkeys((*online, "health-red", "health-yellow"), NodeCondition.ONLINE),
        **dict.fromkeys(("pending", "shutdown", "type-unknown"), NodeCondition.UNSETTLED),
        "online-false": NodeCondition.OFFLINE,
        "unclean": NodeCondition.UNCLEAN,
    }
    assert {str(problem.params["node"]) for problem in state.hindered} == {
        *("standby", "standby_onfail", "maintenance", "health-red", "health-yellow")
    }


def test_each_state_of_a_resource_is_judged(state: ClusterState) -> None:
    judged = defaultdict(set)
    for each in state.resources:
        judged[each.state].add(each.id)
    assert judged[ResourceState.FAILED] == {"failed"}
    assert judged[ResourceState.STOPPED] == {"role-Stopped", "role-Unknown"}
    under_way = ("Starting", "Stopping", "Promoting", "Demoting", "Migrating")
    assert judged[ResourceState.PENDING] == {f"role-{each}" for each in under_way}
    assert {"usual", "pending", "role-Promoted"} <= judged[ResourceState.STARTED]


def test_bundled_resource_is_shown_on_the_containers_node(
    state: ClusterState,
) -> None:
    bundled = {each.id: (each.node, each.state) for each in state.resources if each.clone}
    assert bundled == dict.fromkeys(("inside", "containers-0"), ("usual", ResourceState.STARTED))


@pytest.mark.parametrize("file", STATES, ids=lambda each: each.stem)
def test_a_cluster_without_fencing_is_noticed(file: Path) -> None:
    """By the newest name of the option: Pacemaker 3.0.2 has both, and will drop the old one."""
    root = ElementTree.parse(file).getroot()
    [options] = root.iter("cluster_options")
    names = [name for name in ("fencing-enabled", "stonith-enabled") if name in options.attrib]
    options.set(names[0], "false")
    for older in names[1:]:
        del options.attrib[older]
    found = read(root)
    assert found is not None
    assert found.unfenced

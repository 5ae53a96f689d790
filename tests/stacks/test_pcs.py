"""Every command that muster gives pcs, with the releases of pcs that RHEL has."""

import ast
from collections.abc import Iterator
from itertools import pairwise
from typing import Any

import pytest

from muster_common.corosync import corosync_conf
from muster_common.model.config_diff import Part, Place
from muster_spec.plan.export import exported
from muster_spec.spec.loader import tables_of
from muster_spec.tables import corosync, nodes
from muster_spec.tables.live import Live
from stacks import (
    FENCE_AGENT,
    NODES,
    ON_MEMBERS,
    RECORDED,
    STACKS,
    Recording,
    commands,
    compared,
    on_node,
    settings,
)

RELEASES = [Recording(each) for each in sorted(RECORDED.iterdir())]
HELPER = STACKS.parents[1] / "daemon/muster_helper"
# What pcs says to words that it does not know (pcs/usage.py, pcs/cli/common/errors.py).
NOT_UNDERSTOOD = ("Usage:", "Syntax has changed", "not supported in this command", "not recognized")

each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda each: each.folder.name)


def test_the_three_generations_are_here() -> None:
    assert {each.folder.name.rpartition(".")[0] for each in RELEASES} == {"0.10", "0.11", "0.12"}


@each_release
@pytest.mark.parametrize("name", ["spec", "changed"])
def test_pcs_accepts_every_command_of_a_spec(release: Recording, name: str) -> None:
    said = release.said(name)
    assert [each.argv for each in commands(settings(name), release.parameters)] == list(said)
    assert {argv: words for argv, (status, words) in said.items() if status} == {}
    assert release.answers[f"{name} verified"] == [0, ""], "crm_verify"


@each_release
def test_it_applies_every_command_of_a_plan(release: Recording) -> None:
    wanted, live = release.cib("changed"), release.cib("spec")
    plan = [each.argv for each in compared(wanted, live, release.parameters).commands]
    said = release.said("apply")
    assert [*plan, *ON_MEMBERS] == list(said)
    assert {argv: words for argv, (status, words) in said.items() if status} == {}


@each_release
def test_nothing_differs_once_the_plan_is_applied(release: Recording) -> None:
    left = compared(release.cib("changed"), release.cib("applied"), release.parameters)
    assert (left.commands, left.differences) == ((), ())


@pytest.mark.parametrize(
    ("before", "after"),
    [pytest.param(*each, id=each[1].folder.name) for each in pairwise(RELEASES)],
)
def test_after_an_upgrade_of_the_system_only_options_of_new_agents_are_missing(
    before: Recording, after: Recording
) -> None:
    """The running cluster keeps the configuration that the older pcs has written."""
    left = compared(after.cib("changed"), before.cib("changed"), after.parameters)
    assert {each.place.name for each in left.differences if each.place} <= {"auth_type", "region"}


@each_release
def test_its_configuration_equals_itself(release: Recording) -> None:
    live = release.cib("changed")
    assert compared(live, live, release.parameters).differences == ()


def exported_spec(release: Recording) -> dict[str, Any]:
    conf = corosync_conf.parse((release.folder / "corosync.conf").read_text(encoding="utf-8"))
    addresses, fence = {each.name: each.address for each in NODES}, release.parameters[FENCE_AGENT]
    there = (release.cib("spec"), conf, addresses, "eu-west-1")
    spec, _ = exported(Live(*there, lambda _: fence, lambda _: {"monitor": ({},)}))
    return tables_of(spec)


def test_export_reads_the_same_spec_from_every_release() -> None:
    """Pcs 0.10 calls the roles Master and Slave; agents differ in what they want to know."""
    first, *others = map(exported_spec, RELEASES)
    assert first["address"][0]["elastic_ip"] == "192.0.2.10"
    assert others == [first] * len(others)


@each_release
def test_the_attributes_of_a_node_are_read(release: Recording) -> None:
    found = nodes.live_values(release.cib("applied"))
    name = NODES[0].name
    assert found[Place("node", name, Part.ATTRIBUTE, "zone")] == "eu-west-1a"
    assert found[Place("node", name, Part.UTILIZATION, "memory")] == "64"


@each_release
def test_its_corosync_conf_is_read(release: Recording) -> None:
    conf = corosync_conf.parse((release.folder / "corosync.conf").read_text(encoding="utf-8"))
    assert corosync_conf.nodes(conf) == [(node.name, node.address) for node in NODES]
    told, wanted = corosync.live_values(conf), corosync.wanted(settings("spec").spec)
    assert {place: told.get(place) for place in wanted} == wanted


@each_release
def test_pcs_accepts_the_syntax_of_live_cluster_commands(release: Recording) -> None:
    said = release.said("on_node")
    assert list(said) == list(on_node())
    refused = {a: w for a, (_, w) in said.items() if any(each in w for each in NOT_UNDERSTOOD)}
    assert refused == {}


def test_no_command_of_the_helper_is_missing_here() -> None:
    # `status pcsd` asks the pcsd of another host, which no recording has.
    unrecorded = {("stonith", "update"), ("status", "pcsd")}
    known = {each[:2] for each in (*on_node(), *ON_MEMBERS)} | unrecorded
    assert set(_commands_in_code()) <= known


def _commands_in_code() -> Iterator[tuple[str, ...]]:
    """Yield the first two words of each command that the helper writes out."""
    for file in HELPER.rglob("*.py"):
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            words: list[ast.expr] = []
            if isinstance(node, ast.List):
                words = node.elts
            elif isinstance(node, ast.Call) and ast.unparse(node.func) == "pcs_cluster.run":
                words = [ast.Constant("pcs"), ast.Constant("cluster"), *node.args[1:]]
            said = [word.value for word in words[:3] if isinstance(word, ast.Constant)]
            if len(said) == 3 and said[0] == "pcs" and said[1] != "-f":
                yield tuple(map(str, said[1:]))

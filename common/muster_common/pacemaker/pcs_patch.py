"""Runs the pcs commands that would replace the whole configuration as patches (ADR 81).

They write back what they have read seconds before, and so revert what others have written:
scores and marks, of which no member keeps a copy (ADR 90).
"""

import re
from collections.abc import Sequence
from copy import deepcopy
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.host import scratch
from muster_common.host.runner import Runner, RunResult
from muster_common.pacemaker import crm_mon, live

# The callers of `replace_cib_configuration` in pcs, as far as muster may use them.
_REPLACING = re.compile(
    r"pcs (constraint|node utilization|(resource|stonith)"
    r" (clone|delete|group (delete|remove)|meta|op|unclone|ungroup|update|utilization)) "
)
_RESOURCES = "configuration/resources//*[@id]"


def is_needed(argv: Sequence[str]) -> bool:
    """Return True for a command that must not run on the live CIB."""
    return _REPLACING.match(" ".join(argv[:5])) is not None


def run(runner: Runner, tools: live.Tools, argv: Sequence[str], timeout: float) -> RunResult:
    """Run pcs on a copy of the CIB, and push the difference. Raises what `tools` raises."""
    try:
        return _patch(runner, tools, argv, timeout)
    except OSError as error:
        return RunResult(1, "", f"cannot work on a copy of the CIB: {error}")


def _patch(runner: Runner, tools: live.Tools, argv: Sequence[str], timeout: float) -> RunResult:
    with scratch.open_directory("muster-") as folder:
        copy, old_file, new_file = (Path(folder, name) for name in ("copy", "before", "after"))

        def run_on_copy() -> tuple[RunResult, Element, Element]:
            draft = parse(text := tools.run(live.query_cib()))
            if argv[1] == "node":
                _add_remote_node(draft, argv[3])
            copy.write_bytes(ElementTree.tostring(draft))
            words = ["pcs", "-f", str(copy), *argv[1:]]
            ran = runner(words, timeout=timeout, environment={"TMPDIR": folder})
            return ran, parse(text), parse(copy.read_text("utf-8"))

        ran, before, after = run_on_copy()
        deletes = argv[1] != "constraint" and argv[2] == "delete"
        if ran.code == 0 and deletes and _list_active(tools, before, after):
            # Without its constraints, it would stop out of order.
            ran = runner(
                [*argv[:2], "disable", *argv[3:], "--wait"],
                timeout=timeout,
                environment={"TMPDIR": folder},
            )
            if active := _list_active(tools, before, after):  # pcs ignores a failed stop
                return RunResult(1, "", f"{ran.err} not stopped: {', '.join(active)}")
            ran, before, after = run_on_copy()
        if ran.code != 0:
            return ran
        if after.get("validate-with") != before.get("validate-with"):
            tools.run(live.upgrade_schema())
        old_file.write_bytes(_serialize_configuration(before))
        new_file.write_bytes(_serialize_configuration(after))
        tools.push_difference(str(old_file), str(new_file))
    for node in _list_remote_nodes(before) - _list_remote_nodes(after) if deletes else ():
        tools.attempt(live.wait_for_idle(30))
        tools.attempt(live.forget_node(node))
    return ran


def restore_comments(tools: live.Tools, *cibs: Element) -> list[bytes]:
    """Serialize CIBs that were parsed without comments, with those of the live groups and sets."""
    current, copies = parse(tools.run(live.query_cib())), deepcopy(cibs)
    for ordered in (*current.iter("group"), *current.iter("resource_set")):
        path = f".//{ordered.tag}[@id='{ordered.get('id')}']"
        for position, child in enumerate(ordered):
            if callable(child.tag):  # a comment's tag is its factory
                for each in (each for cib in copies for each in cib.iterfind(path)):
                    each.insert(position, child)
    return [ElementTree.tostring(cib) for cib in copies]


def parse(text: str) -> Element:
    """Keep the comments: they count in the positions of a patch, and so in a group's order."""
    parser = ElementTree.XMLParser(target=ElementTree.TreeBuilder(insert_comments=True))  # noqa: S314
    return ElementTree.fromstring(text, parser)  # noqa: S314 - Pacemaker's own


def _list_active(tools: live.Tools, before: Element, after: Element) -> list[str]:
    """Return the instances that a change deletes, and that may still run."""
    old, new = ({each.get("id") for each in cib.iterfind(_RESOURCES)} for cib in (before, after))
    return [
        each.id
        for each in crm_mon.resources(tools.status())
        if each.nodes and {each.primitive, *(parent.id for parent in each.parents)} & (old - new)
    ]


def _list_remote_nodes(cib: Element) -> set[str]:
    connections = cib.iterfind(f"{_RESOURCES}[@provider='pacemaker'][@type='remote']")
    guests = cib.iterfind(f"{_RESOURCES}[@name='remote-node']")
    return {each.get("id", "") for each in connections} | {each.get("value", "") for each in guests}


def _serialize_configuration(cib: Element) -> bytes:
    """Leave out the version, the DC and the status, so that the patch cannot touch them."""
    root = Element("cib", crm_feature_set="3.0.9")  # the first with patches by path
    root.extend(cib.iterfind("configuration"))
    return ElementTree.tostring(root)


def _add_remote_node(cib: Element, name: str) -> None:
    """A remote node has no entry before its first attribute, and `pcs -f` creates none."""
    remotes = {each.get("uname") for each in cib.iterfind("status/*[@remote_node='true']")}
    for nodes in cib.iterfind("configuration/nodes"):
        if name in remotes - {each.get("uname") for each in nodes}:
            ElementTree.SubElement(nodes, "node", id=name, uname=name, type="remote")

"""Runs the pcs commands that would replace the whole configuration as patches (ADR 81).

They write back what they have read seconds before, and so revert the agents' records.
"""

import re
import tempfile
from collections.abc import Sequence
from pathlib import Path
from xml.etree import ElementTree

from muster_common.host.runner import Runner, RunResult
from muster_common.pacemaker.live import Tools

# The callers of `replace_cib_configuration` in pcs, as far as muster may use them.
_REPLACING = re.compile(
    r"pcs (constraint \S+|node utilization|(resource|stonith)"
    r" (clone|delete|group|meta|op|unclone|ungroup|update|utilization))"
)


def is_needed(argv: Sequence[str]) -> bool:
    """Return True for a command that must not run on the live CIB."""
    return _REPLACING.fullmatch(" ".join(argv[:3])) is not None


def run(runner: Runner, tools: Tools, argv: Sequence[str], timeout: float) -> RunResult:
    """Run pcs on a copy of the CIB, and push the difference. Raises what `tools` raises."""
    match argv:
        case ["pcs", "resource" | "stonith" as kind, "delete", name]:
            # Once its constraints are deleted, it would stop out of order.
            stopped = runner(["pcs", kind, "disable", name, "--wait"], timeout=timeout)
            if stopped.code != 0:
                return stopped
    cib = tools.cib()
    with tempfile.TemporaryDirectory(prefix="muster-") as folder:
        before, copy, after = (Path(folder, name) for name in ("before", "copy", "after"))
        before.write_bytes(_serialize_configuration(cib))
        match argv:
            case ["pcs", "node", "utilization", name, *_]:
                _add_remote_node(cib, name)
        copy.write_bytes(ElementTree.tostring(cib))
        ran = runner(["pcs", "-f", str(copy), *argv[1:]], timeout=timeout)
        if ran.code == 0:
            changed = ElementTree.parse(copy).getroot()  # noqa: S314 - Pacemaker's own
            if changed.get("validate-with") != cib.get("validate-with"):
                tools.run(("cibadmin", "--upgrade", "--force"))
            after.write_bytes(_serialize_configuration(changed))
            tools.push_difference(str(before), str(after))
    return ran


def _serialize_configuration(cib: ElementTree.Element) -> bytes:
    """Leave out the version, the DC and the status, so that the patch cannot touch them."""
    root = ElementTree.Element("cib", crm_feature_set="3.0.9")  # the first with patches by path
    root.extend(cib.iterfind("configuration"))
    return ElementTree.tostring(root)


def _add_remote_node(cib: ElementTree.Element, name: str) -> None:
    """A remote node has no entry before its first attribute, and `pcs -f` creates none."""
    remotes = {each.get("uname") for each in cib.iterfind("status/*[@remote_node='true']")}
    for nodes in cib.iterfind("configuration/nodes"):
        if name in remotes - {each.get("uname") for each in nodes}:
            ElementTree.SubElement(nodes, "node", id=name, uname=name, type="remote")

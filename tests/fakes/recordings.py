"""The digests, commands, exports and plans of the example specs, as text.

After an intended change, rewrite tests/recorded with `make recordings` and review the diff.
"""

from collections.abc import Iterator
from copy import deepcopy
from functools import cache
from pathlib import Path
from xml.etree.ElementTree import Element

import stacks
from generated_specs import EMPTY, commands, compared, live_cluster, made
from muster_common.model.config_diff import Comparison
from muster_common.redaction import command_line
from muster_common.text import toml_writer
from muster_helper.cluster import cib
from muster_spec.plan.export import exported
from muster_spec.spec.loader import Settings, load, tables_of
from muster_spec.spec.schema import Tags

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "tests/recorded"
EVERY_TABLE = FOLDER / "every-table.toml"
_EXAMPLES = "drbd gfs2 nfs nginx postgresql sap-ascs-ers sap-hana sql-server"
SPECS = {name: FOLDER / f"examples/{name}.toml" for name in _EXAMPLES.split()}
SPECS |= {"every-table": EVERY_TABLE}
CIBS = {f"pcs-{each.name}": each / "spec.xml" for each in sorted(stacks.RECORDED.iterdir())}
CIBS |= {"released": ROOT / "tests/released/cib.xml"}
NAMES = (*SPECS, *CIBS)


@cache
def settings(path: Path) -> Settings:
    return load(Tags(cluster="web"), FOLDER / "none", path)


def recording(name: str) -> str:
    """Return the text of one of `NAMES`."""
    lines = _of_cib(CIBS[name]) if name in CIBS else _of_spec(name)
    return "".join(f"{line}".rstrip() + "\n" for line in lines)


def _of_spec(name: str) -> Iterator[str]:
    loaded = settings(SPECS[name])
    spec, root = loaded.spec, made(loaded.spec)
    yield f"== digest {loaded.digest}"
    yield from (f"{key} {value}" for key, value in sorted(loaded.keys.items()))
    yield "== commands"
    yield from (f"{command_line(each.argv)}  # {each.why}" for each in commands(spec))
    yield from _export(root, loaded)
    yield from _plan("of an empty cluster", compared(spec, cib.parse(EMPTY), root, *loaded.keys))
    if name == "every-table":
        edited = _edited(root)
        yield from _plan("after everything was deleted", compared(spec, cib.parse(EMPTY), root))
        yield from _plan("after every value was edited", compared(spec, edited, root))
        yield from _plan("for new values", compared(spec, edited, root, *loaded.keys))
        bare = settings(SPECS["nginx"])
        yield from _plan("for another spec", compared(bare.spec, root, made(bare.spec), *bare.keys))


def _of_cib(path: Path) -> Iterator[str]:
    root, loaded = cib.parse(path.read_text(encoding="utf-8")), stacks.settings("spec")
    yield from _export(root, loaded)
    if path.parent.parent == stacks.RECORDED:
        release = stacks.Recording(path.parent)
        changed = release.cib("changed")
        yield from _plan("for changed.toml", stacks.compared(changed, root, release.parameters))
        yield from _plan("back, by hand", compared(loaded.spec, changed, root))


def _edited(root: Element) -> Element:
    """Return a CIB in which every option, timeout and score has another value."""
    edited = deepcopy(root)
    for each in edited.iter():
        for name in {"value", "timeout", "score", "replicas", "devices", "xpath"} & {*each.attrib}:
            each.set(name, f"1{each.get(name)}")
    return edited


def _export(root: Element, loaded: Settings) -> Iterator[str]:
    spec, unsupported = exported(live_cluster(root, loaded.spec))
    yield "== export"
    yield from toml_writer.format_lines(tables_of(spec))
    yield from sorted(f"# {each.what}: {each.command}" for each in unsupported)


def _plan(title: str, plan: Comparison) -> Iterator[str]:
    yield f"== plan {title}: {plan.digest}"
    yield from (f"$ {command_line(each.line)}  # {each.why}" for each in plan.commands)
    for each in plan.differences:
        mark = "!" if each.drift else "~"
        yield f"{mark} {each.what}: {each.live!r} -> {each.wanted!r} {each.cure}"
    yield f"pending: {' '.join(plan.unfollowed)}"


if __name__ == "__main__":
    for each in NAMES:
        (FOLDER / f"{each}.txt").write_text(recording(each), encoding="utf-8")

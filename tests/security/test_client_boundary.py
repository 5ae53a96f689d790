"""Client modules that receive data from musterd cannot run programs or create trusted values.

mypy enforces the rest: functions with side effects take `Trusted` or `Command`.
"""

import ast
from pathlib import Path

import pytest

CLIENT = Path(__file__).parents[2] / "client"
# Through these a module gets musterd's answers.
HEARS = (
    *("muster_api.transport", "muster.client.client", "muster_api.goals"),
    *("muster_api.event_follower", "muster.image.remote"),
)
RUNS = ("subprocess", "muster_common.process", "muster.cluster.programs")
MAKES = {"Trusted", "Command", "cast", "system", "popen"}
# Its caller is a script of root's, which passes a plain `str`.
ALLOWED = {"muster/client/client.py: Trusted(node)"}


def breaches(name, source):
    nodes = list(ast.walk(ast.parse(source)))
    imported = {a.name for n in nodes if isinstance(n, ast.Import) for a in n.names}
    for node in nodes:
        if isinstance(node, ast.ImportFrom):
            imported |= {node.module, *(f"{node.module}.{a.name}" for a in node.names)}
    asks = any(
        isinstance(n, ast.Attribute)
        and n.attr in {"client", "status_file"}
        and "context" in ast.unparse(n.value)
        for n in nodes
    )
    if not asks and imported.isdisjoint(HEARS):
        return
    yield from (f"{name}: imports {each}" for each in RUNS if each in imported)
    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in MAKES:
            yield f"{name}: {ast.unparse(node)}"


def test_no_module_that_reads_musterd_changes_the_cluster():
    found = {
        breach
        for path in (CLIENT / "muster").rglob("*.py")
        for breach in breaches(str(path.relative_to(CLIENT)), path.read_text(encoding="utf-8"))
    }
    assert found == ALLOWED


@pytest.mark.parametrize(
    "source",
    [
        "import subprocess\ncontext.client.status()",
        "from muster.cluster import programs\nself._context.client.plan()",
        "from muster_api.transport import Transport\ntrusted.Command(['pcs', name])",
        "Trusted(text(context.client.leave(''), 'member'))",
    ],
)
def test_the_rule_finds_a_breach(source):
    assert list(breaches("wrong.py", source))

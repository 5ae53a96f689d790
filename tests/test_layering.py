"""The import rules that contributing/architecture.md promises, read from the source.

Each rule is a function from a folder to sentences, and is tried on a wrong tree as well: a rule
that finds nothing there proves nothing here.
"""

import ast
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Set
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest

import source_tree

ROOT = Path(__file__).resolve().parents[1]
FOLDERS = (*source_tree.FOLDERS, "packaging", "tests", "tools")

# --- the arrows -------------------------------------------------------------------------------

# A layer is a package, or a module that stands beside packages. It may import the layers above it,
# not those in its own line; the modules of one package may import each other.
LAYERS = {
    "muster_common": """
        paths process polling atomic_files root_paths redaction text nvme lease
        aws.s3_locations patience postgresql.settings data_directories
        proxies address_options health.checks pacemaker.values pacemaker.attributes
        messages join_spec corosync pacemaker.transition
        errors interruption
        model.reports.readiness tcp_sockets
        aws fence_options postgresql host
        model health
        replicas tcp_probe
        pacemaker
        pacemaker.live
        pacemaker.pcs_patch pacemaker.status_writes records
        safety
        imds_guard
    """,
    "muster_spec": """
        shapes
        spec
        protocol
        cib workloads
        ports
        tables
        plan storage
        known_services zone_loss
        host_loss left_behind
    """,
    "musterd": """
        election preflight security
        interfaces
        adapters.aws adapters.node adapters.peers api logging_setup
        state
        lifecycle
        operations
        events
        status
        actions
        engine
        app
        __main__
    """,
    "muster_helper": """
        repair
        system
        cluster
        checks
        host_setup membership
        bootstrap
        migration
        maintenance
        survey connection data_volume
        dispatcher for_root
        __main__
    """,
    "muster_agent": """
        ocf
        cluster ec2 disabled_data optional_work role_access
        postgresql
        fence
        handover
        address balancer data service unmount watchdog
    """,
    "muster_supervisor": """
        data
        drill_files grow_mount package_check space placeholders residency
        observation liveness own_fence successor rejoin_delay report announcer view_lag drill_token
        disks.selection disks.notes
        disks.health
        disks.probe
        rules host view_doubt
        readers store duty
        takeover addresses retry units readiness observer disks
        duties guard pending_stop
        loop
        service
    """,
    "muster_monitor": """
        alerts
        settings health notices
        cloudwatch programs
        outbox
        service
        __main__
    """,
    "muster_user_data": """
        refusals
        metadata yaml_text effects
        parts scripts
        cloud_config
        write_files
        boot
        mapping
        __main__ inspection
    """,
    "muster_check": """
        statements risks serving summary local_build embedded zones
        policy sources
        checker
        derivation
    """,
    "muster_api": """
        constants json_fields
        models errors
        transport
        event_follower
        goals
    """,
    "muster": """
        errors user_files
        cluster aws
        client
        display
        spec logs
        cli timeline seal init
        image history rotation backup jobs
        report workstation
        data
        drill module_steps
        commands
        __main__
    """,
}
# Programs import common/ and the spec, and never each other.
BASE, SPEC, API = "muster_common", "muster_spec", "muster_api"
OTHERS = {  # what a project package may import beside itself
    BASE: set(),
    API: set(),
    SPEC: {BASE},
    "musterd": {BASE, SPEC, API},
    "muster_helper": {BASE, SPEC},
    "muster_supervisor": {BASE},
    "muster_agent": {BASE},
    "muster_monitor": {BASE, SPEC, API},
    "muster_user_data": {BASE, SPEC},
    "muster_check": {BASE, SPEC},
    "muster": {BASE, API, "muster_check"},  # which is its own part that needs libraries
}
EXCEPTIONS = {  # what a program may import of another
    "muster_check": ("muster_helper", "muster_user_data"),  # the trial build; user data's parser
}
# Layers that only the composition root uses: the rest sees the ports.
ROOT_ONLY = {"adapters.aws", "adapters.node", "adapters.peers", "api", "logging_setup"}
COMPOSITION = {"app", "__main__"}

# No I/O, no clock, no chance: layers, and modules of layers that are not pure as a whole.
PURE = (
    "muster_common.redaction", "muster_common.messages", "muster_common.errors",
    "muster_common.text", "muster_common.model", "muster_common.safety",
    "muster_common.records.data_ledger", "muster_common.records.volume_switches",
    "muster_common.records.data_query",
    "muster_common.replicas", "muster_common.aws.s3_locations", "muster_common.pacemaker",
    "muster_common.corosync", "muster_spec", "muster_helper.repair", "muster_common.lease",
    "muster_common.aws.owner_tags",
    "muster_common.patience", "musterd.election", "musterd.preflight",
    "musterd.security.cluster_token", "musterd.security.cluster_keys",
    "musterd.security.certificates", "musterd.state", "musterd.lifecycle", "musterd.operations",
    "musterd.events", "musterd.status", "musterd.engine.scheduler",
    "muster.drill.services", "muster.drill.health", "muster.drill.plan", "muster.drill.outages",
    "muster.drill.sequence", "muster.drill.document", "muster.drill.continuity",
    "muster.drill.elsewhere",
)  # fmt: skip
IMPURE_IMPORTS = {
    "asyncio", "time", "random", "subprocess", "socket", "aiohttp", "boto3", "botocore",
    "structlog",
}  # fmt: skip
OUTSIDE_FOR_PURE = {"pydantic", "pydantic_core"}
OUTSIDE_FOR = {"musterd.security.certificates": {"cryptography"}}

# The state of a node is frozen. The engine alone holds the present one, and takes the next one over
# in one place; beside that, a state keeps the answers that were worked out from it.
STATE = "NodeState"
ASSIGNMENTS = {
    "musterd.engine.loop.__init__ assigns to self._state",
    "musterd.engine.loop._become assigns to self._state",
    "musterd.state.node_state.answer assigns to state.answers[question]",
}

# What `muster status` may load before it has printed.
STATUS_PATH = ("muster.__main__", "muster.cli.main", "muster.commands.status")
LIGHT = {
    "argparse", "collections", "dataclasses", "datetime", "enum", "importlib", "json", "os",
    "socket", "stat", "sys", "time", "types", "typing",
    "contextlib", "http", "queue", "threading", "urllib",
}  # fmt: skip

# --- Pacemaker's tools ------------------------------------------------------------------------

LIVE = "muster_common.pacemaker.live"
TOOL = re.compile(
    r"(?:/[\w/]+/)?(attrd_updater|cibadmin|crmadmin|pacemakerd|stonith_admin"
    r"|crm_(?:attribute|diff|failcount|master|mon|node|resource|rule|shadow|simulate|standby"
    r"|ticket|verify))"
)
NAME_TOOLS = {  # these name a tool, and do not run it
    "muster_check.local_build": {"cibadmin", "crm_verify"},  # are they installed?
    "muster_common.host.agent_programs": {"crm_node"},
    "muster_helper.checks.requirements": {
        *("cibadmin", "crm_diff", "crm_mon", "crm_verify", "pacemakerd"),
    },
    "muster_spec.cib.recreate": {"cibadmin"},  # advice in the comments of an export
    "muster_supervisor.duties.stack": {"crm_mon"},  # processes to signal
    "muster_supervisor.liveness": {"pacemakerd"},
}

# --- the sizes --------------------------------------------------------------------------------

FUNCTION_LIMIT = 69
WIDTH_LIMIT = 24  # modules side by side in a package
ONE_FOR_EACH_VERB = "muster.commands"
FLOOR_LIMIT = 10  # the longest chain of imports inside a package


@dataclass(frozen=True)
class Import:
    """One import: the full dotted name, and whether it runs when the module is loaded."""

    name: str
    at_load: bool


@dataclass(frozen=True)
class Module:
    """A module of the product: its dotted name, its source and its imports."""

    name: str
    tree: ast.Module
    imports: tuple[Import, ...]

    @property
    def project(self) -> str:
        """The first part of the name: `musterd`."""
        return self.name.partition(".")[0]


def modules(root: Path, *projects: str) -> list[Module]:
    """Parse the modules of the named projects, of all when none is named."""
    parsed = _parse_once(root) if root == ROOT else _parse(root)
    return [each for each in parsed if not projects or each.name.partition(".")[0] in projects]


def _parse(root: Path) -> list[Module]:
    paths = {
        ".".join(path.relative_to(top).with_suffix("").parts).removesuffix(".__init__"): path
        for top in (root / folder for folder in source_tree.FOLDERS)
        for path in sorted(top.rglob("*.py"))
    }
    found = []
    for name, path in paths.items():
        tree = ast.parse(path.read_text(encoding="utf-8"))
        package = name if path.stem == "__init__" else name.rpartition(".")[0]
        found.append(Module(name, tree, tuple(_imports(tree, package, paths.keys()))))
    return found


_parse_once = cache(_parse)


def teardown_module():
    _parse_once.cache_clear()  # the trees would slow down every later garbage collection


def _imports(tree: ast.Module, package: str, known: Set[str]) -> Iterator[Import]:
    late = {
        inner
        for outer in ast.walk(tree)
        if isinstance(outer, ast.FunctionDef | ast.AsyncFunctionDef)
        or (isinstance(outer, ast.If) and ast.unparse(outer.test) == "TYPE_CHECKING")
        for inner in ast.walk(outer)
    }
    for node in ast.walk(tree):
        at_load = node not in late
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield Import(alias.name, at_load)
        elif isinstance(node, ast.ImportFrom):
            # Relative imports are resolved, so that they cannot hide an arrow.
            base = ".".join(package.split(".")[: 1 - node.level or None]) if node.level else ""
            source = ".".join(filter(None, (base, node.module)))
            for alias in node.names:
                deeper = f"{source}.{alias.name}"
                yield Import(deeper if deeper in known else source, at_load)


def layer_of(name: str) -> tuple[int, str]:
    """Return a module's layer, and its line in the table; (-1, "") if it is in none."""
    project, _, own = name.partition(".")
    found = [
        (line, layer)
        for line, layers in enumerate(LAYERS.get(project, "").strip().splitlines())
        for layer in layers.split()
        if f"{own}.".startswith(f"{layer}.")
    ]
    return max(found, key=lambda one: len(one[1]), default=(-1, ""))


def arrows(root: Path) -> Iterator[str]:
    """Every module is in a layer, and imports only what that layer may use."""
    for module in modules(root):
        line, layer = layer_of(module.name)
        if not layer and "." in module.name and module.name != "musterd.adapters":
            yield f"{module.name} is in no layer"
        for entry in module.imports:
            project = entry.name.partition(".")[0]
            if project not in LAYERS:
                continue
            other_line, other = layer_of(entry.name)
            if project != module.project:
                excepted = tuple(f"{each}." for each in EXCEPTIONS.get(module.project, ()))
                allowed = project in OTHERS[module.project] or f"{entry.name}.".startswith(excepted)
            else:
                hidden = other in ROOT_ONLY and layer not in COMPOSITION
                allowed = other == layer or (other_line < line and not hidden)
            if not allowed:
                yield f"{module.name} imports {entry.name}: no arrow points that way"


def folders(root: Path) -> Iterator[str]:
    """The modules of a package are few, and have no import cycle and no long chain of imports."""
    inside: dict[str, dict[str, set[str]]] = {}
    for module in modules(root):
        package, _, last = module.name.rpartition(".")
        if package and last != "__main__" and not _is_package(root, module.name):
            same = {one.name for one in module.imports if one.name.rpartition(".")[0] == package}
            inside.setdefault(package, {})[module.name] = same
    for package, edges in inside.items():
        if (floors := _floors(edges)) > FLOOR_LIMIT:
            yield f"{package} has {floors} import floors, or a cycle"
        if len(edges) > WIDTH_LIMIT and package != ONE_FOR_EACH_VERB:
            yield f"{package} has {len(edges)} modules: group them by subject"


def _is_package(root: Path, name: str) -> bool:
    return any((root / top / Path(*name.split("."))).is_dir() for top in source_tree.FOLDERS)


def _floors(edges: dict[str, set[str]]) -> int:
    """Count how often what imports nothing more can be taken away; a cycle never ends."""
    left, floors = dict(edges), 0
    while left and floors <= FLOOR_LIMIT:
        left = {name: uses for name, uses in left.items() if uses & left.keys()}
        floors += 1
    return floors


def purity(root: Path) -> Iterator[str]:
    """Pure modules do no I/O, read no clock, roll no dice, and bring in no library for it."""
    for module in modules(root):
        is_pure = any(f"{module.name}.".startswith(f"{pure}.") for pure in PURE)
        if not is_pure or module.name == LIVE:
            continue
        outside = OUTSIDE_FOR_PURE | OUTSIDE_FOR.get(module.name, set())
        for entry in module.imports:
            top = entry.name.partition(".")[0]
            standard = top in sys.stdlib_module_names and top not in IMPURE_IMPORTS
            if not standard and top not in LAYERS.keys() | outside:
                yield f"{module.name} imports {entry.name}, and is pure"


def state_changes(root: Path) -> Iterator[str]:
    """Nobody changes a state, and the engine takes the next one over in one place."""
    for module in modules(root, "musterd"):
        for function in ast.walk(module.tree):
            if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
                for target in _states_assigned_in(function):
                    found = f"{module.name}.{function.name} assigns to {target}"
                    if found not in ASSIGNMENTS:
                        yield found


def _states_assigned_in(function: ast.FunctionDef | ast.AsyncFunctionDef) -> Iterator[str]:
    """Yield what a function assigns to of a state: fields, their items, or the held state."""
    states = {
        argument.arg
        for argument in (*function.args.args, *function.args.kwonlyargs)
        if argument.annotation and ast.unparse(argument.annotation) == STATE
    }
    for node in ast.walk(function):
        if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
            target = ast.unparse(node)
            if target.startswith("self._state") or re.split(r"[.\[]", target)[0] in states:
                yield target


def arrows_of_client(root: Path) -> Iterator[str]:
    """The client needs only the standard library; `image` and `jobs` each load one more, late."""
    for module in modules(root, "muster", "muster_api"):
        for entry in module.imports:
            top = entry.name.partition(".")[0]
            if top in sys.stdlib_module_names or top in LAYERS:
                continue
            late_aws = top in {"boto3", "botocore"} and not entry.at_load
            late_cipher = top == "cryptography" and not entry.at_load
            layer = layer_of(module.name)[1]
            if not ((late_aws and layer == "aws") or (late_cipher and layer == "jobs")):
                yield f"{module.name} imports {entry.name}"


def standard_library_only(root: Path) -> Iterator[str]:
    """The base, and the programs that start without libraries, import none even lazily."""
    for module in modules(root, BASE, "muster_agent", "muster_supervisor"):
        for entry in module.imports:
            if entry.name.partition(".")[0] not in sys.stdlib_module_names | LAYERS.keys():
                yield f"{module.name} imports {entry.name}"


def status_path(root: Path) -> Iterator[str]:
    """`muster status` loads few modules of the standard library."""
    known = {module.name: module for module in modules(root, "muster", "muster_api")}
    waiting, seen = list(STATUS_PATH), set[str]()
    while waiting:
        name = waiting.pop()
        if name in seen or name not in known:
            continue
        seen.add(name)
        waiting.append(name.rpartition(".")[0])  # a package is loaded before its modules
        for entry in known[name].imports:
            if not entry.at_load:
                continue
            waiting.append(entry.name)
            top = entry.name.partition(".")[0]
            if top not in LIGHT | {"muster", "muster_api"}:
                yield f"{name} imports {entry.name} on the way to `muster status`"


def pacemaker_tools(root: Path) -> Iterator[str]:
    """Only `live.py` builds commands of Pacemaker's tools. A sentence may mention one."""
    for module in modules(root):
        texts = (each.value for each in ast.walk(module.tree) if isinstance(each, ast.Constant))
        matches = (TOOL.fullmatch(text) for text in texts if isinstance(text, str))
        tools = {match[1] for match in matches if match} - NAME_TOOLS.get(module.name, set())
        if tools and module.name != LIVE:
            yield f"{module.name} uses {', '.join(sorted(tools))}: add a function to {LIVE}"


def sources(root: Path) -> list[Path]:
    """Every Python file of the project."""
    return sorted(path for top in FOLDERS for path in (root / top).rglob("*.py"))


def sizes(root: Path) -> Iterator[str]:
    """Functions stay short."""
    for path in sources(root):
        text = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                length = (node.end_lineno or node.lineno) - node.lineno + 1
                if length > FUNCTION_LIMIT:
                    yield f"{path.relative_to(root)}: {node.name} has {length} lines"


def top_folders(root: Path) -> Iterator[str]:
    """No top-level folder is importable: `daemon` and `packaging` are names of others on PyPI."""
    for path in sorted(root.glob("*/__init__.py")):
        if path.parent.name != "tests":
            yield f"{path.relative_to(root)} makes {path.parent.name} a package"


RULES: tuple[Callable[[Path], Iterator[str]], ...] = (
    arrows,
    folders,
    purity,
    state_changes,
    arrows_of_client,
    standard_library_only,
    status_path,
    pacemaker_tools,
    sizes,
    top_folders,
)


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.__name__)
def test_the_project_keeps(rule: Callable[[Path], Iterator[str]]) -> None:
    assert list(rule(ROOT)) == []


def test_every_base_module_imports_without_site_packages() -> None:
    names = [module.name for module in modules(ROOT, BASE, API)]
    assert "muster_common.pacemaker.cluster_state" in names
    code = f"import sys; sys.path.insert(0, {str(ROOT / 'common')!r}); import {', '.join(names)}"
    done = subprocess.run([sys.executable, "-I", "-S", "-c", code], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")


SETS_FACTS = "def f(state: NodeState) -> None:\n    state.facts = None"
ADDS_TROUBLE = "def f(state: NodeState) -> None:\n    state.troubles['x'] = None"
TAKES_OVER = "class Engine:\n    def join(self) -> None:\n        self._state = None"

# One file for each way to break a rule: where, what it says, and what the rule's sentence holds.
WRONG = [
    (arrows, "daemon/musterd/state/x.py", "from musterd.lifecycle import bootstrap", "bootstrap"),
    (arrows, "daemon/musterd/state/x.py", "from ..lifecycle import bootstrap", "bootstrap"),
    (arrows, "daemon/musterd/state/x.py", "def f():\n    import musterd.engine.loop", "loop"),
    (arrows, "daemon/musterd/engine/x.py", "import musterd.adapters.aws.ec2", "ec2"),
    (arrows, "daemon/musterd/api/x.py", "from musterd.adapters.aws import ec2", "ec2"),
    (arrows, "daemon/musterd/adapters/aws/x.py", "from musterd.engine import loop", "loop"),
    (arrows, "daemon/musterd/election/x.py", "import musterd.preflight.checks", "preflight"),
    (arrows, "daemon/musterd/engine/x.py", "import muster_helper.system.node", "muster_helper"),
    (arrows, "daemon/musterd/engine/x.py", "from muster.client import x", "muster.client"),
    (arrows, "common/muster_spec/spec/x.py", "import muster_spec.tables.tags", "tags"),
    (arrows, "common/muster_spec/spec/x.py", "import musterd.app", "musterd.app"),
    (arrows, "common/muster_common/model/x.py", "import muster_spec.spec", "muster_spec"),
    (arrows, "daemon/muster_supervisor/retry/x.py", "import muster_helper.system", "muster_helper"),
    (arrows, "daemon/muster_monitor/alerts/x.py", "import muster_agent.ec2", "muster_agent"),
    (arrows, "daemon/muster_monitor/alerts/x.py", "import muster.cluster", "muster.cluster"),
    (arrows, "daemon/muster_helper/checks/x.py", "import musterd.app", "musterd.app"),
    (arrows, "client/muster/cli/x.py", "from muster_spec.spec import schema", "muster_spec"),
    (arrows, "client/muster/client/x.py", "import muster.display.layout", "layout"),
    (arrows, "daemon/musterd/novel/x.py", "", "no layer"),
    (purity, "daemon/musterd/lifecycle/x.py", "import asyncio", "asyncio"),
    (purity, "daemon/musterd/election/x.py", "def f():\n    import random", "random"),
    (purity, "common/muster_common/model/x.py", "from time import monotonic", "time"),
    (purity, "daemon/musterd/status/x.py", "import cryptography.x509", "cryptography"),
    (state_changes, "daemon/musterd/status/x.py", SETS_FACTS, "state.facts"),
    (state_changes, "daemon/musterd/events/x.py", ADDS_TROUBLE, "state.troubles['x']"),
    (state_changes, "daemon/musterd/engine/x.py", TAKES_OVER, "self._state"),
    (arrows_of_client, "client/muster/image/x.py", "import boto3", "boto3"),
    (arrows_of_client, "client/muster/cli/x.py", "def f():\n    import boto3", "boto3"),
    (standard_library_only, "common/muster_common/aws/x.py", "def f():\n    import boto3", "boto3"),
    (status_path, "client/muster/cli/main.py", "import asyncio", "asyncio"),
    (pacemaker_tools, "daemon/muster_agent/x.py", 'run(["cibadmin", "-Q"])', "cibadmin"),
    (pacemaker_tools, "daemon/muster_supervisor/liveness.py", 'run("/sbin/crm_mon")', "crm_mon"),
    (sizes, "client/muster/cli/x.py", "def f():\n" + "    x = 1\n" * 69, "f has 70 lines"),
    (top_folders, "daemon/__init__.py", "", "makes daemon a package"),
]


@pytest.mark.parametrize(("rule", "path", "text", "found"), WRONG)
def test_rule_detects_a_violation(
    rule: Callable[[Path], Iterator[str]], path: str, text: str, found: str, tmp_path: Path
) -> None:
    for name in ("lifecycle/bootstrap", "engine/loop", "adapters/aws/ec2"):
        _write(tmp_path / f"daemon/musterd/{name}.py", "")
    _write(tmp_path / "common/muster_common/model/__init__.py", "")
    assert list(rule(tmp_path)) == []
    _write(tmp_path / path, text)
    sentences = list(rule(tmp_path))
    assert len(sentences) == 1
    assert found in sentences[0]


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


def test_a_cycle_inside_a_package_is_found(tmp_path: Path) -> None:
    _write(tmp_path / "daemon/musterd/status/a.py", "from musterd.status import b")
    _write(tmp_path / "daemon/musterd/status/b.py", "from musterd.status import a")
    assert list(folders(tmp_path)) == ["musterd.status has 11 import floors, or a cycle"]


def test_too_many_modules_side_by_side_are_found(tmp_path: Path) -> None:
    for number in range(WIDTH_LIMIT + 1):
        _write(tmp_path / f"daemon/musterd/status/m{number}.py", "")
    assert list(folders(tmp_path)) == ["musterd.status has 25 modules: group them by subject"]

"""Every part of a spec that the manual or a message shows goes through the loader to pcs."""

import ast
import re
import tomllib
from contextlib import suppress
from pathlib import Path

import pytest

from generated_specs import commands
from muster_common.messages.message import Severity
from muster_pages import stubs
from muster_spec.cib.pcs import scalar
from muster_spec.plan.validate import validate
from muster_spec.spec import loader, service_mistakes, vocabulary
from muster_spec.spec.schema import Tags
from muster_user_data import mapping

ROOT = Path(__file__).parents[2]
PAGES = [
    ROOT / "README.md",
    *sorted(ROOT.glob("docs/*.md")),
    *sorted(ROOT.glob("docs/reference/*.md")),
]
ASSIGNMENT = re.compile(r"(?:\[([a-z-]+)\] )?(?<![\w.{-])([A-Za-z][\w.-]*) = ")
# It has what the fragments refer to. Each table in it is a place where a fragment may belong.
BASE = """
cluster = { name = "web", size = 3 }
secret = { token = "t" }
quorum = { wait_for_all = true }
corosync = { crypto = { cipher = "none" } }
backup = { bucket = "backups" }
discovery.peers = [
  { instance_id = "i-00000001", address = "10.0.0.11", name = "a" },
  { instance_id = "i-00000002", address = "10.0.0.12", name = "b" },
  { instance_id = "i-00000003", address = "10.0.0.13", name = "c" },
]
address = [
  { private_ip = "10.0.0.68" },
  { kind = "overlay", private_ip = "192.168.9.9", route_tables = ["rtb-1"], group = "overlay" },
  { kind = "dns", name = "a.example.com", hosted_zone = "Z1", group = "named" },
  { kind = "balancer", port = 80, group = "balanced" },
]
resource = [
  { id = "web", agent = "systemd:nginx" },
  { id = "db", agent = "ocf:muster:postgresql", clone = { promotable = true, notify = true } },
  { id = "sap", agent = "ocf:heartbeat:SAPInstance" },
]
constraint = [
  { type = "order", first = "db", then = "networking-group" },
  { type = "colocation", resource = "networking-group", with = "db" },
  { type = "location", resource = "networking-group", rule = "defined zone" },
  { type = "ticket", resource = "networking-group", ticket = "site" },
]
resource-defaults-set = [{ id = "all", rule = "resource ::Dummy", meta = { priority = 1 } }]
bundle = [{ id = "box", container = { image = "httpd" } }]
"""
TABLES = (
    "fencing",
    "replace",
    "scheduled-events",
    "auto-scaling",
    "monitoring",
    "instance-role",
    "founding",
    "remote",
)
# Tables that take any name -> the names that belong there.
OPTIONS = {
    ("corosync", "crypto"): {"cipher", "hash"},
    ("property",): {*vocabulary.PROPERTY},
    ("fencing", "options"): {*vocabulary.FENCING, "skip_os_shutdown", "wait_for_stop"},
    ("resource", 0, "operations", "monitor"): {*vocabulary.OPERATION},
    ("resource", 0, "meta"): {*vocabulary.META, "muster-move-unreachable"},
    ("resource", 1, "clone"): {*vocabulary.CLONE},
    ("resource", 1, "operations"): {"start", "stop", "monitor"},
    ("resource", 1, "options"): {
        "archive",
        "create_roles",
        "min_copies",
        "require_tls",
        "secret_id",
    },
    ("resource", 2, "options"): {"AUTOMATED_REGISTER", "MINIMAL_PROBE"},
    ("bundle", 0, "container"): {"options"},
}
MODULE_INPUTS = set(
    re.findall(
        r'(?:^variable "|^ +(?=\w+ += optional\())(\w+)',
        "".join(each.read_text() for each in ROOT.glob("packaging/terraform/**/*.tf")),
        re.MULTILINE,
    )
)


def texts():
    """Yield the manual's prose, which includes the catalogue, and the advice built elsewhere."""
    for page in PAGES:
        prose = re.sub(r"(?s)```.*?```", "", stubs.read(page))
        yield from prose.splitlines() if page.stem == "messages" else re.findall("`([^`]+)`", prose)
    for folder in ("client", "daemon"):
        for source in (each.read_text() for each in ROOT.glob(f"{folder}/muster*/**/*.py")):
            advice = re.compile(r"""(?:^|["'])(?:set|add|write) `?[\w-]+ = """)
            for node in ast.walk(ast.parse(source)) if advice.search(source) else ():
                if isinstance(node, ast.Constant) and advice.match(str(node.value)):
                    yield node.value


def assignments(text):
    """Yield each `key = value` of a text with its table; not those with a placeholder."""
    end = 0
    for found in ASSIGNMENT.finditer(text):
        for stop in range(len(text), found.end(), -1) if found.start() >= end else ():
            with suppress(tomllib.TOMLDecodeError):
                tomllib.loads(line := text[found.start(2) : stop].strip())
                end = stop
                if not re.search(r"\{\w+\}|\.\.\.|…", line):
                    yield found[1] or "", line.replace("BUCKET", "bucket").replace("PORT", "80")
                break


def built(tables):
    """Return the problems of a spec, and without any the words of its pcs commands."""
    settings, found = loader.examine(Tags("web"), [("fragment", tables)])
    if settings is not None:
        errors = (each for each in validate(settings.spec) if each.severity is Severity.ERROR)
        found = (*found, *errors, *service_mistakes.warnings(settings.spec))
    words = [] if found else [word for each in commands(settings.spec) for word in each.argv]
    return [each.sentence for each in found], words


def places(key):
    yield from (path for path, names in OPTIONS.items() if key in names)
    for name, table in tomllib.loads(BASE).items():
        yield from ((name, n) for n in range(len(table))) if isinstance(table, list) else [(name,)]
    yield from (*((name,) for name in TABLES), ("resource", 0, "health"))
    yield from [("resource", 0, "data")] if key in {"may_be_empty", "verified"} else ()


def placed(line, path):
    tables = table = tomllib.loads(BASE)
    for part in path:
        empty = {"check": "tcp://localhost:80"} if part == "health" else {}
        empty = {"directory": "/srv/spool", "on": "NAME"} if part == "data" else empty
        table = table[part] if isinstance(part, int) else table.setdefault(part, empty)
    table |= tomllib.loads(line)
    if "data" in table or "data" in path:
        tables["efs"] = [{"name": "NAME", "file_system": "fs-01234567"}]
    return tables


INLINE = sorted({each for text in texts() for each in assignments(text)})
BLOCKS = {
    f"{page.parent.name}/{page.stem}-{number}": block
    for page in PAGES
    for number, block in enumerate(
        re.findall(r"(?s)```(?:toml|yaml(?=\n#cloud-config))\n(.*?)```", page.read_text())
    )
}


def test_fragments_are_found():
    assert {("", "health = false"), ("fencing", 'fallback = "watchdog"')} <= {*INLINE}
    assert {"docs/health-checks-0", "reference/aws-cli-0"} <= BLOCKS.keys()


@pytest.mark.parametrize(("table", "line"), INLINE)
def test_inline_fragment_reaches_pcs(table, line):
    [(key, value)] = tomllib.loads(line).items()
    refusals = []
    for path in [(table,)] if table else places(key):
        problems, words = built(placed(line, path))
        refusals += (each for each in problems if "is not known" not in each)
        if problems:
            continue
        is_option = (path in OPTIONS and path[0] != "corosync") or key == "may_be_empty"
        if is_option and not isinstance(value, dict | list):
            assert f"{key}={scalar(value)}" in words
        elif isinstance(value, bool) and path[0] != "constraint":  # a switch, not an argument
            assert f"{key}={scalar(value)}" not in words
        elif key == "health" and isinstance(value, str):
            assert f"health={value}" in words
        return
    assert not refusals
    assert key in MODULE_INPUTS, "no table has this key; an agent's option belongs in OPTIONS"


@pytest.mark.parametrize("name", BLOCKS)
def test_fenced_block_reaches_pcs(name):
    block = BLOCKS[name].encode()
    if block.startswith(b"#cloud-config"):
        tables = mapping.reading(block).section.mapping
    else:
        tables = loader.parse(block, name)
    if re.search(rb"(?m)^(with|resource) = ", block):  # the page defines these resources elsewhere
        tables.setdefault("resource", tomllib.loads(BASE)["resource"])
    problems, words = built(tables)
    assert problems == []
    for each in tables.get("resource", ()):
        assert each["id"] in words

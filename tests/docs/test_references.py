"""Every link, path, command and spec key that the documentation names exists."""

import json
import re
import subprocess
from functools import cache
from pathlib import Path

import pytest

from muster.cli import main as cli
from muster_pages import stubs
from muster_pages.commands import actions, verbs

ROOT = Path(__file__).resolve().parents[2]
FILES = subprocess.run(
    ["git", "-c", "safe.directory=*", "ls-files", "--cached", "--others", "--exclude-standard"],
    cwd=ROOT,
    capture_output=True,
    text=True,
    check=True,
).stdout.splitlines()
PAGES = [name for name in FILES if name.endswith(".md") and (ROOT / name).exists()]
# Every trailing part of every path: a page may name a file relative to its package.
PATHS = {
    "/".join(parts[first:last])
    for parts in (name.split("/") for name in FILES)
    for last in range(1, len(parts) + 1)
    for first in range(last)
}
TOP = (
    "client/",
    "common/",
    "contributing/",
    "daemon/",
    "docs/",
    "packaging/",
    "tests/",
    "tools/",
    "units/",
)
TARGETS = set(re.findall(r"^[a-z][a-z0-9 -]*(?=:)", (ROOT / "Makefile").read_text(), re.M))
TARGETS = {word for line in TARGETS for word in line.split()}
OPTIONS = {
    verb: {word for action in actions(parser) for word in action.option_strings}
    for verb, parser in verbs().items()
}
SCHEMA = json.loads((ROOT / "docs/schema/spec-v1.json").read_text(encoding="utf-8"))
FENCED = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)
read = cache(stubs.read)


def prose(text):
    return FENCED.sub("", text)


def spans(text):
    """The inline code of a page."""
    return [" ".join(span.split()) for span in re.findall(r"`([^`]+)`", prose(text))]


def commands(text):
    """Every simple command in inline code and in shell blocks, as words."""
    blocks = [body for language, body in FENCED.findall(text) if language in {"sh", "console"}]
    lines = [line for body in blocks for line in body.replace("\\\n", " ").splitlines()]
    for line in (*spans(text), *lines):
        for command in re.split(r"&&|\|\|| \| |;|\$\(|\)", line.partition(" #")[0]):
            words = command.split()
            while words and (words[0] in {"sudo", "if", "$"} or re.match(r"[A-Z_]+=", words[0])):
                words.pop(0)
            if len(words) > 1:
                yield words


@cache
def anchors(path):
    headings = re.findall(r"^#+ (.+)$", prose(read(path)), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken_links(text, page):
    for target in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "``", prose(text))):
        if "://" not in target:
            name, _, anchor = target.partition("#")
            path = page.parent / name if name else page
            if not path.exists() or (anchor and anchor not in anchors(path)):
                yield target


def missing_paths(text, _page):
    words = [word for span in spans(text) for word in span.split()]
    for word in (*words, *(word for command in commands(text) for word in command)):
        path = word.partition(":")[0].rstrip("/.,")
        ours = path.startswith(TOP) or re.fullmatch(r"[\w-][\w/.-]*\.py", path)
        pattern = re.search(r"[A-Z]{3,}[^A-Z.]|[A-Z]{3,}$|[*{<…]", path)
        if ours and not pattern and path not in PATHS and not (ROOT / path).exists():
            yield path


def unknown_commands(text, _page):
    for program, first, *rest in commands(text):
        if program == "make" and first.islower() and first not in TARGETS:
            yield f"make {first}"
        if program == "muster" and re.fullmatch(r"[a-z][a-z-]*", first):
            flags = {word.partition("=")[0] for word in rest if re.match(r"--[a-z]", word)}
            if first not in cli.VERBS or not flags <= OPTIONS[first]:
                yield " ".join((program, first, *rest))


def keys_of(schema):
    """The keys of a table in the JSON Schema; None if it takes any key."""
    while "$ref" in schema or "items" in schema or "anyOf" in schema:
        if "$ref" in schema:
            schema = SCHEMA["$defs"][schema["$ref"].rpartition("/")[2]]
        elif "items" in schema:
            schema = schema["items"]
        else:
            found = [keys_of(one) for one in schema["anyOf"] if one.get("type") != "null"]
            return None if None in found else {k: v for one in found for k, v in one.items()}
    return schema.get("properties") if schema.get("additionalProperties") is False else None


def unknown_keys(text, _page):
    """Inline code such as `[table]`, `[[table]] key` and `[table.inner] key = 1`."""
    for span in spans(text):
        named = re.fullmatch(r"\[\[?([a-z][\w.-]*)\]\]?(?: ([a-z][\w.-]*)(?: = .*)?)?", span)
        if named and named[1] != "default":  # the section of an AWS profile
            keys = keys_of(SCHEMA)
            for part in ".".join(filter(None, named.groups())).split("."):
                if keys is not None and part not in keys:
                    yield span
                    break
                keys = keys and keys_of(keys[part])


CHECKS = (broken_links, missing_paths, unknown_commands, unknown_keys)


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: check.__name__)
def test_the_documentation_has_no(check):
    """Both as it is published, and as a clone shows it."""
    found = [
        f"{page}: {wrong}"
        for page in PAGES
        for text in {read(ROOT / page), (ROOT / page).read_text(encoding="utf-8")}
        for wrong in check(text, ROOT / page)
    ]
    assert found == [], "\n".join(found)


@pytest.mark.parametrize(
    ("check", "text"),
    [
        (broken_links, "[a](nowhere.md)"),
        (broken_links, "[a](README.md#no-such-heading)"),
        (broken_links, "[a](docs/reference/messages.md#no-such-code)"),
        (missing_paths, "`tests/fake_ec2/`"),
        (missing_paths, "`test_importing.py`"),
        (unknown_commands, "`sudo muster failover`"),
        (unknown_commands, "```sh\nmuster wait && muster status --verbose\n```"),
        (unknown_commands, "`make everything`"),
        (unknown_keys, "`[clusters]`"),
        (unknown_keys, '`[replace] modus = "auto"`'),
        (unknown_keys, "`[[address]] ip`"),
    ],
)
def test_each_check_finds_a_mistake(check, text):
    assert len(list(check(text, ROOT / "README.md"))) == 1


# What the last release names in messages, units, manual pages, schemas and generated files.
RELEASED = """
auto-scaling.md automatic-recovery.md aws.md cli.md clients.md configuration.md image.md journal.md
messages.md monitoring.md operations.md#other-programs operations.md#remote-nodes postgresql.md
recovery.md replacing-nodes.md security.md#node-states upgrading.md
user-data.md workloads.md#copies zone-loss.md#risks
"""


def test_pages_that_releases_cite_exist():
    links = "".join(f"[a](docs/{name})" for name in RELEASED.split())
    assert list(broken_links(links, ROOT / "README.md")) == []


def test_pages_that_messages_and_units_cite_exist():
    sources = [name for name in FILES if re.match(r"(common|daemon|client)/.*\.py$|units/", name)]
    text = "".join((ROOT / name).read_text(encoding="utf-8") for name in sources)
    links = "".join(f"[a]({name})" for name in re.findall(r"docs/[\w/-]+\.md[#\w-]*", text))
    assert list(broken_links(links, ROOT / "README.md")) == []

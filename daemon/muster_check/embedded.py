"""The muster.toml that user data creates: by write_files, a here-document or `muster join`."""

import argparse
import base64
import binascii
import gzip
import json
import re
import shlex
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from io import BytesIO
from itertools import islice
from typing import Any, NoReturn

from muster_common.messages.check import CHECK_JOIN_OPTIONS
from muster_common.messages.message import Problem
from muster_common.spec.loader import SPEC_FILE
from muster_user_data.parts import CONFIG, PROGRAM, UNPACKED_LIMIT, parts

_HERE_DOCUMENT = re.compile(
    rf"""^(?=.*(?:[^>]>\s*|\btee\s+)["']?{re.escape(str(SPEC_FILE))}(?![\w.]))"""
    r""".*<<-?\s*(?P<quote>["']?)(?P<end>\w+)(?P=quote).*\n""",
    re.MULTILINE,
)
_JOIN = re.compile(
    r"^[^#\n]*?\bmuster[ \t]+join\b(?P<options>(?:\\\n|(?! \d>)[^\n;&|>#])*)", re.MULTILINE
)
_MOST = 20  # commands of one kind that are read in a script
_EXPANDED = re.compile(r"[$`]|\{\{")  # by the shell, or a template: unknown until boot


@dataclass(frozen=True)
class Embedded:
    """A muster.toml inside user data.

    Attributes:
        content: the file.
        line: of the user data, on which it begins; None inside compressed data.
        verbatim: whether its lines are lines of the user data.
        problem: why the command that writes it would fail.
    """

    content: bytes
    line: int | None
    verbatim: bool = False
    problem: Problem | None = None


def spec_file(user_data: bytes) -> Embedded | None:
    """Return the file that a node would get; None if there is none, or it is computed at boot."""
    whole = user_data.decode("utf-8-sig", "replace")
    files: list[Embedded] = []
    joins: list[Embedded] = []
    for part in parts(user_data):
        if part.overlooked or part.kind not in {CONFIG, PROGRAM}:
            continue
        start = whole.find(part.text)
        first = whole.count("\n", 0, start) + 1 if start >= 0 else None
        scripts = [(part.text, first)]
        if part.kind == CONFIG:
            config = _composed(part.text)
            files += _written(config, first)
            scripts = [*_commands(config, first)]
        for script, line in scripts:
            files += _here_documents(script, line)
            joins += _joins(script, line)
    failing = [each for each in joins if each.problem is not None]
    # `muster join` keeps an existing file.
    return next(iter(failing or files[-1:] or joins), None)


def _composed(text: str) -> Any:
    """Return PyYAML's root node, None for invalid YAML: that is cloud-init's to report."""
    import yaml  # type: ignore[import-untyped,unused-ignore]

    try:
        return yaml.compose(text, Loader=yaml.SafeLoader)
    except (yaml.YAMLError, RecursionError):
        return None


def _fields(node: Any) -> dict[str, Any]:
    is_mapping = node is not None and node.id == "mapping"
    return {str(key.value): value for key, value in node.value} if is_mapping else {}


def _items(node: Any) -> list[Any]:
    return list(node.value) if node is not None and node.id == "sequence" else []


def _scalar(node: Any) -> str:
    return str(node.value) if node is not None and node.id == "scalar" else ""


def _line(node: Any, first: int | None) -> int | None:
    """Return the line on which a node's text begins; a block begins below its `|`."""
    below = getattr(node, "style", None) == "|"
    return None if first is None else first + int(node.start_mark.line) + below


def _written(config: Any, first: int | None) -> Iterator[Embedded]:
    for entry in map(_fields, _items(_fields(config).get("write_files"))):
        content: Any = entry.get("content")
        appends = _scalar(entry.get("append")).lower() == "true"
        if _scalar(entry.get("path")) != str(SPEC_FILE) or not _scalar(content) or appends:
            continue
        encoding = _scalar(entry.get("encoding")).lower()
        binary = content.tag.endswith(":binary")
        if binary or "b64" in encoding or "base64" in encoding:
            if decoded := _decoded(content.value, compressed="gz" in encoding):
                yield Embedded(decoded, _line(content, first))
        else:
            yield Embedded(content.value.encode(), _line(content, first), content.style == "|")


def _decoded(text: str, *, compressed: bool) -> bytes:
    try:
        content = base64.b64decode(text)
        if compressed:
            return gzip.GzipFile(fileobj=BytesIO(content)).read(UNPACKED_LIMIT + 1)
    except (binascii.Error, ValueError, OSError, EOFError, zlib.error):
        return b""
    return content


def _commands(config: Any, first: int | None) -> Iterator[tuple[str, int | None]]:
    """Yield each command of a cloud-config as shell text, with its line."""
    for key in ("bootcmd", "runcmd"):
        for node in _items(_fields(config).get(key)):
            words = [_scalar(each) for each in _items(node)]
            inner = words[2] if words[1:2] == ["-c"] and words[2:] else shlex.join(words)
            yield _scalar(node) or inner, _line(node, first)


def _within(script: str, position: int, first: int | None) -> int | None:
    return None if first is None else first + script.count("\n", 0, position)


def _here_documents(script: str, first: int | None) -> Iterator[Embedded]:
    for found in islice(_HERE_DOCUMENT.finditer(script), _MOST):
        end = re.compile(rf"^\t*{found['end']}$", re.MULTILINE).search(script, found.end())
        body = script[found.end() : end.start() if end else None]
        if found["quote"] or not _EXPANDED.search(body):
            yield Embedded(body.encode(), _within(script, found.end(), first), verbatim=True)


class _JoinOptions(argparse.ArgumentParser):
    """The options of `muster join`; a test compares them with the command's own."""

    def __init__(self) -> None:
        super().__init__(add_help=False)
        for option in ("--cluster", "--size", "--address", "--elastic-ip", "--timeout"):
            self.add_argument(option)
        for flag in ("--wait", "--no-check"):
            self.add_argument(flag, action="store_true")

    def error(self, message: str) -> NoReturn:
        raise ValueError(message)


def _joins(script: str, first: int | None) -> Iterator[Embedded]:
    for found in islice(_JOIN.finditer(script), _MOST):
        written = found["options"].replace("\\\n", " ")
        if _EXPANDED.search(written):
            continue
        line = _within(script, found.start("options"), first)
        try:
            words = shlex.split(written)
        except ValueError:  # the command is inside a quoted string
            continue
        try:
            content = _as_toml(_JoinOptions().parse_args(words))
        except ValueError as error:
            yield Embedded(b"", line, problem=CHECK_JOIN_OPTIONS(why=error))
        else:
            yield from [Embedded(content.encode(), line)] if content else ()


def _as_toml(options: argparse.Namespace) -> str:
    """Return the file that `muster join` writes. Raises ValueError where it would refuse."""
    if options.elastic_ip and not options.address:
        raise ValueError("--elastic-ip needs --address")
    if options.timeout and not options.wait:
        raise ValueError("--timeout needs --wait")
    size = int(options.size) if re.fullmatch(r"[0-9]{1,9}", options.size or "") else options.size
    tables = {
        "[cluster]": {"name": options.cluster, "size": size},
        "[[address]]": {"private_ip": options.address, "elastic_ip": options.elastic_ip},
    }
    lines = []
    for header, table in tables.items():
        given = [
            f"{key} = {json.dumps(value)}" for key, value in table.items() if value is not None
        ]
        lines += [header, *given] if given else []
    return "\n".join(lines)

"""The interfaces of the programs, read from their code."""

import argparse
import contextlib
import dataclasses
import inspect
import io
import json
import re
import sys
from importlib import import_module
from pathlib import Path
from unittest.mock import patch
from xml.etree import ElementTree

from pydantic import TypeAdapter

from muster import errors
from muster.cli.main import VERBS
from muster.client import Client
from muster_api.constants import Exit
from muster_packages.tree import LAUNCHERS, SCRIPTS
from muster_pages.messages import catalogue
from muster_spec.spec import loader
from muster_spec.spec.schema import Spec, Tags
from musterd.api.control import ROUTES
from musterd.status import metrics

ROOT = Path(__file__).parents[3]
SPECS = ROOT / "tests/released/specs"


def read_command_line():
    for verb, (module, *_) in VERBS.items():
        import_module(module).configure(parser := argparse.ArgumentParser())
        yield from _read_parser(parser, verb)
    yield from (f"exit {code.name} {code.value}" for code in Exit)


def _read_parser(parser, verb):
    yield f"verb {verb}"
    position = 0
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                yield from _read_parser(subparser, f"{verb} {name}")
            continue
        if not action.option_strings:
            position += 1
        for flag in action.option_strings or [f"#{position}"]:
            if flag not in {"-h", "--help"}:
                yield f"flag {verb}: {flag}{' VALUE' if action.nargs != 0 else ''}"
                yield from (f"choice {verb}: {flag} {choice}" for choice in action.choices or ())
                if action.required:
                    yield f"required {verb}: {flag}"


def _read_keys(kind, shape):
    """Yield the path and type of each key; for the spec, also its values and its default."""
    root = TypeAdapter(shape).json_schema()

    def walk(node, path):
        if not isinstance(node, dict):
            return
        if "$ref" in node:
            yield from walk(root["$defs"][node["$ref"].rpartition("/")[2]], path)
        if "type" in node and path:
            yield f"{kind} {path} {node['type']}"
        if shape is Spec:
            values = node.get("enum", [node["const"]] if "const" in node else [])
            yield from (f"spec-value {path} {value}" for value in values)
            if node.get("default") not in (None, []):
                yield f"spec-default {path} {json.dumps(node['default'])}"
        for variant in (*node.get("anyOf", ()), *node.get("oneOf", ())):
            yield from walk(variant, path)
        for name, child in node.get("properties", {}).items():
            yield from walk(child, f"{path}.{name}")
        yield from walk(node.get("items"), f"{path}[]")

    return walk(root, "")


def read_routes():
    for route in ROUTES:
        yield f"route {route.method} {route.path} {route.access.name} {route.status}"
        yield from (f"query {route.method} {route.path} {query.name}" for query in route.query)
        is_listed = route.method == "GET" and route.path != "/v1/members"  # repeats the status
        if is_listed and dataclasses.is_dataclass(route.answer):
            kind = "status" if route.path == "/v1/status" else f"answer {route.path}"
            yield from _read_keys(kind, route.answer)


def read_metrics():
    for name in re.findall(r'"(muster_[a-z_]+)"', inspect.getsource(metrics)):
        yield f"metric {name}"


def read_spec():
    yield from _read_keys("spec", Spec)
    for file in SPECS.glob("*.toml"):
        yield f"digest {file.name} {loader.load(Tags(), SPECS / 'none', file).digest}"


def read_codes():
    yield from (f"code {message.code}" for message in catalogue().values())


def read_python_client():
    """Yield the names of docs/reference/scripting.md."""
    for name, method in inspect.getmembers(Client, inspect.isfunction):
        if not name.startswith("_"):
            for parameter in inspect.signature(method).parameters:
                yield f"python Client.{name}({parameter})"
    for name in ("Client", "Unreachable", "TimedOut", "Failed", "NotAllowed", "Refused"):
        if issubclass(kind := getattr(errors, f"{name}Error", object), errors.ClientError):
            yield f"python muster.errors.{name}Error exit {int(kind.exit)}"
    for name in ("what", "why", "fix", "exit", "lines"):
        if hasattr(errors.ClientError("x"), name):
            yield f"python ClientError.{name}"


def read_agents():
    """Yield the metadata of the OCF and fence agents that the package installs."""
    for path in (*LAUNCHERS, *SCRIPTS):
        if not re.search("/resource.d/muster/|/fence_", path):
            continue
        name, root = Path(path).name, _ask_for_metadata(path)
        yield f"agent {name}"
        yield from (f"agent-action {name} {action.get('name')}" for action in root.iter("action"))
        for parameter in root.iter("parameter"):
            yield f"agent-parameter {name} {parameter.get('name')}"
            if default := parameter.find("content").get("default"):
                yield f"agent-default {name} {parameter.get('name')} {default}"
            if parameter.get("required") == "1":
                yield f"required agent {name}: {parameter.get('name')}"


def _ask_for_metadata(path):
    arguments = ["-o", "metadata"] if "/fence_" in path else ["meta-data"]
    if path in SCRIPTS:  # a wrapper around a launcher
        words = re.findall(r"/[\w/.-]+", (ROOT / "packaging" / SCRIPTS[path]).read_text())
        path = next(word for word in words if word in LAUNCHERS)
    with (
        patch.object(sys, "argv", [path, *arguments]),
        contextlib.redirect_stdout(io.StringIO()) as output,
        contextlib.suppress(SystemExit),
    ):
        import_module(LAUNCHERS[path][0]).main()
    return ElementTree.fromstring(output.getvalue())

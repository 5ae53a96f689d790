"""The JSON Schema of muster.toml: shapes from the spec's classes, descriptions from the manual."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from muster_spec.spec.loader import DEFAULT_SIZE
from muster_spec.spec.schema import Spec

ADDRESS = "docs/schema/spec-v1.json"
MANUAL = Path(__file__).resolve().parents[2] / "docs" / "configuration.md"
DIALECT = "http://json-schema.org/draft-07/schema#"  # the newest that TOML editors implement
ABOUT = (
    "The spec of a muster cluster: /etc/muster/muster.toml, or the `muster:` mapping of user data."
    " It describes the canonical spellings; `muster check` also validates the values."
)
_DROPPED = {"title", "description", "discriminator", "$ref"}
_BY_CLUSTER = {"fencing.agent", "address.agent"}  # the classes' defaults are only for the digest

Schema = dict[str, Any]  # JSON, as pydantic gives it


def spec_schema() -> str:
    """Return the text of the schema's file."""
    schema, texts = shapes(), descriptions()
    for key, each in keys(schema):
        each["description"] = texts.get(key, "")
        if key in _BY_CLUSTER:
            each.pop("default", None)
    # The loader turns these options of PostgreSQL from tables and lists into text.
    options = schema["properties"]["resource"]["items"]["properties"]["options"]
    options["patternProperties"] = {"^(clients|extensions|settings)$": {}}
    # Instance tags can supply the name and the size.
    cluster = schema["properties"]["cluster"]
    del schema["required"], cluster["required"]
    cluster["properties"]["size"]["default"] = DEFAULT_SIZE
    head = {"$schema": DIALECT, "$id": ADDRESS, "title": "muster.toml", "description": ABOUT}
    return json.dumps(head | schema, indent=2) + "\n"


def shapes() -> Schema:
    """Return the schema without descriptions, references and null, which TOML lacks."""
    schema = TypeAdapter(Spec).json_schema()
    return _inlined(schema, schema.pop("$defs"))


def _inlined(schema: Schema, definitions: Schema) -> Schema:
    target = definitions[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else {}
    found: Schema = {}
    for name, value in (target | schema).items():
        if name in _DROPPED or value is None:
            continue
        if name == "properties":
            found[name] = {key: _inlined(each, definitions) for key, each in value.items()}
        elif name in {"anyOf", "oneOf"}:
            choices = [_inlined(each, definitions) for each in value if each.get("type") != "null"]
            found |= choices[0] if len(choices) == 1 else {"anyOf": choices}
        elif name in {"items", "additionalProperties"} and isinstance(value, dict):
            found[name] = _inlined(value, definitions)
        else:
            found[name] = value
    return found


def keys(schema: Schema, prefix: str = "") -> Iterator[tuple[str, Schema]]:
    """Yield every key of the spec as a dotted name without list indexes, and its schema."""
    for name, each in schema.get("properties", {}).items():
        yield f"{prefix}{name}", each
        yield from keys(each, f"{prefix}{name}.")
    for each in (*schema.get("anyOf", ()), *([schema["items"]] if "items" in schema else ())):
        yield from keys(each, prefix)


def descriptions() -> dict[str, str]:
    """Return dotted key -> text: a section's first paragraph, and the rows of its key table."""
    found = {}
    parts = re.split(r"^## (.+)\n\n", MANUAL.read_text(encoding="utf-8"), flags=re.MULTILINE)
    for title, body in zip(parts[1::2], parts[2::2], strict=True):
        rows = body.partition("| key |")[2].partition("\n\n")[0].splitlines()[2:]
        for table in re.findall(r"`\[+([\w-]+)\]+`", title):
            found[table] = _plain(body.partition("\n\n")[0])
            for row in rows:
                names, _, text = row.strip("| ").split(" | ", 2)
                for name in re.findall(r"`([\w.-]+)`", names):
                    found[f"{table}.{name}"] = _plain(text)
    return found


def _plain(markdown: str) -> str:
    """Return one line without links, which an editor could not follow."""
    text = re.sub(r"\[((?:`[^`]*`|[^\[\]`])+)\]\([^)]+\)", r"\1", " ".join(markdown.split()))
    return f"{text[0].upper()}{text[1:].rstrip('.:')}."

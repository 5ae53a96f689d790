"""`muster config`: the effective spec and the source of each value. Omits secrets."""

import argparse
import json

from muster.cli.context import Context
from muster.display.layout import FAINT, STRONG, Screen
from muster_api.constants import Exit
from muster_api.json_fields import Document, part, rows, text
from muster_common.text import toml_writer

UNSHOWN = ("secret", "token")  # hidden even if musterd ever sent it

EXAMPLE = """example:
  muster config --json | jq -r '.origins["cluster.size"]'

Later sources win: defaults, instance tags, user data, /etc/muster/muster.toml."""

Line = tuple[str, str]  # "key = value" (or a table's header), source


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--json", action="store_true", help="print spec, sources and digest")


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the spec as TOML, each value with its source."""
    document = context.client.config()
    if options.json:
        hidden = _without_token(document)
        context.say(json.dumps(hidden, indent=2))
        return Exit.OK
    context.say(*draw(document, context.screen()))
    return Exit.OK


def draw(document: Document, screen: Screen) -> list[str]:
    """Return the lines of `GET /v1/config`: valid TOML, the sources as comments."""
    document = _without_token(document)
    origins, meanings = part(document, "origins"), part(document, "meanings")
    lines: list[Line] = [(f"# digest {text(document, 'digest')}", "")]
    for name, value in part(document, "spec").items():
        if isinstance(value, dict):
            _table(lines, f"[{name}]", value, name, origins, meanings)
        own = {key: source for key, source in origins.items() if key.startswith(f"{name}.")}
        for index, entry in enumerate(rows(part(document, "spec"), name)):
            _table(lines, f"[[{name}]]", entry, f"{name}.{index}", own, {})
    width = max((len(words) for words, origin in lines if origin), default=0)
    drawn = []
    for words, origin in lines:
        if origin:
            drawn.append(f"{words:<{width}}  " + screen.paint(f"# {origin}", FAINT))
        else:
            drawn.append(screen.paint(words, STRONG if words.startswith("[") else FAINT))
    return drawn


def _table(
    lines: list[Line],
    header: str,
    table: Document,
    dotted: str,
    origins: Document,
    meanings: Document,
) -> None:
    """Add one table, with what a value means where musterd says so; empty ones are left out."""
    lines += [("", ""), (header, "")]
    for key, value in table.items():
        if value is None or value in ({}, [], ""):
            continue
        name = f"{dotted}.{key}"
        about = [_origin(name, origins), text(meanings, name)]
        lines.append(
            (
                f"{toml_writer.format_key(key)} = {toml_writer.format_value(value)}",
                ": ".join(filter(None, about)),
            )
        )


def _origin(name: str, origins: Document) -> str:
    """Return the source of a value: that of the nearest key with one, else "default"."""
    inner = sorted({text(origins, key) for key in origins if key.startswith(f"{name}.")})
    if inner:
        return ", ".join(inner)
    while name:
        if name in origins:
            return text(origins, name)
        name = name.rpartition(".")[0]
    return "default"


def _without_token(document: Document) -> Document:
    """Return the document without the token's value."""
    table, key = UNSHOWN
    spec = part(document, "spec")
    if key not in part(spec, table):
        return document
    secret = {name: value for name, value in part(spec, table).items() if name != key}
    return {**document, "spec": {**spec, table: secret}}

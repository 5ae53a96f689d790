"""The tables of inputs and outputs in the Terraform module's README, from its .tf files."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

ADDRESS = "packaging/terraform/README.md"
_README = Path(__file__).resolve().parents[2] / ADDRESS
_HEADING = "## Inputs\n"

Attributes = dict[str, str]


def readme() -> str:
    """Return the README with its last two sections rewritten."""
    inputs = sorted(_blocks("variable"), key=lambda each: ("default" in each[1], each[0]))
    lines = [
        _HEADING,
        "| name | type | default | |",
        "|---|---|---|---|",
        *(f"| `{name}` | {_type(one)} | {_default(one)} | {_text(one)} |" for name, one in inputs),
        "\n## Outputs\n",
        "| name | |",
        "|---|---|",
        *(f"| `{name}` | {_text(one)} |" for name, one in sorted(_blocks("output"))),
    ]
    return _README.read_text(encoding="utf-8").partition(_HEADING)[0] + "\n".join(lines) + "\n"


def _blocks(kind: str) -> Iterator[tuple[str, Attributes]]:
    """Yield each block's name and attributes; `tofu fmt` makes the indentation reliable."""
    for file in _README.parent.glob("*.tf"):
        text = file.read_text(encoding="utf-8")
        for name, body in re.findall(rf'(?ms)^{kind} "(\w+)" {{\n(.*?)^}}', text):
            yield name, dict(re.findall(r"(?m)^  (\w+) += (.*(?:\n    .*)*)", body))


def _type(attributes: Attributes) -> str:
    first, *rest = attributes["type"].splitlines()
    if not rest:
        return f"`{first}`"
    keys = (found[1] for line in rest if (found := re.match(r"    (\w+) +=", line)))
    return f"object of {', '.join(f'`{key}`' for key in keys)}"


def _default(attributes: Attributes) -> str:
    return f"`{attributes['default']}`" if "default" in attributes else "required"


def _text(attributes: Attributes) -> str:
    return str(json.loads(attributes["description"])).replace("|", r"\|")

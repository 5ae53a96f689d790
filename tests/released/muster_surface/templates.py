"""The inputs and outputs of the Terraform module and the templates, read from their text."""

import re
from pathlib import Path

PACKAGING = Path(__file__).parents[3] / "packaging"
STRING = r'"(?:\\.|[^"\\\n])*"'


def read_terraform():
    files = list(PACKAGING.glob("terraform/*.tf"))
    if files:  # callers name this folder in `source`, so it may not move
        yield "terraform module"
    for name, attributes in _read_blocks("variable", files):
        kind, default = attributes.get("type", "any"), attributes.get("default")
        yield from _describe_variable("terraform module", name, kind, default)
    yield from (f"terraform-output {name}" for name, _ in _read_blocks("output", files))


def read_packer():
    for name, _ in _read_blocks("variable", PACKAGING.glob("image/*.pkr.hcl")):
        yield f"packer-variable {name}"


def read_cloudformation():
    text = (PACKAGING / "aws/cluster.yaml").read_text()
    for section, body in re.findall(r"^(Parameter|Output)s:\n((?:[ #].*\n|\n)*)", text, re.M):
        for name in re.findall(r"^  (\w+):", body, re.M):
            yield f"cloudformation-{section.lower()} {name}"


def _read_blocks(kind, files):
    """Yield the name and attributes of HCL blocks that are laid out as `tofu fmt` does."""
    for file in files:
        text = re.sub(rf"({STRING})|#.*", lambda match: match[1] or "", file.read_text())
        for name, body in re.findall(rf'^{kind} "([\w-]+)" \{{(\}}|.*?^\}})', text, re.M | re.S):
            yield name, dict(re.findall(r"^  (\w+) *= *(.*(?:\n+(?:   |  [\])}]).*)*)", body, re.M))


def _split_items(text):
    """Split at the commas and line ends outside brackets and strings."""
    items, depth = [""], 0
    for word in re.findall(rf"{STRING}|.", text, re.S):
        depth += (word in "([{") - (word in ")]}")
        if word in ",\n" and not depth:
            items.append("")
        else:
            items[-1] += word
    return [item.strip() for item in items if item.strip()]


def _describe_variable(owner, path, kind, default):
    """Describe an input and the keys of its object; one without a default is required."""
    yield f"terraform-variable {path}"
    if default is None:
        yield f"required {owner}: {path}"
    elif default.strip() != "null":
        yield f"terraform-default {path} {' '.join(default.split())}"
    outer, _, fields = kind.strip().partition("({")
    yield f"terraform-type {path} {outer}"
    for field in _split_items(fields.rpartition("}")[0]):
        name, kind = (side.strip() for side in field.split("=", 1))
        default = None
        if kind.startswith("optional("):
            kind, default, *_ = *_split_items(kind.removeprefix("optional(")[:-1]), "null"
        yield from _describe_variable(f"terraform-variable {path}", f"{path}.{name}", kind, default)

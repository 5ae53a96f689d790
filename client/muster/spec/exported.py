"""Formats an export as muster.toml, for `muster export` and `muster adopt`."""

from pathlib import Path

from muster.cluster import root_helper
from muster.cluster.trusted import Trusted
from muster.spec import spec_file
from muster_api.json_fields import Document, part, rows, text
from muster_common import redaction
from muster_common.text import toml_writer

HEADER = "# Written by `muster adopt`; see docs/configuration.md for every key."
_SECTIONS = {
    "unsaid": (
        "# The spec cannot express the following. In a cluster formed from this file, run these",
        "# commands on one node, in this order.",
    ),
    "temporary": ("# Temporary state, which is not part of a spec:",),
}


class Adoption:
    """The running cluster, read by root without musterd. Raises ClientError.

    Attributes:
        shown: the document without secrets.
    """

    def __init__(self) -> None:
        self._document = root_helper.export(adoption=True)
        self.shown = without_secrets(self._document)

    def write(self, path: Path) -> bool:
        """Write the spec with its real values, unless the file exists; True if it was written."""
        content = "\n".join([HEADER, "", *draw(self._document), ""])
        return spec_file.create(path, Trusted(content))


def without_secrets(document: Document) -> Document:
    """Return an export redacted for display; "hidden" lists the keys whose value is incomplete."""
    spec = redaction.tree(dict(part(document, "spec")))
    return {**document, "spec": spec, "hidden": redaction.hidden_keys(spec)}


def draw(document: Document) -> list[str]:
    """Return the lines of a muster.toml."""
    lines = toml_writer.format_lines(part(document, "spec"))
    hidden = document.get("hidden")
    if hidden and isinstance(hidden, list):
        lines += [
            "",
            f"# Secrets are shown as {redaction.HIDDEN}. Restore these values before use:",
        ]
        lines += (f"#   {key}" for key in hidden)
    for key, heading in _SECTIONS.items():
        if found := rows(document, key):
            lines += ["", *heading]
        for each in found:
            about = ": ".join(filter(None, (text(each, "what"), text(each, "why"))))
            lines += ["#", _comment(about), _comment(f"  {text(each, 'command')}")]
    return lines


def _comment(words: str) -> str:
    """Return one comment line; a control character would end it, or be invalid TOML."""
    return "# " + "".join(each if each.isprintable() else repr(each)[1:-1] for each in words)

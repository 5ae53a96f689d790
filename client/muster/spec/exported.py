"""The running cluster as a muster.toml: to show, and for `muster adopt` to write."""

from pathlib import Path

from muster.client import spec_file
from muster.cluster import root_helper
from muster.cluster.trusted import Trusted
from muster.display import toml
from muster_api.json_fields import Document, part, rows, text
from muster_common import redaction

HEADER = "# Written by `muster adopt`; see docs/configuration.md for every key."


class Adoption:
    """The cluster as root itself reads it. Raises ClientError.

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
    """Return an export as it may be shown; "hidden" lists the keys whose value is incomplete."""
    spec = redaction.tree(dict(part(document, "spec")))
    return {**document, "spec": spec, "hidden": redaction.hidden_keys(spec)}


def draw(document: Document) -> list[str]:
    """Return the lines of a muster.toml."""
    lines, unsaid = toml.document(part(document, "spec")), rows(document, "unsaid")
    hidden = document.get("hidden")
    if hidden and isinstance(hidden, list):
        lines += [
            "",
            f"# Secrets are shown as {redaction.HIDDEN}. Restore these values before use:",
        ]
        lines += (f"#   {key}" for key in hidden)
    if unsaid:
        lines += ["", "# No key says the rest. Type this on one node of the formed cluster:"]
        lines += (f"#   {text(each, 'command')}" for each in unsaid)
    return lines

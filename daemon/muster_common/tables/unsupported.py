"""Describes configuration that the spec cannot express, with the command that recreates it."""

from collections.abc import Iterable, Iterator
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from muster_common.cib import reader
from muster_common.model.cluster_export import Unsupported
from muster_common.redaction import command_line, is_secret, redact_output


def command(what: str, *words: str) -> Unsupported:
    """Return an unsupported setting with its pcs command."""
    return Unsupported(what, command_line(("pcs", *words)))


def element(found: Element) -> Unsupported:
    """Return an element for which pcs has no single command."""
    section = "resources" if found.tag in {"bundle", "clone", "template"} else "constraints"
    for each in found.iter():
        each.tail = each.text = None
    text = redact_output(ElementTree.tostring(found, encoding="unicode"))
    words = ("cibadmin", "--create", "--scope", section, "--xml-text", text)
    return Unsupported(f"{found.tag} {found.get('id')}", command_line(words))


def secret_options(
    elements: Iterable[Element], kind: tuple[str, ...], *section: str
) -> Iterator[Unsupported]:
    """Yield a command, without the value, for each option that is a secret.

    Args:
        elements: whose instance attributes are searched.
        kind: the pcs command group that updates them.
        section: the keyword before the options, if pcs needs one.
    """
    for each in elements:
        owner = each.get("id", "")
        for name in filter(is_secret, reader.pairs(each, "instance_attributes") if owner else ()):
            what = f"{' '.join(kind)} {owner}"
            yield command(what, *kind, "update", owner, *section, f"{name}=secret")

"""The fence agent's command line and metadata, as in ClusterLabs' fence agent API."""

from argparse import SUPPRESS, ArgumentParser
from collections.abc import Sequence
from typing import NoReturn
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from muster_common.fence_options import ACTIONS, PARAMETERS, wrong

NAME = "fence_muster"
_SUMMARY = "Fence agent for Amazon EC2"
_DESCRIPTION = (
    "Stops an EC2 instance without waiting for its operating system, using the role of the instance"
    " that it runs on. Only the states stopped and terminated count as off. It fails within seconds"
    " if it cannot reach EC2, so that Pacemaker asks another node. It does not need musterd."
)


class _Parser(ArgumentParser):
    def error(self, message: str) -> NoReturn:
        """Raise instead of exiting with 2, which means "off" to the caller of `status`."""
        raise wrong("its command line", message)


def from_arguments(arguments: Sequence[str]) -> dict[str, str]:
    """Return the options of a command line. Raises AgentError."""
    parser = _Parser(NAME, description=_DESCRIPTION, epilog=f"Actions: {', '.join(ACTIONS)}.")
    for each in PARAMETERS:
        parser.add_argument(*each.flags, default=SUPPRESS, help=each.help)
    return vars(parser.parse_args(arguments))


def metadata() -> str:
    """Return the metadata that `pcs stonith describe` and Pacemaker read."""
    root = Element("resource-agent", name=NAME, shortdesc=_SUMMARY)
    SubElement(root, "longdesc").text = _DESCRIPTION
    SubElement(root, "vendor-url").text = "https://aws.amazon.com/ec2/"
    parameters = SubElement(root, "parameters")
    for each in PARAMETERS:
        entry = SubElement(parameters, "parameter", name=each.name, unique="0", required="0")
        SubElement(entry, "getopt", mixed=f"{', '.join(each.flags)}=[{each.name}]")
        default = {"default": each.default} if each.default else {}
        SubElement(entry, "content", {"type": each.kind, **default})
        SubElement(entry, "shortdesc", lang="en").text = each.text
    actions = SubElement(root, "actions")
    for name in ACTIONS:
        SubElement(actions, "action", {"name": name} | ({"automatic": "0"} if name == "on" else {}))
    indent(root)
    return f'<?xml version="1.0" ?>\n{tostring(root, encoding="unicode")}'

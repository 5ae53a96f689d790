"""The demo cluster: its user data, and its state as seen from the nodes and from outside."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any
from xml.etree import ElementTree

from muster_lab.client import Lab

CLUSTER = "demo"
SIZE = 3
NO_FILES: Mapping[str, str] = MappingProxyType({})
PRIVATE = "10.0.0.100"

# The service of tests and benchmarks: a page that names the node. Only Pacemaker starts it.
_SERVICE = """\
[Unit]
Description=Answers with the name of its node

[Service]
RuntimeDirectory=who
WorkingDirectory=/run/who
ExecStartPre=cp /proc/sys/kernel/hostname index.html
ExecStart=python3 -m http.server 80
"""

_SPEC = """\
[cluster]
name = "{cluster}"
size = {size}

[[address]]
group = "networking-group"
private_ip = "{private}"
elastic_ip = "{elastic}"
{address}

[[resource]]
id = "{service}"
agent = "systemd:{service}"
group = "networking-group"
health = "http://localhost/"
data = []
"""


def nginx_user_data(elastic: str) -> str:
    """Return the demo's cloud-config: Debian's nginx serves a page that names the node."""
    page = "[cp, /proc/sys/kernel/hostname, /var/www/html/index.html]"
    return f"#cloud-config\nwrite_files:\n{_joining(_spec('nginx', elastic), page)}"


def service_only() -> str:
    """Return a cloud-config with only the service, for forming the cluster by hand."""
    return f"{_with_service()}runcmd:\n  - [systemctl, daemon-reload]\n"


def _with_service(files: Mapping[str, str] = NO_FILES) -> str:
    parts = "".join(
        f"""  - path: {path}
    permissions: "0755"
    content: |
{_indented(content)}
"""
        for path, content in {"/etc/systemd/system/who.service": _SERVICE, **files}.items()
    )
    return f"#cloud-config\nwrite_files:\n{parts}"


def user_data(
    elastic: str, address: str = "", files: Mapping[str, str] = NO_FILES, more: str = ""
) -> str:
    """Return a cloud-config for tests and benchmarks: their service, the spec, and `muster join`.

    Args:
        elastic: the Elastic IP.
        address: additional spec keys for the floating address, as TOML.
        files: additional executable files, by path.
        more: additional tables of the spec, as TOML.
    """
    return with_spec(_spec("who", elastic, address) + more, files)


def with_spec(spec: str, files: Mapping[str, str] = NO_FILES) -> str:
    """Return the same cloud-config as `user_data`, with any spec."""
    return _with_service(files) + _joining(spec, "[systemctl, daemon-reload]")


def _spec(service: str, elastic: str, address: str = "") -> str:
    addresses = {"private": PRIVATE, "elastic": elastic, "address": address}
    return _SPEC.format(cluster=CLUSTER, size=SIZE, service=service, **addresses)


def _joining(spec: str, command: str) -> str:
    """Return the end of a cloud-config: the spec as its last file, a command, and the join."""
    return f"""  - path: /etc/muster/muster.toml
    owner: root:musterd
    permissions: "0640"
    content: |
{_indented(spec)}
runcmd:
  - {command}
  - [muster, join]
"""


def _indented(text: str) -> str:
    return "\n".join(f"      {line}".rstrip() for line in text.splitlines())


@dataclass(frozen=True)
class Fence:
    """An entry of Pacemaker's fencing history.

    Attributes:
        how: such as `reboot`.
        by: the node whose device did it.
    """

    target: str
    how: str
    by: str
    status: str


def status(lab: Lab, node: str) -> dict[str, Any]:
    """Return the output of `muster status --json` on a node (schema 1)."""
    document: dict[str, Any] = json.loads(lab.run(node, "muster", "status", "--json").stdout)
    return document


def events(lab: Lab, node: str) -> list[dict[str, Any]]:
    """Return a node's events since its musterd started."""
    said = lab.run(node, "muster", "events", "--json").stdout
    return [json.loads(line) for line in said.splitlines()]


def fences(lab: Lab, node: str) -> list[Fence]:
    """Return the cluster's fencing history (crm_mon(8), --fence-history)."""
    said = lab.run(node, "crm_mon", "--one-shot", "--fence-history=2", "--output-as=xml").stdout
    return [
        Fence(
            target=each.get("target", ""),
            how=each.get("action", ""),
            by=each.get("delegate", ""),
            status=each.get("status", ""),
        )
        for each in ElementTree.fromstring(said).iterfind("fence_history/fence_event")
    ]


def ask(lab: Lab, place: str, address: str) -> str:
    """Send one request; return the name of the node that responded, or "".

    systemd reports the service as started before it listens, so a refused connection is retried.
    """
    patient = ["--retry", "10", "--retry-connrefused", "--retry-delay", "1"]
    page = ["curl", "--silent", "--max-time", "5", *patient, f"http://{address}/"]
    return lab.outside(*page, place=place, check=False).stdout.strip()

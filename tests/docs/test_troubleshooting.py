"""Common problems have a message or a paragraph with their fix."""

from argparse import Namespace

import pytest

from muster.image.import_snapshot import cure
from muster_pages import messages
from muster_pages.catalogue import ROOT

KNOWN = {message.code: message for message in messages.catalogue().values()}

# What people met with software like this, and the messages that tell of it here.
REPORTED = {
    "several nodes have one host name": "peer-host-name-shared founding-final",
    "a host name is set after the start": "node-host-name-changed",
    "a host name that no member can have": "node-host-name-invalid member-host-name-unusable",
    "a proxy is the only way out": "host-proxy-hides-metadata aws-unreachable",
    "a secret that was made without a value": "token-secret-without-value",
    "a key of one's own": "token-secret-key-denied token-secret-key-unusable",
    "a policy above the role's": "aws-denied-by-organization aws-denied-by-boundary",
    "what cannot be fenced": "aws-stop-protected aws-spot-one-time aws-root-not-on-ebs",
    "an address that routes lead to": "spec-route-missing spec-source-dest-check-on",
    "interfaces with different names": "spec-interfaces-differ",
    "a unit that systemd cannot start": "host-agent-missing host-unit-unusable host-service-masked",
    "a program in another package or place": "host-package-missing host-aws-cli-elsewhere",
    "a firewall's other zone": "host-firewall-closed host-firewall-not-changed",
    "a subnet without IPv4": "node-ipv4-missing",
    "an image with an identity": "node-image-not-sealed",
    "a node that is online and not well": "node-unhealthy node-on-standby maintenance-mode",
    "a limit of the instance's type": "spec-addresses-too-many spec-volumes-too-many",
    "a quota of the account": "spec-elastic-ips-exhausted",
    "views of an address that differ": "address-views-differ",
    "another controller": "aws-scaling-group-acts aws-floating-ip-configured",
}


@pytest.mark.parametrize("met", REPORTED)
def test_commonly_reported_problem_has_a_message(met: str) -> None:
    assert set(REPORTED[met].split()) <= KNOWN.keys()


@pytest.mark.parametrize(
    "why",
    [
        "ClientError: The KMS key is disabled",
        "ClientError: Disk validation failed [403 Forbidden]",
        "ClientError: Unsupported format",
    ],
)
def test_fixes_for_a_failed_import_match_the_command(why: str) -> None:
    options = Namespace(role="vmimport", file="FILE")
    typed = cure(why, options).partition(", ")[0].replace(" --role vmimport", "")
    assert f"| run `{typed}`" in (ROOT / "docs/reference/image.md").read_text(encoding="utf-8")


def test_literal_braces_are_printed_once() -> None:
    assert any("{{" in message.fix for message in KNOWN.values())
    assert "{{" not in messages.entries()

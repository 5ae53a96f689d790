"""Copies the policies and the Systems Manager document of packaging/aws into the template.

CloudFormation cannot include a file, so cluster.yaml holds each between two markers.
"""

import json
import re
from pathlib import Path
from typing import Any

from muster_packages.errors import PackagingError

POLICIES = (
    *(f"{each}-policy.json" for each in ("node", "volume-key", "dns", "postgresql", "bucket")),
    "inspect-document.json",
    "ssm-agent-policy.json",
)
# Placeholder in the policy -> CloudFormation's value for it.
FILLED = {
    "REGION": "${AWS::Region}",
    "ACCOUNT": "${AWS::AccountId}",
    "NAME": "${ClusterName}",
    "KEY": "${VolumeKey}",
    "BUCKET": "${Bucket}",
    "ZONE": "${HostedZone}",
    "RECORD": "${DnsName}",
}

Json = Any  # what json.loads returns


def write(root: Path) -> Path:
    """Update the template of the checkout."""
    folder = root / "packaging" / "aws"
    template = folder / "cluster.yaml"
    text = template.read_text(encoding="utf-8")
    for name in POLICIES:
        text = filled(text, name, json.loads((folder / name).read_text(encoding="utf-8")))
    template.write_text(text, encoding="utf-8")
    return template


def filled(template: str, name: str, policy: Json) -> str:
    """Return the template with the named policy between its markers.

    Raises:
        PackagingError: the markers do not appear exactly once each, in order.
    """
    first, last = f"# {name} begins (make stack)", f"# {name} ends"
    before, begin, rest = template.partition(first)
    _, end, after = rest.partition(last)
    if not begin or not end:
        raise PackagingError(f"the template lacks the lines {first!r} and {last!r}")
    indent = " " * (len(before) - len(before.rstrip(" ")))
    lines = "\n".join(_yaml(policy, indent))
    return f"{before}{begin}\n{lines}\n{indent}{end}{after}"


def _yaml(value: Json, indent: str) -> list[str]:
    """Return a value as block YAML; scalars are quoted as JSON, which YAML reads."""
    if isinstance(value, dict):
        lines = []
        for key, below in value.items():
            if isinstance(below, dict | list):
                lines += [f"{indent}{_key(key)}:", *_yaml(below, indent + "  ")]
            else:
                lines.append(f"{indent}{_key(key)}: {_scalar(below)}")
        return lines
    lines = []
    for item in value:
        if isinstance(item, dict | list):
            first, *more = _yaml(item, indent + "  ")
            lines += [f"{indent}- {first.lstrip()}", *more]
        else:
            lines.append(f"{indent}- {_scalar(item)}")
    return lines


def _key(key: str) -> str:
    return key if key.isidentifier() else json.dumps(key)


def _scalar(value: Json) -> str:
    if not isinstance(value, str):
        return json.dumps(value)
    # IAM's own variables must reach IAM unchanged.
    text = value.replace("${", "${!").replace("arn:aws:", "arn:${AWS::Partition}:")
    text = re.sub(rf"\b({'|'.join(FILLED)})\b", lambda found: FILLED[found[0]], text)
    return json.dumps(value) if text == value else f"!Sub {json.dumps(text)}"

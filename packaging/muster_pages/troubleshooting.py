"""docs/troubleshooting.md: what people see when something is wrong, in the order they see it.

Each entry is a code of the catalogue, which has the words and the cure; a note may say more.
"""

import re
from typing import NamedTuple

from muster_common.messages.host import USER_DATA_CORRECT
from muster_common.messages.message import Message
from muster_pages.messages import catalogue, plain

PARAMETER = re.compile(r"(?<!\{)\{(\w+)\}(?!\})")
# Names of parameters that say little outside of the source.
_CAPITALS = {"free": "NAME", "member": "NODE", "first": "NODE"}


class Section(NamedTuple):
    """A part of the page.

    Attributes:
        title: the heading.
        shown: when people see these messages.
        entries: code of the message -> what to add to its cure, "" for nothing.
    """

    title: str
    shown: str
    entries: dict[str, str]


_HEAD = """# Troubleshooting

Type `muster status` on any node. It says what is wrong, and after `next` or `fix` what to type.
`muster doctor` finds more: it tries the ports, the permissions and the settings of this node.

To find a message here, **search this page for some of its words**. `…` stands for a name or a
number, and words in CAPITALS for what you fill in; `muster status` has them filled in. The code
in brackets is the one of `muster status --json`.

Until the cluster is formed, a node in phase `waiting` continues by itself when the cause is gone.
In phase `failed` it needs you.

This page has what goes wrong most. [messages.md](messages.md) lists everything,
[operations.md](operations.md) explains more about a running cluster. Written by `make pages`.
"""
_TAIL = """## An image is not made

`muster image` and `muster seal` say these where you type them.

**EC2 could not import the disk**: …KMS… or …encrypt…
- type `muster image prepare --kms-key ARN`, with the key that
  `aws ec2 get-ebs-default-kms-key-id` names; it must be enabled

**EC2 could not import the disk**: …access denied…, …403… or …404…
- type `muster image prepare`: the import's role may not read the bucket

**EC2 could not import the disk**: anything else
- type `qemu-img check FILE`

**FILE: the host name of an instance, which every clone would have**, or another trace of a node
- type `sudo muster seal` before you capture the disk, then `sudo muster seal --check`

## Still stuck

```sh
muster events                    # what happened since musterd started
journalctl -u musterd -u 'muster-helper@*' -n 100
sudo muster timeline             # every node, from its boot
```

If `muster` itself cannot reach musterd: `systemctl status musterd`.
"""


SECTIONS = (
    Section(
        "The node does not know who it is",
        "In the first minute after the boot.",
        dict.fromkeys(
            (
                "aws-metadata-silent",
                "aws-metadata-off",
                "aws-tags-not-in-metadata",
                "node-ipv4-missing",
                "node-host-name-missing",
                "node-host-name-invalid",
                "node-image-not-sealed",
                "node-record-broken",
            ),
            "",
        ),
    ),
    Section(
        "The node does not know which cluster you want",
        "The spec comes from the instance's tags, its user data and /etc/muster/muster.toml.",
        dict.fromkeys(
            (
                "spec-no-cluster-name",
                "spec-tag-unusable",
                "spec-key-unknown",
                "spec-key-unusable",
                "spec-file-not-toml",
                "spec-file-unreadable",
            ),
            "",
        ),
    ),
    Section(
        "User data is not understood",
        "Stop the instance, correct its user data, start it again: [user-data.md](user-data.md) has"
        " the commands.",
        dict.fromkeys(
            sorted(
                message.code
                for name, message in catalogue().items()
                if name.startswith("USER_DATA_")
            ),
            "",
        ),
    ),
    Section(
        "AWS does not let the node in",
        "After a change in AWS the node continues by itself, within a minute or two.",
        dict.fromkeys(
            (
                "aws-no-credentials",
                "aws-credentials-rejected",
                "aws-unreachable",
                "aws-denied",
                "aws-denied-explicitly",
                "aws-denied-by-organization",
                "aws-denied-by-boundary",
                "aws-denied-by-endpoint",
                "aws-denied-by-resource",
                "aws-denied-by-session",
                "token-secret-without-value",
                "token-secret-deleted",
                "token-secret-key-denied",
                "token-secret-key-unusable",
            ),
            "",
        ),
    ),
    Section(
        "The founders do not come together",
        "The founders are the first instances with the tag, as many as `size` says.",
        dict.fromkeys(
            (
                "ec2-own-instance-unlisted",
                "ec2-instances-too-few",
                "peer-unreachable",
                "peer-not-proven",
                "peer-caller-not-member",
                "peer-of-other-version",
                "peer-host-name-shared",
                "member-host-name-unusable",
                "peer-spec-differs",
                "founding-final",
            ),
            "",
        )
        | {
            "node-host-name-changed": "nothing to do: the node takes the new name",
            "wait-peers": "if one is stopped, start it; if it is gone for good, terminate it, and"
            " the next instance takes its place",
            "phase-not-a-founder": "nothing to do: it joins when the cluster is formed",
        },
    ),
    Section(
        "The node cannot be part of a cluster yet",
        "muster checks the node before there is a cluster.",
        dict.fromkeys(
            (
                "aws-stop-protected",
                "aws-spot-one-time",
                "aws-root-not-on-ebs",
                "corosync-conf-foreign",
                "host-aws-cli-missing",
                "host-aws-cli-elsewhere",
                "host-agent-missing",
                "host-unit-unusable",
                "host-service-masked",
                "host-firewall-not-changed",
                "host-proxy-hides-metadata",
            ),
            "",
        )
        | {"host-package-missing": "`muster status` has the command for this system"},
    ),
    Section(
        "An address or a disk cannot work",
        "muster checks them before there is a cluster, too.",
        dict.fromkeys(
            (
                "spec-address-in-use",
                "spec-address-outside-subnet",
                "spec-address-in-several-subnets",
                "spec-addresses-too-many",
                "spec-elastic-ip-unknown",
                "spec-elastic-ip-in-use",
                "spec-elastic-ips-exhausted",
                "spec-interfaces-differ",
                "spec-route-missing",
                "spec-source-dest-check-on",
                "spec-volume-without-multi-attach",
                "spec-volume-in-other-zone",
                "spec-volumes-too-many",
            ),
            "",
        ),
    ),
    Section(
        "A new node does not join",
        "No node joins while a member is away: start that member, or terminate it.",
        dict.fromkeys(
            (
                "join-spec-differs",
                "add-node-name-taken",
                "add-node-cluster-full",
                "join-members-terminated",
                "founding-spec-differs",
                "member-removed",
            ),
            "",
        ),
    ),
    Section(
        "A running cluster has a problem",
        "The phase is `formed`; `muster status` lists these under `Problems`.",
        dict.fromkeys(
            (
                "cluster-not-quorate",
                "member-offline",
                "member-unclean",
                "fence-awaits-ec2",
                "fence-failing",
                "stack-hung",
                "member-hung",
                "stack-failed",
                "recovery-needs-quorum",
                "cluster-view-missing",
                "cluster-below-size",
                "instance-cannot-join",
                "address-unreachable",
                "member-stopped",
                "member-fenced",
                "fence-failed",
                "fencing-unproven",
                "address-views-differ",
                "resource-not-running",
                "resource-disabled",
                "maintenance-mode",
                "cluster-stops-everything",
                "node-on-standby",
                "node-unhealthy",
                "move-prefers",
                "spec-changed",
            ),
            "",
        ),
    ),
    Section(
        "Only `muster doctor` says it",
        "These work today, and fail on a bad day.",
        dict.fromkeys(
            (
                "peer-port-blocked",
                "peer-group-blocks-in",
                "host-firewall-closed",
                "aws-scaling-group-acts",
                "aws-floating-ip-configured",
                "aws-spot-interrupted",
                "aws-metadata-v1",
                "aws-zone-with-majority",
                "peer-clock-differs",
                "peer-versions-differ",
            ),
            "",
        ),
    ),
)


def page() -> str:
    """Return the page.

    Raises:
        KeyError: the catalogue has no such code.
    """
    known = {message.code: message for message in catalogue().values()}
    parts = [_HEAD]
    for section in SECTIONS:
        parts.append(f"## {section.title}\n\n{section.shown}\n")
        parts += [_entry(known[code], note) for code, note in section.entries.items()]
    return "\n".join([*parts, _TAIL])


def _entry(message: Message, note: str) -> str:
    why = "" if _only_parameters(message.why) else f": {_seen(message.why)}"
    fix = message.fix.removesuffix(USER_DATA_CORRECT)  # said once, above them
    cure = "" if _only_parameters(fix) else _typed(fix)
    lines = [f"**{_seen(message.what)}**{why} ({message.code})"]
    lines += [f"- {each}" for each in (cure, note) if each]
    return "\n".join(lines) + "\n"


def _only_parameters(text: str) -> bool:
    return not PARAMETER.sub("", text).strip()


def _seen(text: str) -> str:
    """Return the words on the screen, with `…` for what changes."""
    return _unescaped(PARAMETER.sub("…", text))


def _typed(text: str) -> str:
    """Return what to do, with words in capitals for what changes."""
    return _unescaped(PARAMETER.sub(lambda found: _CAPITALS.get(found[1], found[1].upper()), text))


def _unescaped(text: str) -> str:
    return plain(text.replace("{{", "{").replace("}}", "}"))

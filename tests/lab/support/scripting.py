"""The scripts of docs/reference/scripting.md, today's and the last release's, and Ansible."""

import json
import os
import shlex
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from guides import fenced, page
from muster_lab.client import CHECKOUT, Lab
from muster_lab.views import Node
from observe import PATIENCE

# What a script does -> the words by which it is recognised. tests/lab/life has a test for each.
PURPOSES = {
    "wait": "if muster wait",
    "addresses": "jq -r '.addresses[]",
    "replicas": "jq -r '.replicas[]",
    "nightly": "run-the-nightly-job",
    "banner": "jq -r '.findings[]",
    "follow-incidents": 'IN("lost"',
    "python-status": "Client().status()",
    "python-wait": "Client().wait(",
    "python-problems": "Client().problems()",
    "deploy": "/usr/local/bin/deploy",
    "form": "muster join --wait",
}


@dataclass(frozen=True)
class Script:
    """A script, word for word, and the newest version of the page that has it."""

    version: str
    text: str

    @property
    def purposes(self) -> list[str]:
        return [purpose for purpose, words in PURPOSES.items() if words in self.text]

    def __str__(self) -> str:
        return self.version


def _split(text: str) -> Iterator[str]:
    for block in fenced(text, "sh"):
        yield from (f"{paragraph.strip()}\n" for paragraph in block.split("\n\n"))
    yield from (*fenced(text, "python"), *fenced(text, "yaml"))


def published() -> list[Script]:
    """Return every distinct script, today's first."""
    samples = sorted(CHECKOUT.glob("tests/released/*/scripting.txt"), reverse=True)
    pages = {"current": page("reference/scripting")}
    pages |= {path.parent.name: path.read_text(encoding="utf-8") for path in samples}
    found: dict[str, Script] = {}
    for version, content in pages.items():
        for text in _split(content):
            found.setdefault(text, Script(version, text))
    return list(found.values())


def scripts(purpose: str) -> list[Script]:
    """Return the distinct versions of one script."""
    return [script for script in published() if purpose in script.purposes]


def playbook(lab: Lab, nodes: Sequence[Node], text: str, folder: Path) -> None:
    """Run a playbook with this machine's Ansible on the nodes, as the group `cluster`."""
    hosts = {}
    for node in nodes:
        # The nodes have no sshd. The last argument of ssh is the remote command.
        ssh = folder / f"ssh-{node.hostname}"
        shell = shlex.join(lab.node_command(node.instance_id, ["sh", "-c"]))
        ssh.write_text(f'#!/bin/bash\nexec {shell} "${{@: -1}}"\n', encoding="utf-8")
        ssh.chmod(0o755)
        hosts[node.hostname] = {"ansible_ssh_executable": str(ssh)}
    common = {"ansible_user": "root", "ansible_python_interpreter": "/usr/bin/python3"}
    inventory = json.dumps({"cluster": {"hosts": hosts, "vars": common}})
    (folder / "inventory.json").write_text(inventory, encoding="utf-8")
    (folder / "playbook.yaml").write_text(text, encoding="utf-8")
    settings = {
        "ANSIBLE_PIPELINING": "true",
        "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
        "HOME": str(folder),
        "LC_ALL": "C.UTF-8",
        "PATH": os.environ["PATH"],
    }
    done = subprocess.run(
        ["ansible-playbook", "--inventory", "inventory.json", "playbook.yaml"],
        cwd=folder,
        env=settings,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=PATIENCE + 60,
    )
    assert done.returncode == 0, done.stdout + done.stderr

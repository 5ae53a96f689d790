"""Runs every command of the guides verbatim, on a node or in the bastion.

The cluster is that of docs/reference/aws-cli.md, with its user data, policy and launch command.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from grown import until_rebooted
from guides import blocks, commands, page
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_lab.recipe import suite
from observe import bring, ids, own_lab, said, status, until, wait_for, wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]

# tests/lab/life runs those of scripting.md.
PAGES = (
    "quickstart",
    "reference/aws-cli",
    "operations",
    "reference/operations",
    "backups",
    "recovery",
    "reference/journal",
    "upgrading",
    "reference/security-peers",
)
# These begin whole blocks.
OF_POSTGRESQL = ("SECRET=muster/postgres/db", "sudo -u postgres psql")
OF_EFS = ("VAULT=", "JOB=")
OF_UPGRADE = ('aws s3 cp "$PACKAGE"', "muster check db/")
# What is run elsewhere, by its first words.
ELSEWHERE = {
    "make demo": "tooling/test_demo.py",
    "make deb": "packaging/test_reproducible.py",
    **dict.fromkeys(
        ("pipx install .", "muster drill --cluster db"), "terraform/test_first_cluster.py"
    ),
    **dict.fromkeys(("muster init", "tofu -chdir=db"), "terraform/test_first_database.py"),
    **dict.fromkeys(
        (
            *("sudo muster backup --list", "sudo muster backup --s3", "sudo muster backup s3://"),
            "sudo muster restore --dry-run s3://",
        ),
        "operations/test_backup_to_s3.py",
    ),
    **dict.fromkeys(OF_POSTGRESQL, "postgresql/test_break_in.py"),
    **dict.fromkeys(("muster data ", "muster logs --cluster"), "terraform/test_first_database.py"),
    **dict.fromkeys(OF_EFS, "terraform/test_kept_data.py"),
    **dict.fromkeys((*OF_UPGRADE, "curl --fail --output ~/"), "terraform/test_upgrade_guide.py"),
    "sudo muster token rotate": "security/test_rotation_confirmed.py",
    "sudo muster join --cluster web": "operations/test_recovery.py",
}
# Steps 3 to 5 of aws-cli.md, which the fixture runs.
SETUP = [
    each for each in blocks("reference/aws-cli", "sh") if re.search("^aws ", each, re.MULTILINE)
]
ON_EVERY_MEMBER = ("sudo pcs pcsd deauth", "sudo sh -c '(echo pacemaker")
# Exit codes besides 0 that are an answer.
ALSO = {
    "muster doctor": {1},  # it found something
    "journalctl MUSTER_KIND=finding": {1},  # nothing went wrong
}
# An update for `--patch`, whose script would start a service.
REPOSITORY = r"""
mkdir -p /srv/updates /root/probe/DEBIAN && cd /srv/updates
printf '[Service]\nType=oneshot\nExecStart=touch /root/started\n' \
    > /etc/systemd/system/probe.service
for version in 1 2; do
    printf 'Package: probe\nVersion: %s\nArchitecture: all\nMaintainer: lab\nDescription: probe\n' \
        $version > /root/probe/DEBIAN/control
    dpkg-deb --build /root/probe probe.deb
    [ $version = 2 ] || dpkg --install probe.deb
    printf '#!/bin/sh\nsystemctl restart probe.service\n' > /root/probe/DEBIAN/postinst
    chmod 755 /root/probe/DEBIAN/postinst
done
{
    cat /root/probe/DEBIAN/control
    echo "Filename: ./probe.deb"
    echo "Size: $(wc -c < probe.deb)"
    echo "SHA256: $(sha256sum < probe.deb | cut -d' ' -f1)"
} > Packages
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/updates ./' > /etc/apt/sources.list
"""
SECONDS = 5  # for a command that follows what happens; `timeout` then ends it with 124
# What a node of the lab has not: root needs no sudo there, and there is one network to log in to.
ON_A_NODE = """
sudo() { "$@"; }
ssh() { shift; "$@"; }
export EDITOR=/root/editor
cd /root
"""
EDITOR = '#!/bin/sh\nprintf "[cluster]\\nedition = 6\\n" >> "$1"\n'  # as upgrading.md asks
# Files go to its own /tmp: it begins in this checkout.
BASTION = "cd /tmp\nIMAGE=ami-00000000000000001\nCLIENTS=10.0.0.0/8\n" + "".join(
    f"{name}=$(aws ec2 describe-{kind} --query '{path}' --output text)\n"
    for name, kind, path in (
        ("SUBNET", "subnets", "Subnets[0].SubnetId"),
        ("GROUP", "security-groups", "SecurityGroups[0].GroupId"),
        ("ALLOCATION", "addresses", "Addresses[0].AllocationId"),
    )
)


def planned() -> list[str]:
    """The commands of planned work that leave the members as they are.

    One node is patched instead of all, and that stands for its plain reboot: tests/lab/life has the
    rolling reboot. `make chaos` stops and starts the cluster.
    """
    table = (
        page("reference/operations")
        .partition("## Planned work")[2]
        .partition("| measure a move")[0]
    )
    found = re.findall(r"`((?:sudo )?muster [^`]*)`", table)
    found.remove("sudo muster reboot NODE")
    return [each.replace("reboot --all", "reboot NODE") for each in found]


@dataclass
class QuickStart:
    """The cluster of aws-cli.md, and what the guides' words in capitals stand for in it."""

    lab: Lab
    nodes: list[str]
    wrong: list[str] = field(default_factory=list)

    def filled(self, command: str) -> str:
        """Put names in where a guide has a word in capitals, and this lab's release of Debian."""
        last = self.lab.node(self.nodes[-1])
        ident = last.instance_id if command.startswith("aws") else "fence-web"
        names = {"NODE": last.hostname, "ID": ident, "GROUP": "networking-group"}
        names |= {"ROLE": "muster-node", "musterd/NAME": "musterd/web"}
        command = command.replace("INSTANCE...", " ".join(self.nodes))
        command = command.replace("i-0123456789abcdef0", last.instance_id)
        for word, meant in names.items():
            command = re.sub(rf"(?<![\w$\"/]){word}(?![\w=])", meant, command)
        return command.replace("+deb12_", f"+deb{suite().release}_")

    def run(self, command: str, node: str) -> None:
        """Run it, and note when it does not end well."""
        script = self.filled(command)
        expected = {0}.union(*(codes for words, codes in ALSO.items() if command.startswith(words)))
        if re.match(r"muster \w+ --(follow|watch)", script):  # until somebody has seen enough
            script, expected = f"timeout {SECONDS} {script}", expected | {124}
        if re.search(r"^aws |aws (iam|secretsmanager) ", script):
            done = self.lab.outside("bash", "-ec", BASTION + script, check=False)
        else:
            done = self.lab.run(node, "bash", "-c", ON_A_NODE + script, check=False, timeout=300)
        print(f"$ {script}\n{done.stdout}{done.stderr}")
        if done.returncode not in expected:
            self.wrong.append(f"{script}: ended with {done.returncode}: {done.stderr[-500:]}")


def _policy(user_data: str) -> str:
    """Run step 2 of aws-cli.md and return the policy."""
    [step] = [each for each in blocks("reference/aws-cli", "sh") if "muster policy" in each]
    with TemporaryDirectory() as folder:
        Path(folder, "web.yaml").write_text(user_data, encoding="utf-8")
        script = f'muster() {{ {sys.executable} -m muster "$@"; }}\n{step}'
        subprocess.run(["sh", "-ec", script], cwd=folder, check=True)
        return Path(folder, "node-policy.json").read_text(encoding="utf-8")


@pytest.fixture(scope="module")
def web() -> Iterator[QuickStart]:
    with own_lab("guides") as lab:
        address = lab.aws("ec2", "allocate-address", "--query", "PublicIp", "--output", "text")
        given = blocks("reference/aws-cli", "yaml")[0].replace(
            "203.0.113.10", address.stdout.strip()
        )
        # Each command in the bastion has a /tmp of its own.
        files = 'cat > /tmp/web.yaml\nprintf %s "$0" > /tmp/node-policy.json\n'
        script = "".join((files, BASTION, *SETUP))
        lab.outside("sh", "-euc", script, _policy(given), stdin=given, timeout=300)
        nodes = ids(lab.nodes())
        assert len(nodes) == 3
        wait_for(lab, "healthy", nodes)
        lab.wait_boot()
        yield QuickStart(lab, nodes)


def test_quick_starts_user_data_forms_the_cluster(web: QuickStart) -> None:
    found = status(web.lab, web.nodes[0])
    assert (found["cluster"]["name"], len(found["nodes"])) == ("web", 3)
    assert "web" in {each["id"] for each in found["resources"]}
    [address] = found["addresses"]
    assert (address["private_ip"], address["agrees"]) == ("10.0.0.68", True)


def do_planned_work(web: QuickStart) -> None:
    lab, nodes, last = web.lab, web.nodes, web.nodes[-1]
    lab.run(last, "sh", "-euc", REPOSITORY)
    assert len(planned()) >= 5
    lab.sync()
    for command in planned():
        before = {last: lab.node(last).leader}
        web.run(command, nodes[0])
        assert web.wrong == []
        if "muster reboot" in command:
            until_rebooted(lab, before)
            until(lab, nodes[0], lambda now: not now["findings"])
        wait_for(lab, "healthy", nodes[:2])
    lab.wait_boot()
    wait_for(lab, "healthy", nodes)
    assert said(lab, last, "dpkg-query", "--show", "--showformat=${Version}", "probe") == "2"
    assert said(lab, last, "find", "/root", "-name", "started") == ""


def test_commands_of_the_guides_succeed(web: QuickStart) -> None:
    lab, first = web.lab, web.nodes[0]
    do_planned_work(web)  # it leaves the fence and the reboots that later commands ask about
    package = newest_package(CHECKOUT)
    bring(lab, first, package, f"/root/{package.name}")
    lab.run(first, "cp", f"/root/{package.name}", "/root/muster.deb")
    lab.run(first, "sh", "-c", "cat > /root/web.yaml", stdin=blocks("reference/aws-cli", "yaml")[0])
    lab.run(first, "install", "-m", "755", "/dev/stdin", "/root/editor", stdin=EDITOR)
    whole = OF_POSTGRESQL + OF_EFS + OF_UPGRADE
    typed = [
        (name, command)
        for name in PAGES
        for block in blocks(name, "sh")
        if block not in SETUP
        for command in ([block] if block.startswith(whole) else commands(block))
    ]
    skipped = set()
    for name, command in typed:
        known = [words for words in ELSEWHERE if command.startswith(words)]
        skipped.update(known)
        if command.startswith(ON_EVERY_MEMBER):
            for node in web.nodes:
                web.run(command, node)
        elif not known:
            print(f"--- {name}.md")
            # The one thing that is asked of the node that was fenced.
            web.run(command, web.nodes[-1] if " -b -1 " in command else first)
    assert web.wrong == []
    assert skipped == ELSEWHERE.keys()
    wait_for(lab, "healthy", web.nodes)
    reach = partial(lab.run, first, "pcs", "status", "pcsd", check=False)
    wait_until(lab, lambda: reach().returncode == 0, "pcs reaches all with its new token")

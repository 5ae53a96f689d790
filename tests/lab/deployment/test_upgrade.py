"""Upgrades, removes and reinstalls the package on a running cluster; Pacemaker is unaffected."""

import re
import subprocess
from pathlib import Path
from xml.etree.ElementTree import XML

import pytest

from kinds.web import ADDRESS, PAIR, SERVICE, spec
from muster_cli import refusal
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import bring, configuration, epoch, ids, status
from spec_changes import push
from typed import type_on

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.soak,
    pytest.mark.kind(PAIR),
    pytest.mark.destructive,
    pytest.mark.timeout(1500),
]

NEWER = "99.0"
OURS = (
    "muster-watch muster-rejoin muster-user-data"
    " musterd-status.socket musterd-admin.socket muster-helper.socket"
)
STARTED = "systemctl show --property=Id,ActiveState,ActiveEnterTimestampMonotonic,MainPID"
MEMORY = "/var/lib/musterd/record.json"
AWSVIP = f"privip-{ADDRESS.replace('.', '-')}"
# Without muster-aws, only a failed monitor shows that the address is lost.
WITHOUT_WRAPPER = (
    "sudo pcs resource op remove ID monitor",
    "sudo pcs resource update ID awscli= op monitor interval=60s timeout=60s",
)
APPLICATION = Path("usr/lib/muster/app")
# What a later version may add: a key of the spec, a word of the hello, a word of a node's facts.
ADDED = {
    "muster_spec/spec/sections/cluster_tables.py": ("    token_ms: ", "    join_ms: int = 50\n"),
    "musterd/interfaces/peer_protocol.py": (
        "    applied: ByWord",
        '    later: tuple[str, ...] = ("word",)\n',
    ),
    "muster_spec/protocol/node_facts.py": ("    lingering: Many", '    seen_later: str = "fact"\n'),
}


def newer(package: Path, folder: Path) -> Path:
    """The package under a higher version, with a little more to say in it."""
    tree, made = folder / "tree", folder / "newer.deb"
    subprocess.run(["dpkg-deb", "--raw-extract", str(package), str(tree)], check=True)
    control = tree / "DEBIAN/control"
    words = re.sub(r"^Version: .*$", f"Version: {NEWER}", control.read_text(), flags=re.MULTILINE)
    control.write_text(words)
    for name, (after, added) in ADDED.items():
        code = tree / APPLICATION / name
        kept = code.read_text()
        [line] = [each for each in kept.splitlines(keepends=True) if each.startswith(after)]
        code.write_text(kept.replace(line, line + added))
    build = ["dpkg-deb", "--root-owner-group", "-Zgzip", "-z1", "--build", str(tree), str(made)]
    subprocess.run(build, check=True, stdout=subprocess.DEVNULL)
    return made


def state(cluster, node):
    """Return what no change of the package may touch."""
    units = cluster.run(node, f"{STARTED} corosync pacemaker pcsd")
    return units, configuration(cluster.lab, node), epoch(cluster.lab, node)


def test_later_release_joins_and_its_installation_restarts_only_musterd(cluster, tmp_path):
    lab, founders = cluster.lab, ids(cluster.nodes)
    package = newer(newest_package(CHECKOUT, lab.suite), tmp_path)
    [newcomer] = cluster.launch(built=lab.prepare(package=package))
    cluster.healthy()
    assert '"join_ms": 50' in cluster.run(newcomer, "muster config --json")

    def kept(node):
        since = status(lab, node)["since"]
        return state(cluster, node), cluster.run(node, f"{STARTED} {OURS}"), since

    for node in founders:
        before = kept(node)
        bring(lab, node, package, "/root/newer.deb")
        cluster.run(node, "dpkg --install /root/newer.deb")
        cluster.healthy()
        assert '"join_ms": 50' in cluster.run(node, "muster config --json")
        assert kept(node) == before


def test_package_can_be_removed_and_installed_again_once_other_agents_do_its_work(cluster):
    lab, dc = cluster.lab, cluster.dc()
    unit = f'agent = "systemd:{SERVICE}"'
    text = spec(size=2, distribution=True).replace(unit, f"{unit}\nnative_agent = true")
    push(lab, dc.instance_id, text)
    type_on(lab, dc, "sudo muster apply --prune")
    cluster.settle()
    assert "upgrading.md" in refusal(cluster, dc, "dpkg --remove muster")
    for command in WITHOUT_WRAPPER:
        type_on(lab, dc, command, ID=AWSVIP)
    cluster.settle()
    cib = XML(configuration(lab, dc.instance_id))
    monitors = cib.iterfind(f".//*[@id='{AWSVIP}']//op[@name='monitor']")
    assert [(each.get("interval"), each.get("on-fail")) for each in monitors] == [("60s", None)]

    holder = cluster.holder()
    node, other = ids([holder, *cluster.others(holder)])
    limited = "grep -s max_attempts /root/.aws/config || true"
    cluster.until(lambda: cluster.run(node, limited), "the attempts of fence_aws are limited")
    cluster.healthy()
    before, memory = state(cluster, node), cluster.run(node, f"cat {MEMORY}")

    cluster.run(node, "dpkg --remove muster")
    assert (state(cluster, node), cluster.run(node, f"cat {MEMORY}")) == (before, memory)
    assert "ActiveState=active" not in cluster.run(node, f"{STARTED} musterd {OURS}")
    assert status(lab, other)["cluster"]["quorate"]
    cluster.run(node, f"crm_resource --resource {AWSVIP} --force-check")
    assert cluster.holder() == holder

    bring(lab, node, newest_package(CHECKOUT, lab.suite), "/root/muster.deb")
    cluster.run(node, "dpkg --install /root/muster.deb")
    cluster.healthy()
    assert (state(cluster, node), status(lab, node)["cluster"]["uuid"]) == (before, cluster.uuid)

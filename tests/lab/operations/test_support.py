"""Support tools on real nodes: the report, sos, a new token, backup and restore."""

import configparser
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import debian_packages
from muster_common.redaction import HIDDEN
from muster_lab import enter
from muster_lab.client import Lab
from musterd.security.cluster_token import parse_secret, token_name
from observe import said, status, until, wait_for
from vault import CLUSTER, Vault, canaries, founded
from witness import Canary, Place, found

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

PLANTED = "correct-horse-battery"
# A password that somebody has put into the cluster, where the report finds it in many places.
PLANT = (
    *("pcs", "resource", "create", "planted", "ocf:pacemaker:Dummy"),
    *(f"password={PLANTED}", "--force"),
)
SPEC = '[cluster]\nname = "lost"\nsize = 2\n[fencing]\nprove = "none"\n'


@pytest.fixture(scope="module")
def vault() -> Iterator[Vault]:
    with founded() as made:
        said(made.lab, made.nodes[0], *PLANT)
        yield made


def from_node(lab: Lab, node: str, path: str) -> Path:
    """Return where a node's file is on this machine."""
    return lab.layout.disks / node / "upper" / path.lstrip("/")


def unpacked(archive: Path, folder: Path) -> Path:
    """Unpack an archive; return the only folder in it."""
    with tarfile.open(archive) as opened:
        opened.extractall(folder, filter="data")
    [inside] = folder.iterdir()
    return inside


def test_no_secret_of_the_cluster_is_in_its_report(vault: Vault, tmp_path: Path) -> None:
    lab, (node, other) = vault.lab, vault.nodes
    said(lab, node, "logger", "--tag", "pcsd", f"Authorization: Bearer {PLANTED}")
    said(lab, node, "muster", "report", "--output", "/root/report.tar.gz")
    archive = from_node(lab, node, "/root/report.tar.gz")
    assert archive.stat().st_mode & 0o777 == 0o600
    inside = unpacked(archive, tmp_path)
    secrets = [*canaries(vault), Canary("the planted one", PLANTED.encode())]
    assert set(found(secrets, [Place("report", tmp_path)])) == set()
    assert HIDDEN in (inside / "cib.xml").read_text("utf-8")
    assert "planted" in (inside / "crm_mon.txt").read_text("utf-8")
    names = {each["name"]: each["instance_id"] for each in status(lab, node)["nodes"]}
    [away] = [name for name, instance in names.items() if instance == other]
    assert f"=== {away} ===" in (inside / "members.txt").read_text("utf-8")
    assert 'missing">' not in (inside / "index.html").read_text("utf-8")


def test_sos_collects_the_report(vault: Vault) -> None:
    """Debian's sosreport, with the plugin that the package has brought."""
    lab, node = vault.lab, vault.nodes[0]
    debian_packages.install(lab, [node], ["sosreport"])
    words = ("--batch", "--build", "--only-plugins", "muster", "--tmp-dir", "/root")
    print(said(lab, node, "sos", "report", *words))
    collected = from_node(lab, node, "/root").glob("sos*/sos_commands/muster/*")
    names = {path.name for path in collected}
    assert {"muster_status", "muster_history", "muster-report.tar.gz"} <= names


def test_a_deleted_resource_comes_back_from_the_backup(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    said(lab, node, "muster", "backup", "--output", "/root/backup.tar.gz")
    said(lab, node, "pcs", "resource", "delete", "planted")
    shown = said(lab, node, "muster", "restore", "--dry-run", "/root/backup.tar.gz")
    assert "+ primitive planted" in shown
    assert PLANTED not in shown
    assert "planted" not in said(lab, node, "cibadmin", "--query", "--scope", "resources")
    said(lab, node, "muster", "restore", "/root/backup.tar.gz")
    until(lab, node, lambda now: "planted" in {one["id"] for one in now["resources"]})
    assert "like the backup" in said(lab, node, "muster", "restore", "/root/backup.tar.gz")


def test_the_token_is_exchanged_while_the_cluster_runs(vault: Vault) -> None:
    lab, node = vault.lab, vault.nodes[0]
    query = ("--secret-id", f"musterd/{CLUSTER}", "--query", "SecretString", "--output", "text")

    def secret() -> str:
        return lab.aws("secretsmanager", "get-secret-value", *query).stdout

    before = secret()
    refused = lab.run(node, "muster", "token", "rotate", check=False)
    assert (refused.returncode, secret()) == (1, before)  # the nodes' role may not write it
    profile = configparser.ConfigParser()
    profile.read(enter.credentials(lab.layout))
    variables = [f"{key.upper()}={value}" for key, value in profile["default"].items()]
    rotate = ("env", *variables, "muster", "token", "rotate")
    other = vault.nodes[1]
    said(lab, other, "pcs", "cluster", "stop", "--force")
    for each in vault.nodes:  # one has no Pacemaker, the other misses a member
        assert (lab.run(each, *rotate, check=False).returncode, secret()) == (1, before)
    said(lab, other, "pcs", "cluster", "start")
    wait_for(lab, "healthy", vault.nodes)
    print(lab.run(node, *rotate, timeout=600).stdout)
    [new] = parse_secret(secret()).trust
    assert new.text() not in before
    wanted = [[token_name(new)]] * 2
    for each in vault.nodes:
        until(lab, each, lambda now: [one["tokens"] for one in now["nodes"]] == wanted)
    wait_for(lab, "healthy", vault.nodes)

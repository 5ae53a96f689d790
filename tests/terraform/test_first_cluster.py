"""The manual's commands, word for word, from a built package to a passed drill and a change.

muster is installed outside the checkout, and the nodes boot Debian's own image.
"""

import json
import os
import subprocess

import pytest

from clusters import Cluster
from muster.init import bundle
from muster_bench.visits import visited
from muster_lab.client import CHECKOUT
from observe import wait_until
from scaled import (
    denied,
    holders,
    settled,
)
from source_tree import workstation_python
from typed import block_with, destroy, drill_new_cluster, type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(7200)]

ADDRESS = "192.168.100.10"  # the first choice of `muster init`


def install(folder, source):
    """Install the command as pipx does; return the directory that has it."""
    subprocess.run([workstation_python(), "-m", "venv", folder], check=True)
    pip = [folder / "bin/pip", "--quiet", "--disable-pip-version-check"]
    wanted = f"git+file://{CHECKOUT}"
    if source == "wheel":
        subprocess.run([*pip, "wheel", "--no-deps", "--wheel-dir", folder, CHECKOUT], check=True)
        [wanted] = folder.glob("muster-*.whl")
    subprocess.run([*pip, "install", wanted], check=True)
    return folder / "bin"


def lose_address(cluster, node, address):
    def list_restarts():
        entries = json.loads(cluster.run(node, "muster history --json"))["happenings"]
        return [each for each in entries if each["kind"] == "restart"]

    before = list_restarts()
    cluster.run(node, f"ip address flush to {address}")
    wait_until(cluster.lab, lambda: list_restarts() != before, "history has the restart")
    [restart] = (each for each in list_restarts() if each not in before)
    assert restart["started"][0]["outage"] > 0


def test_readme_ends_in_a_passed_drill_and_apply_changes_the_running_cluster(tmp_path):
    *creation, drill = block_with("README.md", "muster init nginx")
    assert len(creation) <= 3
    programs = install(tmp_path / "venv", "wheel")
    with workstation(tmp_path, "first", extra=["nginx"], programs=programs) as (lab, shell):
        for command in creation:
            type_in(shell, command)
        assert drill_new_cluster(lab, shell, drill) == "unproven"
        lose_address(Cluster(lab, settled(lab, timeout=120)), holders(lab)[-1], ADDRESS)

        cluster = Cluster(lab, settled(lab, timeout=120))
        mark = cluster.mark()
        with (shell.folder / "web/muster.toml").open("a") as spec:
            spec.write("\n[resource-defaults]\nresource-stickiness = 150\n")
        type_in(shell, "tofu -chdir=web apply")
        assert "resource-stickiness=150" in cluster.run(cluster.dc(), "pcs resource defaults")
        assert (cluster.disturbances(mark), len(lab.nodes()), denied(lab)) == ([], 3, set())
        with visited(lab, ADDRESS) as visits:
            wait_until(lab, visits.answers, "nginx answers", 30)

        assert destroy(lab, shell, "web") == set()


@pytest.mark.no_nodes
def test_installation_from_git_runs_and_has_the_files_of_init(tmp_path):
    folder = install(tmp_path, "git")
    subprocess.run([folder / "muster", "init", "--help"], env={}, check=True)
    script = "from muster.init.bundle import files; print(*files().values(), sep='\\n')"
    paths = subprocess.check_output([folder / "python", "-Ic", script], text=True).splitlines()
    assert len(paths) == len(bundle.files())
    assert all(path.startswith(str(tmp_path)) and os.path.isfile(path) for path in paths)

"""From `muster init` to a service whose files are on EFS, and its life in three zones.

The mount is the lab's stand-in (`muster_lab.nfs`). Nothing is changed on a node.
"""

import json
import time
from contextlib import ExitStack, contextmanager

import pytest

import balancer
import file_service
from file_service import DIRECTORY, PORT, UNIT
from muster_bench import fallback
from muster_common.messages.tables.efs import EFS_REACHED
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import wait_until
from scaled import aws, denied, members, settled, uuid
from typed import type_in, workstation

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(7200)]


@pytest.fixture
def desk(tmp_path):
    with workstation(tmp_path, "efs", extra=file_service.PACKAGES) as found, ExitStack() as clients:
        yield *found, clients


def create(shell):
    (shell.folder / "files.sh").write_text(file_service.INSTALL)
    type_in(
        shell,
        f"muster init {UNIT} --vpc $VPC --package dist/{newest_package(CHECKOUT).name}"
        f" --port {PORT} --health http://localhost:{PORT}/ --data {DIRECTORY}"
        " --script files.sh --survive-zone-loss",
    )
    type_in(shell, f"tofu -chdir={UNIT} init")
    type_in(shell, f"tofu -chdir={UNIT} apply")


def test_every_file_survives_a_move_a_power_cut_a_lost_zone_and_new_nodes(desk):
    lab, shell, clients = desk
    create(shell)
    host = balancer.find(lab).dns_name
    seen = clients.enter_context(file_service.storing(lab, host))
    founders, cluster, [file_system] = members(lab), uuid(lab), file_systems(lab)
    for node in founders:
        doctor = json.loads(lab.run(node.instance_id, "muster", "doctor", "--json").stdout)
        assert [each["survives"] for each in doctor["zones"]] == ["yes"] * 3
        assert EFS_REACHED.code in {each["code"] for each in doctor["checks"]}
    seen.wait_for_commits()
    first = file_service.verified(lab, host, seen)["installed-on"]
    assert first.strip() in {node.hostname for node in founders}

    @contextmanager
    def step(name):
        fallback.await_armed(lab, settled(lab, timeout=900))
        began, old = time.time(), file_service.holder(lab, host)
        yield old
        seen.wait_for_commits(100)
        assert file_service.holder(lab, host).instance_id != old.instance_id
        files = file_service.verified(lab, host, seen)
        assert files["installed-on"] == first
        print(f"{name}: outages of {seen.pauses(began)} s, {len(files)} files", flush=True)

    with step("move"):
        type_in(shell, f"muster move --cluster {UNIT} {UNIT}")

    with step("power cut") as holder:
        lab.kill(holder.instance_id)

    # The worst case for the files: the holder lives on and can write, and EC2 cannot stop it.
    with step("lost zone") as holder:
        lab.lose_zone(holder.zone, nodes="cut")
        wait_until(lab, lambda: lab.resets(holder.instance_id), "the watchdog has fired", 120)
    assert lab.node(holder.instance_id).state != "stopped"
    lab.restore_zone(holder.zone)

    with step("replacement"):
        old, script = members(lab), shell.folder / UNIT / "setup.sh"
        script.write_text(script.read_text() + "# the next version\n")
        type_in(shell, f"tofu -chdir={UNIT} apply")
        new = settled(lab, without=old, timeout=1500)
    assert (len({node.zone for node in new}), uuid(lab), denied(lab)) == (3, cluster, set())

    type_in(shell, f"tofu -chdir={UNIT} destroy")
    assert {node.state for node in lab.nodes()} == {"terminated"}
    assert file_systems(lab) == [file_system]


def file_systems(lab):
    return aws(lab, "efs describe-file-systems", "FileSystems[?Encrypted].FileSystemId")

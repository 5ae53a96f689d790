"""The examples of user data, one per instance, in a founding that loses its leader."""

from email import message_from_string

import pytest

from muster_lab.client import CHECKOUT
from muster_user_data.refusals import Refusal
from observe import decides, decisions, following, ids, leads, own_lab, said, status, tags, until
from troubled import FOUNDING, STEP, assert_founded_once, phases, waits_with

pytestmark = [pytest.mark.lab, pytest.mark.long]

ADDRESS = "10.0.0.68"
FOUNDERS, SURPLUS = ("join.yaml", "mapping.yaml", "write-file.yaml"), "multipart.txt"
# cloud-init's only complaint, from 23.4 on.
UNKNOWN = (
    "Error: Cloud config schema errors: muster: Additional properties are not allowed"
    " ('muster' was unexpected)"
)
JOIN_AFTER = f"""#cloud-config
runcmd:
  - {{}}
  - [muster, join, --cluster, web, --size, "2", --address, {ADDRESS}]
"""


def example(name):
    """Return an example without its Elastic IP."""
    text = (CHECKOUT / "packaging/cloud-init" / name).read_text(encoding="utf-8")
    return "".join(line for line in text.splitlines(keepends=True) if "elastic_ip" not in line)


def launch(lab, name):
    return lab.launch(1, tags=tags("web", 3), user_data=example(name).encode())[0].instance_id


def addresses(lab, node):
    return [each["private_ip"] for each in status(lab, node)["addresses"]]


def assert_cloud_init_accepts_the_examples(lab, node):
    parts = message_from_string(example(SURPLUS)).walk()
    texts = [part.get_payload() for part in parts if part.get_content_subtype() == "cloud-config"]
    check = "cat > /run/part.yaml; cloud-init schema --config-file /run/part.yaml"
    for text in (*texts, *map(example, FOUNDERS)):
        checked = lab.run(node, "sh", "-c", check, stdin=text, check=False)
        assert "Valid" in checked.stdout or UNKNOWN in checked.stderr, text


def test_examples_found_one_cluster_and_a_surplus_instance_replaces_its_terminated_leader():
    with own_lab("ways", suite="trixie") as lab:
        # No vote begins before the fourth instance has seen the three founders.
        founders = [launch(lab, name) for name in FOUNDERS]
        lab.partition(founders[0])
        waits_with(lab, founders[0])  # EC2's launch times are whole seconds
        surplus = launch(lab, SURPLUS)
        waits_with(lab, surplus, "launched earlier are the founders", *founders)
        with following(lab, founders) as feed:
            lab.heal()
            leader, _ = feed.until(leads, STEP)
            founders.remove(leader)
            _, decided = feed.until(decides, STEP, of=founders)
            lab.terminate(leader)

        members = [surplus, *founders]
        until(lab, surplus, lambda now: now["phase"] == "formed", FOUNDING)
        assert assert_founded_once(lab, members) in decided["message"]
        assert decisions(lab, surplus) == set()
        assert "founding" not in phases(lab, surplus)
        assert len({status(lab, node)["cluster"]["spec_digest"] for node in members}) == 1
        assert addresses(lab, surplus) == [ADDRESS]

        lab.wait_boot()
        for node in members:  # the exit code is 2 where the key was unknown
            assert "done" in lab.run(node, "cloud-init", "status", check=False).stdout
        assert "This host is managed" in said(lab, surplus, "cat", "/etc/motd")
        assert "formed" in said(lab, surplus, "cat", "/var/log/cloud-init-output.log")
        assert_cloud_init_accepts_the_examples(lab, surplus)


@pytest.mark.soak
def test_tags_alone_found_nothing_while_cloud_init_is_still_to_write_the_spec():
    with own_lab("late") as lab:
        late = JOIN_AFTER.format("sleep 30").encode()
        pair = ids(lab.launch(2, tags=tags("web", 2), user_data=late))
        assert_founded_once(lab, pair)
        assert addresses(lab, pair[0]) == [ADDRESS]

        never = JOIN_AFTER.format("echo stage: cluster").encode()  # YAML reads this as a mapping
        for node in ids(lab.launch(2, tags=tags("never", 2), user_data=never)):
            now = until(lab, node, lambda now: now["code"] == Refusal.COMMAND, STEP)
            assert now["cluster"]["uuid"] == ""

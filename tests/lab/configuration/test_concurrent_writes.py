"""muster's changes leave alone what an agent writes to the CIB meanwhile (ADR 81)."""

import pytest

from by_commit import choose
from kinds.web import PAIR, TRIO
from observe import count_replacements

pytestmark = [pytest.mark.lab, pytest.mark.long]

KINDS = choose((TRIO, PAIR), 1)  # they have the pcs of Debian 12 and 13
DUMMY = "ocf:pacemaker:Dummy"
BLOCKED = f"pcs resource create stuck {DUMMY} op_sleep=4 op stop timeout=2s on-fail=block"
# The helper's runner, with another writer between its read and its write.
RACE = """
import subprocess, sys
sys.path[:0] = ["/usr/lib/muster/app", "/usr/lib/muster/lib"]
from muster_helper.system.pcs_runner import PcsRunner

class RacingRunner(PcsRunner):
    def _wait(self, argv, *rest):
        if argv[0] == "pcs":
            subprocess.run(["crm_attribute", "--name=record", f"--update={line}"], check=True)
        return super()._wait(argv, *rest)

run = RacingRunner()
for line in sys.argv[1:]:
    ran = run(["pcs", *line.split()], timeout=120)
    assert ran.code == 0, (line, ran)
    assert run(["crm_attribute", "--name=record", "-Gq"], timeout=60).out.strip() == line
"""


@pytest.mark.parametrize(
    "kind", [pytest.param(each.name, marks=pytest.mark.kind(each)) for each in KINDS]
)
def test_changes_and_deletions_never_replace_the_configuration(cluster, kind):
    assert cluster.kind.name == kind
    dc = cluster.dc()
    before = count_replacements(cluster.lab, dc.instance_id)
    commands = {
        # First: the others restart the main device, and Debian 12's fencer loses the result of
        # an action while it reads a new agent's metadata.
        "stonith create spare fence_dummy pcmk_host_list=none": 'id="spare"',
        f"resource create one {DUMMY} --group extra": 'id="one"',
        f"resource create two {DUMMY}": 'id="two"',
        "resource update one fake=changed": 'value="changed"',
        "resource op add one monitor interval=77s OCF_CHECK_LEVEL=1": 'interval="77s"',
        "resource meta one priority=73": 'value="73"',
        "resource clone two": 'id="two-clone"',
        "constraint order extra then two-clone id=ordered": 'id="ordered"',
        "constraint colocation add extra with two-clone id=together": 'id="together"',
        f"node utilization {dc.hostname} cpu=74": 'value="74"',
        "stonith update fence-demo pcmk_action_limit=75": 'value="75"',
    }
    cluster.lab.run(dc.instance_id, "python3", "-Ic", RACE, *commands, timeout=300)
    changed = cluster.run(dc, "cibadmin --query --scope configuration")
    assert [line for line, effect in commands.items() if effect not in changed] == []

    cluster.run(dc, BLOCKED)
    cluster.settle()
    refused = cluster.run(dc, "! muster apply --prune stuck 2>&1")
    assert "not stopped: stuck" in refused
    cluster.run(dc, "crm_resource -r stuck --delete-parameter op_sleep; crm_resource --cleanup")
    cluster.settle()
    cluster.run(dc, "muster apply --prune together one two spare stuck")
    pruned = cluster.run(dc, "cibadmin --query --scope configuration")
    assert not any(f'id="{name}"' in pruned for name in ("one", "two-clone", "ordered", "spare"))
    assert count_replacements(cluster.lab, dc.instance_id) == before
    cluster.run(dc, "pcs stonith update fence-demo pcmk_action_limit=76")
    assert count_replacements(cluster.lab, dc.instance_id) > before, "the count cannot fail"

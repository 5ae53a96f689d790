"""Nothing that muster does takes away the last current copy of a promotable resource's data.

`ocf:pacemaker:Stateful` plays the database. It sets its score only when its role changes, so a
test makes a replica lag by lowering the score.
"""

import pytest

from incidents import promoted
from kinds.web import GROUP, TRIO
from muster_common.messages.cluster import last_copy as messages

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

VERBS = ("leave", "standby", "reboot", "fence-test")
LAGGING = -1000


@pytest.fixture
def primary(cluster):
    """The node of the promoted instance, which the service follows."""
    dc = cluster.dc()
    cluster.run(dc, "pcs resource create db ocf:pacemaker:Stateful promotable")
    cluster.until(lambda: promoted(cluster), "an instance is promoted", 60)
    cluster.run(dc, f"pcs constraint colocation add {GROUP} with Promoted db-clone")
    cluster.defer(cluster.run, dc, "pcs resource disable db-clone --wait=30")
    cluster.settle()
    return promoted(cluster)


def set_score(cluster, node, score):
    cluster.run(node, f"attrd_updater --name master-db --update={score}")
    path = f"node_attributes/node[@name='{node.hostname}']/*[@name='master-db'][@value='{score}']"
    cluster.until(lambda: cluster.state().findall(path), "the score is in the CIB", 30)


def test_commands_refuse_to_take_a_needed_copy(cluster, primary):
    (first, second), mark = cluster.others(primary), cluster.mark()

    def refusal(*words):
        done = cluster.lab.run(first.instance_id, "muster", *words, check=False)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    set_score(cluster, first, LAGGING)
    for verb in VERBS:
        assert messages.ONE_COPY_LEFT.code in refusal(verb, second.hostname)
    refusal("move", GROUP, first.hostname)
    assert messages.COPY_NOT_CURRENT.code in refusal("move", "db", first.hostname)
    set_score(cluster, second, LAGGING)
    for verb in VERBS:
        assert messages.LAST_COPY.code in refusal(verb, primary.instance_id)
    assert messages.LAST_COPY.code in refusal("reboot", "--all")
    cluster.run(first, f"muster leave --check {second.hostname}")
    assert cluster.disturbances(mark) == []

"""The only surviving copy may lack commits, so muster waits for the manual's commands."""

import re

import pytest

from guides import fill, read_recipe
from kinds.databases import ZONED
from muster_common.messages.cluster import repairs as of_repairs
from muster_common.messages.stores import postgresql as messages
from observe import status
from postgresql import BLOCK_REPLICATION, sh
from repairs import codes, keeps_waiting, repairs
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(ZONED)]

_, CONFIRM, REMOVE = read_recipe("recovery", "Force quorum")
[ACCEPT] = read_recipe("postgresql", "Accept the loss of data")


def advised(db, node, message):
    """Return the last command in the fix of a finding."""
    findings = status(db.lab, node.instance_id)["findings"]
    fix = next(each["cure"] for each in findings if each["code"] == message.code)
    return re.findall(r"`sudo ([^`]+)`", fix)[-1]


@pytest.mark.destructive
def test_lagging_survivor_is_promoted_only_by_a_person(db):
    primary = db.primary()
    survivor = db.others(primary)[0]
    sh(db, survivor, BLOCK_REPLICATION)
    db.psql(primary, "create table late ()")
    lost = [node.hostname for node in db.others(survivor)]
    db.terminate(*db.others(survivor))
    keeps_waiting(db.until, db.lab, survivor, of_repairs.REPLICA_MAY_BE_BEHIND)
    assert repairs(db.lab, survivor) == []

    [commands] = re.findall(r"`([^`]+)`", status(db.lab, survivor.instance_id)["next"])
    lost.sort(key=commands.index)
    steps = [*(fill(CONFIRM, NODE=name) for name in lost), fill(REMOVE, NODE=" ".join(lost))]
    assert commands.split("; ") == steps
    for step in steps:
        type_on(db.lab, survivor, step)
    db.until(lambda: messages.MAY_BE_BEHIND.code in codes(db.lab, survivor), "the agent waits too")
    assert db.promoted() is None
    assert advised(db, survivor, messages.MAY_BE_BEHIND) == ACCEPT.removeprefix("sudo ")
    type_on(db.lab, survivor, ACCEPT)
    assert db.primary() == survivor
    assert db.psql(survivor, "select to_regclass('late')") == ""

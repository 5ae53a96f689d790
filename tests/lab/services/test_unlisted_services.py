"""Status tells a right directory from a wrong one for services that muster does not know.

Each cell of the matrix (two families of services, with right or wrong directories) is a founding.
"""

import time

import pytest

from by_commit import choose
from data_findings import (
    CODES,
    NOT_AS_MOUNTED,
    STAYS_BEHIND,
    UNCONFIRMED,
    await_finding,
    findings,
    watch,
)
from kinds import indirect, unlisted
from kinds.services import holder_of

pytestmark = [pytest.mark.lab, pytest.mark.long]


def use_indirect(cluster, holder):
    """Write to all services; return every finding that was shown meanwhile."""
    seen = []
    for _ in range(4):
        indirect.write_to_all(cluster, holder)
        time.sleep(10)
        seen += findings(cluster, holder, CODES | UNCONFIRMED)
    return seen


def check_right_daemons(cluster, holder):
    assert watch(cluster, holder, lambda: unlisted.write_to_all(cluster, holder)) == {}


def check_wrong_daemons(cluster, holder):
    unreported = {each.directory for each in unlisted.SERVICES.values()}

    def has_named_all():
        unlisted.write_to_all(cluster, holder)
        for finding in findings(cluster, holder, CODES - {NOT_AS_MOUNTED}):
            unreported.difference_update([each for each in unreported if each in finding["what"]])
        print("not yet reported:", unreported)
        return not unreported

    cluster.until(has_named_all, "a finding names each right directory")


def check_right_indirect(cluster, holder):
    [other] = cluster.others(holder)
    cluster.run(holder, "install -D -o bind /var/cache/bind/example.zone /srv/backup/example.db")
    assert [each for each in use_indirect(cluster, holder) if each["severity"] == "error"] == []
    await_finding(cluster, holder, STAYS_BEHIND, "/srv/backup")
    cluster.until(lambda: not findings(cluster, holder, UNCONFIRMED), "all have been seen to write")

    item = indirect.write_to_all(cluster, holder)
    cluster.run(other, f"muster move postfix {other.hostname}")
    cluster.settle()
    cluster.run(other, f"ls /srv/ftp/{item} /srv/tftp/{item} /var/lib/rrdcached/db/{item}.rrd")
    for unit in ("dovecot", "knot", "named", "postfix"):
        cluster.run(other, f"grep -rq {item} {indirect.DIRECTORIES[unit][0]}")
    visits = cluster.run(other, f"cat {indirect.DYNAMIC_DIRECTORY}/visits").split()
    assert visits[-2:] == [holder.hostname, other.hostname]
    assert [each for each in findings(cluster, other) if each["severity"] == "error"] == []


def check_wrong_indirect(cluster, holder):
    def list_unreported():
        texts = [x["what"] for x in findings(cluster, holder, CODES | UNCONFIRMED)]
        return [
            unit
            for unit, (right, _) in indirect.DIRECTORIES.items()
            if not any(unit in text and right in text for text in texts)
        ]

    use_indirect(cluster, holder)
    print("not yet reported:", list_unreported())
    cluster.until(lambda: not list_unreported(), "a finding names each right directory", 60)


CELLS = [
    pytest.param(unit, check, marks=pytest.mark.kind(kind), id=kind.name)
    for kind, unit, check in (
        (unlisted.UNLISTED, "prosody", check_right_daemons),
        (unlisted.MISTAKEN, "prosody", check_wrong_daemons),
        (indirect.INDIRECT, "postfix", check_right_indirect),
        (indirect.MISDIRECTED, "postfix", check_wrong_indirect),
    )
]


@pytest.mark.destructive
@pytest.mark.parametrize(("unit", "check"), choose(CELLS, 1, lambda cell: cell.id))
def test_only_a_wrong_directory_is_an_error_and_the_right_one_is_named(cluster, unit, check):
    mark = cluster.mark()
    check(cluster, cluster.named(holder_of(cluster, unit)))
    if cluster.kind.errors:
        assert cluster.disturbances(mark) == []

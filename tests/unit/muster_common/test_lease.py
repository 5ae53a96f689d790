"""The rules of the watchdog fallback: each condition alone holds its action back."""

from dataclasses import replace

import pytest

from muster_common import lease
from muster_common.lease import Disarming, Feeding, Fence, Probe, Ring, Terms

TERMS = Terms(16, frozenset({1, 2, 3}))


def probe(*members, sent, quorate=True, number=8):
    return Probe(Ring(number, frozenset(members), quorate), sent)


FEEDING = Feeding(TERMS, exposed=True, probe=probe(1, 2, sent=100), doomed=False, now=101)
NO_FEED = {
    "probe-fresh": replace(FEEDING, now=102.1),
    "in-majority": replace(FEEDING, probe=probe(1, 4, 5, sent=100)),
    "not-doomed": replace(FEEDING, doomed=True),
}
FENCE = Fence(3, TERMS, (), probe(1, 2, sent=121), watched=8, since=100, now=121.5)
NO_ASSUMPTION = {
    "target-armed": replace(FENCE, record=None),
    "no-hazard": replace(FENCE, hazards=("no-quorum-policy",)),
    "quorate": replace(FENCE, probe=probe(1, 2, sent=121, quorate=False)),
    "majority-without-target": replace(FENCE, probe=probe(1, 4, sent=121)),
    "target-absent": replace(FENCE, probe=probe(1, 2, 3, sent=121)),
    "same-ring": replace(FENCE, probe=probe(1, 2, sent=121, number=12)),
    "waited": replace(FENCE, since=100.1),
    "ring-confirmed": replace(FENCE, now=123.1),
}


@pytest.mark.parametrize("name", lease.FEED)
def test_each_condition_stops_the_feed(name):
    assert lease.unmet(lease.FEED, FEEDING) == ()
    assert lease.unmet(lease.FEED, NO_FEED[name]) == (name,)


@pytest.mark.parametrize("name", lease.ASSUME)
def test_each_condition_prevents_the_assumption(name):
    assert lease.unmet(lease.ASSUME, FENCE) == ()
    assert lease.unmet(lease.ASSUME, NO_ASSUMPTION[name]) == (name,)


def test_only_an_unexposed_member_feeds_without_a_probe():
    assert lease.unmet(lease.FEED, replace(FEEDING, probe=None)) == ("probe-fresh",)
    assert lease.unmet(lease.FEED, replace(FEEDING, probe=None, exposed=False)) == ()


@pytest.mark.parametrize("cause", ["was_exposed", "saw_quorum", "restarted"])
def test_each_cause_exposes_a_member(cause):
    none = dict.fromkeys(("was_exposed", "saw_quorum", "restarted"), False)
    assert not lease.is_exposed(**none)
    assert lease.is_exposed(**none | {cause: True})


def test_member_that_may_serve_and_has_a_record_stays_armed():
    assert lease.unmet(lease.DISARM, Disarming(idle=False, withdrawn=False))
    assert not lease.unmet(lease.DISARM, Disarming(idle=True, withdrawn=False))
    assert not lease.unmet(lease.DISARM, Disarming(idle=False, withdrawn=True))


def test_half_is_no_majority():
    assert not lease.is_majority(frozenset({1, 2}), frozenset({1, 2, 3, 4}))


@pytest.mark.parametrize("detection", [2.2, 6.6, 22, 660])
def test_times_are_ordered(detection):
    timeout = lease.timeout_for(detection)
    assert timeout > 2 * detection + lease.INTERVAL
    assert lease.wait_for(timeout) > lease.FRESH + timeout
    assert lease.rejoin_delay(detection, timeout) > detection + lease.wait_for(timeout)

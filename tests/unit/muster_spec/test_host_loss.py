"""The verdict on a failed host, for each kind of cluster."""

from dataclasses import replace

import pytest

from muster_check import checker
from muster_spec import host_loss, zone_loss
from muster_spec.zone_loss import Host, Layout

DATABASE = """[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
"""
UNIT = '[[resource]]\nid = "web"\nagent = "systemd:nginx"\n'
FALLBACK = '[fencing]\nfallback = "watchdog"\n'
DISK = '[[shared_disk]]\nname = "data"\nvolume = "vol-01234567"\n'


def check(text, size=3):
    content = f'[cluster]\nname = "shop"\nsize = {size}\n{text}'.encode()
    report = checker.check(content, "muster.toml", checker.Given(), build=False)
    assert report.valid, report.problems
    return report


@pytest.mark.parametrize(
    ("text", "size", "answer", "words"),
    [
        (DATABASE, 3, "yes", "standbys refuse"),
        (DATABASE + FALLBACK, 3, "yes", "standbys refuse"),
        ("edition = 5\n" + DATABASE, 3, "yes", "standbys refuse"),
        (DATABASE + "options = { min_copies = 1 }", 3, "no", "min_copies"),
        (DATABASE + UNIT, 3, "no", "database fails over without EC2's stop, but web must wait"),
        (DATABASE + UNIT + DISK, 3, "no", "but web must wait"),
        (DATABASE + UNIT + "clone = true", 3, "yes", "standbys refuse"),
        (DATABASE + UNIT + FALLBACK, 3, "yes", "assuming"),
        (UNIT, 3, "no", "nothing else proves"),
        (UNIT + FALLBACK, 3, "yes", "assuming"),
        (UNIT, 2, "no", "nothing else proves"),
        (UNIT + DISK, 3, "no", "shared disk"),
        (UNIT + '[fencing]\nagent = "fence_aws"', 3, "no", "nothing else proves"),
        (UNIT + '[[stonith]]\nid = "x"\nagent = "fence_x"', 3, "unknown", "fence_x"),
    ],
)
def test_verdict_on_a_spec(text, size, answer, words):
    found = check(text, size).failed_host
    assert (found["fails_over"], words in found["what"]) == (answer, True)
    assert bool(found["fix"]) == ("min_copies" in text)


@pytest.mark.parametrize("text", [UNIT, UNIT + DISK, DATABASE + UNIT])
def test_watchdog_is_never_advised(text):
    report = check(text)
    said = (report.failed_host, report.problems, [each.as_document() for each in report.zones])
    assert "watchdog" not in str(said)


def test_running_configuration_overrules_a_covered_spec():
    spec, layout = check(DATABASE).spec, Layout(commit_obstacles=("min_copies is 1",))
    assert host_loss.verdict(spec, layout).why == "min_copies is 1"
    assert "fallback" in {gap.need for gap in zone_loss.verdicts(spec, layout)[0].gaps}


def test_resource_that_the_spec_lacks_waits_too():
    spec, layout = check(DATABASE).spec, Layout(waiting=("added",))
    assert host_loss.verdict(spec, layout).params == {"resources": "added"}
    gaps = zone_loss.verdicts(spec, layout)[0].gaps
    assert "zone-loss-others-wait" in {gap.problem.code for gap in gaps}


def test_second_database_makes_the_first_wait():
    spec = check(DATABASE).spec
    both = replace(spec, resource=(*spec.resource, replace(spec.resource[0], id="other")))
    assert "second database, other" in host_loss.verdict(both, Layout()).why


def test_only_an_online_node_counts_as_unarmed():
    hosts = (Host("a", "a", is_armed=False), Host("b", "b", is_online=False, is_armed=False))
    assert host_loss.verdict(check(FALLBACK).spec, Layout(hosts)).params == {"nodes": "a"}

"""`[fencing] fallback`: what it builds, what it refuses, and how a plan turns it on and off."""

from xml.etree.ElementTree import SubElement

import pytest

from generated_specs import commands, compared, live_cluster, made
from muster_common.corosync.corosync_conf import parse
from muster_common.messages.cloud import fallback as messages
from muster_common.pacemaker import cib_reader, fallback
from muster_spec.plan.export import exported
from muster_spec.plan.validate import validate
from muster_spec.spec.digest import beyond_defaults
from muster_spec.spec.loader import of_tables
from watchdog_node import conf

KEY = "fencing.fallback"
WEB = {"id": "web", "agent": "ocf:heartbeat:Dummy"}


def spec(value="watchdog", fencing=(), **tables):
    fencing = {"agent": "fence_muster", "fallback": value, **dict(fencing)}
    return of_tables({"cluster": {"name": "web", "size": 3}, "fencing": fencing, **tables})


def main_options(wanted):
    return cib_reader.pairs(made(wanted), ".//primitive[@id='fence-web']/instance_attributes")


def test_built_cluster_meets_the_agents_conditions():
    assert validate(spec()) == ()
    assert fallback.hazards(made(spec()), parse(conf())) == ()
    levels = [each.argv[3:] for each in commands(spec()) if each.argv[1] == "level"]
    assert [(index, device) for index, _, device in levels] == [
        *(("1", "fence-web"), ("2", "fence-web-watchdog"), ("3", "fence-web"))
    ]


@pytest.mark.parametrize(("given", "limit"), [({}, "40"), ({"power_timeout": 90}, "105")])
def test_pacemakers_limit_follows_the_shorter_stop(given, limit):
    assert main_options(spec(fencing={"options": given}))["pcmk_reboot_timeout"] == limit


def test_default_is_no_part_of_the_digest():
    assert "fallback" not in beyond_defaults(spec("none").fencing)


UNSAFE = {
    "pair": {"cluster": {"name": "web", "size": 2}},
    "quorum device": {"quorum": {"device": {"host": "qnetd"}}},
    "tie breaker": {"quorum": {"auto_tie_breaker": True}},
    "last man": {"quorum": {"last_man_standing": True}},
    "shared disk": {"shared_disk": [{"volume": "vol-042a5652867304f09"}]},
    "remote nodes": {"remote": {"max": 1}},
    "ignore": {"property": {"no-quorum-policy": "ignore"}},
    "requires": {"resource": [WEB | {"meta": {"requires": "nothing"}}]},
    "requires, in a clone": {"resource": [WEB | {"clone": {"requires": "nothing"}}]},
    "requires, by default": {"resource-defaults": {"requires": "nothing"}},
    "fence_aws": {"fencing": {"agent": "fence_aws"}},
    "own level": {"fencing": {"level": [{"level": 1, "devices": ["fence-web"]}]}},
    "own device": {"stonith": [{"id": "dump", "agent": "fence_kdump"}]},
}


@pytest.mark.parametrize("name", UNSAFE)
def test_unsafe_spec_is_refused(name):
    def codes(value):
        found = validate(spec(value, **UNSAFE[name]))
        return [each.code for each in found if each.params["key"] == KEY]

    assert (codes("watchdog"), codes("none")) == ([messages.FALLBACK_UNSAFE.code], [])


def test_switch_cannot_be_set_past_the_refusals():
    [problem] = validate(spec("none", **{"resource-defaults": {"muster-fallback": "watchdog"}}))
    assert problem.code == messages.SWITCH_NOT_SETTABLE.code


def plan(before, after):
    return compared(after, before, made(after), KEY)


def test_plan_turns_it_on_without_drift():
    found = plan(made(spec("none")), spec())
    assert not [each for each in found.differences if each.drift]
    words = {word for each in found.commands for word in each.argv}
    assert {"muster-fallback=watchdog", fallback.AGENT, "pcmk_reboot_timeout=40", "level"} <= words


def test_plan_turns_it_off_and_leaves_the_device_to_prune():
    found = plan(made(spec()), spec("none"))
    assert "muster-fallback=" in {word for each in found.commands for word in each.argv}
    left = sorted(each.kind for each in found.differences if each.drift)
    assert left == ["stonith", *["stonith level"] * 3]


def test_plan_does_not_disable_an_administrators_device():
    live = made(spec("none"))
    SubElement(
        live.find(".//resources"), "primitive", {"class": "stonith"}, id="own", type="fence_x"
    )
    assert not [each for each in plan(live, spec()).commands if "level" in each.argv]


def test_export_has_the_key_and_nothing_that_follows_from_it():
    found, unsupported = exported(live_cluster(made(spec()), spec()))
    assert (found.fencing, found.stonith, unsupported) == (spec().fencing, (), ())
    assert found.resource_defaults == {}

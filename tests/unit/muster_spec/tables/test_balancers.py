"""`[[address]]` with `kind = "balancer"`: its resource, its defaults, its rules and its export."""

import re

import pytest

from generated_specs import commands, compared, exported_from, made, problems
from muster_common.errors import SettingsError
from muster_common.messages.cloud import balancers as messages
from muster_common.messages.spec import KEY_UNKNOWN, KEY_UNUSABLE
from muster_spec.spec.loader import of_tables
from muster_spec.spec.sections.addresses import Balancer

ARN = "arn:aws:elasticloadbalancing:eu-west-1:123456789012:targetgroup/front/0123456789abcdef"


def spec(*balancers, others=()):
    address = [*({"kind": "balancer", "group": "web", **each} for each in balancers), *others]
    resource = [{"id": "nginx", "agent": "ocf:heartbeat:nginx", "group": "web"}]
    cluster = {"name": "web", "size": 3}
    return of_tables({"cluster": cluster, "address": address, "resource": resource})


def test_resource_comes_after_the_service_and_before_a_dns_name():
    name = {"kind": "dns", "name": "a.example.com", "hosted_zone": "Z1", "group": "web"}
    wanted = spec({"port": 443}, others=[name])
    members = made(wanted).findall(".//group/primitive")
    assert [each.get("id") for each in members] == ["nginx", "balancer-443", "dns-a.example.com"]
    [argv] = (each.argv for each in commands(wanted) if "ocf:muster:balancer" in each.argv)
    assert {"port=443", "target_port=10443"} <= {*argv}
    assert exported_from(made(wanted), wanted).address == wanted.address


@pytest.mark.parametrize(
    "keys", [{}, {"target_port": 81}, {"target_group": "front"}, {"target_group": ARN}]
)
def test_export_returns_the_entries(keys):
    wanted = spec({"port": 80, **keys}, {"port": 60_000})
    assert not problems(wanted)
    assert exported_from(made(wanted), wanted).address == wanted.address


def test_plan_adds_a_port_and_changes_a_target_port():
    before, after = spec({"port": 80}), spec({"port": 80, "target_port": 81}, {"port": 443})
    planned = compared(after, made(before), made(after), "address").commands
    assert {each.argv[1:3] for each in planned} == {
        ("update", "balancer-80"),
        ("create", "balancer-443"),
    }


def test_default_names_are_valid_and_distinct():
    clusters = ("web", "a_b", "a.b", "x" * 40, "x" * 41)
    names = {Balancer("balancer", 65_535).target_group_name(each) for each in clusters}
    assert len(names) == len(clusters)
    assert "muster-web-65535" in names
    assert all(re.fullmatch("[a-z0-9-]{1,32}", each) for each in names)
    assert Balancer("balancer", 1, target_group=ARN).target_group_name("web") == "front"


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ([{"port": 80, "target_port": 80}], messages.TARGET_PORT_TAKEN),
        ([{"port": 80, "target_port": 7224}], messages.TARGET_PORT_TAKEN),
        ([{"port": 80}, {"port": 10_080}], messages.TARGET_PORT_TAKEN),
        ([{"port": 80}, {"port": 81, "target_port": 10_080}], messages.TARGET_PORT_TAKEN),
        (
            [{"port": 80, "target_group": ARN}, {"port": 81, "target_group": "front"}],
            messages.TARGET_GROUP_SHARED,
        ),
    ],
)
def test_conflicts_are_refused(entries, message):
    assert {each.code for each in problems(spec(*entries))} == {message.code}


@pytest.mark.parametrize(
    ("entry", "message", "key"),
    [
        ({}, KEY_UNUSABLE, "port"),
        ({"port": 0}, KEY_UNUSABLE, "port"),
        ({"port": 80, "target_port": 65_536}, KEY_UNUSABLE, "target_port"),
        ({"port": 80, "target_group": "*"}, KEY_UNUSABLE, "target_group"),
        ({"port": 80, "private_ip": "10.0.0.9"}, KEY_UNKNOWN, "private_ip"),
    ],
)
def test_invalid_key_is_named(entry, message, key):
    with pytest.raises(SettingsError) as refused:
        spec(entry)
    assert refused.value.code == message.code
    assert refused.value.problem.params["key"] == f"address.0.{key}"


def test_misspelled_kind_lists_every_kind():
    with pytest.raises(SettingsError, match="'overlay', 'dns' or 'balancer'"):
        spec({"kind": "nlb", "private_ip": "10.0.0.9"})

"""A failed unit is detected quickly, and failures do not expire; the spec's own settings win."""

import pytest

from fake_member import DEVICE
from generated_specs import commands, compared, exported_from, made
from muster_common.model.config_diff import Part, Place
from muster_spec.plan import read
from muster_spec.spec.loader import of_tables

SLOW = {"monitor": {"interval": "10min"}}
HOUR = {"failure-timeout": "1h"}
ADDRESSES = [
    {"private_ip": "10.0.0.68", "elastic_ip": "35.169.153.122", "agent": "distribution"},
    {"private_ip": "10.0.0.69", "agent": "muster"},
    {"private_ip": "192.168.9.9", "kind": "overlay", "route_tables": ["rtb-1"]},
    {"kind": "dns", "name": "db.example.com", "hosted_zone": "Z1"},
]


def spec(resource=None, tables=None, edition=None):
    web = {"id": "web", "agent": "systemd:web", **(resource or {})}
    cluster = {"name": "web", "size": 3, "edition": edition}
    return of_tables({"cluster": cluster, "resource": [web], **(tables or {})})


def creating(wanted, name):
    [argv] = (each.argv for each in commands(wanted) if each.argv[1:3] == ("create", name))
    return " ".join(argv)


@pytest.mark.parametrize(
    "resource", [{}, {"operations": SLOW}, {"operations": {"monitor": {"on-fail": "stop"}}}]
)
@pytest.mark.parametrize("edition", [None, 2])
def test_only_failures_of_the_fence_device_expire(resource, edition):
    wanted = spec(resource, {"address": ADDRESSES}, edition)
    root = made(wanted)
    expiring = {place.owner for place in read.values(root) if place.name == "failure-timeout"}
    assert expiring == {DEVICE}
    assert exported_from(root, wanted).resource[0].meta == {}


def test_export_keeps_the_specs_own_failure_timeouts():
    wanted = spec({"meta": HOUR}, {"resource-defaults": {"failure-timeout": "150s"}})
    found = exported_from(made(wanted), wanted)
    assert (found.resource[0].meta, found.resource_defaults) == (HOUR, wanted.resource_defaults)


@pytest.mark.parametrize(
    ("resource", "operations"),
    [
        ({}, " op monitor interval=2s timeout=100s"),
        ({"agent": "service:web"}, " op monitor interval=2s timeout=100s"),
        ({"operations": {"monitor": {"timeout": "9s"}}}, " op monitor interval=2s timeout=9s"),
        ({"operations": {"monitor": {"interval": "60s"}}}, " op monitor interval=60s"),
        ({"agent": "ocf:heartbeat:web"}, ""),
    ],
)
def test_a_unit_gets_a_short_monitor(resource, operations):
    wanted = spec(
        resource if "ocf" in resource.get("agent", "") else resource | {"native_agent": True}
    )
    assert creating(wanted, "web").endswith(f":web{operations}")
    root = made(wanted)
    assert compared(wanted, root, made(exported_from(root, wanted))).differences == ()


@pytest.mark.parametrize(
    ("given", "value"), [({}, None), (HOUR, "1h"), ({"failure-timeout": ""}, None)]
)
def test_failures_expire_only_if_the_spec_says_so(given, value):
    found = read.values(made(spec(tables={"resource-defaults": given})))
    assert found.get(Place("default", name="failure-timeout")) == value


@pytest.mark.parametrize("name", ["privip-10-0-0-68", "elastic-10-0-0-68", "overlay-192-168-9-9"])
def test_only_the_start_of_the_distributions_aws_agents_counts(name):
    wanted = spec(tables={"address": ADDRESSES})
    found = read.values(made(wanted))
    ignored = {
        f"op {p.operation}" for p, value in found.items() if p.owner == name and value == "ignore"
    }
    assert ignored == {"op stop interval=0s", "op monitor interval=0s", "op monitor interval=60s"}
    assert "awscli=/usr/libexec/muster/muster-aws " in creating(wanted, name)
    ban = found[Place("constraint", f"{name}-start-failed", Part.WHOLE)]
    assert f"fail-count-{name}#start_0" in ban


def test_a_name_that_fails_does_not_move_its_group():
    assert "meta critical=false" in creating(
        spec(tables={"address": ADDRESSES}), "dns-db.example.com"
    )

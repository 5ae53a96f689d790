"""Warnings for valid specs whose service cannot answer, or loses its data in a failover."""

import pytest

from muster_check import checker

ADDRESS = '[[address]]\nprivate_ip = "10.0.0.68"\ngroup = "front"\n'
PROMOTABLE = "clone = { promotable = true, notify = true }\n"
PROMOTED = 'with-role = "Promoted"\n'
IN_FRONT = 'group = "front"\n'


def resource(name, agent, more=""):
    return f'[[resource]]\nid = "{name}"\nagent = "{agent}"\n{more}'


def colocation(one, other, more=""):
    return f'[[constraint]]\ntype = "colocation"\nresource = "{one}"\nwith = "{other}"\n{more}'


def in_set(*names, more=""):
    listed = ", ".join(f'"{each}"' for each in names)
    return (
        f'[[constraint]]\ntype = "colocation"\n[[constraint.set]]\nresources = [{listed}]\n{more}'
    )


NGINX = resource("web", "ocf:heartbeat:nginx")
PAF = resource("db", "ocf:heartbeat:pgsqlms", PROMOTABLE)
REDIS = resource("db", "ocf:heartbeat:redis", PROMOTABLE)
MOUNT = resource(
    "data",
    "ocf:heartbeat:Filesystem",
    'options = { device = "nas:/data", directory = "/data", fstype = "nfs" }\n',
)
ORDER = '[[constraint]]\ntype = "order"\nfirst = "db"\nfirst-action = "promote"\nthen = "front"\n'


def warnings(text):
    spec = f'[cluster]\nname = "shop"\n{text}'.encode()
    report = checker.check(spec, "muster.toml", checker.Given(), build=False)
    assert report.valid, report.problems
    return [(each.code, each.key) for each in report.problems if each.code.startswith("serving-")]


@pytest.mark.parametrize(
    "text",
    [
        NGINX + ADDRESS,
        NGINX + 'group = "web-group"\n' + ADDRESS,
        NGINX + ADDRESS + MOUNT + IN_FRONT,
        NGINX + ADDRESS + colocation("web", "front", "score = -100\n"),
        resource("app", "systemd:shop") + ADDRESS,
        NGINX + '[[address]]\nkind = "dns"\nname = "a.example.com"\nhosted_zone = "Z1"\n',
        PAF + ADDRESS,
    ],
    ids=["no group", "other group", "mount only", "apart", "unit", "DNS name", "promotable"],
)
def test_service_that_is_not_tied_to_an_address(text):
    assert warnings(text) == [("serving-without-address", "resource.0")]


@pytest.mark.parametrize(
    ("text", "key"),
    [
        (ADDRESS + PAF + colocation("front", "db"), "constraint.0.with"),
        (ADDRESS + PAF + colocation("front", "db-clone"), "constraint.0.with"),
        (ADDRESS + PAF + colocation("db", "front"), "constraint.0.resource"),
        (ADDRESS + PAF + in_set("db", "front"), "constraint.0.set.0"),
        (ADDRESS + 'with = "db"\n' + REDIS, "address.0.with"),
    ],
    ids=["constraint", "clone id", "reversed", "set", "address"],
)
def test_colocation_with_a_promotable_clone_without_a_role(text, key):
    assert warnings(text) == [("serving-without-role", key)]


@pytest.mark.parametrize(
    ("text", "key"),
    [
        (ADDRESS + 'with = "db"\n' + PROMOTED + PAF, "address.0.with"),
        (ADDRESS + PAF + colocation("front", "db", PROMOTED) + ORDER, "constraint.1"),
    ],
    ids=["with", "symmetrical order"],
)
def test_address_that_stops_before_postgresql_is_demoted(text, key):
    assert warnings(text) == [("serving-address-stops-early", key)]


@pytest.mark.parametrize(
    "agent",
    ["systemd:postgresql", "systemd:postgresql@15-main", "service:mariadb", "ocf:heartbeat:pgsql"],
)
@pytest.mark.parametrize("more", ["", MOUNT], ids=["no mount", "mount elsewhere"])
def test_database_with_local_data(agent, more):
    text = resource("db", agent, IN_FRONT) + ADDRESS + more
    assert warnings(text) == [("serving-local-data", "resource.0.agent")]


@pytest.mark.parametrize(
    "text",
    [
        ADDRESS,
        NGINX,
        ADDRESS + NGINX + IN_FRONT,
        ADDRESS + 'with = "web"\n' + NGINX,
        ADDRESS + NGINX + "clone = true\n",
        ADDRESS + NGINX + in_set("web", "front"),
        ADDRESS + NGINX + MOUNT + colocation("web", "data") + colocation("data", "front"),
        ADDRESS + NGINX + IN_FRONT + resource("report", "systemd:nightly-report"),
        ADDRESS + resource("marker", "ocf:pacemaker:Dummy"),
        ADDRESS + 'with = "db"\n' + PROMOTED + REDIS,
        ADDRESS + PAF + colocation("front", "db", PROMOTED) + ORDER + "symmetrical = false\n",
        REDIS + NGINX + "clone = true\n" + colocation("web", "db"),
        REDIS + NGINX + colocation("web", "db", 'score = "-INFINITY"\n'),
        ADDRESS + MOUNT + IN_FRONT + resource("db", "systemd:postgresql", IN_FRONT),
        MOUNT + "clone = true\n" + resource("db", "systemd:postgresql"),
        resource("exporter", "systemd:postgresql-exporter"),
    ],
    ids=range(16),
)
def test_spec_that_can_serve_gets_no_warning(text):
    assert warnings(text) == []


@pytest.mark.parametrize(
    ("options", "more", "is_warned"),
    [
        ("", "", True),
        ("options = { port = 5544 }\n", "", False),
        ("", resource("pool", "systemd:pgbouncer", "clone = true\n"), False),
    ],
)
def test_balancer_must_lead_to_the_port_of_the_database(options, more, is_warned):
    balancer = f'[[address]]\nkind = "balancer"\nport = 5544\nwith = "db"\n{PROMOTED}'
    text = resource("db", "ocf:muster:postgresql", PROMOTABLE + options) + more + balancer
    assert (("serving-other-port", "address.0.port") in warnings(text)) == is_warned

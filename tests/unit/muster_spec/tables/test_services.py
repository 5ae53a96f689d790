"""Units and health checks: validation, the primitives that they become, and their export."""

import pytest

from generated_specs import commands, compared, exported_from, made, problems
from muster_check import risks
from muster_common.health.checks import CHECK_AGENT, SERVICE_AGENT, Target
from muster_common.messages import services as messages
from muster_spec.spec.loader import of_tables
from muster_spec.tables.constraints import relations
from played_pcs import configure

URL = "http://localhost/"
UNIT = {"id": "web", "agent": "systemd:nginx", "group": "front"}
OTHER = {"id": "web", "agent": "ocf:heartbeat:nginx", "group": "front"}
LAST = {"id": "last", "agent": "ocf:pacemaker:Dummy", "group": "front"}
TABLE = {"check": URL, "interval": "5s", "timeout": "4s", "failures": 2, "start_timeout": "300s"}


def spec_of(*resources, edition=None, **tables):
    cluster = {"name": "web", "size": 3, "edition": edition}
    return of_tables({"cluster": cluster, "resource": list(resources), **tables})


def created(spec):
    return [each.argv[2:] for each in commands(spec, "resource") if each.argv[1] == "create"]


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("http://localhost", ("http", "localhost", 80, "/")),
        (" HTTPS://[::1]:8443?x=a@b#top\n", ("https", "::1", 8443, "/?x=a@b")),
        ("http://[::1]/a/b", ("http", "::1", 80, "/a/b")),
        ("tcp://10.0.0.1:5432", ("tcp", "10.0.0.1", 5432, "/")),
        ("curl -f http://localhost:80/", ("command", "", 0, "")),
        ("URL=localhost:80 /bin/check", ("command", "", 0, "")),
    ],
)
def test_check_is_parsed(text, parts):
    target = Target(text)
    assert (target.kind, target.host, target.port, target.path) == parts


@pytest.mark.parametrize(
    "health",
    [
        *("", " ", "a\nb", True, "80", "localhost:80", "10.0.0.1:80/ready", "http:/localhost"),
        *("ftp://localhost/", "http://", "http://a b/", "http://a:0/", "http://a:65536/"),
        *("http://a:port/", "http://me:pw@localhost/", "http://a..b/", "tcp://localhost"),
        *("tcp://localhost:80/path", "tcp:80", "check --password=Tulip7Harbor"),
        *({"check": URL, key: value} for key in ("interval", "timeout") for value in (0, "soon")),
        {"check": URL, "timeout": "5min"},
    ],
)
def test_invalid_check_is_refused_with_its_key(health):
    [problem] = problems(spec_of(UNIT | {"health": health}))
    assert problem.code == messages.HEALTH_INVALID.code
    assert problem.params["key"].startswith("resource.0.health")
    assert "Tulip7Harbor" not in problem.sentence


@pytest.mark.parametrize(
    ("resource", "code"),
    [
        ({"id": "web", "agent": OTHER["agent"], "clone": True}, "health-unsupported"),
        (UNIT | {"operations": {"monitor": {"interval": "9s"}}}, "health-invalid"),
        (UNIT | {"operations": {"monitor": {"timeout": "5s"}}}, "health-invalid"),
        (UNIT | {"operations": {"start": {"timeout": "50s"}}}, "health-invalid"),
    ],
)
def test_check_that_would_not_work_as_written_is_refused(resource, code):
    found = problems(spec_of(resource | {"health": TABLE}))
    assert [each.code for each in found] == [code]


def test_id_of_a_check_must_be_free():
    found = problems(spec_of(OTHER | {"health": URL}, LAST | {"id": "web-health"}))
    assert [each.params["name"] for each in found] == ["web-health"]


def test_unit_and_check_become_one_primitive():
    [words] = created(spec_of(UNIT | {"health": TABLE | {"kill_after": "1min"}}))
    assert " ".join(words) == (
        f"web {SERVICE_AGENT} unit=nginx health={URL} health_timeout=4 health_failures=2"
        " start_timeout=300 kill_after=60 op monitor interval=5s timeout=100s start timeout=300s"
        " stop timeout=990s --group front"
    )


def test_check_of_another_agent_follows_it_in_its_group():
    web, check, last = created(spec_of(OTHER | {"health": URL}, LAST))
    assert (web[1], check[:2], last[0]) == (OTHER["agent"], ("web-health", CHECK_AGENT), "last")
    assert check[-3:] == ("container=web", "--group", "front")


def test_check_depends_on_its_resource_and_that_ones_dependencies():
    """Otherwise status would report the check of a disabled resource as stopped."""
    assert relations.needs(spec_of(LAST, OTHER | {"health": URL}))["web-health"] == {"last", "web"}


def test_check_has_a_monitor_without_default_operations():
    spec = spec_of(UNIT | {"health": URL, "default_operations": False})
    assert made(spec).find(".//primitive[@id='web']//op[@name='monitor']") is not None


@pytest.mark.parametrize(
    "spec",
    [
        spec_of(UNIT, edition=2),
        spec_of(UNIT | {"native_agent": True}),
        spec_of(
            UNIT,
            **{
                "resource-defaults-set": [
                    {"id": "units", "rule": "resource systemd::", "meta": {"priority": 1}}
                ]
            },
        ),
    ],
)
def test_pacemaker_keeps_running_the_unit(spec):
    assert created(spec)[0][1] == "systemd:nginx"


def recommended(agent):
    own = {"monitor": ({"interval": "2s", "timeout": "100s"},)}
    return own if agent.startswith("ocf:muster") else {"monitor": ({},)}


@pytest.mark.parametrize("health", [None, URL, TABLE, {"check": "true", "interval": "60s"}])
@pytest.mark.parametrize(
    "resource", [UNIT, OTHER, UNIT | {"agent": "service:nginx"}, UNIT | {"native_agent": True}]
)
def test_export_returns_the_entry(resource, health):
    spec = spec_of(resource | {"health": health}, LAST)
    assert exported_from(made(spec), spec, recommended).resource == spec.resource


def test_export_keeps_a_manually_changed_check():
    spec = spec_of(OTHER | {"health": URL})
    root = made(spec)
    configure(root, ["resource", "meta", "web-health", "priority=7"])
    found = exported_from(root, spec, recommended)
    assert [(each.id, each.health) for each in found.resource] == [
        ("web", None),
        ("web-health", None),
    ]


def test_new_check_of_a_unit_is_an_update():
    spec = spec_of(UNIT | {"health": URL})
    [command] = compared(spec, made(spec_of(UNIT)), made(spec), "resource").commands
    assert command.argv == ("resource", "update", "web", f"health={URL}")


@pytest.mark.parametrize(
    ("resource", "warned"),
    [
        (UNIT, True),
        (OTHER, True),
        (UNIT | {"health": URL}, False),
        (UNIT | {"health": False}, False),
        (UNIT | {"agent": "systemd:srv.mount"}, False),
        (LAST, False),
    ],
)
def test_service_without_a_check_gets_a_warning(resource, warned):
    codes = [each.code for each in risks.warnings(spec_of(resource), in_user_data=False)]
    assert (messages.HEALTH_UNCHECKED.code in codes) is warned


BLOCKING = {"operations": {"stop": {"on-fail": "block"}}}
OP_DEFAULTS = {"resource-op-defaults": {"timeout": "60s"}}


@pytest.mark.parametrize(
    ("keys", "tables", "start", "stop"),
    [
        ({}, {}, "990s", "990s"),
        ({}, OP_DEFAULTS, "990s", "990s"),
        (BLOCKING, {}, "990s", "990s"),
        (BLOCKING, OP_DEFAULTS, "990s", None),
        ({"health": TABLE}, {}, "300s", "990s"),
        ({"operations": {"stop": {"timeout": "30s"}}}, {}, "990s", "30s"),
        ({"default_operations": False, "health": URL}, {}, None, None),
        ({"native_agent": True}, {}, None, None),
    ],
)
def test_unit_gets_the_timeouts_that_the_spec_omits(keys, tables, start, stop):
    root = made(spec_of(UNIT | keys, **tables))
    found = {op.get("name"): op.get("timeout") for op in root.iterfind(".//*[@id='web']//op")}
    assert (found.get("start"), found.get("stop")) == (start, stop)


def test_new_operation_default_replaces_the_long_timeout():
    old, new = (spec_of(UNIT | BLOCKING, **each) for each in ({}, OP_DEFAULTS))
    plan = compared(new, made(old), made(new), "resource-op-defaults.timeout")
    assert [each.drift for each in plan.differences] == [False, False]


def test_export_keeps_a_timeout_of_100_seconds():
    spec = spec_of(UNIT | {"operations": {"stop": {"timeout": "100s"}}})
    usual = recommended(SERVICE_AGENT) | dict.fromkeys(("start", "stop"), ({"timeout": "100s"},))
    assert exported_from(made(spec), spec, lambda _: usual).resource == spec.resource


@pytest.mark.parametrize("edition", [1, 2])
def test_unit_that_pacemaker_keeps_running_gets_its_check_as_a_resource(edition):
    kept = spec_of(UNIT | {"health": URL}, edition=edition)
    assert problems(kept) == ()
    assert [each[1] for each in created(kept)] == ["systemd:nginx", CHECK_AGENT]
    native = spec_of(UNIT | {"health": URL, "native_agent": True})
    assert created(kept) == created(native)
    assert exported_from(made(kept), kept, recommended).resource == native.resource

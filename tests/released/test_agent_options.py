"""The agents accept all options that those of the last two releases accepted."""

import json
import random
import subprocess
import sys
from functools import cache

import pytest

import releases

NUMBERS = ("1", "2", "007", "0", "-1", "0.5", " 30 ", "90s", "1e3", "9999", "65535", "65536")
CHECK = {
    "health": (
        *("http://localhost/", "https://[::1]:8443/a?b=1&c=2", "tcp://127.0.0.1:53", "tcp://db"),
        *("HTTP://localhost:80", "false", "true", "curl http://localhost/?a&b", "ping &", "a 'b"),
    ),
    **dict.fromkeys(("health_timeout", "health_failures", "start_timeout"), NUMBERS),
}
UNITS = ("db", "db.service", "db@a-b", "db@.service", "a.timer", "run.sh", "a b", "/a", "a*")
# By agent: its package, and the values of each option. The first value is a valid one.
AGENTS = {
    "health": ("service", CHECK),
    "service": ("service", {"unit": UNITS, "kill_after": NUMBERS, **CHECK}),
    "awsaddress": (
        "address",
        {
            "ip": ("10.0.0.9", " 192.168.0.1 ", "10.0.0.09", "10.0.0.9/24", "::1"),
            "elastic_ip": ("", "198.51.100.7", "allocate"),
            "allocation_id": ("", "eipalloc-1", "1"),
            "route_tables": ("", "rtb-1", "rtb-1,rtb-1", "rtb-1 rtb-2,", "main"),
            "interface": ("", "eth1", "eth0:1"),
        },
    ),
    "postgresql": (
        "postgresql",
        {
            "directory": ("/nonexistent/db", "/nonexistent/a.b-c/", "db", "/nonexistent/a b"),
            "clients": ("10.0.0.0/16", "10.0.0.1, ::/0", "10.0.0.1/16", "all"),
            "settings": (
                *("work_mem=8MB", "work_mem='8 MB' jit=off", "tcp_keepalives_idle=0", "a.b=1"),
                *("fsync=off", "port=1", "archive_timeout=5", "hot_standby=off", "jit"),
            ),
            "secret_id": ("none", "team/db", "false", "a b"),
            "archive": ("s3://bucket/db", "s3://bucket", "s3://bucket/a/b/", "s3://a.b/c", "/a"),
            "extensions": ("pg_trgm", "uuid-ossp, citext", "a;b"),
            "create_roles": ("true", "No", "1", "maybe"),
            **dict.fromkeys(("port", "min_copies", "archive_retention"), NUMBERS),
        },
    ),
}
DRIVER = """
import importlib, json, os, sys
statuses = []
for agent, package, options in json.load(sys.stdin):
    module = importlib.import_module(f"muster_agent.{package}.__main__")
    assert module.__file__.startswith(os.getcwd() + "/daemon/"), module.__file__
    module.ocf.report = lambda *_: None
    os.environ.clear()
    os.environ["OCF_RESOURCE_INSTANCE"] = "compared"
    os.environ.update({f"OCF_RESKEY_{name}": value for name, value in options.items()})
    sys.argv = [agent, "validate-all"]
    statuses.append(module.main())
print(json.dumps(statuses))
"""


def generate():
    """Yield valid options with each single value changed, and with three at random."""
    chance = random.Random(0)
    for agent, (package, values) in AGENTS.items():
        valid = {name: choices[0] for name, choices in values.items()}
        changes = [(name, value) for name in values for value in ("", *values[name])]
        for some in (*zip(changes), *(chance.sample(changes, 3) for _ in range(200))):
            yield agent, package, valid | dict(some)


@cache
def validate(source):
    done = subprocess.run(
        [sys.executable, "-S", "-c", DRIVER],
        input=json.dumps([*generate()]),
        env=releases.environment(source),
        cwd=source,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("agent", AGENTS)
@pytest.mark.parametrize("release", releases.COMPARED)
def test_options_that_a_release_accepted_are_accepted(release, agent):
    sources = releases.source_of(releases.COMPARED[release]), releases.candidate()
    outcomes = zip(generate(), *map(validate, sources), strict=True)
    own = [(options, then, now) for (name, _, options), then, now in outcomes if name == agent]
    assert 20 < sum(then == 0 for _, then, _ in own) < len(own)
    assert [options for options, then, now in own if then == 0 and now != 0] == []

"""Three real servers take turns to restart. Only Pacemaker's attributes are played."""

from dataclasses import replace

import pytest

import postgresql_servers
from muster_agent.postgresql.pacemaker import Pacemaker
from muster_agent.postgresql.settings import application, configuration, startup, trial, tuning
from muster_agent.postgresql.settings.rollout import Stage
from muster_common.pacemaker.attributes import SETTINGS_STAGE

pytestmark = pytest.mark.long

FIRST = {"max_connections": "20", "shared_buffers": "2MB"}


def having(server, settings):
    return replace(server, options=replace(server.options, settings=tuple(settings.items())))


def trust(server):
    (server.run / "pg_hba.conf").write_text("local all all trust\nlocal replication all trust\n")


@pytest.fixture
def roll(monkeypatch, major):
    """Yield a function that runs passes until nothing changes, and the members."""
    starts = []
    with postgresql_servers.members(monkeypatch, major) as made:
        servers = (made.a, made.b, made.c)
        made.play_pacemaker(monkeypatch)
        for owner, name, value in (
            (Pacemaker, "note", lambda *_: None),
            (Pacemaker, "read_status", lambda _: None),
            (tuning.activity, "of_status", lambda _: ()),
            (tuning, "_REACTION", 3),
            (application, "repeat", lambda *_: None),
            (trial, "SCRATCH", made.root),
            (configuration, "SOCKETS", made.root),
            (configuration, "tls", lambda _: {}),
            (configuration, "write_access", trust),
        ):
            monkeypatch.setattr(owner, name, value)
        monkeypatch.setitem(configuration.DEFAULTS, "listen_addresses", "")
        configuration.write_replication(made.a, voters=made.record.voters)
        (made.a.run / "promoted").touch()
        for each in (made.b, made.c):
            made.copy(each)
        for each in servers:
            each.stop(60)
        for each in reversed(servers):
            startup.remember(each, good=FIRST)
            startup.start(having(each, FIRST), reads_archive=False, as_primary=each is made.a)
        postgresql_servers.wait_for(lambda: len(made.a.standbys()) == 2)
        start = startup.start

        def counted(server, **how):
            starts.append(server.node)
            start(server, **how)

        monkeypatch.setattr(startup, "start", counted)

        def run(settings, *, until):
            def has_ended():
                for each in servers:
                    tuning.Tuning(having(each, settings), {}).run()
                stages = (each[f"{SETTINGS_STAGE}a"] for each in made.attributes.values())
                return [each.split()[1] for each in stages] == until

            starts.clear()
            postgresql_servers.wait_for(has_ended)
            return "".join(starts)

        yield run, servers


def shown(servers, name):
    return [each.query(f"SHOW {name}")[0][0] for each in servers]


def test_limit_is_lowered_on_the_primary_first_and_a_failure_ends_the_rollout(roll):
    run, servers = roll
    assert run(FIRST, until=[Stage.CURRENT] * 3) == ""
    servers[0].query("CREATE UNLOGGED TABLE public.cache AS SELECT 1")
    mixed = FIRST | {"max_connections": "15", "max_worker_processes": "9"}
    assert run(mixed, until=[Stage.CURRENT] * 3) in {"bcabc", "bcacb", "cbabc", "cbacb"}
    assert shown(servers, "max_connections") == ["15"] * 3
    assert shown(servers, "max_worker_processes") == ["9"] * 3
    assert servers[0].query("TABLE public.cache") == [["1"]]

    for each in servers:
        each.query("SELECT pg_create_physical_replication_slot('kept')")
    bad = mixed | {"max_replication_slots": "0"}
    assert run(bad, until=[Stage.HELD, Stage.REFUSED, Stage.HELD]) == "b"
    assert shown(servers, "max_replication_slots") == ["10"] * 3
    assert run(mixed, until=[Stage.CURRENT] * 3) == ""


def test_keepalives_are_a_default_and_change_without_a_restart(roll):
    run, servers = roll
    idle = "SELECT reset_val FROM pg_settings WHERE name = 'tcp_keepalives_idle'"
    for own, expected in (({}, "60"), ({"tcp_keepalives_idle": "7"}, "7")):
        assert run(FIRST | own, until=[Stage.CURRENT] * 3) == ""
        postgresql_servers.wait_for(lambda e=expected: all(s.query(idle) == [[e]] for s in servers))

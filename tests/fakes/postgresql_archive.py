"""The real pgBackRest for the servers without nodes. Its repository is a directory."""

from dataclasses import replace
from unittest import mock

import pytest

from muster_agent.postgresql import primary, programs, standby
from muster_agent.postgresql.archive.pgbackrest import Archive
from muster_agent.postgresql.restore import data_steps
from muster_agent.postgresql.rules import format_lsn, parse_lsn
from muster_agent.postgresql.settings import configuration, startup
from muster_common.messages.stores.postgresql import RESTORE_AWAITED
from postgresql_servers import wait_for


def add_archive(agents, monkeypatch):
    """Restart the members with an archive, which then has one backup."""
    if programs.as_postgres(["pgbackrest", "version"], 30).returncode:
        pytest.skip("needs Debian's pgbackrest")
    members = agents.members
    members.run("mkdir", repository := members.root / "repository")

    def configure(member, *, reads_archive=False, plain=members.configure):
        plain(member)
        archive = configuration.archive(member)
        archive.configure()
        settings = archive.settings() | ({} if reads_archive else {"restore_command": ""})
        with (member.run / "postgresql.conf").open("a") as file:
            file.write(configuration.lines(settings))

    def start(member, *, reads_archive, as_primary=False):
        configure(member, reads_archive=reads_archive)
        member.start(as_primary=as_primary)

    def log(_priority, text):
        with (members.root / "j.log").open("a") as file:  # shown after a failure
            print(text, file=file)

    monkeypatch.setattr(programs.syslog, "syslog", log)
    monkeypatch.setattr(Archive, "_locate", lambda _: {"repo1-path": repository})
    monkeypatch.setattr(configuration, "SOCKETS", members.root)
    monkeypatch.setattr(members, "configure", configure)
    monkeypatch.setattr(startup, "start", start)
    for each in (agents.b, agents.c, agents.a):
        members.stop(each)
        object.__setattr__(each, "options", replace(each.options, archive="s3://data/db"))
    members.start(agents.a, standby=False)
    for each in (agents.b, agents.c):
        members.follow(each, agents.a)
    assert primary.back_up(agents.a)
    return repository


def await_archive(member):
    """Return once all of a primary's commits are archived."""
    [[end]] = member.query("SELECT pg_switch_wal()")
    # An idle server is at a segment's boundary, which PostgreSQL 17 and later assign to the next.
    [[name]] = member.query(f"SELECT pg_walfile_name('{format_lsn(parse_lsn(end) - 1)}')")
    wait_for((member.data / f"pg_wal/archive_status/{name}.done").exists)


def damage_page(member, table):
    """Overwrite six bytes of a table's first page, on this member only."""
    [[file]] = member.query(f"CHECKPOINT; SELECT pg_relation_filepath('{table}')", timeout=60)
    with (member.data / file).open("r+b") as pages:
        pages.seek(4000)
        pages.write(b"damage")


def elect(agents, *members):
    """Play Pacemaker until one of these members is promoted, and return it."""
    agents.monitor_until(lambda: any(map(agents.is_candidate, members)), *members)
    chosen = next(filter(agents.is_candidate, members))
    assert agents.act(chosen, "promote") == 0, f"{chosen.node} was not promoted"
    for each in members:
        if each is not chosen:  # as the notification does, or it may follow the former primary
            each.markers.mark_joining()
    return chosen


def replace_all_nodes(agents):
    """Lose all members, restore the archive's end on new ones, and return their primary."""
    members = lose_all_nodes(agents)
    assert "error" not in (reply := restore_end(agents.a)), reply
    return elect(agents, *members)


def restore_end(member, **options):
    """Take the steps of `muster data restore` without a primary. Return the last reply."""
    with mock.patch("os.umask"):
        reply = data_steps.perform(member, "prepare", options)
        if "error" in reply:
            return reply
        return data_steps.perform(member, "switch", {"generation": reply["generation"]})


def lose_all_nodes(agents):
    """Lose the members with their volumes and the CIB, and return new ones that await a restore."""
    members = (agents.a, agents.b, agents.c)
    agents.crash(*members)
    for each in members:
        each.directory.rename(each.directory.with_name(f"lost-{each.node}"))
    agents.set("record", None)
    with mock.patch.object(standby, "_BRISK", 0):  # their jobs report at once
        agents.boot(*members)
    awaited = RESTORE_AWAITED.code
    agents.monitor_until(lambda: agents.record or agents.code(agents.a) == awaited, *members)
    assert agents.record is None, "the database has returned unasked"
    return members

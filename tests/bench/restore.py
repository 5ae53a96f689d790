"""What the examination adds to a PostgreSQL restore, at two sizes a factor of ten apart.

Real servers and pgBackRest run without nodes, and the archive is a directory. After the backup, a
tenth of the rows change. Exits with 1 if the examination adds more than `MOST` to the preparation,
or if any of it runs during the pause. Needs root.
"""

import argparse
import sys
import time
from collections import Counter
from statistics import median

import pytest

import postgresql_agents
import postgresql_servers
from muster_agent.postgresql.programs import as_postgres, output
from muster_agent.postgresql.restore import (
    copies,
    data_steps,
    examination,
    restoration,
    room,
    way_back,
)
from muster_agent.postgresql.restore.preparation import Preparation
from muster_agent.postgresql.restore.source import Request
from postgresql_archive import add_archive, await_archive
from postgresql_restores import Operator

MOST = 0.3
PARTS = (
    ("target", Preparation, "_find_route"),
    ("databases", examination, "open_databases"),
    ("pages", examination, "verify_pages"),
    ("standbys", room, "examine_standbys"),
    ("standbys", copies.RestoredCopy, "measure"),
    ("way back", way_back, "secure"),
)
CHANGES = """DO $$ BEGIN FOR n IN 0..{} LOOP
UPDATE public.pgbench_accounts SET abalance = n WHERE aid BETWEEN n * 1000 AND n * 1000 + 99;
COMMIT; END LOOP; END $$"""


def time_parts(patch):
    """Return a counter that gets the seconds of each part of the examination."""
    seconds = Counter()
    for part, owner, name in PARTS:

        def timed(*arguments, part=part, original=getattr(owner, name)):  # noqa: B008
            began = time.monotonic()
            try:
                return original(*arguments)
            finally:
                seconds[part] += time.monotonic() - began

        patch.setattr(owner, name, timed)
    return seconds


def fill(agents, patch, scale):
    """Create and archive the data, and return the time to restore."""
    a, members = agents.a, agents.members
    a.query("ALTER SYSTEM SET wal_keep_size = '8GB'; SELECT pg_reload_conf()")  # standbys may lag
    address = (f"--host={members.root}", f"--port={a.options.port}")
    create = (a.program("pgbench"), *address, "-i", "-I", "dtGvp", f"--scale={scale}", "postgres")
    output(as_postgres(create))
    for each in (agents.b, agents.c):
        members.follow(each, a)
    add_archive(agents, patch)
    time.sleep(1)  # a backup's time is in whole seconds
    a.query(CHANGES.format(scale * 100 - 1), timeout=600)
    moment = time.time()
    a.query("TRUNCATE public.pgbench_accounts")
    await_archive(a)
    for each in (agents.b, agents.c):
        members.follow(each, a)
    return moment


def measure(agents, patch, scale, runs):
    """Print one size's figures, and return True if they meet the limits."""
    a, moment = agents.a, fill(agents, patch, scale)
    Operator(agents, patch)
    patch.setitem(copies._ISOLATED, "shared_buffers", "128MB")  # as on a node
    seconds, shares = time_parts(patch), []
    for _ in range(runs):
        data_steps.clean_up(a)
        seconds.clear()
        began = time.monotonic()
        prepared = data_steps.prepare(a, Request(time=moment))
        rest = time.monotonic() - began - seconds.total()
        shares.append(seconds.total() / rest)
        parts = ", ".join(f"{part} {each:.2f}" for part, each in seconds.items())
        print(f"  preparation {rest:.2f} s + examination {seconds.total():.2f} s ({parts})")
    a.query("CHECKPOINT", timeout=600)
    seconds.clear()
    began = time.monotonic()
    restoration.switch_primary(a, f"{prepared['generation']} inf")
    pause = time.monotonic() - began
    rows = a.query("SELECT count(*) FROM public.pgbench_accounts", timeout=600)
    assert rows == [[str(scale * 100_000)]]
    print(
        f"{prepared['backup']['size'] >> 20} MiB: the examination adds {median(shares):.0%} to the"
        f" preparation, and {seconds.total():.2f} s to a pause of {pause:.2f} s",
        flush=True,
    )
    return median(shares) <= MOST and not seconds


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=int, nargs="+", default=[6, 75], help="of pgbench")
    parser.add_argument("--runs", type=int, default=3)
    options, results = parser.parse_args(), []
    usual = "shared_buffers = 128MB\nmin_wal_size = 80MB\nmax_wal_size = 1GB\n"
    for scale in options.scale:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(postgresql_servers, "choose_volume", lambda: "/tmp")  # a real disk
            patch.setattr(postgresql_servers, "SEGMENT_MIB", 16)
            patch.setattr(postgresql_servers, "SETTINGS", postgresql_servers.SETTINGS + usual)
            for fake in (postgresql_servers, postgresql_agents):  # their logs are for failed tests
                patch.setattr(fake, "print", lambda *_, **__: None, raising=False)
            with (
                postgresql_servers.members(patch) as members,
                postgresql_agents.agents(members, patch) as agents,
            ):
                results.append(measure(agents, patch, scale, options.runs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())

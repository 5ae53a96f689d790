"""Faults of PostgreSQL's replication, on a shared cluster."""

import time
from contextlib import contextmanager

from kinds.databases import ARCHIVE
from postgresql import BLOCK_REPLICATION, journal, sh

COPIED = "copying the database"  # in the journal
SLOTS = "select slot_name from pg_replication_slots where slot_name ~ '^muster_member_'"


def alter_system(db, nodes, *changes):
    """Run ALTER SYSTEM on these nodes, and reload."""
    for node in nodes:
        for change in changes:
            db.psql(node, f"alter system {change}")
        db.psql(node, "select pg_reload_conf()")


def limit_wal(cluster, db, nodes, **limits):
    """Change settings on these nodes until the test ends; a copy inherits them."""
    cluster.defer(alter_system, db, db.nodes, *(f"reset {name}" for name in limits))
    alter_system(db, nodes, *(f"set {name} = '{value}'" for name, value in limits.items()))


def await_slots(db):
    """Wait until every node has a slot for each of the others."""
    count = len(db.nodes) - 1
    db.until(lambda: all(len(db.psql(n, SLOTS).split()) == count for n in db.nodes), "the slots")


def await_backup(db):
    """Wait until the archive has its first backup."""
    listing = ("s3", "ls", "--recursive", ARCHIVE)
    db.until(lambda: "backup.history" in db.lab.aws(*listing, check=False).stdout, "a backup")


def disconnect(db, primary, *standbys):
    """Cut standbys off until their INPUT chain is flushed."""
    for node in standbys:
        sh(db, node, BLOCK_REPLICATION)
        named = f"from pg_stat_replication where application_name = '{node.hostname}'"
        db.psql(primary, f"select pg_terminate_backend(pid) {named}")


def outrun(cluster, db, primary, standby):
    """Have the primary remove WAL that a standby needs. Return such a segment."""
    disconnect(db, primary, standby)
    db.psql(primary, "select pg_switch_wal(); checkpoint")
    segment = db.psql(primary, "select pg_walfile_name(pg_switch_wal())")
    limit_wal(cluster, db, [primary], wal_keep_size=0, max_slot_wal_keep_size="48MB")

    def is_removed():
        db.psql(primary, "select pg_switch_wal(); checkpoint")
        return not db.psql(primary, f"select 1 from pg_ls_waldir() where name = '{segment}'")

    db.until(is_removed, "the segment is removed")
    alter_system(db, [primary], "reset wal_keep_size", "reset max_slot_wal_keep_size")
    return segment


@contextmanager
def hidden(db, segment):
    """Take a segment out of the archive while the block runs."""
    listing = db.lab.aws("s3", "ls", "--recursive", ARCHIVE).stdout.split()
    [key] = (each for each in listing if f"/{segment}-" in each)
    bucket = ARCHIVE.rpartition("/")[0]
    db.lab.aws("s3", "cp", f"{bucket}/{key}", f"{bucket}/hidden")
    db.lab.aws("s3", "rm", f"{bucket}/{key}")
    try:
        yield
    finally:
        db.lab.aws("s3", "cp", f"{bucket}/hidden", f"{bucket}/{key}")


def reconnect(db, standby, expected):
    """End `disconnect`, and wait for a line of the agent's journal. Return the time before."""
    began = time.time()
    sh(db, standby, "iptables -F INPUT")
    db.until(lambda: expected in journal(db, standby, began), expected)
    return began

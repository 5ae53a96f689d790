"""What applications do besides short commits. Runs in the bastion, with its image's Python.

Argument: libpq's connection string. Each transaction stores a number. Prints the number and the
time of each acknowledged one, and each error on standard error.
"""

import itertools
import os
import sys
import threading
import time

import psycopg

PARTS = 100  # more subtransactions than a snapshot can hold, even without the undone ones
lengths = itertools.cycle((1, 20, 5, 40))  # seconds for which a batch stays open
numbers = itertools.count(time.time_ns() // 1000 * 2)  # above those of commit_client.py


def acknowledge(number):
    os.write(1, f"{number} {time.time()}\n".encode())


def run_batch(connection):
    number = next(numbers)
    connection.execute("begin")
    for part in range(PARTS):
        undo = "" if part % 10 else "rollback to part;"
        insert = f"insert into batches values ({number}, {part})"
        connection.execute(f"savepoint part; {insert}; {undo} release part")
    time.sleep(next(lengths))
    connection.execute("commit")
    acknowledge(number)


def commit_in_two_phases(connection):
    """Finish what is prepared, perhaps on a former primary, and prepare the next two."""
    for (name,) in connection.execute("select gid from pg_prepared_xacts").fetchall():
        connection.execute(f"{'commit' if int(name) > 0 else 'rollback'} prepared '{name}'")
    number = next(numbers)
    for name in (-number, number):
        connection.execute("begin")
        connection.execute(f"insert into prepared values ({name})")
        connection.execute(f"prepare transaction '{name}'")
    acknowledge(number)


def migrate(connection):
    """Replace a table by a copy in either tablespace, and its index by one in the other."""
    number = next(numbers)
    first, second = ("chaos", "pg_default")[:: 1 if time.time_ns() // 10**9 % 2 else -1]
    connection.execute(
        f"""begin;
        create table successor tablespace {first} as select n from migrated;
        alter table successor add column added timestamptz default clock_timestamp();
        insert into successor values ({number});
        drop table migrated;
        alter table successor rename to migrated;
        create unique index migrated_n on migrated (n) tablespace {second};
        commit"""
    )
    acknowledge(number)


def repeat(work, target):
    while True:
        try:
            with psycopg.connect(target, autocommit=True, prepare_threshold=None) as connection:
                while True:
                    work(connection)
                    time.sleep(3)
        except psycopg.Error as error:
            text = " ".join(str(error).split())
            os.write(2, f"{time.time():.2f} {work.__name__}: {text}\n".encode())
        time.sleep(1)


if __name__ == "__main__":
    for each in (run_batch, commit_in_two_phases, migrate):
        threading.Thread(target=repeat, args=(each, sys.argv[1])).start()

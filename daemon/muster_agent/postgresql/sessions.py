"""The agent's database sessions. They depend on no default, grant or free connection of users."""

from collections.abc import Sequence
from itertools import product
from pathlib import Path

from muster_agent.postgresql import programs
from muster_common.process import Result

DATABASES = ("postgres", "template1")  # the second serves if the first is dropped or closed
# A client's options outrank postgresql.conf, ALTER DATABASE and ALTER ROLE. Any role may set these.
_SETTINGS = {
    "client_encoding": "UTF8",
    "client_min_messages": "error",
    "default_transaction_isolation": r"read\ committed",
    "default_transaction_read_only": "off",
    "idle_in_transaction_session_timeout": "0",
    "local_preload_libraries": "",
    "lock_timeout": "0",
    "role": "none",
    "search_path": "pg_catalog",
    "standard_conforming_strings": "on",
    "statement_timeout": "0",
    "synchronous_commit": "local",
}
# Never give these to the server: postgres_fdw and subscriptions would inherit them.
OPTIONS = " ".join(f"-c {name}={value}" for name, value in _SETTINGS.items())
# For a connection string of a superuser.
LOCAL_OPTIONS = f"{OPTIONS} -c session_preload_libraries=".replace("\\", "\\\\")
_PSQL = ("--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1")
# An older server refuses a connection whose options name one of these.
_PREAMBLE = """SELECT FROM pg_settings WHERE CASE WHEN setting <> '0'
AND name IN ('idle_session_timeout', 'transaction_timeout')
THEN set_config(name, '0', false) IS NULL END;
"""
_UNAVAILABLE = ("Is the server running", "timeout expired", "the database system is", "host name")


def run_client(argv: Sequence[str | Path], timeout: float | None = None, stdin: str = "") -> Result:
    """Run a program that connects to a server, as the server's user."""
    environment = {**programs.ENVIRONMENT, "PGOPTIONS": OPTIONS}
    return programs.run(argv, timeout, stdin=stdin, environment=environment, user=programs.USER)


def query(
    psql: Path, logins: Sequence[str], sql: str, timeout: float | None, *, walsender: bool
) -> list[list[str]]:
    """Return the rows from the first session that the server admits.

    A walsender does not count against max_connections. It is the second choice, because it shows
    in pg_stat_replication.

    Args:
        psql: the program.
        logins: connection strings without a database, for one server.
        sql: runs at most once.
        timeout: seconds.
        walsender: the statements need one.

    Raises:
        StepError: with the error of the statements, or else of the first refusal.
    """
    kinds = ("database",) if walsender else ("false", "database")
    routes = [*product(logins, DATABASES, kinds)]
    refusals = []
    while routes:
        login, database, kind = routes.pop(0)
        target = f"--dbname={login} dbname={database} replication={kind}"
        ran = run_client((psql, *_PSQL, "--field-separator=\t", target), timeout, _PREAMBLE + sql)
        if not (ran.returncode == 2 and ran.stderr.startswith("psql: error:")):  # it connected
            break
        refusals.append(ran)
        if any(text in ran.stderr for text in _UNAVAILABLE):
            routes = []
        elif 'FATAL:  role "' in ran.stderr:
            routes = [each for each in routes if each[0] != login]
        elif "FATAL:  could not " in ran.stderr and LOCAL_OPTIONS not in login:
            # A library that sessions preload. Not the first choice: it needs a superuser.
            routes.insert(0, (f"{login} options='{LOCAL_OPTIONS}'", database, kind))
    else:
        ran = refusals[0]
    return [row.split("\t") for row in programs.output(ran).splitlines()]

"""Writes the server's configuration and certificates. They are in /run, apart from the data."""

import hmac
import pwd
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_agent.postgresql import programs, sessions
from muster_agent.postgresql.archive import Archive
from muster_agent.postgresql.programs import as_postgres, output
from muster_agent.postgresql.rules import Voters
from muster_agent.postgresql.server import ROLE, SOCKETS, Server
from muster_common import atomic_files
from muster_common.postgresql_settings import RESERVED

AUTHKEY = Path("/etc/pacemaker/authkey")
_DEFAULTS = {
    "listen_addresses": "*",
    "log_line_prefix": "[%p] %q%u@%d ",
    "logging_collector": "off",
    "max_wal_senders": "32",
    "password_encryption": "scram-sha-256",
    "synchronous_commit": "on",
    "wal_keep_size": "1GB",
    "wal_receiver_timeout": "15s",
    "wal_retrieve_retry_interval": "1s",
    "wal_sender_timeout": "15s",
}
# A standby does not start with less than its data was written with: pg_controldata's names.
_LIMITS = {
    "max_connections": "max_connections",
    "max_locks_per_transaction": "max_locks_per_xact",
    "max_prepared_transactions": "max_prepared_xacts",
    "max_wal_senders": "max_wal_senders",
    "max_worker_processes": "max_worker_processes",
}
_OPENSSL = "[req]\ndistinguished_name=dn\n[dn]\n[ca]\nbasicConstraints=critical,CA:TRUE\n"


def archive(server: Server) -> Archive | None:
    """Return the resource's archive, if it has one."""
    options = server.options
    if not options.archive:
        return None
    return Archive(
        options.archive,
        retention=options.archive_retention,
        config=server.run / "pgbackrest.conf",
        data=server.data,
        socket_directory=SOCKETS,
        port=options.port,
        run=sessions.run_client,
    )


def write_settings(server: Server, *, reads_archive: bool) -> None:
    """Write postgresql.conf for the data that is in place. Raises StepError or OSError."""
    repository = archive(server)
    archiving = repository.settings() if repository else {"archive_mode": "off"}
    settings = _DEFAULTS | archiving | dict(server.options.settings)
    if not reads_archive:  # an outage of S3 must not hold up a standby
        settings["restore_command"] = ""
    control = server.control()
    for name, label in _LIMITS.items():
        wanted = settings.get(name, "0")
        if wanted.isdecimal():
            settings[name] = str(max(int(wanted), int(control[f"{label} setting"])))
    settings |= {
        "data_directory": str(server.data),
        "fsync": "on",
        "hba_file": f"{server.run}/pg_hba.conf",
        "hot_standby": "on",
        "ident_file": f"{server.run}/pg_ident.conf",
        "port": str(server.options.port),
        "ssl": "on",
        "ssl_ca_file": f"{server.run}/ca.crt",
        "ssl_cert_file": f"{server.run}/tls.crt",
        "ssl_key_file": f"{server.run}/tls.key",
        "unix_socket_directories": str(SOCKETS),
        "wal_log_hints": "on",
    }
    first = _lines({"include_if_exists": f"{server.data}/postgresql.conf"})  # initdb's choices
    _write(server, "postgresql.conf", first + _lines(settings) + "include 'replication.conf'\n")
    _write(server, "pg_ident.conf", "")
    write_access(server)
    # ALTER SYSTEM and pgBackRest write here, and it takes precedence.
    pattern = rf"/^\s*({'|'.join(sorted(RESERVED))}|recovery_target\w*)\s*=/Id"
    automatic = server.data / "postgresql.auto.conf"
    if automatic.exists():
        output(as_postgres(["sed", "-E", "--in-place", pattern, automatic], 30))


def write_access(server: Server) -> None:
    """Write pg_hba.conf."""
    lines = (
        "local all all peer",
        "local replication all peer",
        f"hostssl replication {ROLE} all cert",
        f"hostssl {','.join(sessions.DATABASES)} {ROLE} all cert",
        f"host all {ROLE} all reject",
        *(f"host all all {each} scram-sha-256" for each in server.options.clients or ("all",)),
    )
    _write(server, "pg_hba.conf", "".join(f"{line}\n" for line in lines))


def write_replication(server: Server, source: str = "", voters: Voters | None = None) -> bool:
    """Name the node to stream from, and the voters. Return True if that is a change."""
    # Without a source it still has to try: that is how `Server.state` knows the end of its WAL.
    is_peer = source not in {"", server.node}
    conninfo = server.conninfo(source) if is_peer else f"host={server.run}/no-primary"
    text = _lines(
        {
            "primary_conninfo": f"{conninfo} application_name={server.node}",
            "synchronous_standby_names": (voters or Voters()).setting,
        }
    )
    path = server.run / "replication.conf"
    if path.exists() and path.read_text("utf-8") == text:
        return False
    _write(server, path.name, text)
    server.reload()
    return True


def write_certificates(server: Server) -> None:
    """Issue this node's certificate. Every member derives the same authority from the authkey."""
    scalar = hmac.digest(AUTHKEY.read_bytes(), f"postgresql {server.resource}".encode(), "sha256")
    # RFC 5915: an ECPrivateKey on the curve P-256.
    der = bytes.fromhex("30310201010420") + scalar + bytes.fromhex("a00a06082a8648ce3d030107")
    with TemporaryDirectory(dir=server.run) as private:
        key, config, crt, own = (Path(private, name) for name in ("key", "config", "crt", "own"))
        key.with_suffix(".der").write_bytes(der)
        _openssl("ec", "-inform", "DER", "-in", key.with_suffix(".der"), "-out", key)
        config.write_text(_OPENSSL, "ascii")
        new, days = ("req", "-new", "-config", config, "-subj"), ("-days", "36500")
        _openssl(*new, "/CN=muster", "-x509", "-extensions", "ca", "-key", key, "-out", crt, *days)
        curve = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", own)
        request = _openssl(*new, f"/CN={ROLE}", *curve)
        signed = _openssl(
            "x509", "-req", "-CA", crt, "-CAkey", key, "-CAcreateserial", *days, stdin=request
        )
        _write(server, "ca.crt", crt.read_text("ascii"))
        _write(server, "tls.crt", signed)
        _write(server, "tls.key", own.read_text("ascii"))


def _openssl(*arguments: str | Path, stdin: str = "") -> str:
    return output(programs.run(["openssl", *arguments], 30, stdin=stdin))


def _lines(settings: Mapping[str, str]) -> str:
    quoted = {
        name: each.replace("\\", "\\\\").replace("'", "''") for name, each in settings.items()
    }
    return "".join(f"{name} = '{value}'\n" for name, value in quoted.items())


def _write(server: Server, name: str, text: str) -> None:
    owner = (0, pwd.getpwnam(programs.USER).pw_gid)
    atomic_files.replace(server.run / name, text.encode(), 0o640, owner)

"""Writes the server's configuration and certificates. They are in /run, apart from the data."""

import base64
import hmac
import pwd
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from muster_agent.postgresql import programs, sessions
from muster_agent.postgresql.programs import as_postgres, output
from muster_agent.postgresql.rules import Record, Voters
from muster_agent.postgresql.server import AUTHKEY, ROLE, SOCKETS, Server, read_major
from muster_common import atomic_files
from muster_common.postgresql.settings import SAFE

if TYPE_CHECKING:
    from muster_agent.postgresql.archive.pgbackrest import Archive

DEFAULTS = {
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
# A load balancer forgets a connection after 350 idle seconds; Linux first probes after two hours.
_KEEPALIVES = {
    "tcp_keepalives_count": "6",
    "tcp_keepalives_idle": "60",
    "tcp_keepalives_interval": "10",
}
# A file in the data, so that copies, rewinds and backups have it: the database was created with
# the rule that clients need TLS. Any other may have clients that this rule would shut out.
_REQUIRES_TLS = "muster-requires-tls"
_LOADED = ".loaded"  # ends the name of a mark that the server has been told of a file
_OPENSSL = "[req]\ndistinguished_name=dn\n[dn]\n[ca]\nbasicConstraints=critical,CA:TRUE\n"


class Limit(NamedTuple):
    """A setting that no standby may have lower than its primary; `label` is pg_controldata's."""

    label: str
    default: int
    least: int = 0


LIMITS = {
    "max_connections": Limit("max_connections", 100),
    "max_locks_per_transaction": Limit("max_locks_per_xact", 64),
    "max_prepared_transactions": Limit("max_prepared_xacts", 0),
    "max_wal_senders": Limit("max_wal_senders", int(DEFAULTS["max_wal_senders"]), least=10),
    "max_worker_processes": Limit("max_worker_processes", 8),
}


def archive(server: Server) -> "Archive | None":
    """Return the resource's archive, if it has one."""
    from muster_agent.postgresql.archive.pgbackrest import (
        Archive,  # it loads ssl, which slows a promotion
    )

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
        resource=server.resource,
    )


def default_limits(data: Path) -> dict[str, int]:
    """Return the limits' defaults in the major version of a data directory."""
    raised = {"max_locks_per_transaction": 128} if read_major(data) >= 19 else {}
    return {name: limit.default for name, limit in LIMITS.items()} | raised


def former_limits(server: Server, named: Collection[str]) -> dict[str, int]:
    """Return the defaults of the limits that the settings have once named."""
    return {name: value for name, value in default_limits(server.data).items() if name in named}


def wanted_limits(
    settings: Mapping[str, str], former: Iterable[tuple[str, int]] | Mapping[str, int]
) -> dict[str, int]:
    """Return the limits that the settings name, and the `former_limits` that they do not."""
    texts = {name: str(value) for name, value in dict(former).items()} | dict(settings)
    return {
        name: max(int(texts[name]), limit.least)
        for name, limit in LIMITS.items()
        if texts.get(name, "").isdecimal()
    }


def effective(
    server: Server,
    wanted: Mapping[str, str],
    named: Collection[str],
    *,
    reads_archive: bool,
    is_primary: bool,
) -> dict[str, str]:
    """Return all settings for the data that is in place. Raises StepError.

    Args:
        server: the instance.
        wanted: the user's settings.
        named: see `former_limits`. Any other limit stays as high as the data has it.
        reads_archive: for a restore; an outage of S3 must not hold up a standby.
        is_primary: only then can a limit be lower than the data's.
    """
    repository = archive(server)
    archiving = repository.settings() if repository else {"archive_mode": "off"}
    settings = DEFAULTS | SAFE | _KEEPALIVES | archiving | dict(wanted)
    if read_major(server.data) >= 17:  # a clearer error than that of overrides.py
        settings["allow_alter_system"] = "off"
    if is_tls_undecided(server):  # for plain_clients.py
        settings["log_connections"] = "on"
    if not reads_archive:
        settings["restore_command"] = ""
    control, limits = server.control(), wanted_limits(wanted, former_limits(server, named))
    for name, limit in LIMITS.items():
        recorded = int(control[f"{limit.label} setting"])
        if name in limits:
            settings[name] = str(limits[name] if is_primary else max(limits[name], recorded))
        elif name not in wanted:
            settings[name] = str(max(int(DEFAULTS.get(name, 0)), recorded))
    return settings | {
        "data_directory": str(server.data),
        "fsync": "on",
        "hba_file": f"{server.run}/pg_hba.conf",
        "hot_standby": "on",
        "ident_file": f"{server.run}/pg_ident.conf",
        "port": str(server.options.port),
        **tls(server),
        "unix_socket_directories": str(SOCKETS),
        "wal_log_hints": "on",
    }


def tls(server: Server) -> dict[str, str]:
    """Return the settings for the files of `write_certificates`."""
    return {
        "ssl": "on",
        "ssl_ca_file": f"{server.run}/ca.crt",
        "ssl_cert_file": f"{server.run}/tls.crt",
        "ssl_key_file": f"{server.run}/tls.key",
    }


def write_settings(server: Server, settings: Mapping[str, str]) -> bool:
    """Write postgresql.conf with the `effective` settings. Return True if that is a change."""
    first = lines({"include_if_exists": f"{server.data}/postgresql.conf"})  # initdb's choices
    first += "include_if_exists 'slots.conf'\n"
    write_file(server, "pg_ident.conf", "")
    return write_file(
        server, "postgresql.conf", first + lines(settings) + "include 'replication.conf'\n"
    )


def require_tls(data: Path) -> None:
    """Make TLS the default of a new database. Raises StepError or OSError."""
    output(as_postgres(["touch", data / _REQUIRES_TLS], 30))
    atomic_files.sync_folder(data)


def is_tls_undecided(server: Server) -> bool:
    """Return True if neither the option nor the database says whether clients need TLS."""
    return server.options.require_tls is None and not (server.data / _REQUIRES_TLS).exists()


def write_access(server: Server) -> bool:
    """Write pg_hba.conf. Return True if that is a change."""
    kind = "host" if server.options.require_tls is False or is_tls_undecided(server) else "hostssl"
    rules = (
        "local all all peer",
        "local replication all peer",
        f"hostssl replication {ROLE} all cert",
        f"hostssl {','.join(sessions.DATABASES)} {ROLE} all cert",
        f"host all {ROLE} all reject",
        *(f"{kind} all all {each} scram-sha-256" for each in server.options.clients or ("all",)),
    )
    return write_file(server, "pg_hba.conf", "".join(f"{rule}\n" for rule in rules))


def follow(server: Server, record: Record) -> bool:
    """Stream from the recorded primary until it is refused. Return True if that is a change."""
    return write_replication(server, record.primary, override=locate_refusal(server, record))


def locate_refusal(server: Server, record: Record) -> Path:
    """Return the file that exists once this node has refused the recorded primary."""
    return server.directory / "refused" / f"{record.term}.conf"


def ignores_refusal(server: Server, record: Record) -> bool:
    """Return True if the primary is the source, but its present term's refusal is not included."""
    path = server.run / "replication.conf"
    text = path.read_text("utf-8") if path.exists() else ""
    return f"'host={record.primary} " in text and str(locate_refusal(server, record)) not in text


def primary_conninfo(server: Server, source: str = "") -> str:
    """Return the setting for a stream from that member, or from none."""
    # Without a source it still has to try: that is how `Server.state` knows the end of its WAL.
    conninfo = server.conninfo(source) if source else f"host={server.run}/no-primary"
    return f"{conninfo} application_name={server.node}"


def write_replication(
    server: Server, source: str = "", voters: Voters | None = None, override: Path | None = None
) -> bool:
    """Name the node to stream from, and the voters. Return True if that is a change."""
    is_peer = source not in {"", server.node}
    text = lines(
        {
            "primary_conninfo": primary_conninfo(server, source if is_peer else ""),
            "synchronous_standby_names": (voters or Voters()).setting,
        }
    )
    if is_peer and override is not None:
        text += lines({"include_if_exists": str(override)})
    has_changed = write_file(server, "replication.conf", text)
    return load(server, "replication.conf", has_changed=has_changed)


def load(server: Server, name: str, *, has_changed: bool) -> bool:
    """Have the server read a file that has changed, now or in a job that was killed before this.

    Return True if there was such a change.
    """
    mark = server.run / f"{name}{_LOADED}"
    if not has_changed and mark.exists():
        return False
    server.reload()
    mark.touch()
    return True


def write_certificates(server: Server) -> None:
    """Issue this node's certificate. Every member derives the same authority from the authkey."""
    with TemporaryDirectory(dir=server.run) as private:
        key, config, crt, own = (Path(private, name) for name in ("key", "config", "crt", "own"))
        _openssl("ec", "-out", key, stdin=_derive_authority(server))
        config.write_text(_OPENSSL, "ascii")
        new, days = ("req", "-new", "-config", config, "-subj"), ("-days", "36500")
        _openssl(*new, "/CN=muster", "-x509", "-extensions", "ca", "-key", key, "-out", crt, *days)
        curve = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", own)
        request = _openssl(*new, f"/CN={ROLE}", *curve)
        signed = _openssl(
            "x509", "-req", "-CA", crt, "-CAkey", key, "-CAcreateserial", *days, stdin=request
        )
        write_file(server, "tls.crt", signed)
        write_file(server, "tls.key", own.read_text("ascii"))
        write_file(server, "ca.crt", crt.read_text("ascii"))  # last, for `has_current_authority`


def has_current_authority(server: Server) -> bool:
    """Return True if the certificates derive from the present authkey. Raises StepError."""
    wanted = _openssl("ec", "-pubout", stdin=_derive_authority(server))
    return _openssl("x509", "-noout", "-pubkey", "-in", server.run / "ca.crt") == wanted


def choose_authority(server: Server, published: object) -> str:
    """Return the certificate by which clients verify any member; "" if this one has none.

    Each member signs its own for the same key. The published one stays while it has that key.
    """
    if not (path := server.run / "ca.crt").exists():
        return ""
    own = path.read_text("ascii")
    if isinstance(published, str) and published != own:
        with suppress(programs.StepError):
            if len({_openssl("x509", "-noout", "-pubkey", stdin=x) for x in (own, published)}) == 1:
                return published
    return own


def _derive_authority(server: Server) -> str:
    """Return its private key, as PEM."""
    if not (authkey := AUTHKEY.read_bytes()).strip():  # anybody could derive that one
        raise programs.StepError(f"{AUTHKEY} is empty")
    scalar = hmac.digest(authkey, f"postgresql {server.resource}".encode(), "sha256")
    # RFC 5915: an ECPrivateKey on the curve P-256.
    der = bytes.fromhex("30310201010420") + scalar + bytes.fromhex("a00a06082a8648ce3d030107")
    label = "EC PRIVATE KEY-----\n"
    return f"-----BEGIN {label}{base64.encodebytes(der).decode()}-----END {label}"


def _openssl(*arguments: str | Path, stdin: str = "") -> str:
    return output(programs.run(["openssl", *arguments], 30, stdin=stdin))


def lines(settings: Mapping[str, str]) -> str:
    """Return settings in the syntax of postgresql.conf."""
    quoted = {
        name: each.replace("\\", "\\\\").replace("'", "''") for name, each in settings.items()
    }
    return "".join(f"{name} = '{value}'\n" for name, value in quoted.items())


def write_file(server: Server, name: str, text: str) -> bool:
    """Write a file that the server can read. Return True if that is a change."""
    path = server.run / name
    if path.exists() and path.read_text("utf-8") == text:
        return False
    (server.run / f"{name}{_LOADED}").unlink(missing_ok=True)
    atomic_files.replace(path, text.encode(), 0o640, (0, pwd.getpwnam(programs.USER).pw_gid))
    return True

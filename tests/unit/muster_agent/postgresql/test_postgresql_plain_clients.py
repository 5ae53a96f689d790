"""The report on clients without TLS, from logs and sessions that real servers give rarely."""

from muster_agent.postgresql.settings import plain_clients

TLS = " SSL enabled (protocol=TLSv1.3, cipher=TLS_AES_256_GCM_SHA384, bits=256)"


def log_in(pid, role, host, tls="", prefix=""):
    return (
        f"{prefix}[{pid}] [unknown]@[unknown] LOG:  connection received: host={host} port=1\n",
        f"{prefix}[{pid}] {role}@app LOG:  connection authorized: user={role} database=app{tls}\n",
    )


def describe(db, *logins, is_primary=True):
    """The logins overlap: all are received before the first is authorized."""
    db.outputs["journalctl"] = "".join(line for part in zip(*logins, strict=True) for line in part)
    return plain_clients.describe(db.server, is_primary=is_primary)


def test_only_clients_without_tls_are_named_and_they_are_remembered(db):
    own = log_in(1, "postgres", "[local]")
    nightly = log_in(3, "night job", "10.0.0.3", prefix="2027-01-10 07:00:00 UTC ")
    report = describe(db, own, log_in(2, "app", "10.0.0.2", TLS), nightly)
    assert ";night job from 10.0.0.3, last at about " in report
    assert describe(db, own, is_primary=False) == report


def test_standby_without_such_clients_says_nothing(db):
    assert describe(db, log_in(1, "postgres", "[local]"), is_primary=False) is None


def test_open_sessions_count_and_a_silent_log_is_admitted(db):
    db.answers["pg_stat_ssl"] = [["app", "10.0.0.2"]]
    report = describe(db)
    assert "app from 10.0.0.2" in report
    assert "short sessions go unnoticed" in report


def test_long_list_names_the_file_that_has_all(db):
    report = describe(db, *(log_in(n, "app", f"10.0.0.{n}") for n in range(1, 99)))
    path = db.server.directory / plain_clients.FILE
    assert f" ...; {str(path)[:60]}" in report
    assert path.read_text().count("10.0.0.") == 98

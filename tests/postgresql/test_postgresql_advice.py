"""The advice for a failed copy follows the error of the real programs."""

from types import SimpleNamespace

import pytest

from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.server import ROLE, Server
from muster_common.replicas.model import Report
from musterd.status.subjects import replicas


def read_fix(members):
    report = Report.parse("db", Rebuild(members.b, print).copy(members.record))
    [problem] = replicas._reported(SimpleNamespace(node="b", reports=[report]), on_topics=False)
    assert "open the database's port" not in problem.fix
    return problem.fix


@pytest.mark.slow
def test_advice_follows_the_cause(members, monkeypatch):
    a, program = members.a, Server.program
    with monkeypatch.context() as during:
        missing = {"pg_basebackup": members.root / "bin/pg_basebackup"}
        during.setattr(Server, "program", lambda own, name: missing.get(name) or program(own, name))
        assert "install PostgreSQL" in read_fix(members)

    a.query("CREATE TABLE public.t AS SELECT 1; CHECKPOINT", timeout=60)
    [[table]] = a.query("SELECT pg_relation_filepath('public.t')")
    with (a.data / table).open("r+b") as file:
        file.seek(4000)
        file.write(b"damage")
    assert "damaged pages" in read_fix(members)

    a.query(f"ALTER ROLE {ROLE} NOLOGIN")
    assert "refuses the login" in read_fix(members)

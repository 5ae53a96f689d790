"""The agent under SELinux. The types are those that tests/selinux has seen."""

import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from muster_agent.postgresql import programs, selinux
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.restore.copies import BESIDE, RestoredCopy
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration, preview, startup, trial
from muster_common.process import Result


@pytest.fixture
def types(tmp_path, monkeypatch):
    """Return the types of files by their names, on a node where every program fails."""
    known = {"initdb": "postgresql_exec_t", "pg_ctl": "postgresql_exec_t"}

    def get(path, _name):
        return f"system_u:object_r:{known.get(Path(path).name, 'cluster_tmp_t')}:s0\0".encode()

    def put(path, _name, value):
        known[Path(path).name] = value.decode().split(":")[2]

    monkeypatch.setattr(os, "getxattr", get)
    monkeypatch.setattr(os, "setxattr", put)
    monkeypatch.setattr(selinux, "ENFORCE", tmp_path / "enforce")
    selinux.ENFORCE.write_text("1")
    monkeypatch.setattr(programs, "run", lambda argv, *_, **__: Result(argv, 1, "", "denied"))
    return known


def test_new_directories_are_relabelled_before_the_database_is_created(node, monkeypatch):
    events, directory = [], node.directory
    monkeypatch.setattr(programs, "run", lambda argv, _timeout: events.append(argv))
    staging = storage.stage(SimpleNamespace(directory=directory), events.append)
    assert events == [["restorecon", directory.parent, directory, staging], staging]


def test_scratch_server_gets_a_directory_that_it_may_write_to(node, types, tmp_path, monkeypatch):
    monkeypatch.setattr(trial, "SCRATCH", tmp_path)
    with suppress(StepError), trial.prepared(node, {"work_mem": "5MB"}, {}):
        pass
    assert [types[name] for name in types if "trial" in name] == ["postgresql_tmp_t"]


@pytest.mark.parametrize(("method", "argument"), [("run", None), ("launch", ())])
def test_restored_server_may_read_its_configuration(node, types, method, argument):
    copy = RestoredCopy(node, BESIDE)
    copy.folder.mkdir(parents=True)
    with copy.lock(), suppress(StepError):
        (copy.server.run / "postgresql.conf").touch()
        getattr(copy.open_sandbox(), method)(["postgres"], argument)
    assert types.get("postgresql.conf") == "postgresql_tmp_t"


@pytest.mark.usefixtures("types")
def test_initdb_in_a_directory_without_the_label_names_the_commands(node):
    with pytest.raises(StepError) as failed:
        storage.initialize(node, Path("/srv/my.db/staging"))
    assert r"semanage fcontext -a -t postgresql_db_t '/srv/my\.db(/.*)?'" in str(failed.value)
    assert "restorecon -R /srv/my.db`; initdb: denied" in str(failed.value)


@pytest.mark.parametrize(
    ("changed", "enforce", "port", "advice"),
    [
        ({}, "1", 5544, "semanage fcontext"),
        (
            {"data": "postgresql_db_t"},
            "1",
            5544,
            "semanage port -a -t postgresql_port_t -p tcp 5544",
        ),
        ({"data": "postgresql_db_t"}, "1", 5432, ""),
        ({"pg_ctl": "bin_t"}, "1", 5544, ""),  # the PostgreSQL project's packages
        ({}, "0", 5544, ""),
    ],
)
def test_failed_start_names_selinux_only_where_it_may_be_the_cause(
    node, types, monkeypatch, changed, enforce, port, advice
):
    types.update(changed)
    selinux.ENFORCE.write_text(enforce)
    for name in ("write_access", "write_settings", "effective"):
        monkeypatch.setattr(configuration, name, lambda *_, **__: {})
    server = Server("db", "a", replace(node.options, port=port))
    with pytest.raises(StepError, match="denied") as failed:
        startup.start(server, reads_archive=False)
    assert advice in str(failed.value)
    assert ("SELinux" in str(failed.value)) == bool(advice)


PORTS = """SELinux Port Type              Proto    Port Number

postgresql_port_t              tcp      6000-6002, 5432, 9898
postgresql_port_t              udp      5544
ssh_port_t                     tcp      22
unreserved_port_t              tcp      61000-65535, 1024-32767
"""


@pytest.mark.usefixtures("types")
@pytest.mark.parametrize(
    ("enforce", "port", "advice"),
    [
        ("1", 5544, "port -a"),
        ("1", 22, "port -m"),
        ("1", 9898, ""),
        ("1", 6001, ""),
        ("0", 5544, ""),
    ],
)
def test_plan_refuses_a_port_without_the_label(node, monkeypatch, enforce, port, advice):
    selinux.ENFORCE.write_text(enforce)
    monkeypatch.setattr(programs, "run", lambda argv, *_, **__: Result(argv, 0, PORTS, ""))
    monkeypatch.setattr(preview, "_try_settings", lambda *_: {})
    result = preview.preview(Server("db", "", replace(node.options, port=port)), node.options)
    assert advice in result["port_refused"] if advice else result == {"ports": [5432, port]}


@pytest.mark.usefixtures("types")
def test_second_server_gets_only_labelled_ports_while_it_is_confined(monkeypatch):
    program, listed = Path("pg_ctl"), "postgresql_port_t   tcp   6000-6001, 5432, 9898\n"
    assert selinux.list_spare_ports(program, 5432) == [9898]
    monkeypatch.setattr(programs, "run", lambda argv, _: Result(argv, 0, listed, ""))
    assert selinux.list_spare_ports(program, 6000) == [5432, 6001, 9898]
    selinux.ENFORCE.write_text("0")
    assert selinux.list_spare_ports(program, 5432)[0] == 5433

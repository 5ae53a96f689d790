"""Commands ask the root helper before they take a node away; one option overrides its refusal."""

import json
import os

import pytest
from tests.unit.muster.conftest import counted, printed

import played_pacemaker
from muster.cli import main as cli
from muster.client import Client
from muster.errors import ClientError
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reports.local_data import Cause, LocalData
from muster_common.pacemaker.attributes import ACCEPTS_LOSS

DONE = {"id": "a1", "verb": "x", "state": "done", "detail": "done"}
REFUSAL = {"ok": False, "code": "copy-last", "what": "no successor", "why": "db3: behind"}


@pytest.fixture
def ran(tmp_path, monkeypatch, musterd):
    """The log of changes, on a node whose helper refuses everything."""
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    for route in ("leave", "maintenance", "fence-test/db2"):
        musterd.raw[f"/v1/{route}"] = counted(DONE, "202 Accepted")
    log = played_pacemaker.pacemaker(tmp_path, monkeypatch)
    script = f"echo \"$@\" > {tmp_path}/asked; echo '{json.dumps(REFUSAL)}'; exit 1"
    played_pacemaker.program(tmp_path, "muster-helper", script)
    return log


@pytest.mark.parametrize(
    ("words", "question", "first_change"),
    [
        (
            "leave db2",
            "leave db2",
            f"crm_attribute --node db2 --name {ACCEPTS_LOSS} --update leave",
        ),
        ("reboot --all", "reboot db1 db2", f"crm_attribute --node db1 --name {ACCEPTS_LOSS}"),
        ("fence-test db2", "fence-test db2", f"crm_attribute --node db2 --name {ACCEPTS_LOSS}"),
        ("standby i-02", "standby db2", "pcs node standby db2"),
        ("move pg db2", "move pg db2", "crm_resource --move"),
    ],
)
def test_refusal_changes_nothing_unless_overridden(
    musterd, context, ran, words, question, first_change
):
    assert cli.main(words.split(), context) == 1
    assert ran.with_name("asked").read_text() == f"copies {question}\n"
    assert REFUSAL["why"] in printed(context.err)
    assert not ran.exists()
    assert not [line for line in musterd.asked if "fence-test" in line]
    assert cli.main([*words.split(), "--accept-data-loss"], context) == 0
    assert ran.read_text().startswith(first_change)


def test_python_client_is_refused_too(musterd, ran):
    client = Client(admin_socket=musterd.sockets[1])
    with pytest.raises(ClientError):
        client.leave("db2")
    assert not ran.exists()
    client.leave("db2", accept_data_loss=True)
    assert ran.exists()


def test_check_needs_no_musterd_and_changes_nothing(musterd, context, ran, monkeypatch):
    assert cli.main(["leave", "--check", "i-77"], context) == 1
    played_pacemaker.helper(ran.parent, monkeypatch, {})
    assert cli.main(["leave", "--check", "i-77"], context) == 0
    assert (musterd.asked, ran.exists()) == ([], False)


def test_request_without_the_option_withdraws_an_earlier_override(context, ran, monkeypatch):
    played_pacemaker.helper(ran.parent, monkeypatch, {})
    pair = (
        f'<instance_attributes><nvpair name="{ACCEPTS_LOSS}" value="leave"/></instance_attributes>'
    )
    marked = played_pacemaker.CIB.replace('"db2"/>', f'"db2">{pair}</node>')
    ran.with_name("cibadmin.out").write_text(marked)
    assert cli.main(["leave", "db2"], context) == 0
    assert ran.read_text().startswith(f"crm_attribute --node db2 --name {ACCEPTS_LOSS} --delete")


def report_database(ran):
    mark = LocalData("db1", "vip", Cause.DATABASE, "/var/lib/db", "/var/lib/db/tables", 1)
    pair = f'<nvpair name="{mark.name}" value="{mark.value}"/>'
    node = f'"db1"><instance_attributes>{pair}</instance_attributes></node>'
    cib = played_pacemaker.CIB.replace('"db1"/>', node)
    ran.with_name("cibadmin.out").write_text(cib)
    running = '<resources><resource id="vip" role="Started"><node name="db1"/></resource>'
    ran.with_name("crm_mon.out").write_text(played_pacemaker.SHOWN.replace("<resources>", running))


def test_move_away_from_a_services_only_files_is_refused_unless_overridden(context, ran):
    report_database(ran)
    assert cli.main(["move", "web", "db2"], context) == 1
    assert (ONLY_COPY.code in printed(context.err), ran.exists()) == (True, False)
    assert cli.main(["move", "web", "db2", "--accept-data-loss"], context) == 0
    assert ran.read_text().startswith("crm_resource --move")

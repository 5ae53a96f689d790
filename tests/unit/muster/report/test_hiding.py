"""A secret without a name is in no file of a report, wherever the spec may have one."""

import json
import shlex
import subprocess
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

import pytest
from tests.unit.muster.commands.test_config import CONFIG
from tests.unit.muster.conftest import counted
from tests.unit.muster.report.test_report import node as node
from tests.unit.muster.report.test_report import reported

from muster.report.hiding import Hider
from muster_api.models import Plan
from muster_common.model.config_diff import Comparison, Difference, Part, Place
from muster_spec.cib.canonical import describe
from muster_spec.shapes import adapter
from musterd.actions.plan_apply import _public

PLAIN = "tulipbay"  # only its position can reveal it
RANDOM = "x7Kq92mZp4"
RECIPIENTS = (
    "https://events.pagerduty.com/integration/{}/enqueue",
    "https://api.telegram.org/bot123:{}/sendMessage?chat_id=1",
    "https://chat.example.com:8065/hooks/{}",
    "https://example.com?a=1&b={}",
    "https://example.com/it's/{}",
    "tgram://{}/1",
    "{}",
)
CHECKS = (
    "smbclient -L localhost -U backup%{}",
    "sh -c 'probe \"a b\" {} > /dev/null'",
    "LOGIN={} probe",
    "http://localhost:8080/health?t={}",
    "http://localhost/{}/health",
)
PLACES = [
    *({"recipient": each} for each in RECIPIENTS),
    *({"check": each} for each in CHECKS),
    {"option": "{}"},
    {"option": "two (words) (and {})"},
    {"run_opts": "--rm -e LICENSE={}"},
]


def install(musterd, monkeypatch, node, place, secret, more=""):
    """Give every source the secret, in the form in which 0.6.0 and Pacemaker write it."""
    given = {"recipient": "/etc/url", "check": "true", "option": "", "run_opts": ""}
    given |= {key: value.format(secret) for key, value in place.items()}
    recipient, check, option, run_opts = given.values()
    cib = Element("cib")
    alert = SubElement(SubElement(cib, "alerts"), "alert", id="ops", path="/opt/page")
    SubElement(SubElement(alert, "instance_attributes"), "nvpair", name="route", value=option)
    SubElement(alert, "recipient", id="to", value=recipient)
    options = SubElement(SubElement(cib, "primitive", id="smb"), "instance_attributes")
    for name, value in (("health", check), ("run_opts", run_opts), ("unit", "smbd.service")):
        SubElement(options, "nvpair", id=f"smb-instance_attributes-{name}", name=name, value=value)
    commands = [
        shlex.join(["pcs", "alert", "create", "id=ops", "options", f"route={option}"]),
        shlex.join(["pcs", "alert", "recipient", "add", "ops", f"value={recipient}"]),
        shlex.join(["pcs", "resource", "update", "smb", f"health={check}", "unit=smbd.service"]),
    ]
    change = f"+ /cib/resources//nvpair[@id='smb-instance_attributes-health']:  @value={check}"
    said = {
        "cibadmin": tostring(cib, encoding="unicode"),
        "journalctl": "\n".join([*commands, change, more]),
    }

    def run(words, **named):
        if words[0] not in said or "--output=json" in words:
            return node.run(words, **named)
        return subprocess.CompletedProcess(words, 0, said[words[0]].encode(), b"")

    monkeypatch.setattr(subprocess, "run", run)
    resources = [
        {"id": "a", "health": check, "options": {"run_opts": run_opts}},
        {"id": "b", "health": {"check": check, "failures": 3}},
    ]
    alerts = [{"id": "ops", "options": {"route": option}, "recipient": [{"value": recipient}]}]
    spec = {"resource": resources, "alert": alerts}
    musterd.raw["/v1/config"] = counted({**CONFIG, "spec": spec})
    differences = [
        {"what": "resource smb option health", "live": check, "wanted": check, "cure": commands[2]},
        {"what": "alert ops", "live": describe(alert), "wanted": "", "cure": commands[1]},
    ]
    differences += [differences[0] | {"option": "health"}, differences[1] | {"option": ""}]
    planned = [{"command": each} for each in commands]
    musterd.raw["/v1/plan"] = counted({"commands": planned, "differences": differences})
    findings = [{"severity": "warning", "what": "it differs", "cure": each} for each in commands]
    musterd.status = {**musterd.status, "findings": findings, "reason": more}


@pytest.mark.parametrize("place", PLACES, ids=str)
def test_secret_is_hidden_by_its_position(node, musterd, context, monkeypatch, tmp_path, place):
    install(musterd, monkeypatch, node, place, PLAIN)
    files = reported(context, tmp_path / "a.tar.gz")
    assert [x for text in files.values() for x in text.splitlines() if PLAIN in x] == []
    assert fromstring(files["cib.xml"]).find(".//nvpair[@value='smbd.service']") is not None
    assert json.loads(files["status.json"])["findings"][2]["cure"].endswith("unit=smbd.service")


@pytest.mark.parametrize("place", [PLACES[0], PLACES[len(RECIPIENTS)], PLACES[-3]], ids=str)
def test_random_secret_is_hidden_out_of_its_place(
    node, musterd, context, monkeypatch, tmp_path, place
):
    install(musterd, monkeypatch, node, place, RANDOM, more=f"the server refuses {RANDOM}.")
    files = reported(context, tmp_path / "a.tar.gz")
    assert [name for name, text in files.items() if RANDOM in text] == []
    assert "the server refuses (hidden)." in files["journal-cluster.txt"]


def test_what_helps_a_reader_stays():
    alert = {"id": "ops", "path": "muster:sns", "options": {"kinds": "fencing finding"}}
    alert["recipient"] = [{"value": "arn:aws:sns:eu-west-1:1:ops"}, {"value": "/etc/url"}]
    resources = [{"health": "tcp://localhost:80"}, {"health": False}, {"archive": "s3://b/db"}]
    document = {"spec": {"alert": [alert], "resource": resources}}
    assert Hider().hide_document(document) == document
    checks = {"spec": {"resource": [{"health": "smbclient -L x"}, {"health": "http://h:80/up"}]}}
    assert Hider().hide_document(checks)["spec"]["resource"] == [
        {"health": "smbclient (hidden)"},
        {"health": "http://h:80/(hidden)"},
    ]


def test_difference_keeps_a_value_that_is_no_command():
    members = {"what": "group web members", "live": "a b", "wanted": "b a", "option": ""}
    alert = {"what": "alert ops", "live": "alert path=/opt/page", "wanted": "", "option": ""}
    document = {"differences": [members, alert]}
    assert Hider().hide_document(document) == document


def test_plan_of_musterd_says_which_difference_is_a_command():
    place = Place("resource", "smb", Part.OPTION, "health")
    differing = Difference("", f"probe {PLAIN}", "", drift=False, cure="", place=place)
    sent = adapter(Comparison).dump_json(Comparison("", (), (differing,), ()))
    plan = adapter(Plan).dump_json(_public(adapter(Comparison).validate_json(sent)))
    [shown] = Hider().hide_document(json.loads(plan))["differences"]
    assert (shown["option"], shown["live"]) == ("health", "probe (hidden)")


def test_quoted_command_keeps_its_other_words():
    command = "pcs resource update a 'health=http://h/up?'(hidden) unit=a"
    hidden = Hider().hide_text(command)
    assert hidden == "pcs resource update a 'health=http://h/'(hidden) unit=a"
    assert Hider().hide_text(hidden) == hidden


@pytest.mark.parametrize("login", [PLAIN, f"{PLAIN}:x", f"me:{PLAIN}"])
def test_login_of_a_proxy_is_hidden(login):
    hidden = Hider().hide_text(f"cannot reach http://{login}@proxy:3128 or socks5://{login}@b.")
    assert hidden == "cannot reach http://(hidden)@proxy:3128 or socks5://(hidden)@b."

"""Logs and messages show neither a recipient's URL after its host, nor a check's arguments."""

import json
import shlex
import subprocess
import time

import pytest

from generated_specs import commands, problems
from muster_common.health import probes
from muster_common.health.checks import Target
from muster_common.redaction import command_line, logged, names_secret, redact, redact_output
from muster_spec.spec import loader

URL = "https://events.example.com/integration/tulip/enqueue?k=tulip"


def with_alert(**alert):
    tables = {"cluster": {"name": "web", "size": 3}}
    return loader.of_tables(tables | {"alert": [{"id": "a", "path": "muster:webhook", **alert}]})


def test_url_is_in_neither_the_public_spec_nor_the_plan():
    spec = with_alert(recipient=[{"value": URL}], options={"fallback": URL})
    [alert] = loader.public(spec)["alert"]
    assert alert["recipient"][0]["value"] == "https://events.example.com/(hidden)"
    planned = [command_line(each.argv) for each in commands(spec, "alert")]
    assert planned[1] == "alert recipient add a value=https://events.example.com/(hidden)"
    assert "tulip" not in f"{alert} {planned}"


@pytest.mark.parametrize("values", [[URL, URL], [URL.removeprefix("https://")], [f"{URL} tulip"]])
def test_refusal_of_a_recipient_does_not_quote_it(values):
    [problem] = problems(with_alert(recipient=[{"value": each} for each in values]))
    assert ("events.example.com" in problem.what, "tulip" in repr(problem)) == (True, False)


def test_refusal_of_a_wrong_type_does_not_quote_it():
    with pytest.raises(loader.SettingsError) as refused:
        with_alert(recipient=URL)
    assert "events.example.com/(hidden)" in refused.value.problem.sentence


@pytest.mark.parametrize(
    "line",
    [
        f"Error: Recipient '{URL}' in alert 'a' already exists",
        f'<recipient id="a" value="{URL}"/>',
        shlex.join(["pcs", "alert", "recipient", "add", "a", f"value={URL}"]),
        shlex.join(["pcs", "alert", "create", "id=a", "options", "route=a tulip7", f"b={URL}"]),
        shlex.join(["pcs", "resource", "update", "a", "health=smbclient -U me%tulip"]),
        shlex.join(["pcs", "resource", "update", "a", "health=sh -c 'a tulip' tulip"]),
        command_line(["pcs", "resource", "update", "a", "health=probe password=x tulip"]),
        shlex.join(["muster", "drill", "--probe=http://h/up?t=tulip"]),
        'pcs resource update a health="probe tulip"',
        "pcs resource update a 'health=probe tulip",
    ],
)
def test_line_loses_the_secret_once_and_for_all(line):
    for hide in (redact, redact_output, lambda text: logged("event", text)):
        assert "tulip" not in hide(line)
        assert hide(hide(line)) == hide(line)
    document = json.loads(redact(json.dumps({"event": redact(line), "next": "kept"})))
    assert document["next"] == "kept"


def test_command_with_a_hidden_check_cannot_run():
    shown = redact("pcs resource update a 'health=probe -q' unit=a")
    assert shown == "pcs resource update a 'health=probe '(hidden) unit=a"


@pytest.mark.parametrize(
    "text",
    [
        "pcs resource update a health=http://localhost:8080/up",
        "pcs resource update a health=/usr/local/bin/probe",
        "pcs alert create id=a path=/opt/a options 'kinds=fencing finding' meta timeout=9s",
        "pcs alert recipient add a value=arn:aws:sns:eu-west-1:123456789012:ops",
        "pcs alert recipient add a value=ops@example.com options sender=cluster",
        "pcs node attribute a '#health=red'",
    ],
)
def test_line_without_such_a_place_is_unchanged(text):
    assert redact(text) == text


def test_command_with_hidden_xml_cannot_be_run():
    xml = redact_output(f'<alert id="a"><recipient id="r" value="{URL}"/></alert>')
    line = command_line(("cibadmin", "--modify", "--xml-text", xml))
    parsed = subprocess.run(["/bin/sh", "-n", "-c", line], capture_output=True, check=False)
    assert parsed.returncode


def test_check_is_not_refused_for_what_only_may_be_a_secret():
    assert not names_secret("curl -s localhost | grep 'health=all good'")
    assert names_secret("probe password=tulip")


def test_failed_check_does_not_quote_its_random_arguments():
    with pytest.raises(probes.CheckError) as failed:
        probes.run(Target("echo login me%x7Kq92mZp4 is refused; exit 1"), 30)
    assert str(failed.value) == "exit status 1: login me%(hidden) is refused"


@pytest.mark.parametrize(
    "text",
    [
        "recipient a://" * 30_000,
        "recipient " + "http://a" * 50_000,
        "health=" * 60_000,
        "'health='" * 50_000,
        '"health=\\' * 50_000,
        "alert create " + "a=' " * 100_000,
        "alert create " * 30_000,
    ],
    ids=lambda text: text[:24],
)
def test_near_matches_take_no_quadratic_time(text):
    began = time.process_time()
    assert "tulip" not in redact(f"{text}\nrecipient {URL}")
    assert time.process_time() - began < 60

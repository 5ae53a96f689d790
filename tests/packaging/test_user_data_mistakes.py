"""Hand-written user data: parsed like the clean text, or reported with cause and line number."""

import gzip
from dataclasses import fields

import pytest

from muster_common.errors import SettingsError
from muster_common.messages.user_data import USER_DATA_HEADER
from muster_common.text.toml_text import folded
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Spec, Tags
from muster_user_data import __main__ as program
from muster_user_data import metadata
from muster_user_data.inspection import inspect
from muster_user_data.refusals import Refusal
from muster_user_data.yaml_text import SECTIONS

HEAD = "#cloud-config\nmuster:\n  cluster:\n    name: web\n"
ADDRESS = "  address:\n    - private_ip: 10.0.0.68\n"
CLEAN = f"{HEAD}    size: 5\n{ADDRESS}"
PACKAGES = "packages: [nginx]\n"
OUTDENTED = f"{HEAD}address:\n  - private_ip: 10.0.0.68\n"
JOIN = "runcmd:\n  - [muster, join, --cluster, web, --size, '5']\n"


def inspected(content):
    return inspect(content if isinstance(content, bytes) else content.encode(), "user-data")


@pytest.mark.parametrize(
    "content",
    [
        CLEAN.replace("\n", "\r\n").encode("utf-8-sig"),
        f"{CLEAN}# caf\xe9\xa0\n".encode("latin-1"),
        f"{CLEAN}bootcmd:\n  - |\n    echo a:\xa0b\n",
        CLEAN.replace("muster", "Muster").replace("private_ip", "Private-IP"),
        CLEAN.replace("- ", "").replace("5", '"5"'),
        gzip.compress(CLEAN.encode(), mtime=0),
    ],
    ids=range(6),
)
def test_a_spelling_gives_the_digest_of_the_clean_text(content):
    found = inspected(content)
    assert (found.kind, found.findings) == ("user-data", ())
    assert found.settings.digest == inspected(CLEAN).settings.digest


def test_a_number_can_be_a_name():
    assert inspected(CLEAN.replace("web", "2026")).settings.spec.cluster.name == "2026"


BOMB = "a0: &a0 [x, x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))


@pytest.mark.parametrize(
    ("content", "code", "line"),
    [
        (OUTDENTED, Refusal.OUTDENTED, 5),
        (f"{HEAD}size: 5\n", Refusal.OUTDENTED, 5),
        ("#cloud-config\naddress:\n  - private_ip: 10.0.0.68\n", Refusal.OUTDENTED, 2),
        (CLEAN.replace("muster", "musterd"), Refusal.SPELLING, 2),
        ("#cloud-config\nntp:\n  muster:\n    cluster: {name: web}\n", Refusal.PLACE, 3),
        (f"---\n#cloud-config\n{JOIN}", Refusal.HEADER, 1),
        ("muster join --cluster web --size 5\n", Refusal.HEADER, 1),
        (f"#cloud-config\n{JOIN}".encode("utf-16"), Refusal.ENCODING, 1),
        (f"{CLEAN}{PACKAGES}".encode("utf-16"), Refusal.ENCODING, 1),
        (f"```\n{CLEAN}{PACKAGES}```\n", Refusal.FENCE, 1),
        (f"{CLEAN}{PACKAGES}".replace("  ", "\xa0\xa0"), Refusal.PASTED, 3),
        (f"{HEAD}\xa0\xa0\xa0\xa0size: 5\n", Refusal.PASTED, 5),
        (f"{HEAD}  secret:\n    name: \u201cweb\u201d\n", Refusal.PASTED, 6),
        (CLEAN.encode("utf-16"), Refusal.ENCODING, 1),
        (CLEAN.replace("\n", "\r\n").encode("utf-16-le"), Refusal.ENCODING, 1),
        (CLEAN.encode("utf-16-be"), Refusal.ENCODING, 1),
        (CLEAN.encode("utf-32"), Refusal.ENCODING, 1),
        ('[cluster]\nname = "web"\n'.encode("utf-16"), Refusal.ENCODING, 1),
        (f"```yaml\n{CLEAN}```\n", Refusal.FENCE, 1),
        (f"{CLEAN}```\n", Refusal.YAML, 8),
        (CLEAN.replace(" ", "\xa0"), Refusal.PASTED, 3),
        (CLEAN.replace(": ", ":\xa0"), Refusal.PASTED, 4),
        (CLEAN.replace("  ", "\xa0 "), Refusal.PASTED, 3),
        (CLEAN.replace("- ", "\u2013 "), Refusal.PASTED, 7),
        (f"{HEAD}\tsize: 5\n", Refusal.YAML, 5),
        (f"{HEAD}  x: {'[' * 5000}{']' * 5000}\n", Refusal.SIZE, None),
        (f"{HEAD}  x: [{'1, ' * 60_000}]\n", Refusal.SIZE, None),
        (f"#cloud-config\n{BOMB}muster: {{x: *a40}}\n", Refusal.SIZE, None),
        (f"#cloud-config\na: &a {'x' * 5000}\nmuster: {{x: [{'*a, ' * 999}]}}", Refusal.SIZE, None),
        (f"{CLEAN}#{'x' * 1_100_000}", Refusal.LARGE, None),
    ],
    ids=range(30),
)
def test_a_mistake_is_reported_with_its_line(content, code, line):
    [found] = inspected(content).findings
    assert (found.problem.code, found.line) == (code, line)


def test_all_problems_of_a_mime_part_have_their_line_in_the_file():
    text = f"{HEAD}    sise: 5\n  fencing:\n    prove:\n  address:\n    - private-ip: x\n"
    mime = f"MIME-Version: 1.0\nContent-Type: text/cloud-config\n\n{text}"
    found = {each.key: each.line for each in inspected(mime).findings}
    assert found == {"cluster.sise": 8, "fencing.prove": 10, "address.0.private_ip": 12}


def test_an_anchor_may_have_the_name_of_a_section():
    text = "#cloud-config\ncluster: &it {name: web}\nmuster: {cluster: *it}\n"
    assert inspected(text).findings == ()


def test_every_table_of_the_spec_is_noticed_outside_the_mapping():
    assert {folded(each.name) for each in fields(Spec)} <= SECTIONS


def test_500_resources_and_500_constraints_are_accepted():
    resource = "    - {id: r%, agent: 'systemd:a', operations: {monitor: {interval: 10s}}}\n"
    constraint = "    - {type: location, resource: r%, node: a, score: 5}\n"
    text = HEAD + "".join(
        f"  {name}:\n" + "".join(entry.replace("%", str(number)) for number in range(500))
        for name, entry in (("resource", resource), ("constraint", constraint))
    )
    found = inspected(gzip.compress(text.encode()))
    assert (found.findings, len(found.settings.spec.constraint)) == ((), 500)


@pytest.mark.parametrize("text", [OUTDENTED, f"---\n#cloud-config\n{JOIN}"])
def test_misplaced_keys_do_not_stop_a_running_cluster(text, tmp_path, monkeypatch):
    monkeypatch.setattr(metadata, "read", lambda *_: text.encode())
    output, absent = tmp_path / "user-data.toml", tmp_path / "muster.toml"
    program.put(output, "", absent)
    settings = load(Tags("web"), output, absent)
    assert settings.digest == load(Tags("web"), absent, absent).digest
    [expected] = inspected(text).findings
    assert settings.mistakes == (expected.problem,)
    if text != OUTDENTED:
        with pytest.raises(SettingsError, check=lambda error: error.code == USER_DATA_HEADER.code):
            load(Tags(), output, absent)

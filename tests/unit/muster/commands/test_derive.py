"""`muster derive`, as the Terraform module calls it. tests/terraform runs the module itself."""

import base64
import io
import json
import shutil
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Output

from muster.cli import main as cli
from muster.cli.context import Context

PACKAGING = Path(__file__).parents[4] / "packaging"
PLACE = {"region": "eu-west-1", "account": "123456789012"}
WEB = {"cluster": {"name": "web"}}
OVERLAY = '[address]\nKind = "Overlay"\nprivate-ip = "192.168.1.1/32"\nroute_tables = "RTB-A"\n'


@pytest.fixture
def muster(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)

    def run(*words, given=""):
        monkeypatch.setattr("sys.stdin", io.StringIO(given))
        out, err = Output(), Output()
        return cli.main(words, Context(out=out, err=err)), out.getvalue(), err.getvalue()

    return run


def query(mapping, file=None, **more):
    fields = {
        "protocol": "2",
        "path": "" if file is None else "muster.toml",
        "file": base64.b64encode((file or "").encode()).decode(),
        "user_data": f"#cloud-config\nmuster: {json.dumps(mapping)}\n",
    }
    return json.dumps(fields | more)


@pytest.fixture
def derive(muster):
    def run(*arguments, **more):
        code, out, err = muster("derive", given=query(*arguments, **more))
        assert code == 0, err
        return json.loads(json.loads(out)["json"])

    return run


def tcp(answer):
    ranges = {
        (each["first"], each["last"]) for each in answer["ports"] if each["protocol"] == "tcp"
    }
    return ranges - {(2224, 2224), (7224, 7224)}


def test_any_spelling_gets_its_route_and_permission(derive):
    assert derive({}, OVERLAY)["route_counts"] == {"192.168.1.1": 1}
    details = derive(WEB, OVERLAY, **PLACE)
    assert details["routes"] == {"192.168.1.1": ["rtb-a"]}
    [move] = [each for each in details["statements"] if each["Action"] == "ec2:ReplaceRoute"]
    assert move["Resource"].endswith(":route-table/rtb-a")


def test_the_file_overrides_the_mapping_key_by_key(derive):
    mapping = {"corosync": {"links": 2}, "remote": {"max": 1, "members": 3}}
    spec = derive(mapping, "[remote]\nmax = 4\n")["spec"]
    assert (spec["corosync"]["links"], spec["remote"]) == (2, {"max": 4, "members": 3})


def test_an_outline_needs_no_ids(derive):
    overlay = {"kind": "overlay", "private_ip": "192.168.1.1", "route_tables": 2}
    addresses = [overlay, {}, {}, {"kind": "DNS"}, {"kind": "dns"}]
    outline = derive({"address": addresses, "resource": [{"agent": "ocf:heartbeat:pgsqlms"}]})
    assert (outline["route_counts"], tcp(outline)) == ({"192.168.1.1": 2}, {(5432, 5432)})


@pytest.mark.parametrize(
    ("example", "ranges"),
    [
        ("nginx", set()),
        ("drbd", {(7788, 7799)}),
        ("gfs2", {(21064, 21064)}),
        ("postgresql", {(5432, 5432)}),
        ("sql-server", {(5022, 5022)}),
        ("sap-hana", {(40000, 40099)}),
        (
            "sap-ascs-ers",
            {(50013, 50016), (51013, 51016)}
            | {(port, port) for port in (3200, 3210, 3600, 3610, 3900, 3910)},
        ),
    ],
)
def test_a_workload_gets_its_ports(derive, example, ranges):
    text = (PACKAGING / "examples" / f"{example}.toml").read_text()
    assert tcp(derive({}, text)) == tcp(derive(WEB, text, **PLACE)) == ranges


@pytest.mark.parametrize(
    "file",
    sorted(PACKAGING.glob("terraform/examples/*/muster.toml")),
    ids=lambda file: file.parent.name,
)
def test_the_modules_examples_have_no_warning(derive, file):
    address = {"address": [{"private_ip": "10.0.0.68"}]}  # as one-subnet adds it
    assert derive(WEB | address, file.read_text(), **PLACE)["warnings"] == ""


@pytest.mark.parametrize(
    "text", ["[[resources]]\nid = 'a'\n", "[cluster\n", OVERLAY.replace('"RTB-A"', "[]")]
)
def test_an_invalid_file_is_refused_in_the_words_of_check(muster, text):
    Path("muster.toml").write_text(text)
    *problems, _verdict = muster("check", "muster.toml", "--cluster=web")[1].splitlines()
    code, out, err = muster("derive", given=query(WEB, text, **PLACE))
    assert (code, out, err.splitlines()[:-1]) == (1, "", problems)


@pytest.mark.parametrize("place", [{}, PLACE])
@pytest.mark.parametrize(
    "mapping", [{"remote": {"max": None}}, {"address": ["a"]}, {"resource": 3}, {"cluster": "a"}]
)
def test_a_malformed_mapping_is_refused(muster, mapping, place):
    code, out, err = muster("derive", given=query(WEB | mapping, **place))
    assert (code, out) == (1, "")
    assert err.startswith("spec: error: ")


def test_an_archive_with_a_wildcard_gets_no_policy(muster):
    text = (PACKAGING / "examples/postgresql.toml").read_text()
    given = query(WEB, f'{text}options = {{ archive = "s3://archives/*" }}\n', **PLACE)
    assert muster("derive", given=given)[:2] == (1, "")


@pytest.mark.parametrize("given", ["", "[]", "{}", query({}, protocol="3")])
def test_another_query_is_a_usage_error(muster, given):
    assert muster("derive", given=given)[:2] == (2, "")


@pytest.mark.parametrize("place", [{}, PLACE])
def test_the_module_of_0_6_0_is_told_how_to_update(muster, place):
    """Without the key `edition` in the answer, it would roll the nodes onto smaller volumes."""
    code, out, err = muster("derive", given=query(WEB, protocol="1", **place))
    assert (code, out) == (2, "")
    assert "replace the module" in err

"""`muster check` and `muster policy`: all problems with their lines, and exit codes."""

import base64
import gzip
import io
import json
import shutil
from pathlib import Path
from textwrap import indent

import pytest
from tests.unit.muster.conftest import Output

from muster.cli import main as cli
from muster.cli.context import Context
from muster.commands import join
from muster_check import embedded

PACKAGING = Path(__file__).parents[4] / "packaging"
EXAMPLES = [
    *sorted(PACKAGING.glob("examples/*.toml")),
    *sorted(PACKAGING.glob("cloud-init/*.yaml")),
    PACKAGING / "cloud-init/multipart.txt",
]
WEB = '[cluster]\nname = "web"\n'
TYPO = f"{WEB}sise = 3\n"
WHERE = ("--region", "eu-west-1", "--account", "123456789012")


@pytest.fixture
def muster(tmp_path, monkeypatch):
    """Run a verb on a file with this content, on a machine without pcs."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)

    def run(verb, content, *options):
        Path("spec").write_bytes(content.encode() if isinstance(content, str) else content)
        out, err = Output(), Output()
        code = cli.main([verb, "spec", *options], Context(out=out, err=err))
        return code, out.getvalue(), err.getvalue()

    return run


@pytest.fixture
def check(muster):
    def run(content, *options):
        code, out, _ = muster("check", content, "--json", *options)
        [report] = json.loads(out)["files"]
        assert code == (0 if report["valid"] else 1)
        return report

    return run


def found(report):
    return [(each["line"], each["code"]) for each in report["problems"]]


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.name)
def test_a_shipped_example_is_valid_without_warnings(check, example):
    report = check(example.read_bytes())
    assert report["problems"] == []
    assert report["summary"]["cluster"]


def test_valid_file_gets_a_summary_and_the_unchecked_items(muster):
    code, out, _ = muster("check", f'{WEB}[[address]]\nprivate_ip = "10.0.0.68"\n')
    assert code == 0
    assert out.startswith("spec: valid\n  cluster      web, 3 founders\n")
    assert "  addresses    10.0.0.68\n" in out
    assert "that the addresses are free and in the subnet" in out
    assert "pcs is not installed" in out


def test_all_mistakes_are_printed_with_line_and_a_fix_for_a_workstation(muster):
    code, out, _ = muster("check", f'{TYPO}\n[fencing]\nprove = "maybe"\n')
    assert code == 1
    assert [line.split(" ")[0] for line in out.splitlines()[:-1] if line[0] != " "] == [
        "spec:3:",
        "spec:6:",
    ]
    assert out.count("  fix:  ") == 2
    assert "muster join" not in out
    assert out.endswith("spec: invalid (2 errors)\n")


def test_the_rules_of_the_tables_have_lines(check):
    text = f'{WEB}[[group]]\nid = "g"\n[[constraint]]\ntype = "order"\nfirst = "x"\nthen = "y"\n'
    problems = found(check(text))
    assert problems[0] == (4, "spec-group-empty")
    assert {code for line, code in problems if line >= 5} == {"spec-constraint-resource-unknown"}


def test_every_file_is_checked_after_an_unreadable_one(muster):
    code, out, _ = muster("check", WEB, "missing.toml", "spec")
    assert code == 1
    assert "missing.toml: error: cannot read the file" in out
    assert out.count("spec: valid") == 2


def test_standard_input_is_read(muster, monkeypatch):
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(TYPO.encode())))
    assert "<stdin>:3: error" in muster("check", WEB, "-")[1]


def test_a_subnet_is_used_only_if_given(check):
    text = f'{WEB}[[address]]\nprivate_ip = "10.0.1.68"\n'
    assert check(text)["valid"]
    assert not check(text, "--subnet", "10.0.0.0/24")["valid"]


@pytest.mark.parametrize("thirds", [(0, 1), (1, 0)])
def test_every_subnet_counts(check, thirds):
    options = [f"--subnet=10.0.{third}.0/24" for third in thirds]
    secondary = f'{WEB}[[address]]\nprivate_ip = "10.0.1.68"\n'
    overlay = f'{secondary}kind = "overlay"\nroute_tables = "rtb-1"\n'
    assert found(check(secondary, *options)) == [(3, "spec-address-in-several-subnets")]
    assert found(check(overlay, *options)) == [(4, "spec-overlay-inside-vpc")]
    assert check(overlay.replace("10.0.1", "10.9.1"), *options)["valid"]
    assert check(secondary, *["--subnet=10.0.1.0/24"] * 2)["valid"]


def test_a_required_build_fails_without_pcs(check):
    assert found(check(WEB, "--build")) == [(None, "check-build-impossible")]


def test_a_name_can_come_from_the_tag(check):
    levels = '[[fencing.level]]\nlevel = 1\ndevices = ["fence-db"]\n'
    assert found(check(levels)) == [(None, "check-name-from-tag")]
    assert check(levels, "--cluster", "db")["problems"] == []
    assert not check(levels, "--cluster", "web")["valid"]
    assert found(check(WEB, "--cluster", "db")) == [(2, "check-other-cluster")]


@pytest.mark.parametrize("text", ["", "Dear reader,\n", "#cloud-config\npackages: [nginx]\n"])
def test_a_file_without_a_spec_needs_the_tag(check, text):
    assert found(check(text)) == [(None, "check-no-spec")]
    assert check(text, "--cluster", "web", "--size", "5")["summary"]["size"] == 5


def test_user_data_must_fit_into_ec2(check):
    large = f"#cloud-config\n{'# padding' * 2000}\nmuster:\n  cluster: {{name: web}}\n".encode()
    assert found(check(large)) == [(None, "check-user-data-limit")]
    assert check(gzip.compress(large))["valid"]


RESOURCE = '[[resource]]\nid = "a"\nagent = "ocf:heartbeat:{}"\n'


@pytest.mark.parametrize(
    ("text", "line", "code"),
    [
        ('[fencing]\nprove = "none"', 4, "risk-fencing-unproven"),
        ('[fencing.options]\nskip_os_shutdown = "no"', 4, "risk-slow-fence"),
        ('[[stonith]]\nid = "net"\nagent = "fence_aws_vpc_net"', 5, "risk-network-fence"),
        (RESOURCE.format("Dummy") + 'meta.requires = "quorum"', 6, "risk-without-fence"),
        ('[property]\nno-quorum-policy = "ignore"', 4, "risk-without-quorum"),
        ("[quorum]\nlast_man_standing = true", 4, "risk-without-quorum"),
        ("[replace]\naccept_data_loss = true", 4, "risk-data-loss"),
        ("[corosync]\ntoken_ms = 1000", 4, "risk-short-token"),
        ('[corosync]\ntransport = { type = "udpu" }', 4, "risk-clear-text"),
        (RESOURCE.format("IPaddr2") + 'options.ip = "10.0.0.9"', 5, "risk-unrouted-address"),
    ],
)
def test_a_dangerous_setting_fails_only_with_strict(check, text, line, code):
    report = check(WEB + text)
    assert (report["valid"], found(report)) == (True, [(line, code)])
    assert not check(WEB + text, "--strict")["valid"]


def test_a_token_in_user_data_is_a_warning_and_never_printed(check):
    token = "5ec2e7" * 10
    report = check(
        f"#cloud-config\nmuster:\n  cluster: {{name: web}}\n"
        f"  secret: {{source: inline, token: {token}}}\n"
    )
    assert found(report) == [(4, "risk-token-in-user-data")]
    assert token not in json.dumps(report)


WRITE = "#cloud-config\nwrite_files:\n  - path: /etc/muster/muster.toml\n"
PACKED = base64.b64encode(gzip.compress(TYPO.encode())).decode()


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (f"{WRITE}    content: |\n{indent(TYPO, ' ' * 6)}", 7),
        (f"{WRITE}    content: {json.dumps(TYPO)}\n", 4),
        (f"{WRITE}    encoding: gz+b64\n    content: {PACKED}\n", 5),
        (f"#!/bin/sh\ncat > /etc/muster/muster.toml <<'END'\n{TYPO}END\nmuster join\n", 5),
        (f"#!/bin/sh\ncat <<EOF | sudo tee /etc/muster/muster.toml\n{TYPO}EOF\n", 5),
        (gzip.compress(f"{WRITE}    content: {json.dumps(TYPO)}\n".encode()), None),
    ],
    ids=["block", "string", "encoded", "here-document", "tee", "gzip"],
)
def test_a_muster_toml_inside_user_data_is_checked(check, text, line):
    assert found(check(text)) == [(line, "spec-key-unknown")]


def test_a_written_file_is_merged_with_the_mapping(check):
    text = (
        f'{WRITE}    content: "[cluster]\\nsize = 5"\nmuster:\n  cluster: {{name: web, size: 2}}\n'
    )
    summary = check(text)["summary"]
    assert (summary["cluster"], summary["size"]) == ("web", 5)


@pytest.mark.parametrize(
    ("command", "code"),
    [
        ("[muster, join, --cluster, web, --size, 1]", "spec-key-unusable"),
        ("muster join --cluster web --adress 10.0.0.9", "check-join-options"),
        ("muster join --cluster web --timeout 60 2>&1", "check-join-options"),
        ("[sh, -c, 'muster join --cluster web --address 10.0.0.300']", "spec-key-unusable"),
    ],
)
def test_the_options_of_muster_join_are_checked(check, command, code):
    assert found(check(f"#cloud-config\nruncmd:\n  - {command}\n")) == [(3, code)]


def test_every_option_of_muster_join_is_known():
    real = cli.parser_of("join", join, 80)._option_string_actions.keys() - {"-h", "--help"}
    assert embedded._JoinOptions()._option_string_actions.keys() == real


@pytest.mark.parametrize(
    "script",
    ['muster join --cluster "$NAME"', "aws s3 cp s3://specs/web /etc/muster/muster.toml"],
)
def test_a_spec_that_is_computed_at_boot_is_reported_as_unchecked(check, muster, script):
    report = check(f"#!/bin/sh\n{script}\n")
    assert (report["valid"], report["summary"]) == (True, None)
    assert "creates at boot" in report["unchecked"][0]
    assert muster("policy", f"#!/bin/sh\n{script}\n", *WHERE)[:2] == (1, "")


def test_the_policy_of_user_data_is_that_of_the_same_toml(muster):
    code, out, err = muster("policy", WEB, *WHERE)
    assert (code, err) == (0, "")
    assert "arn:aws:secretsmanager:eu-west-1:123456789012:secret:musterd/web-" in out
    assert muster("policy", "#cloud-config\nmuster:\n  cluster: {name: web}\n", *WHERE)[1] == out


@pytest.mark.parametrize("text", [TYPO, "[cluster]\nsize = 3\n"], ids=["invalid", "nameless"])
def test_no_policy_is_printed_for_a_spec_that_does_not_determine_it(muster, text):
    assert muster("policy", text, *WHERE)[:2] == (1, "")


def test_the_policy_names_agents_that_it_does_not_cover(muster):
    code, out, err = muster("policy", WEB + RESOURCE.format("awseip"), *WHERE)
    assert code == 0
    assert json.loads(out)["Statement"]
    assert "ocf:heartbeat:awseip" in err


def verdicts(report):
    return {one["zone"]: one["survives"] for one in report["zones"]}


def test_verdict_on_the_loss_of_a_zone_fails_no_spec_without_the_fallback(check, muster):
    report = check(WEB, "--strict", "--zones", "a,b")
    assert (report["valid"], verdicts(report)) == (True, {"a": "no", "b": "no"})
    assert [gap["need"] for gap in report["zones"][0]["gaps"]] == ["votes", "api", "fallback"]
    assert "  loss of a zone: does not survive (missing: fallback;" in muster("check", WEB)[1]


@pytest.mark.parametrize(
    ("options", "wanted", "problems"),
    [
        ((), {"": "unknown"}, []),
        (("--zones", "a,b,c"), dict.fromkeys("abc", "yes"), []),
        (("--zones", "a,b"), {"a": "no", "b": "yes"}, [(4, "zone-loss-not-survived")]),
    ],
)
def test_fallback_that_the_placement_defeats_is_a_warning(check, options, wanted, problems):
    report = check(f'{WEB}[fencing]\nfallback = "watchdog"\n', *options)
    assert (verdicts(report), found(report)) == (wanted, problems)


@pytest.mark.parametrize("zones", ["", "a,,b", "3"])
def test_malformed_zones_are_a_usage_error(muster, zones):
    with pytest.raises(SystemExit, match="2"):
        muster("check", WEB, "--zones", zones)

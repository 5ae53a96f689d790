"""Image Builder's two files: valid for composer, generated from the same answers, with no key."""

import re
import tomllib
from pathlib import Path
from typing import Any

import pytest
from tests.unit.muster.conftest import printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.init.services import postgresql

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIE ops@example"


@pytest.fixture
def key(tmp_path: Path) -> Path:
    file = tmp_path / "ops.pub"
    file.write_text(KEY + "\n")
    return file


def ask(context: Context, folder: Path, *words: str) -> int:
    base = ["image", "blueprint", "--name", "rhel9-muster", "--region", "eu-west-1"]
    return cli.main([*base, "--bucket", "disks", "--output", str(folder), *words], context)


def read(folder: Path) -> tuple[dict[str, Any], dict[str, Any]]:
    texts = [(folder / f"rhel9-muster{each}.toml").read_text() for each in ("", "-upload")]
    first, second = (tomllib.loads(text) for text in texts)
    return first, second


# Keys of osbuild's blueprint reference that these files may use; composer may drop others silently.
KNOWN = {
    "": {"name", "description", "version", "distro", "packages", "customizations"},
    "customizations": {"services", "user", "files", "directories"},
    "customizations.services": {"enabled", "disabled"},
}


def unknown(table: dict[str, Any], path: str = "") -> set[str]:
    found = {f"{path}.{key}" for key in table if path in KNOWN and key not in KNOWN[path]}
    for key, below in table.items():
        if isinstance(below, dict):
            found |= unknown(below, f"{path}.{key}".lstrip("."))
    return found


@pytest.mark.parametrize("distro", ["rhel-8.10", "rhel-9.4", "rhel-9.6", "rhel-10.0"])
def test_composer_knows_every_key(distro: str, context: Context, key: Path, tmp_path: Path) -> None:
    assert ask(context, tmp_path, "--distro", distro, "--ssh-key", str(key)) == 0
    blueprint, _ = read(tmp_path)
    assert unknown(blueprint) == set()
    assert blueprint["distro"] == distro
    assert re.fullmatch(r"\d+\.\d+\.\d+", blueprint["version"])
    names = [package["name"] for package in blueprint["packages"]]
    assert len(set(names)) == len(names)
    assert {"muster", "pacemaker", "pcs", "cloud-init", "logrotate"} <= set(names)
    assert not {"fence-agents-aws", "resource-agents-cloud"} & set(names), "Arm has neither"
    assert ("awscli2" in names, "awscli" in names) == {
        "rhel-8.10": (False, True),
        "rhel-9.4": (False, False),
        "rhel-9.6": (True, False),
        "rhel-10.0": (True, False),
    }[distro]
    assert ("install it from AWS" in printed(context.out)) is (distro == "rhel-9.4")
    assert ("kdump-utils" if distro == "rhel-10.0" else "kexec-tools") in names
    [user] = blueprint["customizations"]["user"]
    assert user["key"] == KEY
    dracut, *_ = blueprint["customizations"]["files"]
    assert dracut["path"].startswith("/etc/")
    assert re.fullmatch("0?[0-7]{3}", dracut["mode"])
    assert {"nvme", "xen-blkfront"} <= set(dracut["data"].split())


@pytest.mark.parametrize(
    ("distro", "oldest"), [("rhel-8.9", "rhel-8.10"), ("rhel-9.2", "rhel-9.4")]
)
def test_a_release_without_python_3_12_is_refused(distro, oldest, context, tmp_path):
    assert ask(context, tmp_path, "--distro", distro) == 1
    assert f"--distro {oldest}" in printed(context.err)


def test_cluster_services_do_not_start_before_the_founding(
    context: Context, tmp_path: Path
) -> None:
    ask(context, tmp_path)
    blueprint, _ = read(tmp_path)
    services = blueprint["customizations"]["services"]
    assert {"musterd", "muster-user-data"} <= set(services["enabled"])
    assert {"corosync", "kdump", "pacemaker"} == set(services["disabled"])


def test_image_gets_no_firewall_that_would_block_the_service(context, tmp_path):
    assert ask(context, tmp_path, "--package=nginx") == 0
    assert "firewall" not in str(read(tmp_path)[0])


@pytest.mark.parametrize(
    ("words", "version", "streams"),
    [
        ("--postgresql --distro=rhel-8.10", "16.*", ["16"]),
        ("--postgresql", "16.*", ["16"]),
        ("--postgresql --distro=rhel-10.0", "16.*", []),
        ("--package postgresql-server", "*", []),
    ],
)
def test_postgresql_gets_its_programs_and_selinux_rules(words, version, streams, context, tmp_path):
    assert ask(context, tmp_path, *words.split()) == 0
    blueprint, _ = read(tmp_path)
    versions = {each["name"]: each["version"] for each in blueprint["packages"]}
    assert versions["postgresql-server"] == versions["postgresql-contrib"] == version
    assert "policycoreutils-python-utils" in versions
    assert [each["stream"] for each in blueprint.get("enabled_modules", ())] == streams
    files = {each["path"]: each["data"] for each in blueprint["customizations"]["files"]}
    name = blueprint["customizations"]["services"]["enabled"][-1]
    [script] = re.findall(
        r"(?m)^ExecStart=.* (\S+\.sh)$", files[f"/etc/systemd/system/{name}.service"]
    )
    assert "semodule" in files[script]
    assert files[script].encode() in postgresql("db").rhel.script


@pytest.mark.parametrize("words", [(), ("--no-ssm-agent",)])
def test_blueprint_has_the_service_and_the_agent(words, context, tmp_path):
    assert ask(context, tmp_path, "--package", "nginx", "--service", "nginx", *words) == 0
    blueprint, _ = read(tmp_path)
    names = {package["name"] for package in blueprint["packages"]}
    services = blueprint["customizations"]["services"]
    assert "nginx" in names & {*services["disabled"]}
    agent = "amazon-ssm-agent"
    assert (agent in names, agent in services["enabled"]) == (not words, not words)


def test_the_upload_goes_to_the_same_place_and_holds_no_key(
    context: Context, tmp_path: Path
) -> None:
    ask(context, tmp_path)
    _, upload = read(tmp_path)
    assert upload["provider"] == "aws"
    assert upload["settings"] == {
        "bucket": "disks",
        "region": "eu-west-1",
        "key": "muster-image/rhel9-muster/0.1.0.raw",
    }


def test_the_same_answers_again_change_nothing_and_others_are_refused(
    context: Context, tmp_path: Path
) -> None:
    assert ask(context, tmp_path) == 0
    assert ask(context, tmp_path) == 0
    assert "kept" in printed(context.out)
    before = read(tmp_path)
    assert ask(context, tmp_path, "--distro", "rhel-8.10") == 1
    assert f"mv {tmp_path}" in printed(context.err)
    assert read(tmp_path) == before


def test_a_dry_run_writes_nothing(context: Context, tmp_path: Path) -> None:
    assert ask(context, tmp_path / "new", "--dry-run") == 0
    assert "[[packages]]" in printed(context.out)
    assert not (tmp_path / "new").exists()


def test_a_private_key_does_not_get_into_the_image(context: Context, tmp_path: Path) -> None:
    private = tmp_path / "id"
    private.write_text("-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n-----END-----\n")
    assert ask(context, tmp_path, "--ssh-key", str(private)) == 1
    assert "secret" not in printed(context.err) + printed(context.out)
    assert f"{private}.pub" in printed(context.err)


@pytest.mark.parametrize(
    "words", [["--distro", "rhel-810"], ["--version", "1"], ["--user", "No Name"]]
)
def test_blueprint_that_composer_would_reject_is_refused(
    words: list[str], context: Context, tmp_path: Path
) -> None:
    assert ask(context, tmp_path, *words) == 1
    assert words[0] in printed(context.err)
    assert list(tmp_path.iterdir()) == []
